package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// With semi-sync, a switchover first regroups: it moves some replicas from the old primary to the
// target, if the old primary does not need them. They can then acknowledge the first commit of the
// target as soon as it is writable. Clients notice nothing, even if this fails.
//
// Each replica is stopped first. It is moved when it and the target have executed everything that
// it received. So the target has every transaction that this replica acknowledged. Later commits of
// the old primary are acknowledged by the remaining replicas, and the target is one of them.

// regroupMost is the time limit of the regrouping. If the timeout of the switchover is short, the
// regrouping gets only half of it.
const regroupMost = 10 * time.Second

// Regroup selects the replicas that are moved before writes are paused: as many as commits of the
// target will wait for, or none if not so many are dispensable.
func Regroup(f *facts.Facts, to *topology.Instance) []topology.Addr {
	req, half := f.Case.Request, SwitchoverTimeout(f).D()/2
	if f.Policy.Durability != policy.SemiSync || !f.UsesGTID || f.CoPrimary != nil ||
		half < failover.StopReceiving.Info().Limit || req != nil && req.Force || !to.Fresh() || !f.Primary.Fresh() {
		return nil
	}
	need := f.WaitCount(to)
	for _, r := range f.Members() {
		if willAcknowledge(f, r, to.Addr) {
			need--
		}
	}
	acking := repair.Acknowledgers(f)
	if need <= 0 || min(len(acking), f.Primary.State.SemiSync.Clients)-need < boundAcknowledgements(f) {
		return nil
	}
	var list []topology.Addr
	for _, r := range acking {
		if len(list) < need && r.Addr != to.Addr && movable(f, r, to) {
			list = append(list, r.Addr)
		}
	}
	if len(list) < need {
		return nil
	}
	return list
}

// boundAcknowledgements is how many acknowledgements commits of the primary wait for, by the policy
// or by its settings.
func boundAcknowledgements(f *facts.Facts) int {
	return max(f.WaitCount(f.Primary), f.Primary.State.SemiSync.WaitCount)
}

// movable says that a replica of the primary can follow another instance immediately.
func movable(f *facts.Facts, r, to *topology.Instance) bool {
	lag, known := facts.ReplicaLag(f, r)
	src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
	return src.SQL == topology.ThreadYes && r.State.SemiSync.ReplicaActive && !f.LeftAlone(r) && known &&
		lag <= f.Policy.Lag.Max.D() &&
		f.Downtime(r.Addr) == nil && f.Errant(r).Empty() && facts.LacksAfterMove(f, to.State, r.State).Empty() &&
		f.Compatible(to.State, r.State)
}

// willAcknowledge says that a replica will acknowledge what an instance writes.
func willAcknowledge(f *facts.Facts, r *topology.Instance, to topology.Addr) bool {
	return f.Receives(r, to) && r.State.SemiSync.ReplicaEnabled && !facts.Delayed(r.State)
}

// mayAcknowledge counts the replicas that may acknowledge writes of the primary, including those
// that are unreadable for a moment.
func mayAcknowledge(f *facts.Facts) int {
	n := 0
	for _, r := range f.DirectReplicas {
		gone := r.Reach == topology.Down || r.Fresh() && !f.Receives(r, f.PrimaryAddr)
		if !gone && r.State.SemiSync.ReplicaEnabled && !facts.Delayed(r.State) {
			n++
		}
	}
	return n
}

// replicasToMove returns the replicas of the regrouping that do not follow the target yet.
func replicasToMove(p *Planner) []topology.Addr {
	return slices.DeleteFunc(slices.Clone(p.In.Regroup), func(a topology.Addr) bool {
		r := p.Snapshot.Instance(a)
		return r != nil && willAcknowledge(p.Facts, r, p.In.To)
	})
}

// regroupOver says that the time limit of the regrouping has passed.
func regroupOver(p *Planner) bool {
	half := p.In.Deadline.Sub(p.In.At) / 2
	return !p.Snapshot.TakenAt.Before(facts.SwitchoverDeadline(p.Facts).Add(-max(half, 2*half-regroupMost)))
}

// whyNotReady says why a pause of writes would take long now; empty if it would not.
func whyNotReady(p *Planner) string {
	from, to := p.Snapshot.Instance(p.In.From), p.Snapshot.Instance(p.In.To)
	if !from.Fresh() || !to.Fresh() {
		return fmt.Sprintf("Remora needs the current status of both %s and %s", p.In.From, p.In.To)
	}
	if lag, known := facts.ReplicaLag(p.Facts, to); !known {
		return fmt.Sprintf("the lag of %s is unknown", p.In.To)
	} else if lag > p.Policy.Switchover.MaxLag.D() {
		return fmt.Sprintf("%s is lagging by %s, which exceeds switchover.max_lag (%s)", p.In.To, phrase.Duration(lag),
			p.Policy.Switchover.MaxLag)
	}
	return ""
}

