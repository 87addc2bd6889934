package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// EventsLeft is what a change of the primary has left to do for the scheduled events of a server.
type EventsLeft struct {
	// IsKnown is true if the events were listed since the server has its present role.
	IsKnown bool
	// ToDisable is true if events are enabled on a server that no longer takes the writes.
	ToDisable bool
	// ToEnable is the least number of disabled events on the primary that may have run before.
	ToEnable int
}

// EventsLeft compares the events of a server with its role.
func (c *Cluster) EventsLeft(s *Server) EventsLeft {
	due, isWriter := s.Record.EventsDue, s == c.Primary && c.Site.State.MayWrite()
	if due == nil || !s.Fresh() || s.Events == nil {
		return EventsLeft{}
	}
	if s.IsWritableOrTop() != isWriter || s.Events.ReadOnly == isWriter {
		return EventsLeft{}
	}
	if !isWriter {
		return EventsLeft{IsKnown: true, ToDisable: s.Events.Enabled}
	}
	left := s.Events.WaitingCount
	switch before := c.EventsBefore(due); {
	case due.From == s.Addr:
		left = s.Events.OwnWaitingCount
	case before != nil && s.Events.LacksNames:
		left -= len(before.Idle)
	case before != nil:
		for _, name := range before.Idle {
			if _, isWaiting := slices.BinarySearch(s.Events.Waiting, name); isWaiting {
				left--
			}
		}
	}
	return EventsLeft{IsKnown: true, ToEnable: max(0, left)}
}

// EventsBefore returns the last listing of the server on which events ran before; nil: unknown.
func (c *Cluster) EventsBefore(due *model.EventsDue) *topology.Events {
	if due.From == "" {
		return c.Site.Events
	}
	if from := c.Server(due.From); from != nil {
		return from.Events
	}
	return nil
}

// updateEvents ends the work on the events of a server when nothing is left. From then on, they
// stay as a person sets them.
func (c *Cluster) updateEvents(s *Server) {
	if c.EventsLeft(s) == (EventsLeft{IsKnown: true}) {
		s.Record.EventsDue = nil
	}
}
