package ledger

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// BeginMoves stores a list of moves, which the leader then executes.
type BeginMoves struct {
	Cluster string         `json:"cluster"`
	List    model.MoveList `json:"list"`
}

func (b *BeginMoves) cluster() string { return b.Cluster }

func (b *BeginMoves) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case c.Observed:
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	case c.Intent != nil:
		return c.refuseRunning()
	case c.Moves.Current() != nil:
		return refuse(RuleInUse, "an earlier request to %s is still running; try again when it has "+
			"finished", c.Moves.Current())
	case b.List.ID == "" || len(b.List.Moves) == 0:
		return refuse(RuleCommand, "the list of replication changes is empty or has no ID")
	}
	list := b.List
	list.At, list.By, list.Done, list.Error = e.at, e.by, 0, ""
	c.Moves = &list
	return Result{}
}

// EndMove records the result of the running move.
type EndMove struct {
	Cluster string `json:"cluster"`
	ID      string `json:"id"`    // of the list
	Index   int    `json:"index"` // in the list
	// Source is the source that the replica had before.
	Source topology.Addr `json:"source,omitempty"`
	Error  string        `json:"error,omitempty"` // empty: it has succeeded
}

func (x *EndMove) cluster() string { return x.Cluster }

func (x *EndMove) change(s *State, c *Cluster, e entry) Result {
	if c.Moves.Current() == nil || c.Moves.ID != x.ID || c.Moves.Done != x.Index {
		return refuse(RuleDone, "it has already ended")
	}
	if x.Error != "" {
		s.failMove(c, e, x.Error)
		return Result{}
	}
	m, list := *c.Moves.Current(), *c.Moves
	list.Done++
	c.Moves = &list
	state := model.ManualState{Action: m.Action, Source: m.Source, By: list.By}
	if m.Action == model.MoveDetach {
		state.Source = cmp.Or(x.Source, c.Records.Of(m.Instance).Manual.Source)
	}
	c.Records = c.Records.With(m.Instance, func(r *model.Record) {
		r.Manual, r.StoppedBy = state, ""
		if m.Action == model.MoveRelocate {
			r.Source = ""
		} else if !state.IsHold() {
			r.Manual = model.ManualState{}
		}
	})
	done := map[model.MoveAction]string{
		model.MoveRelocate: "Moved %s", model.MoveStart: "Started replication on %s",
		model.MoveStop: "Stopped replication on %s", model.MoveDetach: "Detached %s",
		model.MoveAttach: "Attached %s",
	}[m.Action]
	s.note(e, changed(event.ReplicaChanged, c.Name, m.Instance, list.By, "%s%s.", fmt.Sprintf(done, m.Instance),
		phrase.When(m.Source != "", " below %s", m.Source)))
	return Result{}
}

// failMove ends the running list, if there is one.
func (s *State) failMove(c *Cluster, e entry, why string) {
	m := c.Moves.Current()
	if m == nil {
		return
	}
	list := *c.Moves
	list.Error = why
	c.Moves = &list
	isHeld := c.Records.Of(m.Instance).Manual.IsHold()
	if slices.Contains(list.Replicating, m.Instance) && (!isHeld || m.Action == model.MoveStart) {
		c.Records = c.Records.With(m.Instance, func(r *model.Record) {
			r.Manual = model.ManualState{Action: model.MoveStart}
		})
	}
	s.note(e, changed(event.ReplicaChanged, c.Name, m.Instance, list.By, "Could not %s: %s.", m, why))
}

// cancelMoves ends the running list because a recovery begins. The recovery builds a new tree, so
// earlier relocations no longer apply.
func (s *State) cancelMoves(c *Cluster, e entry) {
	s.failMove(c, e, fmt.Sprintf("%s %s has cancelled it", c.Intent.Kind, c.Intent.ID))
	c.Records = c.Records.WithAll(func(r *model.Record) {
		if r.Manual.Action == model.MoveRelocate {
			endManual(r)
		}
	})
}

// EndManual removes the manual states of instances that replicate again.
type EndManual struct {
	Cluster   string          `json:"cluster"`
	Instances []topology.Addr `json:"instances"`
}

func (x *EndManual) cluster() string { return x.Cluster }

func (x *EndManual) change(_ *State, c *Cluster, _ entry) Result {
	for _, a := range x.Instances {
		c.Records = c.Records.With(a, endManual)
	}
	return Result{}
}

func endManual(r *model.Record) { r.Manual = model.ManualState{} }
