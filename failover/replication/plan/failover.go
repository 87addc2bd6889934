package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// chooseTarget replaces To if To cannot be promoted, or not without a loss, if another fit server
// received more, or if another one is ready while To lags. It says whether any server can be
// promoted. If not, the plan returns to From if that is alive, or waits.
func chooseTarget(p *Planner, ch *promotion.Choice) bool {
	kept, settled := ch.Keep(p.In.To), isTargetKnown(p)
	relief, retries := replacement(p, kept), promotion.RetrySteps(p.Cluster, model.OwnerRecovery)
	switch {
	case relief != nil && settled:
		p.target = relief.Addr
		p.add(model.Step{Kind: model.Retarget, Target: p.target,
			Reason: fmt.Sprintf("%s cannot be promoted right now, and %s has received all the same transactions", p.In.To, p.target)})
		return true
	case ch.Ok() && ch.Best.Addr != p.In.To && settled && p.isBetter(ch.Best, kept):
		p.target = ch.Best.Addr
		p.add(model.Step{Kind: model.Retarget, Target: p.target, Reason: whyRetarget(p, kept)})
		return true
	case kept.Ok():
		return true
	case p.Server(p.In.From).Fresh() && settled:
		p.stages = nil // without a new primary, the old one is not fenced
		p.rollBack(fmt.Sprintf("the old primary %s is responding again, and neither %s nor any other replica can be promoted",
			p.In.From, p.In.To))
	case len(retries) > 0:
		p.add(retries...)
	case p.Policy.Durability == policy.SemiSync && settled && (!ch.Missing.Empty() || ch.Unread != ""):
		p.add(awaitLost(p, ch))
	case settled && len(ch.Refusals) > 0:
		awaitCandidate(p, ch.Refusals[0].String())
	default:
		awaitCandidate(p, fmt.Sprintf("%s is unavailable (%s), so Remora cannot tell whether it was already promoted",
			p.In.To, p.Reach(p.In.To).Describe()))
	}
	return false
}

// isTargetKnown reports whether To answers or is down. If To cannot be read, it may have been
// opened, so the plan waits for it.
func isTargetKnown(p *Planner) bool {
	to := p.Server(p.In.To)
	return to == nil || to.Fresh() || to.Reach == topology.Down
}

// awaitCandidate lets the target apply what it received while no server can be promoted.
func awaitCandidate(p *Planner, why string) {
	p.add(model.Step{Kind: model.ApplyRelayLog, Target: p.In.To, Wait: attemptWait, OnlyWaits: true, Reason: why})
}

// awaitLost waits for the only thing that prevents a loss: that another server becomes readable,
// or that an operator gives the target what it lacks.
func awaitLost(p *Planner, ch *promotion.Choice) model.Step {
	target := p.In.To
	if ch.Unread != "" {
		target = ch.Unread
	}
	return model.Step{Kind: model.CatchUp, Target: target, Until: ch.Missing, Wait: policy.Duration(time.Second),
		OnlyWaits: true, Reason: ch.Refusals[0].String(), EndsWithFailover: true}
}

// isBetter reports whether the best candidate is worth a change of the target. A lower lag does not
// count for a candidate that has already been too slow, because [replacement] would undo the
// change. A preferred target stays until a step fails there: while it fetches from a donor, it
// reports the age of these transactions as its lag, however few they are.
func (p *Planner) isBetter(best *promotion.Candidate, kept promotion.Choice) bool {
	if kept.Ok() && kept.Best.IsPreferredTo(best) && failingFor(p.Cluster, p.In.To) == 0 {
		return false
	}
	if !kept.Ok() || best.Counted.Compare(kept.Best.Counted) == gtid.Ahead {
		return true
	}
	return (kept.Best.Late || kept.Best.Yields) && failingFor(p.Cluster, best.Addr) == 0
}

func whyRetarget(p *Planner, kept promotion.Choice) string {
	switch {
	case !kept.Ok():
		return fmt.Sprintf("%s can no longer be promoted, but %s can", p.In.To, p.target)
	case kept.Best.Yields:
		return kept.Best.Doubt.String()
	case kept.Best.Late:
		return fmt.Sprintf("%s lags, %s does not", p.In.To, p.target)
	default:
		return fmt.Sprintf("%s received more than %s", p.target, p.In.To)
	}
}

