package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// failover plans the change from a primary that is dead, or that an operator gives up. No instance
// is promoted before every proxy has closed the old writer, or the durability fence holds.
func (p *planner) failover() {
	p.fence()
	q := currentRequest(p.facts)
	q.kind = KindFailover
	if p.in.Kind == KindSwitchover || p.reach(p.in.To) == topology.Down {
		q.target = "" // the requested target is gone, or the request no longer applies
	}
	ch := choose(p.facts, q)
	p.target = p.in.To
	if !p.passed() && !chooseTarget(p, &ch) {
		return
	}
	if !p.passed() {
		if p.usesGTID {
			gatherTransactions(p, &ch)
		} else {
			p.locate("", attemptWait)
		}
		if !attachReplicas(p) {
			return
		}
	}
	p.promote()
	if len(p.stages) > 0 && p.fromOpen() && !p.planned(SetReadOnly, p.in.From) {
		p.stages[0] = append(p.stages[0], p.closeFrom())
	}
	p.commit()
	p.afterRoute()
}

// fence closes the proxies and, if it answers, the old primary itself. With durability: semi_sync
// it also stops replication from the old primary.
func (p *planner) fence() {
	awaited, why := proxiesToAwait(p)
	stops := stopSteps(p)
	switch {
	case len(awaited) > 0:
		p.add(append([]Step{{Act: CloseProxies, Mode: p.in.Mode(), Reason: why}}, stops...)...)
	case isEarly(p):
		p.add(stops...) // a replica is not moved while it is being stopped
	}
	if len(p.stages) > 0 && p.fromOpen() {
		p.stages[0] = append(p.stages[0], p.closeFrom())
	}
}

// chooseTarget replaces To if To cannot be promoted, or not without a loss, if another fit instance
// received more, or if another one is ready while To lags. It says whether any instance can be
// promoted. If not, the plan returns to From if that is alive, or waits.
func chooseTarget(p *planner, ch *choice) bool {
	kept, settled := ch.keep(p.in.To), isTargetKnown(p)
	relief := replacement(p, kept)
	switch {
	case relief != nil && settled:
		p.target = relief.addr()
		p.add(Step{Act: Retarget, Target: p.target,
			Reason: fmt.Sprintf("%s received as much as %s, which cannot be promoted for now", p.target, p.in.To)})
		return true
	case ch.ok() && ch.best.addr() != p.in.To && settled && isBetter(ch.best, kept):
		p.target = ch.best.addr()
		p.add(Step{Act: Retarget, Target: p.target, Reason: whyRetarget(p, kept)})
		return true
	case kept.ok():
		return true
	case p.Snapshot.Instance(p.in.From).Fresh() && settled:
		p.stages = nil // without a new primary, the old one is not fenced
		p.rollBack(fmt.Sprintf("%s cannot be promoted, nobody else is fit, and %s answers again", p.in.To, p.in.From))
	case p.Policy.Durability == policy.SemiSync && settled && (!ch.missing.Empty() || ch.unread != ""):
		p.add(awaitLost(p, ch))
	case settled && len(ch.refusals) > 0:
		awaitCandidate(p, ch.refusals[0].String())
	default:
		awaitCandidate(p, fmt.Sprintf("%s cannot be read (%s) and it is not known whether it was promoted",
			p.in.To, p.reach(p.in.To)))
	}
	return false
}

// isTargetKnown says that To answers or is down. If To cannot be read, it may have been opened, so
// the plan waits for it.
func isTargetKnown(p *planner) bool {
	to := p.Snapshot.Instance(p.in.To)
	return to == nil || to.Fresh() || to.Reach == topology.Down
}

// awaitCandidate lets the target apply what it received while no instance can be promoted.
func awaitCandidate(p *planner, why string) {
	p.add(Step{Act: Drain, Target: p.in.To, Wait: attemptWait, OnlyWaits: true, Reason: why})
}

