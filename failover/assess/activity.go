package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// HasPendingStatement reports whether a statement of Remora may have started replication on a
// server since its last reading, or may still do so.
func (c *Cluster) HasPendingStatement(s *Server) bool { return !c.isSettledAt(s.Addr, s.ReadAt) }

// LastRecoveryEnd returns the end of the last recovery; zero if the only known time is from a wrong
// clock.
func (c *Cluster) LastRecoveryEnd() time.Time {
	if seen := c.FirstSeen.Ended; !seen.IsZero() {
		return seen
	}
	return c.LocalTime(c.Last.EndedAt)
}

// SwitchoverDeadline is the deadline of the open intent, at most its time limit after this leader
// saw it.
func (c *Cluster) SwitchoverDeadline() time.Time {
	in := c.Intent
	if own := c.RecoveryStart().Add(in.Deadline.Sub(in.At)); own.Before(in.Deadline) {
		return own
	}
	return in.Deadline
}

// RecoveryStart is the start of the open intent or later, so that every newer reading is newer than
// the intent.
func (c *Cluster) RecoveryStart() time.Time {
	if seen := c.FirstSeen.Intent; !seen.IsZero() {
		return seen
	}
	return c.Intent.At
}

// LastTry returns the attempts at a repair within [policy.RepairWindow]; nil if there were none.
func (c *Cluster) LastTry(step model.Step) *model.Attempt {
	t := c.Attempts.Find(model.OwnerRepair, step)
	if c.Snapshot.TakenAt.Sub(t.First) >= policy.RepairWindow {
		return nil
	}
	return &t
}

// isSettledAt reports whether no statement of Remora can start replication on a server after a
// time.
func (c *Cluster) isSettledAt(a topology.Addr, t time.Time) bool {
	return !slices.ContainsFunc(c.PendingStatements, func(u model.PendingStatement) bool {
		return u.Server == a && (u.Until.IsZero() || !t.After(u.Until))
	})
}

// ActiveRejoin returns the operation that is making a server a replica; nil if there is none.
func (c *Cluster) ActiveRejoin(a topology.Addr) *model.Operation {
	return xslices.FindPointer(c.Operations, func(op *model.Operation) bool { return slices.Contains(op.Replaces(), a) })
}

// OperationOn returns the open operation that uses a server; nil if there is none.
func (c *Cluster) OperationOn(a topology.Addr) *model.Operation {
	return xslices.FindPointer(c.Operations, func(op *model.Operation) bool { return op.Uses(a) })
}

// IsBeingDrained reports whether a drain still waits for the work on a server.
func (c *Cluster) IsBeingDrained(a topology.Addr) bool {
	op := c.OperationOn(a)
	return op != nil && op.Current() != nil && op.Current().Server == a && op.Current().Phase == model.PhaseDraining
}

// OpenOperation returns the open operation of a kind; nil if there is none.
func (c *Cluster) OpenOperation(kind model.OperationKind) *model.Operation {
	return xslices.FindPointer(c.Operations, func(op *model.Operation) bool { return op.Kind == kind && op.IsOpen() })
}

// IsMoving reports whether an operator's move is changing a server.
func (c *Cluster) IsMoving(a topology.Addr) bool {
	m := c.Operations.CurrentMove()
	return m != nil && m.Server == a
}

// FailedPromotion is the last attempt of the open intent to promote a server, if it failed;
// otherwise nil.
func (c *Cluster) FailedPromotion(a topology.Addr) *model.Attempt {
	if c.Intent == nil {
		return nil
	}
	if t := c.LastTry(model.Step{Kind: model.Promote, Target: a}); t.Failed() && t.Last.After(c.Intent.At) {
		return t
	}
	return nil
}

// LeftBehind reports whether a replica has its source only because a recovery ended before it had
// moved that replica to the primary. Other chains of replicas are intended.
func (c *Cluster) LeftBehind(replica, source topology.Addr) bool {
	r, h := c.Record(replica), c.Record(source).PrimaryChange
	awaitsMove := r.Source != "" && r.PrimaryChange != nil
	if !awaitsMove || source == c.PrimaryAddr {
		return false
	}
	return h != nil && h.Epoch >= r.PrimaryChange.Epoch
}

// MayBeTarget reports whether a server without a source may be the target of the open intent, or an
// earlier target.
func (c *Cluster) MayBeTarget(a topology.Addr) bool {
	return c.IsBeingPromoted(a) || (c.Intent != nil && slices.Contains(c.Intent.Replicas, a))
}

// IsDraining reports whether a drain waits for the route to withdraw the reads of a server.
func (c *Cluster) IsDraining() bool {
	return slices.ContainsFunc(c.Input.Downtime, func(d model.Downtime) bool {
		return d.IsDrain() && c.Snapshot.Route.Serves(d.Server)
	})
}

// MissingReplicas returns the replicas of the old primary that do not replicate from the new one at
// the end of a recovery.
func (c *Cluster) MissingReplicas(primary topology.Addr) []topology.Addr {
	return xslices.Filter(c.Intent.Replicas, func(a topology.Addr) bool {
		s := c.Server(a)
		return a != primary && (!s.Fresh() || s.ChannelTo(primary) == nil)
	})
}
