package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// rollBack restores the state before the recovery. It closes the target first, unless that is down,
// because two instances must never accept writes. Closing the old primary may have disabled its
// semi-sync, so that is restored before writes return. If that fails, an open primary is not kept
// from its clients for long.
func (p *planner) rollBack(why string) {
	from, to := p.Snapshot.Instance(p.in.From), p.Snapshot.Instance(p.in.To)
	if to != nil && to.Reach != topology.Down && (!to.Fresh() || to.State.Writable()) {
		p.add(Step{Act: SetReadOnly, Target: p.in.To, Reason: fmt.Sprintf("rolled back: %s; %s must not accept writes", why,
			p.in.To)})
	}
	if movedUnder(p, from, to) {
		p.add(Step{Act: Detach, Target: p.in.From, Reason: fmt.Sprintf("rolled back: %s; %s was made a replica of %s already",
			why, p.in.From, p.in.To)})
	}
	plan := returningSemiSync(p, from)
	lacking := from.Fresh() && plan.Unmet(from.State) != "" && p.Snapshot.TakenAt.Before(p.recoveryStart().Add(patience))
	untouched := p.in.Regroups() && !from.Fresh() // it was not closed
	if !untouched && (!from.Fresh() || !from.State.Writable() || lacking) {
		p.add(Step{Act: SetWritable, Target: p.in.From, SemiSync: plan, Events: &topology.Events{},
			Reason: fmt.Sprintf("rolled back: %s; %s accepts writes again", why, p.in.From)})
	}
	again := receiveAgain(p)
	few := p.Policy.Durability == policy.SemiSync && len(acknowledgers(p.facts)) < p.waitCount(from)
	if len(again) > 0 && (few || p.in.Regroups()) && p.Snapshot.TakenAt.Before(p.recoveryStart().Add(patience)) {
		p.add(again...) // its first commit waits for them; or it is open, and the end of the recovery can wait
		again = nil
	}
	steps := []Step{{Act: RollBack, Target: p.in.From, Reason: fmt.Sprintf("rolled back: %s; %s stays primary", why,
		p.in.From)}}
	steps = append(steps, again...)
	p.add(append(steps, followAgain(p, from, to)...)...)
}

// movedUnder says that the recovery made the old primary a replica of the target. If each
// replicates from the other, they were a ring before and stay one.
func movedUnder(p *planner, from, to *topology.Instance) bool {
	ring := p.CoPrimary != nil && to.Fresh()
	return from.Fresh() && !from.State.MultiSource() && p.Snapshot.ChannelTo(from, p.in.To) != nil && !ring
}

// followAgain makes the target a replica of the old primary again, if it has nothing that the old
// primary lacks.
func followAgain(p *planner, from, to *topology.Instance) []Step {
	if !to.Fresh() || p.Snapshot.ChannelTo(to, p.in.From) != nil || from == nil || from.State == nil ||
		!p.covers(from.State, to.State) {
		return nil
	}
	back, ok := returnTarget(p, to)
	if !ok {
		return nil
	}
	back.Reason = fmt.Sprintf("%s follows %s again", p.in.To, p.in.From)
	return []Step{back}
}

// returningSemiSync is the semi-sync setting with which the old primary opens again.
func returningSemiSync(p *planner, from *topology.Instance) *SemiSyncPlan {
	if p.Policy.Durability != policy.SemiSync || from != nil && from.State != nil && from.State.SemiSync.NoSource {
		return nil // it was open without, and cannot be opened otherwise
	}
	return sourceSemiSync(p.facts, p.waitCount(from))
}

// hasDiverged says that a replica has transactions that the old primary lacks. While the old
// primary accepts writes, a replica that was read later may have more of them, which is no
// divergence.
func hasDiverged(p *planner, i, from *topology.Instance) bool {
	if p.in.Regroups() {
		return !p.errant(i).Empty()
	}
	return from.Fresh() && !p.covers(from.State, i.State)
}

// receiveAgain lets replicas receive from the old primary again that were stopped for the fence or
// moved to the target. Replicas that have diverged since are left out.
func receiveAgain(p *planner) []Step {
	var steps []Step
	from := p.Snapshot.Instance(p.in.From)
	for _, i := range p.members() {
		src := p.Snapshot.ChannelTo(i, p.in.From)
		stopped := src != nil && src.IO == topology.ThreadNo && src.SQLError == ""
		moved := p.usesGTID && i.Addr != p.in.To && p.movedTo(i) != ""
		if i.Addr == p.in.From || !i.Fresh() || !stopped && !moved {
			continue
		}
		if hasDiverged(p, i, from) || p.in.Regroups() && src != nil && src.IOError != "" {
			continue
		}
		step := p.repoint(i.Addr, p.in.From)
		if stopped && (!p.usesGTID || p.leftAlone(i)) {
			step.Act, step.Source = StartReplica, src.Addr // only this channel, from its current position
		}
		step.Reason = fmt.Sprintf("%s receives from %s again", i.Addr, p.in.From)
		steps = append(steps, step)
	}
	return steps
}

// returnTarget returns the step that makes the target a replica again; false if that is impossible.
func returnTarget(p *planner, to *topology.Instance) (Step, bool) {
	an := p.in.Anchor
	switch {
	case p.usesGTID:
		return p.repoint(p.in.To, p.in.From), true
	case an == nil || an.Target != p.in.To || to.State.IsReplica():
		return Step{}, false
	}
	return repointAt(p.facts, p.in.To, p.in.From, an.Source, an.At), true
}