// awaitLost waits for the only thing that prevents a loss: that another instance becomes readable,
// or that an operator gives the target what it lacks.
func awaitLost(p *planner, ch *choice) Step {
	target := p.in.To
	if ch.unread != "" {
		target = ch.unread
	}
	return Step{Act: CatchUp, Target: target, Until: ch.missing, Wait: policy.Duration(time.Second),
		OnlyWaits: true, Reason: ch.refusals[0].String(), Command: "remora failover " + p.Snapshot.Cluster}
}

// isBetter says that the best candidate is worth a change of the target.
func isBetter(best *candidate, kept choice) bool {
	return !kept.ok() || kept.best.late || best.counted.Compare(kept.best.counted) == gtid.Ahead
}

func whyRetarget(p *planner, kept choice) string {
	switch {
	case !kept.ok():
		return fmt.Sprintf("%s cannot be promoted any more, %s can", p.in.To, p.target)
	case kept.best.late:
		return fmt.Sprintf("%s lags, %s does not", p.in.To, p.target)
	default:
		return fmt.Sprintf("%s received more than %s", p.target, p.in.To)
	}
}

// gatherTransactions lets the target fetch and apply everything that any instance received.
func gatherTransactions(p *planner, ch *choice) {
	x := ch.find(p.target)
	donor := donorOf(p, ch, x)
	if donor == nil {
		if !isDrained(p, x) {
			drainCandidate(p, x)
		}
		return
	}
	src := p.Snapshot.ChannelTo(x.inst, donor.addr())
	if src == nil || src.IO == topology.ThreadNo || src.Delay > 0 { // no other step would start its IO thread
		if !hasAppliedAll(p.facts, x.st) {
			drainCandidate(p, x) // a repoint may discard its relay log, and the donor may die
		}
		if !hasAppliedAll(p.facts, donor.st) && donor.st.Source().SQL == topology.ThreadNo {
			drainCandidate(p, donor)
		}
		step := p.repoint(p.target, donor.addr())
		step.Optional, step.BlocksWrites, step.Reason = false, true,
			fmt.Sprintf("%s received more than %s", donor.addr(), p.target)
		p.add(step)
	}
	wait := min(max(donorWait(p), policy.Duration(time.Second)), attemptWait)
	p.add(Step{
		Act: CatchUp, Target: p.target, Until: donor.st.Received(), Wait: wait, BlocksWrites: true,
		Reason: fmt.Sprintf("%s takes over what only %s has", p.target, donor.addr()),
	})
	drainCandidate(p, x)
}

func drainCandidate(p *planner, x *candidate) {
	p.add(Step{Act: Drain, Target: x.addr(), Wait: attemptWait, BlocksWrites: true,
		Reason: fmt.Sprintf("%s applies all that it received", x.addr())})
}

// donorOf is the instance that sends the target what it lacks. A donor sends only what it has
// applied. With durability: async, the plan waits for a lagging donor no longer than a target may
// lag. Then the recovery continues without its transactions, and reports them as lost.
func donorOf(p *planner, ch *choice, x *candidate) *candidate {
	sources := ch.dataSources()
	if p.Policy.Durability != policy.SemiSync && donorWait(p) <= 0 {
		sources = slices.DeleteFunc(sources, func(o *candidate) bool { return !hasAppliedAll(p.facts, o.st) })
	}
	return ch.pickDonor(x, sources)
}

func donorWait(p *planner) policy.Duration {
	if p.Policy.Durability == policy.SemiSync {
		return attemptWait
	}
	return policy.Duration(p.recoveryStart().Add(p.Policy.Lag.Max.D()).Sub(p.Snapshot.TakenAt))
}

// isDrained says that the relay log of the target is empty and nothing more arrives. An IO thread
// that cannot connect to a dead source receives nothing. With durability: semi_sync that is not
// sufficient, because the replica would acknowledge what it receives after all.
func isDrained(p *planner, x *candidate) bool {
	src := x.st.Source()
	if src == nil {
		return true
	}
	if !src.GTID && x.st.Flavor == "mariadb" {
		return false // an interrupted drain has disabled GTID, so wait for a reading after its end
	}
	source := p.Snapshot.Resolve(src.Addr)
	vain := src.IO == topology.ThreadConnecting && p.reach(source) == topology.Down && p.Policy.Durability != policy.SemiSync
	quiet := src.IO == topology.ThreadNo || p.planned(StopReceiving, x.addr()) || vain
	return quiet && hasAppliedAll(p.facts, x.st)
}

