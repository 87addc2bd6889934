package plan

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// movedUnder reports whether the recovery made the old primary a replica of the target. If each
// replicates from the other, they were a ring before and stay one.
func movedUnder(p *Planner, from, to *assess.Server) bool {
	ring := p.RingPartner() != nil && to.Fresh()
	return from.Fresh() && !from.MultiSource() && from.ChannelTo(p.In.To) != nil && !ring
}

// followAgain makes the target a replica of the old primary again, if it has nothing that the old
// primary lacks.
func followAgain(p *Planner, from, to *assess.Server) []model.Step {
	if !to.Fresh() || to.ChannelTo(p.In.From) != nil || !from.WasRead() || !to.Below(from).IsCovered() {
		return nil
	}
	back, ok := p.by.goBack(to)
	if !ok {
		return nil
	}
	back.Reason = fmt.Sprintf("%s follows %s again", p.In.To, p.In.From)
	return []model.Step{back}
}

// hasDiverged reports whether a replica has transactions that the old primary lacks. While the old
// primary accepts writes, a replica that was read later may have more of them, which is no
// divergence.
func hasDiverged(p *Planner, s, from *assess.Server) bool {
	if p.HasLostData().Answer != assess.No && !s.Below(from).Lost().Empty() {
		return true // a repoint could delete the last copy in its relay log
	}
	if p.In.Regroups() {
		return !s.Errant.Empty()
	}
	return from.Fresh() && !s.Below(from).IsCovered()
}

// ReceiveAgain lets replicas receive from the old primary again that were stopped for the fence or
// moved to the target. Replicas that have diverged since are left out.
func ReceiveAgain(p *Planner) []model.Step {
	var steps []model.Step
	from := p.Server(p.In.From)
	for _, s := range xslices.Filter(p.Servers, (*assess.Server).Fresh) {
		src := s.ChannelTo(p.In.From)
		stopped := src != nil && src.IO == topology.ThreadNo && src.SQLError == "" && !s.Record.Held.Receiver
		moved := s.Addr != p.In.To && (p.movedTo(s) != "" || p.wasDetached(s))
		if s.Addr == p.In.From || (!stopped && !moved) {
			continue
		}
		if hasDiverged(p, s, from) || (p.In.Regroups() && src != nil && src.IOError != "") {
			continue
		}
		if step, ok := p.by.goBack(s); ok {
			step.Reason = fmt.Sprintf("%s receives from %s again", s.Addr, p.In.From)
			steps = append(steps, step)
		}
	}
	return steps
}

// reopen makes the old primary writable again. After a restart it must pass the same check as a
// primary that restarts outside of a recovery. Otherwise it stays read-only, and a repair or a
// failover follows the rollback. The result is the reason of the rollback.
func reopen(p *Planner, why string) string {
	from := p.Server(p.In.From)
	cause := guard.Rollback
	if p.HasReturned() && !from.IsWritableOrTop() {
		cause = guard.RestartRollback
	}
	open, no := guard.MakeWritable(p.Cluster, cause,
		fmt.Sprintf("%s must be writable again. Reason for the rollback: %s", p.In.From, why))
	open.Events = &topology.Events{}
	var lacks *reason.Reason
	if p.HasReturned() && !from.StillLost().Empty() {
		lacks = p.WhyOthersKeepItReadOnly()
	}
	switch {
	case !from.Fresh() && p.In.Regroups():
		return why // it was not closed
	case !from.Fresh():
		wait := waitStep(p, fmt.Sprintf("%s is unavailable (%s), and Remora must read it before it accepts writes again. "+
			"Reason for the rollback: %s", p.In.From, p.WhyUnreadable(p.In.From), why))
		wait.EndsWithFailover = p.IsDead(p.In.From)
		p.add(wait)
	case no != nil:
		return fmt.Sprintf("%s. %s stays read-only after its restart, because %s", why, p.In.From, no.Message)
	case lacks != nil && !p.In.Regroups():
		p.add(model.Step{Kind: model.SetReadOnly, Target: p.In.From,
			Reason: fmt.Sprintf("%s has lost transactions and must not accept writes, because %s", p.In.From, lacks)})
		return why
	case from.IsWritableOrTop() && (from.Unmet(open.SemiSync) == nil || !isWithinRetryWindow(p)):
		return why
	}
	p.add(open)
	return why
}

// isWithinRetryWindow reports whether the recovery is younger than [Patience].
func isWithinRetryWindow(p *Planner) bool {
	return p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience))
}

// rollBack restores the state before the recovery. It closes the target first, unless that is down,
// because two servers must never accept writes. Closing the old primary may have disabled its
// semi-sync, so that is restored before writes return. If that fails, an open primary is not kept
// from its clients for long.
func (p *Planner) rollBack(why string) {
	p.isRollingBack = true
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	if to != nil && to.Reach != topology.Down && (!to.Fresh() || to.IsWritableOrTop()) {
		p.add(model.Step{Kind: model.SetReadOnly, Target: p.In.To,
			Reason: fmt.Sprintf("%s must not accept writes. Reason for the rollback: %s", p.In.To, why)})
	}
	if movedUnder(p, from, to) {
		p.add(model.Step{Kind: model.Detach, Target: p.In.From,
			Reason: fmt.Sprintf("%s must stop replicating from %s. Reason for the rollback: %s", p.In.From, p.In.To, why)})
	}
	if !from.Fresh() && !p.IsDead(p.In.From) && !p.In.Regroups() && !isWithinRetryWindow(p) {
		// It may still serve clients. Repairs do the rest when it can be read.
		p.add(model.Step{Kind: model.RollBack, Target: p.In.From,
			Reason: fmt.Sprintf("%s. Remora cannot read %s, which may still be read-only", why, p.In.From)})
		return
	}
	why = reopen(p, why)
	again := ReceiveAgain(p)
	few := p.Policy.Durability == policy.SemiSync && len(p.Acknowledgers(p.In.From)) < p.WaitCount(from)
	if len(again) > 0 && (few || p.In.Regroups()) && isWithinRetryWindow(p) {
		p.add(again...) // its first commit waits for them; or it is open, and the end of the recovery can wait
		again = nil
	}
	steps := []model.Step{{Kind: model.RollBack, Target: p.In.From,
		Reason: why}}
	steps = append(steps, again...)
	p.add(append(steps, followAgain(p, from, to)...)...)
}
