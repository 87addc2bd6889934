package ledger

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// recordMove stores the result of the current move in the record of its replica, if the next
// version of the operation ends that move.
func (s *State) recordMove(c *Cluster, e entry, old, next *model.Operation) {
	m, task := old.CurrentMove(), old.Current()
	if m == nil || !old.IsOpen() {
		return
	}
	isDone := func(t model.Task) bool { return t.Phase == model.PhaseDone }
	switch {
	case len(xslices.Filter(next.Tasks, isDone)) > len(xslices.Filter(old.Tasks, isDone)):
		s.note(e, s.withReason(c.finishMove(*m, task.OldSource, old.By), old.Reason))
	case !next.IsOpen():
		if task.WasReplicating {
			c.restartAfter(*m)
		}
		x := changed(event.ReplicaChanged, c.Name, m.Server, old.By, "Could not %s: %s.", m, next.Message)
		x.Title = "Could not " + m.String()
		s.note(e, s.withReason(x, old.Reason))
	}
}

// finishMove returns the event of the move.
func (c *Cluster) finishMove(m model.Move, oldSource topology.Addr, by string) event.Event {
	state := model.ManualState{Action: m.Action, Source: m.Source, By: by}
	if m.Action == model.MoveDetach {
		state.Source = cmp.Or(oldSource, c.Records.Of(m.Server).Manual.Source)
	}
	c.Records = c.Records.With(m.Server, func(r *model.Record) {
		r.Manual, r.Undo = state, r.Undo.Without(model.StoppedInRecovery)
		if m.Action == model.MoveRelocate {
			r.Source = ""
		} else if !state.IsSuspended() {
			r.Manual = model.ManualState{}
		}
	})
	done := map[model.MoveAction]string{
		model.MoveRelocate: "Moved %s", model.MoveStart: "Started replication on %s",
		model.MoveStop: "Stopped replication on %s", model.MoveDetach: "Detached %s",
		model.MoveAttach: "Attached %s",
	}[m.Action]
	title := fmt.Sprintf(done, m.Server) + phrase.When(m.Source != "", " below %s", m.Source)
	x := changed(event.ReplicaChanged, c.Name, m.Server, by, "%s.", title)
	x.Title = title
	return x
}

// restartAfter asks the repairs to start a replica whose move was interrupted, unless an earlier
// move has stopped it on purpose.
func (c *Cluster) restartAfter(m model.Move) {
	if c.Records.Of(m.Server).Manual.IsSuspended() && m.Action != model.MoveStart {
		return
	}
	c.Records = c.Records.With(m.Server, func(r *model.Record) { r.Manual = model.ManualState{Action: model.MoveStart} })
}

// interruptMoves cancels the operation that moves replicas, if one is open.
func (s *State) interruptMoves(c *Cluster, e entry, why string) {
	for _, op := range c.Operations {
		if op.Kind == model.MoveReplicas && op.IsOpen() {
			op.State, op.Message = model.OperationCancelled, why
			s.storeOperation(c, e, op)
		}
	}
}

// cancelMoves ends the running moves because a recovery begins. The recovery builds a new tree, so
// earlier relocations no longer apply.
func (s *State) cancelMoves(c *Cluster, e entry) {
	s.interruptMoves(c, e, fmt.Sprintf("%s %s has cancelled it", c.Intent.Kind, c.Intent.ID))
	c.Records = c.Records.WithAll(func(r *model.Record) {
		if r.Manual.Action == model.MoveRelocate {
			endManual(r)
		}
	})
}

// EndManual removes the manual states of servers that replicate again.
type EndManual struct {
	Cluster string          `json:"cluster"`
	Servers []topology.Addr `json:"servers"`
}

func (x *EndManual) cluster() string { return x.Cluster }

func (x *EndManual) change(_ *State, c *Cluster, _ entry) Result {
	for _, a := range x.Servers {
		c.Records = c.Records.With(a, endManual)
	}
	return Result{}
}

func endManual(r *model.Record) { r.Manual = model.ManualState{} }
