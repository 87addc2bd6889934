package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// disableEvents is for the events that a recovery has left, and for an old primary that became
// read-only by its restart. The account of an event may write in spite of read_only.
func disableEvents(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	isAlone := s != c.Primary && s.IsFullyReadOnly() && !s.IsReplica()
	isDue := c.EventsLeft(s).ToDisable || (isAlone && s.Events != nil && s.Events.Enabled)
	return model.Step{Kind: model.DisableEvents, Target: s.Addr,
			Reason: fmt.Sprintf("scheduled events are enabled on %s, which does not take the writes", s.Addr)},
		isDue && c.Downtime(s.Addr) == nil
}

// primaryEvents continues the work for which a promotion or a switch of sites had no time.
func primaryEvents(c *assess.Cluster) (model.Step, bool) {
	switch c.Site.State {
	case model.SiteStandby:
		return disableEvents(c, c.Primary)
	case model.SiteActive, "":
		return enableEvents(c)
	default: // clients wait for a switch
		return model.Step{}, false
	}
}

func enableEvents(c *assess.Cluster) (model.Step, bool) {
	if c.EventsLeft(c.Primary).ToEnable == 0 {
		return model.Step{}, false
	}
	due := c.Primary.Record.EventsDue
	return model.Step{Kind: model.EnableEvents, Target: c.PrimaryAddr, Events: c.EventsBefore(due),
			EventsOf: due.From, Reason: fmt.Sprintf("scheduled events are still disabled on primary %s", c.PrimaryAddr)},
		!awaitsEventsOf(c, due.From)
}

// awaitsEventsOf reports whether a server has become read-only, and its events are being listed.
func awaitsEventsOf(c *assess.Cluster, a topology.Addr) bool {
	s := c.Server(a)
	if !s.Fresh() || s.IsWritableOrTop() || s.EventsError+s.Unread != "" {
		return false
	}
	return s.Events == nil || !s.Events.ReadOnly
}
