package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// The durability fence: with semi-sync, a commit is reported to its client only after enough
// replicas have acknowledged it. So once too few replicas are left that might acknowledge, a proxy
// that still sends writes to the old primary does no harm, and the failover need not wait for it.
// At least one of the stopped replicas has every transaction that was acknowledged before.

// Grace is how long a failover with semi-sync waits on loopback for steps that are useful but not
// necessary: that proxies acknowledge, that replicas stop, that the old primary becomes read-only.
const Grace = 500 * time.Millisecond

func (p *Planner) grace() time.Duration { return topology.Allow(Grace, p.Server(p.In.To).RoundTrip()) }

// isEarly reports whether the failover still waits for the steps of [Grace].
func isEarly(p *Planner) bool {
	return p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(p.grace()))
}

// stopSteps stop replication from the old primary, so that it can commit nothing more. An old
// primary that answers first gets time to become read-only: its replicas then receive its last
// transactions, and it can return as a replica. A replica whose SQL thread stopped at an error
// keeps receiving, because a stop could discard its relay log. A replica that is unsettled is
// always stopped, which also ends statements that could start it.
func stopSteps(p *Planner) []model.Step {
	if p.Policy.Durability != policy.SemiSync || p.IsPastPointOfNoReturn() || (isEarly(p) && p.Server(p.In.From).Fresh()) {
		return nil
	}
	var steps []model.Step
	for _, s := range p.Servers {
		if step, may := stopStep(p, s); may && (receivesFromOld(p, s) || p.HasPendingStatement(s)) {
			steps = append(steps, step)
		}
	}
	return steps
}

// receivesFromOld describes that, by its last reading, a replica receives or tries to receive from
// the old primary.
func receivesFromOld(p *Planner, s *assess.Server) bool {
	src := s.ChannelTo(p.In.From)
	return src != nil && src.IO != topology.ThreadNo
}

// stopStep stops replication from the old primary on one replica; false if that is impossible or
// risky.
func stopStep(p *Planner, s *assess.Server) (model.Step, bool) {
	src, source := s.ChannelTo(p.In.From), p.In.From
	if src != nil {
		source = src.Addr
	}
	// With both threads stopped, MariaDB would discard the relay log.
	hasApplierFailed := src != nil && src.SQL == topology.ThreadNo && src.SQLError != ""
	if s.Addr == p.In.From || !s.Fresh() || hasApplierFailed {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.StopReceiving, Target: s.Addr, Source: source, Optional: true,
		Reason: fmt.Sprintf("%s must stop acknowledging writes from %s", s.Addr, p.In.From),
	}, true
}

