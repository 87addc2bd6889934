package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// IsUnsettled says that the last reading of an instance proves nothing about its replication,
// because a pending statement may still start that.
func (c *Cluster) IsUnsettled(i *Server) bool { return !c.isSettledAt(i.Addr, i.ReadAt) }

// LocalTime is a time from the clock of an earlier leader. A time in the future comes from a wrong
// clock, and becomes zero.
func (c *Cluster) LocalTime(t time.Time) time.Time {
	if t.After(c.Snapshot.TakenAt.Add(model.ClockTolerance)) {
		return time.Time{}
	}
	return t
}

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

// LastTry returns the attempts of a step within repair.window of the policy; nil if there were
// none.
func (c *Cluster) LastTry(step model.Step) *model.RepairAttempt {
	for i := range c.RepairAttempts {
		if t := &c.RepairAttempts[i]; t.AppliesTo(step) && c.Snapshot.TakenAt.Sub(t.First) < c.Policy.Repair.Window.D() {
			return t
		}
	}
	return nil
}

// StoppedByHook prevents an automatic failover for a while after a hook has stopped one.
func (c *Cluster) StoppedByHook() *model.Refusal {
	last := c.Stopped
	if last == nil || last.Intent.Kind != model.KindFailover || last.Intent.From != c.PrimaryAddr {
		return nil
	}
	until := c.LocalTime(last.EndedAt).Add(c.Policy.Hooks.Retry.D())
	if !until.After(c.Snapshot.TakenAt) {
		return nil
	}
	return &model.Refusal{
		Rule: "hook", Subject: c.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, c.Ago(last.EndedAt), last.Error),
		Remedy: fmt.Sprintf("Remora will retry in %s. To see the hook's output, run `remora recoveries %s`. A forced "+
			"failover ignores the hook's result", phrase.Duration(until.Sub(c.Snapshot.TakenAt)), last.Intent.ID),
	}
}

// isSettledAt says that no statement of Remora can start replication on a server after a time.
func (c *Cluster) isSettledAt(a topology.Addr, t time.Time) bool {
	return !slices.ContainsFunc(c.PendingStatements, func(u model.PendingStatement) bool {
		return u.Instance == a && (u.Until.IsZero() || !t.After(u.Until))
	})
}