// regroupFails returns the reason why the regrouping cannot continue; empty if it can.
func regroupFails(p *Planner) string {
	from, to := p.Snapshot.Instance(p.In.From), p.Snapshot.Instance(p.In.To)
	switch why := whyNotReady(p); {
	case to.Fresh() && to.State.Writable():
		return fmt.Sprintf("%s is writable, but it is not the primary", p.In.To)
	case from.Fresh() && mayAcknowledge(p.Facts) < boundAcknowledgements(p.Facts):
		return fmt.Sprintf("%s has too few semi-sync replicas left", p.In.From)
	case regroupOver(p) && why != "":
		return why
	}
	return ""
}

// gatherFollowers plans the regrouping. Its last step is the commit with which the proxies pause
// writes. Replicas that were not moved in time are moved during the promotion.
func gatherFollowers(p *Planner) {
	unmoved, unready := replicasToMove(p), whyNotReady(p)
	hold := failover.Step{Act: failover.HoldWrites, Target: p.In.From,
		Reason: fmt.Sprintf("enough replicas now replicate from %s, so writes to %s can be paused", p.In.To, p.In.From)}
	if len(unmoved) > 0 && regroupOver(p) {
		hold.Reason = fmt.Sprintf(
			"Remora could not repoint %s to %s in time. It is pausing writes to %s anyway, and will retry the repointing "+
				"during the promotion",
			topology.JoinAddrs(unmoved), p.In.To, p.In.From)
		unmoved = nil
	}
	var stops, waits, moves []failover.Step
	for _, a := range unmoved {
		stop, wait, move := moveSteps(p, a)
		stops, waits, moves = append(stops, stop...), append(waits, wait...), append(moves, move...)
	}
	if len(unmoved) == 0 && unready != "" {
		waits = append(waits, waitStep(p, unready))
	}
	p.add(stops...)
	p.add(waits...)
	p.add(moves...)
	p.add(hold)
}

// moveSteps returns the steps that move one replica: stop it, wait, change its source.
func moveSteps(p *Planner, a topology.Addr) (stop, wait, move []failover.Step) {
	r, to := p.Snapshot.Instance(a), p.Snapshot.Instance(p.In.To)
	if r == nil || !r.Fresh() || !to.Fresh() {
		return nil, []failover.Step{waitStep(p, fmt.Sprintf("Remora needs the current status of both %s and %s", a,
			p.In.To))}, nil
	}
	step := p.repoint(a, p.In.To)
	step.Reason = fmt.Sprintf("%s will be a semi-sync replica of %s", a, p.In.To)
	move = []failover.Step{step}
	old, src := p.Snapshot.ChannelTo(r, p.In.From), p.Snapshot.ChannelTo(r, p.In.To)
	switch {
	case src != nil && src.IO == topology.ThreadNo && src.IOError == "" && src.SQLError == "":
		return nil, nil, move // it has the new source, but replication did not start
	case src != nil:
		return nil, []failover.Step{waitStep(p, fmt.Sprintf("%s is not receiving events from %s yet", a, p.In.To))}, nil
	case old == nil || p.LeftAlone(r) || old.SQLError != "" || old.IO == topology.ThreadNo && old.IOError != "":
		return nil, []failover.Step{waitStep(p, fmt.Sprintf("the replication status of %s changed after Remora selected it "+
			"for repointing", a))}, nil
	case old.IO != topology.ThreadNo || facts.IsUnsettled(p.Facts, r):
		stop = []failover.Step{{
			Act: failover.StopReceiving, Target: a, Source: old.Addr, Wait: policy.Duration(failover.StopReceiving.Info().Limit),
			Optional: true,
			Reason:   fmt.Sprintf("%s will replicate from %s and stop acknowledging writes from %s", a, p.In.To, p.In.From),
		}}
	}
	return stop, levelReplicas(p, r, to), move
}

// levelReplicas waits until a replica and its new source have executed everything that the replica
// received.
func levelReplicas(p *Planner, r, to *topology.Instance) []failover.Step {
	all := r.State.Received()
	if p.Covers(to.State, r.State) && to.State.HasApplied(all) && r.State.HasApplied(all) {
		return nil
	}
	behind := to.Addr
	if to.State.HasApplied(all) {
		behind = r.Addr
	}
	return []failover.Step{{
		Act: failover.CatchUp, Target: behind, Until: all, Wait: policy.Duration(time.Second), Optional: true,
		Reason: fmt.Sprintf("before %[1]s can be repointed, the transactions that it has received must be applied on "+
			"both %[1]s and %[2]s", r.Addr, to.Addr),
	}}
}

// waitStep returns a step that only waits for a change outside of this plan.
func waitStep(p *Planner, why string) failover.Step {
	return failover.Step{Act: failover.CatchUp, Target: p.In.To, Wait: policy.Duration(time.Second), OnlyWaits: true,
		Reason: why}
}
