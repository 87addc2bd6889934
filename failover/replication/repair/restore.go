package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
)

// restoreSettings restores what a person had set before a recovery had to change it.
func restoreSettings(c *assess.Cluster) (steps []model.Step) {
	if !c.Primary.Fresh() || !c.Primary.IsWritableOrTop() {
		return nil
	}
	acknowledgers := c.Acknowledgers(c.PrimaryAddr)
	needed := max(1, c.Primary.Commits.Required)
	if c.Primary.Record.Undo.Has(model.DisabledSemiSync) && len(acknowledgers) >= needed && !c.Primary.Commits.HasNoPlugin {
		plan := c.Primary.WithoutWaiting()
		plan.Source, plan.WaitCount = true, needed
		return []model.Step{{Kind: model.SetSemiSync, Target: c.PrimaryAddr, SemiSync: plan,
			Reason: fmt.Sprintf("semi-sync was enabled before the last recovery, and %s", readyWords(len(acknowledgers)))}}
	}
	for _, r := range c.DirectReplicas {
		others := xslices.Filter(acknowledgers, func(o *assess.Server) bool {
			return o.Record.Undo.ManualSettings() == model.ManualSettings{}
		})
		if !r.Fresh() || (c.Policy.Durability == policy.SemiSync && len(others) < max(needed, c.WaitCount(c.Primary))) {
			continue
		}
		switch todo, source := r.Record.Undo.ManualSettings(), r.ChannelTo(c.PrimaryAddr).Addr; {
		case todo.Delay > 0:
			steps = append(steps, model.Step{
				Kind: model.Repoint, Target: r.Addr, Source: source,
				Reason:         fmt.Sprintf("%s had a replication delay of %s before the last recovery", r.Addr, todo.Delay),
				ChannelOptions: model.ChannelOptions{Delay: todo.Delay},
			})
		case todo.Stopped.Receiver:
			steps = append(steps, model.Step{Kind: model.StopReceiving, Target: r.Addr, Source: source,
				Reason: fmt.Sprintf("the IO thread on %s was stopped before the last recovery, and commits no longer need it", r.Addr)})
		}
	}
	return steps
}

// syncingRepairs relaxes the syncing of the replica for which a switchover waits, and restores that
// of every other server. A new leader knows no preparation, so it restores all.
func syncingRepairs(c *assess.Cluster) (steps []model.Step) {
	for _, s := range c.Servers {
		isAwaited := c.Preparation != nil && c.Preparation.Target == s.Addr
		isWanted := isAwaited && c.Primary.Fresh() && c.MayRelax(s)
		if !s.Fresh() {
			continue
		}
		switch {
		case isWanted && !s.IsRelaxed() && !hasNothingToRelax(c, s):
			steps = append(steps, model.Step{Kind: model.RelaxSyncing, Target: s.Addr,
				Reason: fmt.Sprintf("a switchover waits for %s, which applies faster without syncing", s.Addr)})
		case !isWanted && s.IsRelaxed():
			steps = append(steps, model.Step{Kind: model.RestoreSyncing, Target: s.Addr,
				Reason: fmt.Sprintf("Remora had relaxed the syncing on %s", s.Addr)})
		}
	}
	return steps
}

// hasNothingToRelax reports whether an earlier attempt has found a person's settings relaxed
// already.
func hasNothingToRelax(c *assess.Cluster, s *assess.Server) bool {
	t := c.LastTry(model.Step{Kind: model.RelaxSyncing, Target: s.Addr})
	return s.MayLoseCommits && t != nil && t.Last.After(c.Preparation.Since)
}
