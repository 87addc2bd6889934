package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// FailoverGuards returns the reasons against an automatic failover that do not depend on the
// candidate.
func FailoverGuards(c *assess.Cluster) []model.Refusal {
	var list []model.Refusal
	if no := c.Primary.RefuseGroupMember(); no != nil {
		list = append(list, *no)
	}
	if r := c.RefuseInactive(); r != nil {
		list = append(list, *r)
	}
	if c.Policy.Failover != policy.Automatic {
		list = append(list, *model.RefuseServer(c.PrimaryAddr, "manual",
			"automatic failover is off for cluster %s, because the policy sets `failover: %s`", c.Snapshot.Cluster, c.Policy.Failover).
			Advising("if the primary is dead, run `remora failover %s`. To enable automatic failover, set `failover: automatic` "+
				"in the policy", c.Snapshot.Cluster).Waivable())
	}
	if words := c.DescribeDowntime(c.PrimaryAddr); words != nil {
		list = append(list, *model.RefuseServer(c.PrimaryAddr, "primary_downtime", "primary %s", words.String()).
			Advising("run `remora server undrain --downtime-only %s %s` to end the downtime, or run `remora failover %s` to "+
				"fail over now", c.Snapshot.Cluster, c.PrimaryAddr.ShellWord(), c.Snapshot.Cluster).Waivable().
			WithCommand().Proposing(advice.EndDowntime.On(c.PrimaryAddr)))
	}
	if holder, _ := c.LostByPrimary(); holder != nil {
		list = append(list, c.RefuseUnread()...)
	}
	if c.CannotCommit() {
		list = append(list, refuseUnfenced(c)...)
	}
	if r := antiFlap(c); r != nil {
		list = append(list, *r)
	}
	if r := stoppedByHook(c); r != nil {
		list = append(list, *r)
	}
	return list
}

// antiFlap stops a chain of failovers. Within the period after the last one, it refuses a failover
// that could lose transactions, and each one after [model.FailoversPerPeriod].
//
// An acknowledgement ends the period. Switchovers do not count. Neither does the death of the new
// primary before the failover had ended, a rollback that left the primary read-only, or a failover
// that was cancelled or has reopened the old primary.
func antiFlap(c *assess.Cluster) *model.Refusal {
	last := c.Last
	if last == nil || last.Intent.Kind != model.KindFailover || last.Acknowledged != nil {
		return nil
	}
	isLeftReadOnly := last.Outcome == model.RolledBack && c.Primary.Fresh() && !c.Primary.IsWritableOrTop()
	if isLeftReadOnly || last.NewPrimaryDied() || last.Intent.IsReversed() {
		return nil
	}
	ended := c.LastRecoveryEnd()
	began, why := ended, fmt.Sprintf("failover %s ended %s, and the next one could lose transactions", last.Intent.ID, c.Ago(ended))
	if c.Guarantee(nil).Holds {
		if c.ChainStart.IsZero() {
			return nil
		}
		began = ended.Add(-max(0, last.EndedAt.Sub(c.ChainStart)))
		why = fmt.Sprintf("the first of the last %d failovers ended %s", model.FailoversPerPeriod, c.Ago(began))
	}
	until := began.Add(c.Policy.AntiFlap.D())
	if !until.After(c.Snapshot.TakenAt) {
		return nil
	}
	return model.RefuseServer(c.PrimaryAddr, "anti_flap", "%s, so automatic failover is blocked until %s (anti_flap is %s)",
		why, until.UTC().Format("15:04:05 UTC"), c.Policy.AntiFlap).
		Advising("run `remora recovery ack %s` to allow a failover now", c.Snapshot.Cluster).Waivable().
		Proposing(advice.Acknowledge.Now())
}

// refuseUnfenced refuses to replace a primary that still answers while a proxy cannot be fenced.
// Such a primary may not accept read_only, and the failover would wait for that proxy.
func refuseUnfenced(c *assess.Cluster) []model.Refusal {
	if c.Policy.Durability == policy.SemiSync && c.Primary.Commits.WaitForever && c.Lowered() == nil {
		return nil
	}
	var list []model.Refusal
	for _, p := range c.Snapshot.Proxies {
		if p.Hung && !p.RoutesNothing() && !p.LeaseExpired { // only an operator ends the lease of a hung proxy
			list = append(list, *model.Refuse("proxies", "ProxySQL on %s is not responding", p.Node).
				Advising("restart ProxySQL on %s", p.Node).Proposing(advice.RestartProxy.At(p.Node)))
		}
	}
	return list
}

// stoppedByHook prevents an automatic failover for a while after a hook has stopped one.
func stoppedByHook(c *assess.Cluster) *model.Refusal {
	last := c.Stopped
	if last == nil || last.Intent.Kind != model.KindFailover || last.Intent.From != c.PrimaryAddr {
		return nil
	}
	until := c.LocalTime(last.EndedAt).Add(c.Policy.Hooks.Retry.D())
	if !until.After(c.Snapshot.TakenAt) {
		return nil
	}
	return model.RefuseServer(c.PrimaryAddr, "hook", "failover %s was stopped %s: %s", last.Intent.ID, c.Ago(last.EndedAt),
		last.Error).
		Advising("Remora will retry in %s. To see the hook's output, run `remora recovery show %s`. "+
			"A forced failover ignores the hook's result", phrase.Duration(until.Sub(c.Snapshot.TakenAt)), last.Intent.ID).Waivable()
}
