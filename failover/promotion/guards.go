package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// FailoverGuards returns the reasons against an automatic failover that do not depend on the
// candidate.
func FailoverGuards(f *facts.Facts) []failover.Refusal {
	var list []failover.Refusal
	if m := facts.ManagedBy(f.Primary); m != "" {
		list = append(list, failover.Refusal{
			Rule: "member", Subject: f.PrimaryAddr, Message: fmt.Sprintf("%s is managed by %s, which elects its own primary",
				f.PrimaryAddr, m),
			Remedy: "change the primary with the Group Replication or Galera tools",
		})
	}
	if r := facts.RefuseInactive(f); r != nil {
		list = append(list, *r)
	}
	if f.Policy.Failover != policy.Automatic {
		list = append(list, failover.Refusal{
			Rule: "manual", Subject: f.PrimaryAddr, Message: fmt.Sprintf("automatic failover is off for cluster %s, "+
				"because the policy sets `failover: %s`", f.Snapshot.Cluster, f.Policy.Failover),
			Remedy: fmt.Sprintf("if the primary is dead, run `remora failover %s`. To enable automatic failover, set "+
				"`failover: automatic` in the policy",
				f.Snapshot.Cluster),
			Overridable: true,
		})
	}
	if words := DescribeDowntime(f, f.PrimaryAddr); words != "" {
		list = append(list, failover.Refusal{
			Rule: "downtime", Subject: f.PrimaryAddr, Message: "primary " + words,
			Remedy: fmt.Sprintf("run `remora downtime end %s %s` to end the downtime, or run `remora failover %s` to "+
				"fail over now", f.Snapshot.Cluster, f.PrimaryAddr,
				f.Snapshot.Cluster), Overridable: true,
		})
	}
	if holder, _ := facts.LostByPrimary(f); holder != nil {
		list = append(list, facts.RefuseUnread(f)...)
	}
	if facts.CannotCommit(f) {
		list = append(list, refuseUnfenced(f)...)
	}
	if r := antiFlap(f); r != nil {
		list = append(list, *r)
	}
	if r := facts.StoppedByHook(f); r != nil {
		list = append(list, *r)
	}
	return list
}

// antiFlap refuses a second automatic failover soon after the last one. The period starts at its
// end, and an acknowledgement ends the period. Switchovers do not count. Neither does the death of
// the new primary before the failover had ended, or a rollback that left the primary read-only.
func antiFlap(f *facts.Facts) *failover.Refusal {
	last := f.Case.Last
	if last == nil || last.Intent.Kind != failover.KindFailover || last.Acknowledged != nil || last.NewPrimaryDied() ||
		last.Outcome == failover.RolledBack && f.Primary.Fresh() && !f.Primary.State.Writable() {
		return nil
	}
	ended := facts.LastRecoveryEnd(f)
	until := ended.Add(f.Policy.AntiFlap.D())
	if !until.After(f.Snapshot.TakenAt) {
		return nil
	}
	return &failover.Refusal{
		Rule: "anti_flap", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s ended %s, so automatic failover is blocked until %s (anti_flap is %s)",
			last.Intent.ID, f.Ago(ended), until.UTC().Format("15:04:05 UTC"), f.Policy.AntiFlap),
		Remedy: fmt.Sprintf("run `remora ack %s` to allow a failover now", f.Snapshot.Cluster),
	}
}

// refuseUnfenced refuses to replace a primary that still answers while a proxy cannot be fenced.
// Such a primary may not accept read_only, and the failover would wait for that proxy.
func refuseUnfenced(f *facts.Facts) []failover.Refusal {
	if f.Policy.Durability == policy.SemiSync && f.Primary.State.SemiSync.WaitsWithoutLimit() {
		return nil
	}
	var list []failover.Refusal
	for _, p := range f.Snapshot.Proxies {
		if p.Hung && !p.RoutesNothing() {
			cause, action := facts.ClosedProxy(f, p)
			list = append(list, failover.Refusal{Rule: "proxies", Message: phrase.Clause(cause),
				Remedy: phrase.Clause(action.Text), Command: action.Command})
		}
	}
	return list
}
