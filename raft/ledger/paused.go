package ledger

import (
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// Pause pauses all automatic actions of a cluster, or of the fleet. It does not pause
// writes: [HoldWrites] does that.
type Pause struct {
	Cluster string       `json:"cluster,omitempty"` // empty: all clusters, also later ones
	Paused  model.Paused `json:"paused"`            // zero At: the time of the command
}

// Resume ends a pause of [Pause]. That of the fleet and those of clusters are
// independent.
type Resume struct {
	Cluster string `json:"cluster,omitempty"` // empty: the pause of the fleet
}

func (d *Pause) apply(s *State, e entry) Result {
	p := d.Paused
	p.Fleet = d.Cluster == ""
	if p.At.IsZero() {
		p.At = e.at
	}
	switch {
	case p.By == "":
		return refuse(RuleCommand, "the user name is missing")
	case !p.Lasts(e.at):
		return refuse(RuleCommand, "the end time %s is in the past", formatTime(p.Until))
	case p.Fleet:
		s.Paused = &p
		s.note(e, pausedEvent(d.Cluster, &p))
		return Result{}
	}
	return s.change(d.Cluster, func(c *Cluster) Result {
		c.Paused = &p
		s.note(e, pausedEvent(d.Cluster, &p))
		return Result{}
	})
}

func (r *Resume) apply(s *State, e entry) Result {
	if r.Cluster == "" {
		if !s.Paused.Lasts(e.at) {
			return refuse(RuleDone, "`remora pause --all` is not in effect; individually paused clusters: %s",
				list(s.pausedClusters(e)))
		}
		s.Paused = nil
		still := s.pausedClusters(e)
		s.note(e, event.Event{Kind: event.Resumed, Message: "Resumed all clusters" + phrase.When(len(still) > 0,
			" except those that are paused individually: %s", list(still)) + "."})
		return Result{}
	}
	return s.change(r.Cluster, func(c *Cluster) Result {
		if !c.Paused.Lasts(e.at) {
			if s.Paused.Lasts(e.at) {
				return refuse(RuleDone, "all clusters are %s; to end this pause, run `remora resume --all`", s.Paused)
			}
			return refuse(RuleDone, "cluster %s is not paused", c.Name)
		}
		c.Paused = nil
		s.note(e, event.Event{Kind: event.Resumed, Cluster: c.Name, Message: "Resumed " + c.Name + "."})
		return Result{}
	})
}

func (s *State) pausedClusters(e entry) []string {
	return xslices.Filter(s.ClusterNames(), func(name string) bool { return s.Clusters[name].Paused.Lasts(e.at) })
}

// PauseOf returns the pause that applies to a cluster: its own or that of the fleet. If there are
// both, it is the one that ends later, with the other in Also. It is nil if there is none. Both may
// have ended.
func (s *State) PauseOf(cluster string) *model.Paused {
	own, fleet := s.Clusters[cluster].Paused, s.Paused
	switch {
	case own == nil:
		return fleet
	case fleet == nil:
		return own
	}
	longer, other := *fleet, own
	if own.Until.IsZero() || (!fleet.Until.IsZero() && own.Until.After(fleet.Until)) {
		longer, other = *own, fleet
	}
	longer.Other = other
	return &longer
}