// attachReplicas moves replicas to the target before it opens, with durability: semi_sync only. The
// first commit of the target will wait for them, and they can no longer acknowledge writes of the
// old primary. A replica that still receives from the old primary is stopped and read again first:
// it may have acknowledged transactions that the target lacks, and a repoint could discard its
// relay log.
//
// After some time the plan continues without these replicas. Without GTID it does not: a replica
// that cannot follow by then never can, and every commit would wait. The result says whether the
// target may be opened.
func attachReplicas(p *planner) bool {
	impatient := !p.Snapshot.TakenAt.Before(p.recoveryStart().Add(patience))
	if p.Policy.Durability != policy.SemiSync || impatient && (p.usesGTID || p.in.Forced) {
		return true
	}
	attached, acking := countAttached(p)
	required := max(p.waitCount(p.Snapshot.Instance(p.target))-attached, acking-(p.waitCount(p.Snapshot.Instance(p.in.From))-1))
	if required <= 0 {
		return true
	}
	var stops, steps []Step
	counted := 0
	for _, step := range p.repoints(false) {
		if step.Act == SetReadOnly || step.Target == p.in.From {
			continue
		}
		if !canAcknowledge(p.Snapshot.State(step.Target)) {
			step.Optional = true
			steps = append(steps, step)
			continue
		}
		step.Optional = counted >= required
		step.BlocksWrites = !step.Optional // nobody can write while a lock delays this step
		counted++
		i := p.Snapshot.Instance(step.Target)
		if stop, may := stopStep(p, i); may && receivesFromOld(p, i) && !step.Optional &&
			!p.planned(StopReceiving, i.Addr) {
			stop.Optional = false
			stops = append(stops, stop)
		}
		step.Reason = fmt.Sprintf("%s cannot acknowledge what %s writes any more, and will acknowledge what %s writes",
			step.Target, p.in.From, p.target)
		steps = append(steps, step)
	}
	if !p.usesGTID && attached+counted < p.waitCount(p.Snapshot.Instance(p.target)) && !p.in.Forced {
		awaitFollowers(p)
		return false
	}
	p.add(stops...)
	p.add(steps...)
	return true
}

// countAttached counts the replicas that follow the target and can acknowledge, and those that
// still acknowledge writes of the old primary.
func countAttached(p *planner) (attached, acking int) {
	for _, i := range p.members() {
		if !i.Fresh() || i.Addr == p.target {
			continue
		}
		if src := p.Snapshot.ChannelTo(i, p.target); src != nil && src.IO != topology.ThreadNo && canAcknowledge(i.State) {
			attached++
		}
		if receivesFromOld(p, i) && i.State.SemiSync.ReplicaEnabled {
			acking++
		}
	}
	return attached, acking
}

// awaitFollowers waits, without GTID, for the replicas that commits of the target need. Replicas
// that are behind cannot follow it. Only the old primary can change that, so the plan rolls back
// when it answers.
func awaitFollowers(p *planner) {
	an, to := p.in.Anchor, p.Snapshot.Instance(p.target)
	why := fmt.Sprintf("%s would have too few replicas to acknowledge its writes, durability needs %d",
		p.target, p.waitCount(to))
	waits := p.target
	for _, i := range p.members() {
		src := channelByPosition(p.facts, i, p.in.From)
		if src != nil && i.Addr != p.target && i.Fresh() && an != nil && src.AppliedTo != an.Source {
			why += fmt.Sprintf("; %s: %s", i.Addr, describeMissedAnchor(src.AppliedTo, p.in))
			waits = i.Addr
		}
	}
	if p.Snapshot.Instance(p.in.From).Fresh() {
		p.stages = nil
		p.rollBack(why + fmt.Sprintf("; %s answers again", p.in.From))
		return
	}
	step := Step{Act: CatchUp, Target: waits, Wait: policy.Duration(time.Second), OnlyWaits: true, Reason: why}
	if waits != p.target && an != nil {
		step.Position = an.Source
	}
	p.add(step)
}