// proxiesToAwait names the proxies that the failover waits for, and the reason. With the durability
// fence these are only the proxies that report, and only for a short time.
func proxiesToAwait(p *Planner) (nodes []string, why string) {
	missing := p.unfencedProxies()
	mayGetFence := isEarly(p) && p.WhyNoDurabilityFence() == nil
	if p.replacesFailedPrimary && !p.Primary.Fresh() && !mayGetFence {
		// The old primary sends nothing more, so both waits for a silent proxy can run at the same
		// time, see [Planner.fenceSilentProxies].
		silent := p.ProxiesKeepingRoute()
		missing = slices.DeleteFunc(missing, func(node string) bool { return slices.Contains(silent, node) })
	}
	if len(missing) == 0 {
		return nil, ""
	}
	words := fmt.Sprintf("ProxySQL on %s must first stop sending writes to %s", phrase.List(missing), p.In.From)
	if p.Policy.Durability != policy.SemiSync || !p.replacesFailedPrimary {
		return missing, words
	}
	if why := p.WhyMayCommit(); why != nil {
		return missing, fmt.Sprintf("%s. The old primary could still commit, because %s", words, why)
	}
	if !isEarly(p) {
		return nil, ""
	}
	for _, x := range p.Snapshot.Proxies {
		if !x.Satisfies(p.In.Epoch) && !x.Silent {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes, fmt.Sprintf("ProxySQL on %s must first stop sending writes to %s", phrase.List(nodes), p.In.From)
}

// secureFence makes the durability fence permanent before the route ignores a proxy. A restart
// undoes the stop of a replica. So the route waits until the replicas that the failover has stopped
// have another source or none, or until all proxies are fenced.
func (p *Planner) secureFence() {
	open := p.unfencedProxies()
	if len(open) == 0 && !p.HaveConfirmationsEnded() {
		open = p.ProxiesKeepingRoute()
	}
	if p.Policy.Durability != policy.SemiSync || !p.IsPastPointOfNoReturn() || len(open) == 0 || p.WhyMayCommit() != nil {
		return // without the durability fence, earlier stages wait for the proxies
	}
	stopped := xslices.Filter(p.Servers, p.CanReturn)
	if len(stopped) == 0 || p.WhyMayCommitLater() == nil {
		return
	}
	// A silent proxy is soon fenced, so until then no backup is ended and no replica is detached.
	isUrgent := p.Snapshot.TakenAt.Sub(p.RecoveryStart()) > p.LeaseTime.D()+p.grace()
	var steps []model.Step
	for _, s := range stopped {
		switch step, ok := p.repointOrDetach(s); {
		case ok && (isUrgent || step.Kind != model.Detach):
			step.BlocksWrites = step.BlocksWrites && isUrgent
			steps = append(steps, step)
		case !ok && s.Record.Held.Receiver:
			steps = append(steps, model.Step{Kind: model.SetSemiSync, Target: s.Addr, Optional: true,
				SemiSync: &model.SemiSyncPlan{}, Reason: fmt.Sprintf(
					"%s stays stopped, and must not acknowledge writes from %s when somebody starts it", s.Addr, p.In.From)})
		}
	}
	if len(p.stages) == 0 {
		p.add(model.Step{Kind: model.FenceProxies, Mode: p.In.Mode(),
			Reason: fmt.Sprintf("ProxySQL on %s may still send writes to %s, and %s would acknowledge them after a restart",
				phrase.List(open), p.In.From, stopped[0].Addr)})
	}
	last := &p.stages[len(p.stages)-1]
	*last = append(*last, markAwaited(p, steps)...)
}

// fenceAgain repairs the durability fence if replicas have returned to the old primary between the
// promotion and the route. It stops them. If one may have received more than the target, it also
// undoes the promotion: the target has no transaction of its own, so the next plan can treat it as
// a candidate again. The result says that the route must wait.
func fenceAgain(p *Planner, ch *promotion.Choice) bool {
	hasClients := slices.ContainsFunc(p.Snapshot.Proxies, func(x topology.Proxy) bool {
		return x.IsOpenedTo(p.target) && !x.Agent // the word of an agent must not weaken a fence
	})
	if p.Policy.Durability != policy.SemiSync || !p.IsPastPointOfNoReturn() || p.In.Waived.Has(model.RuleDurability) ||
		hasClients {
		return false
	}
	var steps []model.Step
	if _, acking := countAttached(p); acking >= p.WaitCount(p.Primary) &&
		p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience)) {
		for _, s := range p.Servers {
			if stop, may := stopStep(p, s); may && receivesFromOld(p, s) {
				stop.Optional = false
				steps = append(steps, stop)
			}
		}
	}
	if why := whyTargetMayLack(p, ch); why != nil {
		steps = append(steps, model.Step{Kind: model.SetReadOnly, Target: p.target,
			Reason: fmt.Sprintf("%s, so the promotion is repeated", why.String())})
	}
	if len(steps) > 0 {
		p.stages = []model.Stage{steps}
	}
	return len(steps) > 0
}

// whyTargetMayLack names replicas of the old primary that have or may have more than the target, so
// that it would not be promoted now. It is nil if there are none, or if the target has
// transactions of its own.
func whyTargetMayLack(p *Planner, ch *promotion.Choice) *reason.Reason {
	x, kept := ch.Find(p.target), ch.Keep(p.target)
	if x == nil || !p.by.usesGTID() || (kept.Ok() && kept.Donor == nil) {
		return nil
	}
	unread := xslices.Filter(ch.All, func(o *promotion.Candidate) bool { return o.WasRead() && !o.Fresh() })
	for _, o := range slices.Concat(ch.DataSources(), unread) {
		if o.ChannelTo(p.In.From) != nil && o.Counted.Compare(x.Counted) == gtid.Ahead {
			return reason.Newf("%s has received more from %s than %s", o.Addr, p.In.From, p.target)
		}
	}
	q := p.QuorumFor(x.Server, nil)
	return reason.If(!x.Refused(model.RuleErrant) && len(q.Unseen) > q.All-q.Needed,
		"%s cannot be reached, and may have returned to %s before all proxies were fenced", topology.JoinAddrs(q.Unseen), p.In.From)
}
