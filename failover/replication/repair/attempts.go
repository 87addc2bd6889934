package repair

import (
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// IsExhausted reports whether a step was attempted as often as the policy allows, or cannot
// succeed.
func IsExhausted(c *assess.Cluster, step model.Step) bool {
	t := c.LastTry(step)
	if t == nil {
		return false
	}
	return t.Solution != "" || (t.Count >= policy.RepairAttempts && !isNeededAnew(step, t))
}

// isNeededAnew reports whether a step has no limit, because the need for it comes from outside: the
// cause of a reconnect can end at any time, each save is for new errant transactions, and a replica
// can leave the primary alone any number of times.
func isNeededAnew(step model.Step, t *model.Attempt) bool {
	raisesWait := step.Kind == model.SetSemiSync && step.SemiSync.Source
	recurs := step.Kind == model.SaveErrant || raisesWait
	return step.Reconnect || step.Kind == model.ProveWait || (recurs && !t.Failed())
}

// Due reports whether a repair may run now. The wait doubles after each attempt, except for steps
// that are retried forever.
func Due(c *assess.Cluster, step model.Step) bool {
	t := c.LastTry(step)
	if t == nil {
		return true
	}
	wait := c.Policy.Repair.Backoff.D()
	switch {
	case !step.RetriesForever() && IsExhausted(c, step):
		return false
	case step.Limits.LowersWait: // writes wait for it
		wait = min(wait, time.Second)
	case isNeededAnew(step, t) && step.Kind == model.SetSemiSync && !c.Degrades(): // no lowering will follow
		wait = min(wait, time.Second)
	case isNeededAnew(step, t): // a slow attempt to connect must get the time to succeed
		wait <<= min(max(0, t.Count-1), 3)
	case !step.RetriesForever():
		wait <<= min(max(0, t.Count-1), 16)
	}
	return c.Snapshot.TakenAt.Sub(t.Last) >= wait
}

// lastsFor returns how long a finding has existed; 0 if it is new.
func lastsFor(c *assess.Cluster, code model.Code, a topology.Addr) time.Duration {
	for _, n := range c.ActiveFindings {
		if n.Code == code && n.Server == a {
			return c.Snapshot.TakenAt.Sub(n.Since)
		}
	}
	return 0
}
