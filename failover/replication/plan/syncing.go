package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// worthRelaxing is the time to catch up from which relaxed syncing saves more than its two commits
// to the ledger and the flush cost.
const worthRelaxing = 500 * time.Millisecond

// planSyncing relaxes the syncing of the target while a failover waits for its applier, and
// restores the syncing of each server before a step relies on it.
func (p *Planner) planSyncing() {
	for _, s := range p.Servers {
		if !s.Fresh() {
			continue
		}
		first, afterLast := p.waitsFor(s)
		switch {
		case s.IsRelaxed() && !p.mayRelax(s):
			p.restoreSyncing(s, 0)
		case s.IsRelaxed() && p.isAboutToRollBack(): // clients must not wait for its disk, so a repair follows
			continue
		case s.IsRelaxed():
			p.restoreSyncing(s, max(afterLast, p.countFencingStages()))
		case afterLast > 0 && p.shouldRelax(s):
			p.restoreSyncing(s, afterLast)
			p.stages = slices.Insert(p.stages, first, model.Stage{relaxStep(s)})
		}
	}
}

// waitsFor returns the range of the stages that wait for the applier of a server; 0, 0 if none
// does.
func (p *Planner) waitsFor(server *assess.Server) (first, afterLast int) {
	isWait := func(s model.Step) bool {
		return s.Target == server.Addr && !s.OnlyWaits && (s.Kind == model.ApplyRelayLog || s.Kind == model.CatchUp)
	}
	for n, stage := range p.stages {
		if !slices.ContainsFunc(stage, isWait) {
			continue
		}
		if afterLast == 0 {
			first = n
		}
		afterLast = n + 1
	}
	return first, afterLast
}

// isAboutToRollBack reports whether the recovery ends on its old primary, and waits for nothing.
func (p *Planner) isAboutToRollBack() bool {
	waits := slices.ContainsFunc(slices.Concat(p.stages...), func(s model.Step) bool { return s.OnlyWaits })
	return !waits && p.planned(model.RollBack, p.In.From)
}

// countFencingStages counts the first stages that do nothing but stop writes.
func (p *Planner) countFencingStages() (n int) {
	isOther := func(s model.Step) bool {
		return s.OnlyWaits || !slices.Contains([]model.StepKind{model.FenceProxies, model.StopReceiving}, s.Kind)
	}
	for n < len(p.stages) && !slices.ContainsFunc(p.stages[n], isOther) {
		n++
	}
	return n
}

// shouldRelax allows one attempt for each server, because the failover also works without it.
func (p *Planner) shouldRelax(s *assess.Server) bool {
	step := relaxStep(s)
	wasTried := p.Attempts.Find(model.OwnerRecovery, step).HasSucceeded || p.failureOf(step) != ""
	if !p.replacesFailedPrimary || wasTried {
		return false
	}
	t := s.ApplyTime()
	return t.IsMeasured && t.Usual >= worthRelaxing && p.mayRelax(s)
}

// mayRelax reports whether the recovery would still have a primary after a restart of a relaxed
// server.
func (p *Planner) mayRelax(s *assess.Server) bool {
	spares := p.SpareCopies(s)
	if len(spares) == 0 || !p.replacesFailedPrimary {
		return len(spares) > 0
	}
	ch := promotion.Choose(p.Cluster, promotion.Criteria{Kind: model.KindFailover, Open: true})
	return slices.ContainsFunc(ch.All, func(x *promotion.Candidate) bool {
		return ch.Fits(x) && slices.Contains(spares, x.Server)
	})
}

func relaxStep(s *assess.Server) model.Step {
	return model.Step{Kind: model.RelaxSyncing, Target: s.Addr,
		Reason: fmt.Sprintf("writes wait for %s, which applies faster without syncing", s.Addr)}
}

// restoreSyncing adds that step at a stage. After a failure it is left to a repair, unless the
// server is about to accept writes.
func (p *Planner) restoreSyncing(s *assess.Server, at int) {
	step := model.Step{Kind: model.RestoreSyncing, Target: s.Addr,
		Reason: fmt.Sprintf("%s must have all its transactions on disk", s.Addr)}
	isOpened := p.planned(model.Promote, s.Addr) || p.planned(model.SetWritable, s.Addr)
	if !isOpened {
		step.Wait = policy.Duration(model.RelaxSyncing.Info().Limit)
	}
	if isOpened || p.failureOf(step) == "" {
		p.stages = slices.Insert(p.stages, at, model.Stage{step})
	}
}
