package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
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
func Regroup(c *assess.Cluster, to *assess.Server) []topology.Addr {
	if c.Policy.Durability != policy.SemiSync || !c.UsesGTID || c.Primary.IsReplica() {
		return nil
	}
	hasTime := SwitchoverTimeout(c).D()/2 >= model.StopReceiving.Info().Limit
	if !hasTime || !to.Fresh() || !c.Primary.Fresh() {
		return nil
	}
	need, acking := c.WaitCount(to)-len(c.Acknowledgers(to.Addr)), c.Acknowledgers(c.PrimaryAddr)
	if need <= 0 || min(len(acking), c.Primary.Commits.Clients)-need < requiredAcknowledgements(c) {
		return nil
	}
	var list []topology.Addr
	for _, r := range acking {
		if len(list) < need && r.Addr != to.Addr && movable(c, r, to) {
			list = append(list, r.Addr)
		}
	}
	if len(list) < need {
		return nil
	}
	return list
}

// requiredAcknowledgements is how many acknowledgements commits of the primary wait for, by the
// policy or by its settings.
func requiredAcknowledgements(c *assess.Cluster) int {
	return max(c.WaitCount(c.Primary), c.Primary.Commits.Required)
}

// movable reports whether a replica of the primary can follow another server within the time of
// the regrouping. Writes continue while it applies its relay log.
func movable(c *assess.Cluster, r, to *assess.Server) bool {
	if !r.Replicates() || !r.MayBeMoved() || c.Downtime(r.Addr) != nil {
		return false
	}
	if _, known := r.Lag(); !known || r.ApplyTime().Longest > min(regroupMost, SwitchoverTimeout(c).D()/2) {
		return false
	}
	return r.Errant.Empty() && r.Below(to).WouldAcknowledge()
}

// mayAcknowledge counts the replicas that may acknowledge writes of the primary, including those
// that are unreadable for a moment.
func mayAcknowledge(c *assess.Cluster) int {
	return len(xslices.Filter(c.DirectReplicas, func(r *assess.Server) bool {
		v := r.Acknowledges(c.PrimaryAddr)
		return v.Answer == assess.Yes || (v.Reason == assess.Unreadable && r.Reach != topology.Down)
	}))
}

// replicasToMove returns the replicas of the regrouping that do not follow the target yet.
func replicasToMove(p *Planner) []topology.Addr {
	return slices.DeleteFunc(slices.Clone(p.In.Regroup), func(a topology.Addr) bool {
		r := p.Server(a)
		return r.Acknowledges(p.In.To).Answer == assess.Yes
	})
}

// regroupOver reports whether the time limit of the regrouping has passed.
func regroupOver(p *Planner) bool {
	half := p.In.Deadline.Sub(p.In.At) / 2
	return !p.Snapshot.TakenAt.Before(p.SwitchoverDeadline().Add(-max(half, 2*half-regroupMost)))
}

// whyNotReady returns the reason why a pause of writes would take long now; nil if it would not.
func whyNotReady(p *Planner) *reason.Reason {
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	if !from.Fresh() || !to.Fresh() {
		return reason.Newf("Remora needs the current status of both %s and %s", p.In.From, p.In.To)
	}
	if _, known := to.Lag(); !known {
		return reason.Newf("the lag of %s is unknown", p.In.To)
	}
	needed := max(to.ApplyTime().Longest, to.Disconnected())
	return reason.If(needed > p.Policy.Switchover.MaxLag.D(),
		"%s needs about %s to catch up, which exceeds switchover.max_lag (%s)", p.In.To, phrase.Duration(needed),
		p.Policy.Switchover.MaxLag)
}

// regroupFails returns the reason why the regrouping cannot continue; nil if it can.
func regroupFails(p *Planner) *reason.Reason {
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	switch why := whyNotReady(p); {
	case to.Fresh() && to.IsWritableOrTop():
		return reason.Newf("%s is writable, but it is not the primary", p.In.To)
	case from.Fresh() && mayAcknowledge(p.Cluster) < requiredAcknowledgements(p.Cluster):
		return reason.Newf("%s has too few semi-sync replicas left", p.In.From)
	case regroupOver(p) && why != nil:
		return why
	}
	return nil
}