// attachReplicas moves replicas to the target before it opens, with durability: semi_sync only. The
// first commit of the target will wait for them, and they can no longer acknowledge writes of the
// old primary. A replica that still receives from the old primary is stopped and read again first:
// it may have acknowledged transactions that the target lacks, and a repoint could discard its
// relay log. [takeParallelRepoints] may let the moves overlap with the promotion.
//
// After some time the plan continues without these replicas. Without GTID it does not: a replica
// that cannot follow by then never can, and every commit would wait. The result says whether the
// target may be opened.
func attachReplicas(p *Planner) bool {
	impatient := !p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience))
	if p.Policy.Durability != policy.SemiSync || (impatient && (p.by.usesGTID() || p.allowsFewerAcknowledgers())) {
		return true
	}
	attached, acking := countAttached(p)
	required := max(p.WaitCount(p.Server(p.target))-attached,
		acking-(p.WaitCount(p.Server(p.In.From))-1))
	if required <= 0 {
		return true
	}
	var stops, steps []model.Step
	counted := 0
	for _, step := range p.repoints(false) {
		if step.Kind == model.SetReadOnly || step.Target == p.In.From {
			continue
		}
		if !p.Server(step.Target).CanAcknowledge() {
			step.Optional = true
			steps = append(steps, step)
			continue
		}
		step.Optional = counted >= required
		step.BlocksWrites = !step.Optional // nobody can write while a lock delays this step
		counted++
		s := p.Server(step.Target)
		if stop, may := stopStep(p, s); may && receivesFromOld(p, s) && !step.Optional &&
			!p.planned(model.StopReceiving, s.Addr) {
			stop.Optional = false
			stops = append(stops, stop)
		}
		step.Reason = fmt.Sprintf("%s must stop acknowledging writes from %s, and start acknowledging writes from %s",
			step.Target, p.In.From, p.target)
		steps = append(steps, step)
	}
	areTooFew := attached+counted < p.WaitCount(p.Server(p.target))
	if !p.by.usesGTID() && areTooFew && !p.allowsFewerAcknowledgers() {
		awaitFollowers(p)
		return false
	}
	p.add(stops...)
	p.add(steps...)
	return true
}

// takeParallelRepoints takes the moves of replicas from the last stage, if they can run while the
// target is being opened instead of before. The first commit then waits for them. The durability
// fence must hold without them, and all proxies must report: the route still waits for them.
func takeParallelRepoints(p *Planner) (steps []model.Step) {
	isOther := func(s model.Step) bool { // also a second attempt, which may fail like the first
		return s.Kind != model.Repoint || s.Source != p.target || p.SourceOf(s.Target) != p.In.From
	}
	last := len(p.stages) - 1
	switch {
	case last < 0 || slices.ContainsFunc(p.stages[last], isOther):
		return nil
	case p.In.Kind != model.KindFailover || !p.by.usesGTID() || !p.IsDead(p.In.From):
		return nil
	case last == 0 && p.WhyMayCommit() != nil: // a forecast assumes that the earlier stages establish the fence
		return nil
	case len(p.Snapshot.Proxies) == 0 ||
		slices.ContainsFunc(p.Snapshot.Proxies, func(x topology.Proxy) bool { return x.Silent }):
		return nil
	}
	steps, p.stages = p.stages[last], p.stages[:last]
	for n := range steps {
		steps[n].Optional = true
	}
	return steps
}

// markAwaited sets BlocksWrites in the moves for which the commits of a promoted target still wait,
// see [takeParallelRepoints].
func markAwaited(p *Planner, steps []model.Step) []model.Step {
	if p.Policy.Durability != policy.SemiSync || !p.IsPastPointOfNoReturn() || p.In.Kind != model.KindFailover {
		return steps
	}
	attached, _ := countAttached(p)
	for n, step := range steps {
		s := p.Server(step.Target)
		if attached < p.WaitCount(p.Server(p.target)) && step.Kind == model.Repoint &&
			s.Addr != p.In.From && s.CanAcknowledge() {
			steps[n].BlocksWrites = true
			if failingFor(p.Cluster, s.Addr) == 0 {
				attached++
			}
		}
	}
	return steps
}

