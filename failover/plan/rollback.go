package plan

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// movedUnder says that the recovery made the old primary a replica of the target. If each
// replicates from the other, they were a ring before and stay one.
func movedUnder(p *Planner, from, to *topology.Instance) bool {
	ring := p.CoPrimary != nil && to.Fresh()
	return from.Fresh() && !from.State.MultiSource() && p.Snapshot.ChannelTo(from, p.In.To) != nil && !ring
}

// followAgain makes the target a replica of the old primary again, if it has nothing that the old
// primary lacks.
func followAgain(p *Planner, from, to *topology.Instance) []failover.Step {
	if !to.Fresh() || p.Snapshot.ChannelTo(to, p.In.From) != nil || from == nil || from.State == nil ||
		!p.Covers(from.State, to.State) {
		return nil
	}
	back, ok := returnTarget(p, to)
	if !ok {
		return nil
	}
	back.Reason = fmt.Sprintf("%s follows %s again", p.In.To, p.In.From)
	return []failover.Step{back}
}

// returningSemiSync is the semi-sync setting with which the old primary opens again.
func returningSemiSync(p *Planner, from *topology.Instance) *failover.SemiSyncPlan {
	if p.Policy.Durability != policy.SemiSync || from != nil && from.State != nil && from.State.SemiSync.NoSource {
		return nil // it was open without, and cannot be opened otherwise
	}
	return facts.SourceSemiSync(p.Facts, p.WaitCount(from))
}

// hasDiverged says that a replica has transactions that the old primary lacks. While the old
// primary accepts writes, a replica that was read later may have more of them, which is no
// divergence.
func hasDiverged(p *Planner, i, from *topology.Instance) bool {
	if p.In.Regroups() {
		return !p.Errant(i).Empty()
	}
	return from.Fresh() && !p.Covers(from.State, i.State)
}

// ReceiveAgain lets replicas receive from the old primary again that were stopped for the fence or
// moved to the target. Replicas that have diverged since are left out.
func ReceiveAgain(p *Planner) []failover.Step {
	var steps []failover.Step
	from := p.Snapshot.Instance(p.In.From)
	for _, i := range xslices.Filter(p.Members(), (*topology.Instance).Fresh) {
		src := p.Snapshot.ChannelTo(i, p.In.From)
		stopped := src != nil && src.IO == topology.ThreadNo && src.SQLError == "" && !p.Manual(i.Addr).IsHold()
		moved := p.UsesGTID && i.Addr != p.In.To && (p.movedTo(i) != "" || p.wasDetached(i))
		if i.Addr == p.In.From || !stopped && !moved {
			continue
		}
		if hasDiverged(p, i, from) || p.In.Regroups() && src != nil && src.IOError != "" {
			continue
		}
		step := p.repoint(i.Addr, p.In.From)
		if stopped && (!p.UsesGTID || p.LeftAlone(i)) {
			step.Act, step.Source = failover.StartReplica, src.Addr // only this channel, from its current position
		}
		step.Reason = fmt.Sprintf("%s receives from %s again", i.Addr, p.In.From)
		steps = append(steps, step)
	}
	return steps
}

// returnTarget returns the step that makes the target a replica again; false if that is impossible.
func returnTarget(p *Planner, to *topology.Instance) (failover.Step, bool) {
	an := p.In.Anchor
	switch {
	case p.UsesGTID:
		return p.repoint(p.In.To, p.In.From), true
	case an == nil || an.Target != p.In.To || to.State.IsReplica():
		return failover.Step{}, false
	}
	return facts.RepointAt(p.Facts, p.In.To, p.In.From, an.Source, an.At), true
}

// hasRestarted says that the old primary has restarted since it was last known to accept writes,
// and is read-only. So it may have lost transactions.
func hasRestarted(p *Planner) bool {
	from, served := p.Snapshot.Instance(p.In.From), p.In.At
	if p.In.Kind == failover.KindFailover {
		served = cmp.Or(p.In.LastWritable, p.Snapshot.Route.Began())
	}
	return from.Fresh() && !from.State.Writable() &&
		from.ReadAt.Add(-from.State.Uptime.D()).After(facts.LocalTime(p.Facts, served))
}

// describeLoss says that the old primary has lost transactions in a restart that another instance
// has; empty if it has not.
func describeLoss(p *Planner) string {
	for _, i := range p.Members() {
		if i.State != nil && i != p.Primary && hasRestarted(p) && !facts.LostOn(p.Primary.State, i.State).Empty() {
			return fmt.Sprintf("%s has restarted and lost transactions that %s still has", p.In.From, i.Addr)
		}
	}
	return ""
}

// reopen makes the old primary writable again. After a restart it must pass the same check as a
// primary that restarts outside of a recovery. Otherwise it stays read-only, and a repair or a
// failover follows the rollback. The result is the reason of the rollback.
func reopen(p *Planner, why string) string {
	from := p.Snapshot.Instance(p.In.From)
	plan := returningSemiSync(p, from)
	switch {
	case !from.Fresh() && p.In.Regroups():
		return why // it was not closed
	case !from.Fresh():
		p.add(waitStep(p, fmt.Sprintf("%s is unavailable (%s), and Remora must read it before it accepts writes again. "+
			"Reason for the rollback: %s", p.In.From, p.Reach(p.In.From).Describe(), why)))
	case hasRestarted(p) && repair.WhyOthersKeepItReadOnly(p.Facts) != "":
		return fmt.Sprintf("%s. %s stays read-only after its restart, because %s", why, p.In.From,
			repair.WhyOthersKeepItReadOnly(p.Facts))
	case from.State.Writable() &&
		(plan.Unmet(from.State) == "" || !p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience))):
		return why
	}
	p.add(failover.Step{Act: failover.SetWritable, Target: p.In.From, SemiSync: plan, Events: &topology.Events{},
		Reason: fmt.Sprintf("%s must be writable again. Reason for the rollback: %s", p.In.From, why)})
	return why
}

// rollBack restores the state before the recovery. It closes the target first, unless that is down,
// because two instances must never accept writes. Closing the old primary may have disabled its
// semi-sync, so that is restored before writes return. If that fails, an open primary is not kept
// from its clients for long.
func (p *Planner) rollBack(why string) {
	from, to := p.Snapshot.Instance(p.In.From), p.Snapshot.Instance(p.In.To)
	if to != nil && to.Reach != topology.Down && (!to.Fresh() || to.State.Writable()) {
		p.add(failover.Step{Act: failover.SetReadOnly, Target: p.In.To,
			Reason: fmt.Sprintf("%s must not accept writes. Reason for the rollback: %s", p.In.To, why)})
	}
	if movedUnder(p, from, to) {
		p.add(failover.Step{Act: failover.Detach, Target: p.In.From,
			Reason: fmt.Sprintf("%s must stop replicating from %s. Reason for the rollback: %s", p.In.From, p.In.To, why)})
	}
	why = reopen(p, why)
	again := ReceiveAgain(p)
	few := p.Policy.Durability == policy.SemiSync && len(repair.Acknowledgers(p.Facts)) < p.WaitCount(from)
	if len(again) > 0 && (few || p.In.Regroups()) && p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience)) {
		p.add(again...) // its first commit waits for them; or it is open, and the end of the recovery can wait
		again = nil
	}
	steps := []failover.Step{{Act: failover.RollBack, Target: p.In.From,
		Reason: why}}
	steps = append(steps, again...)
	p.add(append(steps, followAgain(p, from, to)...)...)
}
