package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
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

// Regroups says that the intent does not block writes yet, because replicas are still being moved.
func (i *Intent) Regroups() bool { return i != nil && len(i.Regroup) > 0 }

// regroup selects the replicas that are moved before writes are paused: as many as commits of the
// target will wait for, or none if not so many are dispensable.
func regroup(f *facts, to *topology.Instance) []topology.Addr {
	req, half := f.Case.Request, switchoverTimeout(f).D()/2
	if f.Policy.Durability != policy.SemiSync || !f.usesGTID || f.CoPrimary != nil ||
		half < StopReceiving.Info().Limit || req != nil && req.Force || !to.Fresh() || !f.Primary.Fresh() {
		return nil
	}
	need := f.waitCount(to)
	for _, r := range f.members() {
		if willAcknowledge(f, r, to.Addr) {
			need--
		}
	}
	acking := acknowledgers(f)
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
func boundAcknowledgements(f *facts) int {
	return max(f.waitCount(f.Primary), f.Primary.State.SemiSync.WaitCount)
}

// movable says that a replica of the primary can follow another instance immediately.
func movable(f *facts, r, to *topology.Instance) bool {
	lag, known := replicaLag(f, r)
	src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
	return src.SQL == topology.ThreadYes && r.State.SemiSync.ReplicaActive && !f.leftAlone(r) && known &&
		lag <= f.Policy.Lag.Max.D() &&
		f.downtime(r.Addr) == nil && f.errant(r).Empty() && lacksForever(f, to.State, r.State).Empty() &&
		f.compatible(to.State, r.State)
}

// willAcknowledge says that a replica will acknowledge what an instance writes.
func willAcknowledge(f *facts, r *topology.Instance, to topology.Addr) bool {
	return f.receives(r, to) && r.State.SemiSync.ReplicaEnabled && !delayed(r.State)
}

// mayAcknowledge counts the replicas that may acknowledge writes of the primary, including those
// that are unreadable for a moment.
func mayAcknowledge(f *facts) int {
	n := 0
	for _, r := range f.DirectReplicas {
		gone := r.Reach == topology.Down || r.Fresh() && !f.receives(r, f.PrimaryAddr)
		if !gone && r.State.SemiSync.ReplicaEnabled && !delayed(r.State) {
			n++
		}
	}
	return n
}

// replicasToMove returns the replicas of the regrouping that do not follow the target yet.
func replicasToMove(p *planner) []topology.Addr {
	return slices.DeleteFunc(slices.Clone(p.in.Regroup), func(a topology.Addr) bool {
		r := p.Snapshot.Instance(a)
		return r != nil && willAcknowledge(p.facts, r, p.in.To)
	})
}

// regroupOver says that the time limit of the regrouping has passed.
func regroupOver(p *planner) bool {
	half := p.in.Deadline.Sub(p.in.At) / 2
	return !p.Snapshot.TakenAt.Before(switchoverDeadline(p.facts).Add(-max(half, 2*half-regroupMost)))
}

// whyNotReady says why a pause of writes would take long now; empty if it would not.
func whyNotReady(p *planner) string {
	from, to := p.Snapshot.Instance(p.in.From), p.Snapshot.Instance(p.in.To)
	if !from.Fresh() || !to.Fresh() {
		return fmt.Sprintf("%s and %s cannot both be read", p.in.From, p.in.To)
	}
	if lag, known := replicaLag(p.facts, to); !known || lag > p.Policy.Switchover.MaxLag.D() {
		return fmt.Sprintf("%s lags by %s, more than %s", p.in.To, phrase.Duration(lag), p.Policy.Switchover.MaxLag)
	}
	return ""
}

// regroupFails returns the reason why the regrouping cannot continue; empty if it can.
func regroupFails(p *planner) string {
	from, to := p.Snapshot.Instance(p.in.From), p.Snapshot.Instance(p.in.To)
	switch why := whyNotReady(p); {
	case to.Fresh() && to.State.Writable():
		return fmt.Sprintf("%s accepts writes, but no route sends writes to it", p.in.To)
	case from.Fresh() && mayAcknowledge(p.facts) < boundAcknowledgements(p.facts):
		return fmt.Sprintf("too few replicas are left to acknowledge what %s writes", p.in.From)
	case regroupOver(p) && why != "":
		return why
	}
	return ""
}

// gatherFollowers plans the regrouping. Its last step is the commit with which the proxies pause
// writes. Replicas that were not moved in time are moved during the promotion.
func gatherFollowers(p *planner) {
	unmoved, unready := replicasToMove(p), whyNotReady(p)
	hold := Step{Act: HoldWrites, Target: p.in.From,
		Reason: fmt.Sprintf("enough replicas follow %s: writes to %s are paused", p.in.To, p.in.From)}
	if len(unmoved) > 0 && regroupOver(p) {
		hold.Reason = fmt.Sprintf(
			"%s could not be moved to %s in time, and will be moved during its promotion; writes to %s are paused now",
			topology.JoinAddrs(unmoved), p.in.To, p.in.From)
		unmoved = nil
	}
	var stops, waits, moves []Step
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
func moveSteps(p *planner, a topology.Addr) (stop, wait, move []Step) {
	r, to := p.Snapshot.Instance(a), p.Snapshot.Instance(p.in.To)
	if r == nil || !r.Fresh() || !to.Fresh() {
		return nil, []Step{waitStep(p, fmt.Sprintf("%s and %s cannot both be read", a, p.in.To))}, nil
	}
	step := p.repoint(a, p.in.To)
	step.Reason = fmt.Sprintf("%s will acknowledge the first writes of %s", a, p.in.To)
	move = []Step{step}
	old, src := p.Snapshot.ChannelTo(r, p.in.From), p.Snapshot.ChannelTo(r, p.in.To)
	switch {
	case src != nil && src.IO == topology.ThreadNo && src.IOError == "" && src.SQLError == "":
		return nil, nil, move // it has the new source, but replication did not start
	case src != nil:
		return nil, []Step{waitStep(p, fmt.Sprintf("%s does not receive from %s yet", a, p.in.To))}, nil
	case old == nil || p.leftAlone(r) || old.SQLError != "" || old.IO == topology.ThreadNo && old.IOError != "":
		return nil, []Step{waitStep(p, fmt.Sprintf("%s has changed since it was chosen", a))}, nil
	case old.IO != topology.ThreadNo || isUnsettled(p.facts, r):
		stop = []Step{{
			Act: StopReceiving, Target: a, Source: old.Addr, Wait: policy.Duration(StopReceiving.Info().Limit), Optional: true,
			Reason: fmt.Sprintf("%s is moved to %s, and no longer acknowledges writes of %s", a, p.in.To, p.in.From),
		}}
	}
	return stop, levelReplicas(p, r, to), move
}

// levelReplicas waits until a replica and its new source have executed everything that the replica
// received.
func levelReplicas(p *planner, r, to *topology.Instance) []Step {
	all := r.State.Received()
	if p.covers(to.State, r.State) && to.State.HasApplied(all) && r.State.HasApplied(all) {
		return nil
	}
	behind := to.Addr
	if to.State.HasApplied(all) {
		behind = r.Addr
	}
	return []Step{{
		Act: CatchUp, Target: behind, Until: all, Wait: policy.Duration(time.Second), Optional: true,
		Reason: fmt.Sprintf("%s and %s must have executed all that %s received, before it is moved", to.Addr, r.Addr, r.Addr),
	}}
}

// waitStep returns a step that only waits for a change outside of this plan.
func waitStep(p *planner, why string) Step {
	return Step{Act: CatchUp, Target: p.in.To, Wait: policy.Duration(time.Second), OnlyWaits: true, Reason: why}
}