// countAttached counts the replicas that follow the target and can acknowledge, and those that
// still acknowledge writes of the old primary.
func countAttached(p *Planner) (attached, acking int) {
	for _, s := range p.Servers {
		if !s.Fresh() || s.Addr == p.target {
			continue
		}
		if src := s.ChannelTo(p.target); src != nil && src.IO != topology.ThreadNo &&
			s.CanAcknowledge() {
			attached++
		}
		if receivesFromOld(p, s) && s.IsSemiSyncReplica() {
			acking++
		}
	}
	return attached, acking
}

// failover plans the change from a primary that is dead, or that an operator gives up. No server
// is promoted before every proxy has closed the old writer, or the durability fence holds.
func (p *Planner) failover() {
	if nodes := p.ProxiesExposedToShutdown(); len(nodes) > 0 && !p.IsPastPointOfNoReturn() {
		p.target = p.In.To
		p.add(model.Step{Kind: model.FenceProxies, Mode: topology.Fenced, Reason: fmt.Sprintf("%s is shutting down, and "+
			"would confirm waiting commits to the clients on %s if its replicas left", p.In.From, phrase.List(nodes))})
		return
	}
	proxyWait := p.fence()
	q := promotion.CurrentRequest(p.Cluster)
	q.Kind = model.KindFailover
	if p.In.Kind == model.KindSwitchover || p.Reach(p.In.To) == topology.Down {
		q.Target = "" // the requested target is gone, or the request no longer applies
	}
	ch := promotion.Choose(p.Cluster, q)
	p.target = p.In.To
	if fenceAgain(p, &ch) || (!p.IsPastPointOfNoReturn() && !chooseTarget(p, &ch)) {
		return
	}
	if !p.IsPastPointOfNoReturn() {
		p.by.gather(&ch)
		if !attachReplicas(p) {
			return
		}
	}
	beside := takeParallelRepoints(p)
	next := len(p.stages)
	p.fenceSilentProxies()
	if p.promote(proxyWait...); len(beside) > 0 {
		p.stages[next] = append(p.stages[next], beside...)
	}
	if len(p.stages) > 0 && p.isOldPrimaryWritable() && !p.planned(model.SetReadOnly, p.In.From) {
		p.stages[0] = append(p.stages[0], p.setOldPrimaryReadOnly())
	}
	p.secureFence()
	p.commit()
	p.afterRoute()
}

// fence closes the proxies and, if it answers, the old primary itself. With durability: semi_sync
// it also stops replication from the old primary. When that has taken effect, the old primary can
// commit nothing, so the promotion can run while the proxies are still closing. fence then returns
// the wait for them instead of adding it. The new route still waits, see [proxiesToAwait].
func (p *Planner) fence() (proxyWait []model.Step) {
	if len(p.Snapshot.Proxies) == 0 && p.isOldPrimaryWritable() && !p.IsPastPointOfNoReturn() &&
		p.Snapshot.TakenAt.Before(p.RecoveryStart().Add(Patience)) {
		step := p.setOldPrimaryReadOnly()
		step.Optional = false // nothing else stops its clients
		p.add(step)
		return nil
	}
	awaited, why := proxiesToAwait(p)
	stops := stopSteps(p)
	wait := []model.Step{{Kind: model.FenceProxies, Mode: p.In.Mode(), Reason: why}}
	switch {
	case len(awaited) > 0 && len(stops) == 0 && p.mayPromoteBeforeProxies():
		return wait
	case len(awaited) > 0:
		p.add(append(wait, stops...)...)
	case isEarly(p):
		p.add(stops...) // a replica is not moved while it is being stopped
	}
	if len(p.stages) > 0 && p.isOldPrimaryWritable() {
		p.stages[0] = append(p.stages[0], p.setOldPrimaryReadOnly())
	}
	return nil
}

// mayPromoteBeforeProxies reports whether the durability fence holds in a failover that has not
// opened its target yet.
func (p *Planner) mayPromoteBeforeProxies() bool {
	if !p.replacesFailedPrimary || p.IsPastPointOfNoReturn() {
		return false
	}
	return !p.isOldPrimaryWritable() && p.WhyMayCommit() == nil
}
