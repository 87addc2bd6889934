package plan

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// check passes a step to the guard, with what the recovery needs from its server.
func (p *Planner) check(step model.Step) (model.Step, *model.Refusal) {
	s, isTarget := p.Server(step.Target), step.Target == p.target && !p.isRollingBack
	return guard.Check(p.Cluster, step, guard.Consent{IsPromotionOrCommand: isTarget,
		AcceptsLoss: isTarget && p.In.Waived.Has(model.RuleDurability), MayStartReceiver: s != nil && s.Record.Held.Any() &&
			p.needsReceiver(s)})
}

// guarded returns the stages with their effects. The first stage omits optional steps that the
// guard refuses, and waits instead of required ones. The later stages are checked again when they
// are due.
func (p *Planner) guarded() (stages []model.Stage) {
	var applied []topology.Addr
	for _, stage := range p.stages {
		var checked model.Stage
		for _, step := range stage {
			step, no := p.check(step)
			if step.Kind == model.ApplyRelayLog {
				applied = append(applied, step.Target)
			} else if slices.Contains(applied, step.Target) { // by then, it has applied its relay log
				step.Effects = slices.DeleteFunc(step.Effects, func(e model.Effect) bool {
					return e.Kind == model.DeletesRelayLog
				})
			}
			switch {
			case no == nil || len(stages) > 0:
				checked = append(checked, step)
			case !step.Optional:
				wait, _ := p.check(waitStep(p, no.String()))
				return []model.Stage{{wait}}
			}
		}
		if len(checked) > 0 {
			stages = append(stages, checked)
		}
	}
	return stages
}

// needsReceiver reports whether the primary cannot commit without a replica that a person has
// stopped.
func (p *Planner) needsReceiver(s *assess.Server) bool {
	to := p.Server(p.target)
	if p.Policy.Durability != policy.SemiSync || !s.CanAcknowledge() || to == nil || p.isRollingBack {
		return false
	}
	missing := p.WaitCount(to)
	for _, o := range p.Servers {
		isFailedPrimary := o.Addr == p.In.From && p.replacesFailedPrimary
		if o == s || isFailedPrimary {
			continue
		}
		// Stopped replicas are started in the order of their addresses.
		isFirst := !o.Record.Held.Any() || o.Addr < s.Addr
		if isFirst && p.willFollow(o, to) && o.CanAcknowledge() {
			missing--
		}
	}
	return missing > 0
}