// gatherFollowers plans the regrouping. Its last step is the commit with which the proxies pause
// writes. Replicas that were not moved in time are moved during the promotion.
func gatherFollowers(p *Planner) {
	unmoved, unready := replicasToMove(p), whyNotReady(p)
	hold := model.Step{Kind: model.HoldWrites, Target: p.In.From,
		Reason: fmt.Sprintf("enough replicas now replicate from %s, so writes to %s can be paused", p.In.To, p.In.From)}
	if len(unmoved) > 0 && regroupOver(p) {
		hold.Reason = fmt.Sprintf("Remora could not repoint %s to %s in time. It is pausing writes to %s anyway, "+
			"and will retry the repointing during the promotion", topology.JoinAddrs(unmoved), p.In.To, p.In.From)
		unmoved = nil
	}
	var stops, waits, moves []model.Step
	for _, a := range unmoved {
		stop, wait, move := moveSteps(p, a)
		stops, waits, moves = append(stops, stop...), append(waits, wait...), append(moves, move...)
	}
	if len(unmoved) == 0 && unready != nil {
		waits = append(waits, waitStep(p, unready.String()))
	}
	p.add(stops...)
	p.add(waits...)
	p.add(moves...)
	p.add(hold)
}

// moveSteps returns the steps that move one replica: stop it, wait, change its source.
func moveSteps(p *Planner, a topology.Addr) (stop, wait, move []model.Step) {
	r, to := p.Server(a), p.Server(p.In.To)
	if !r.Fresh() || !to.Fresh() {
		return nil, []model.Step{waitStep(p, fmt.Sprintf("Remora needs the current status of both %s and %s", a, p.In.To))}, nil
	}
	step := p.repoint(a, p.In.To)
	step.Reason = fmt.Sprintf("%s will be a semi-sync replica of %s", a, p.In.To)
	move = []model.Step{step}
	old, src := r.ChannelTo(p.In.From), r.ChannelTo(p.In.To)
	switch {
	case src != nil && src.IsIdle():
		return nil, nil, move // it has the new source, but replication did not start
	case src != nil:
		return nil, []model.Step{waitStep(p, fmt.Sprintf("%s is not receiving events from %s yet", a, p.In.To))}, nil
	case old == nil || r.IsLeftAlone() || hasFailed(old):
		return nil, []model.Step{waitStep(p, fmt.Sprintf(
			"the replication status of %s changed after Remora selected it for repointing", a))}, nil
	case old.IO != topology.ThreadNo || p.HasPendingStatement(r):
		stop = []model.Step{{
			Kind: model.StopReceiving, Target: a, Source: old.Addr, Optional: true,
			Reason: fmt.Sprintf("%s will replicate from %s and stop acknowledging writes from %s", a, p.In.To, p.In.From),
		}}
	}
	return stop, levelReplicas(r, to), move
}

// levelReplicas waits until a replica and its new source have executed everything that the replica
// received.
func levelReplicas(r, to *assess.Server) []model.Step {
	all := r.Received
	if r.Below(to).IsCovered() && to.HasApplied(all) && r.HasApplied(all) {
		return nil
	}
	behind := to.Addr
	if to.HasApplied(all) {
		behind = r.Addr
	}
	return []model.Step{{
		Kind: model.CatchUp, Target: behind, Until: all.Set(), Wait: policy.Duration(time.Second), Optional: true,
		Reason: fmt.Sprintf("before %s can be repointed, the transactions that it has received must be applied on both %s and %s",
			r.Addr, r.Addr, to.Addr),
	}}
}

// waitStep returns a step that only waits for a change outside of this plan.
func waitStep(p *Planner, why string) model.Step {
	return model.Step{Kind: model.CatchUp, Target: p.In.To, Wait: policy.Duration(time.Second), OnlyWaits: true,
		Reason: why}
}

func hasFailed(x *assess.Channel) bool {
	return x.SQLError != "" || (x.IO == topology.ThreadNo && x.IOError != "")
}
