package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// fenceSilentProxies makes silent proxies drop the old route before the target opens. Such a proxy
// keeps its route while a majority of the listed servers confirms it. So the target loses its
// source, and as many other replicas leave the old primary as are needed to prevent a majority. A
// restart does not undo that. The leases from earlier confirmations then end within the lease time.
func (p *Planner) fenceSilentProxies() {
	nodes, to := p.ProxiesKeepingRoute(), p.Server(p.target)
	if len(nodes) == 0 || p.WhyMayCommit() == nil {
		return
	}
	hasSource := to.IsReplica() || p.planned(model.Repoint, p.target)
	isDetached := !hasSource && p.target == p.In.To
	if isDetached && p.HaveConfirmationsEnded() && len(p.unfencedProxies()) == 0 {
		return
	}
	wait := model.Step{Kind: model.FenceProxies, Mode: topology.Fenced,
		Reason: fmt.Sprintf("%s, so ProxySQL there may send writes to %s for another %s", p.DescribeSilence(nodes), p.In.From,
			p.LeaseTime)}
	why := fmt.Sprintf("%s. ProxySQL there stops sending writes to %s only after half of the servers have left it",
		p.DescribeSilence(nodes), p.In.From)
	moves, obstacle := p.preventMajority()
	if obstacle != nil {
		wait.OnlyWaits, wait.Reason = true, fmt.Sprintf("%s. Stop ProxySQL on %s, then run `%s`",
			obstacle, phrase.List(nodes), confirmFencedCommand(p.Cluster))
		p.add(wait)
		return
	}
	if hasSource && to.IsWritableOrTop() {
		p.add(model.Step{Kind: model.SetReadOnly, Target: p.target,
			Reason: fmt.Sprintf("%s must not accept writes before it is promoted", p.target)})
	}
	if hasSource {
		p.add(model.Step{Kind: model.Detach, Target: p.target, BlocksWrites: true, Reason: why})
	}
	for n := range moves {
		moves[n].Reason = why
	}
	p.add(moves...)
	p.add(wait)
}

// preventMajority returns the fewest and least harmful steps after which no majority confirms the
// old route, or says why there are none.
func (p *Planner) preventMajority() (steps []model.Step, obstacle *reason.Reason) {
	hasLeft := func(s *assess.Server) bool { return p.willHaveLeft(s, steps) }
	var options []model.Step
	for _, s := range p.Servers {
		if step, ok := p.repointOrDetach(s); ok && slices.Contains(p.EverListed, s.Addr) {
			options = append(options, step)
		}
	}
	slices.SortStableFunc(options, func(a, b model.Step) int {
		return cmp.Or(assess.FalseFirst(a.Kind == model.Detach, b.Kind == model.Detach),
			cmp.Compare(failingFor(p.Cluster, a.Target), failingFor(p.Cluster, b.Target)),
			assess.FalseFirst(!a.BlocksWrites, !b.BlocksWrites))
	})
	for _, step := range options {
		if p.Confirmers(hasLeft) != nil && !hasLeft(p.Server(step.Target)) {
			steps = append(steps, step)
		}
	}
	return steps, p.DescribeConfirmers(hasLeft)
}

// willHaveLeft reports whether a server does not replicate from the old primary after the planned
// stages and further steps.
func (p *Planner) willHaveLeft(server *assess.Server, steps []model.Step) bool {
	for range p.Servers { // a ring has no end
		switch {
		case server == nil || server.Addr == p.In.From:
			return false
		case server.Addr == p.target || p.planned(model.Repoint, server.Addr) || !p.LeftSince(server).IsZero() ||
			slices.ContainsFunc(steps, func(s model.Step) bool { return s.Target == server.Addr }):
			return true
		case !server.Fresh() || !server.IsReplica():
			return server.Fresh()
		}
		server = p.Server(p.SourceOf(server.Addr))
	}
	return false
}

// repointOrDetach returns the optional step with which a replica leaves the old primary for good:
// it follows the target, or else it loses its source. The result is false if Remora may do neither.
func (p *Planner) repointOrDetach(s *assess.Server) (model.Step, bool) {
	isOtherReplica := s.Fresh() && s.IsReplica() && s.Addr != p.In.From && s.Addr != p.target
	if !isOtherReplica {
		return model.Step{}, false
	}
	if s.IsLeftAlone() || p.staysStopped(s) || p.planned(model.Repoint, s.Addr) {
		return model.Step{}, false
	}
	step, may := p.by.follow(s)
	if !may {
		step = model.Step{Kind: model.Detach, Target: s.Addr, Reason: fmt.Sprintf("%s cannot follow %s, and must not return to %s",
			s.Addr, p.target, p.In.From)}
		_, no := p.check(step)
		may = no == nil && !s.Record.Held.Any()
	}
	step.Optional, step.BlocksWrites = true, !s.IsDelayed() // BlocksWrites would remove a delay
	return step, may
}

// confirmFencedCommand returns the command with which an operator confirms that all proxies that
// may keep the old route are stopped; empty if there are none.
func confirmFencedCommand(c *assess.Cluster) string {
	return strings.Join(xslices.Map(c.ProxiesKeepingRoute(), func(node string) string {
		return fmt.Sprintf("remora node confirm-fenced %s", node)
	}), " && ")
}
