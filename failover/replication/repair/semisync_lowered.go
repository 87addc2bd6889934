package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// This file has the steps of `semi_sync.blocked: degrade`. The executor records each lowering in
// the ledger first, see [model.Limits.LowersWait].

const (
	// reconnectTime is how long a reachable replica gets to acknowledge again.
	reconnectTime = 5 * time.Second
	// failoverMargin is how long a failover that is due gets to begin.
	failoverMargin = 2 * time.Second
)

// lowerWait lets commits wait only for the replicas that remain: at once if a command has taken one
// away, and otherwise after the time of the policy.
func lowerWait(c *assess.Cluster) (step model.Step, isDue bool) {
	have := c.Primary.Commits.InForce()
	if !c.Degrades() || have == 0 || c.Primary.WhyNeverAlone() != nil {
		return step, false
	}
	staying := c.StayingAcknowledgers()
	n, why := len(staying), ""
	switch leaving := leavingReplicas(c); {
	case c.MayRunAlone(c.Primary) && n < have && len(leaving) > 0 && !mayHaveOthers(c, staying):
		why = fmt.Sprintf("a command has taken %s out of service", topology.JoinAddrs(leaving))
	case commitsWait(c) && timeUntilLowered(c) <= 0:
		n = min(n, c.Primary.Commits.Clients, have-1)
		why = fmt.Sprintf("commits on primary %s have waited for %s", c.PrimaryAddr, phrase.Duration(blockedFor(c)))
	default:
		return step, false
	}
	return model.Step{Kind: model.SetSemiSync, Target: c.PrimaryAddr, SemiSync: c.WaitingFor(n),
		Reason: why + ", and `semi_sync.blocked` is set to `degrade`"}, true
}

func commitsWait(c *assess.Cluster) bool { return c.Primary.CanCommit().Answer == assess.No }

func leavingReplicas(c *assess.Cluster) (list []topology.Addr) {
	for _, s := range c.Others() {
		if s.IsLeaving() {
			list = append(list, s.Addr)
		}
	}
	return list
}

// mayHaveOthers reports whether a further replica in service may acknowledge, although its present
// reading does not show that.
func mayHaveOthers(c *assess.Cluster, staying []*assess.Server) bool {
	return slices.ContainsFunc(c.DirectReplicas, func(r *assess.Server) bool {
		isAway := r.IsLeaving() || r.Reach == topology.Down
		return !isAway && !slices.Contains(staying, r) && r.Acknowledges(c.PrimaryAddr).Answer != assess.No
	})
}

// blockedFor returns how long commits have waited. If all missing replicas are down, it counts from
// the last answer of one, because the primary notices a dead host only later.
func blockedFor(c *assess.Cluster) time.Duration {
	lasts := max(c.Primary.Commits.Stalled, lastsFor(c, BlockedCode, c.PrimaryAddr),
		lastsFor(c, WillBlockCode, c.PrimaryAddr))
	if hasReachableReplica(c) {
		return lasts
	}
	answered := c.ObservedWriter.Since
	for _, s := range c.Others() {
		if !s.Fresh() && s.ReadAt.After(answered) {
			answered = s.ReadAt
		}
	}
	if answered.IsZero() {
		return lasts
	}
	return max(lasts, c.Snapshot.TakenAt.Sub(answered))
}

// hasReachableReplica reports whether a replica that is not down could end the wait or take over.
// Those that already acknowledge their part of a higher wait count can do neither.
func hasReachableReplica(c *assess.Cluster) bool {
	working := c.StayingAcknowledgers()
	if len(working) >= c.Primary.Commits.InForce() {
		return true
	}
	return slices.ContainsFunc(c.DirectReplicas, func(r *assess.Server) bool {
		return r.Reach != topology.Down && !r.IsLeaving() && !r.IsDelayed() && !slices.Contains(working, r)
	})
}

// timeUntilLowered returns how much longer commits wait. The steps that keep a second copy of each
// commit get their time first: a reconnect, and a failover.
func timeUntilLowered(c *assess.Cluster) time.Duration {
	patience := c.Policy.SemiSync.DegradeAfter.D()
	if hasReachableReplica(c) {
		patience = max(patience, reconnectTime)
	}
	if c.Symptoms.IsReplaceable {
		patience = max(patience, c.Policy.Heartbeat.FailoverAfter.D()+failoverMargin)
	}
	return patience - blockedFor(c)
}

// describeLowering says what Remora will do about commits that wait under `degrade`.
func describeLowering(c *assess.Cluster) string {
	const step = "let commits continue without the missing replicas"
	if why := c.Primary.WhyNeverAlone(); why != nil {
		return fmt.Sprintf("writes will wait until the replicas return. Remora will not %s, because %s", step, why)
	}
	if no := c.RefuseInactive(); no != nil {
		return fmt.Sprintf("writes will wait until the replicas return. Remora will not %s, because %s", step, no.Message)
	}
	if rest := timeUntilLowered(c); rest > 0 {
		return fmt.Sprintf("Remora will %s in %s (`semi_sync.blocked` is set to `degrade`)", step, phrase.Duration(rest))
	}
	return fmt.Sprintf("Remora is about to %s (`semi_sync.blocked` is set to `degrade`)", step)
}

// raiseWait lets commits wait for each further replica that is close, up to the number of the
// policy.
func raiseWait(c *assess.Cluster) (*model.SemiSyncPlan, string) {
	n := min(len(c.CloseAcknowledgers()), c.WaitCount(c.Primary))
	if n <= c.Primary.Commits.InForce() {
		return nil, ""
	}
	return c.WaitingFor(n), fmt.Sprintf("commits on primary %s wait for fewer replicas than the policy requires, and %s",
		c.PrimaryAddr, readyWords(n))
}

// proveWait begins the end of the record of a lowered wait.
func proveWait(c *assess.Cluster) (step model.Step, isDue bool) {
	x, n := c.Lowered(), c.Primary.Commits.InForce()
	if x == nil || x.Proof != nil || n <= x.WaitCount || !c.Primary.Commits.Wait {
		return step, false
	}
	return model.Step{Kind: model.ProveWait, Target: c.PrimaryAddr, SemiSync: c.WaitingFor(n),
			Reason: fmt.Sprintf("commits on primary %s wait for %s again", c.PrimaryAddr, phrase.Count(n, "replica"))},
		len(c.Acknowledgers(c.PrimaryAddr)) >= n && !commitsWait(c)
}

// endManagedSemiSync turns off the semi-sync of an earlier policy.
func endManagedSemiSync(c *assess.Cluster) (step model.Step, isDue bool) {
	if !c.Primary.Fresh() || !c.Primary.Commits.IsEnabled || !c.Primary.Record.HasManagedSemiSync {
		return step, false
	}
	return model.Step{Kind: model.SetSemiSync, Target: c.PrimaryAddr, SemiSync: c.Primary.WithoutWaiting(),
		Reason: "Remora has managed semi-sync, and the policy now sets `durability: async`"}, true
}
