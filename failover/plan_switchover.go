package failover

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// switchover plans the change from a living primary. Until the target is opened, every failure
// leads back to the old primary.
func (p *planner) switchover() {
	p.target = p.in.To
	if !p.passed() {
		if why := giveUp(p); why != "" {
			p.rollBack(why)
			return
		}
		if p.in.Regroups() {
			gatherFollowers(p)
		}
		pauseWrites(p)
		handOver(p)
	} else {
		p.fence()
		if p.fromOpen() {
			step := p.closeFrom()
			step.Optional = false
			p.add(step)
		}
	}
	p.promote()
	p.commit()
	p.afterRoute()
}

// giveUp says why the switchover cannot continue; empty if it can.
func giveUp(p *planner) string {
	if !p.in.Deadline.IsZero() && !p.Snapshot.TakenAt.Before(switchoverDeadline(p.facts)) {
		why := fmt.Sprintf("not done within %s", phrase.Duration(p.in.Deadline.Sub(p.in.At)))
		if held := failoverGuards(p.facts); p.dead(p.in.From) && len(held) > 0 {
			why += fmt.Sprintf("; %s died, and %s", p.in.From, held[0])
		}
		return why
	}
	to := p.Snapshot.Instance(p.in.To)
	if p.in.Regroups() {
		if why := regroupFails(p); why != "" {
			return why
		}
	}
	switch silent := silentSidecars(p); {
	case len(silent) > 0 && p.fromOpen() && !p.in.Forced:
		return fmt.Sprintf("%s was not heard of for its lease, and clients of its proxy would be turned away by %s",
			phrase.List(silent), p.in.From)
	case to == nil:
		return fmt.Sprintf("%s is not part of the cluster", p.in.To)
	case to.Reach == topology.Down:
		return fmt.Sprintf("%s cannot be reached any more", p.in.To)
	case !to.Fresh():
		return "" // it may return before the deadline
	}
	q := currentRequest(p.facts)
	q.target = p.in.To
	ch := choose(p.facts, q)
	if x := ch.find(p.in.To); x != nil && !x.fits(q.forced) {
		return x.refusals[0].Message
	}
	return ""
}

// silentSidecars lists the sidecars whose lease ended before their proxies had paused. That closes
// these proxies, but they do not hold statements back.
func silentSidecars(p *planner) []string {
	var nodes []string
	for _, x := range p.Snapshot.Proxies {
		if x.LeaseExpired && !x.RoutesNothing() && x.Epoch < p.in.Epoch {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// pauseWrites waits until every proxy holds its writes.
func pauseWrites(p *planner) {
	if missing := p.missing(); len(missing) > 0 {
		p.add(Step{Act: CloseProxies, Mode: topology.Paused, Reason: fmt.Sprintf("%s must get no more writes from %s",
			p.in.From, phrase.List(missing))})
	}
}

// closePrimary ends the writes at the old primary. Open transactions get the time that the policy
// allows.
func closePrimary(p *planner, wait policy.Duration) Step {
	drain := max(time.Millisecond, p.recoveryStart().Add(p.Policy.Switchover.Drain.D()).Sub(p.Snapshot.TakenAt))
	return Step{Act: SetReadOnly, Target: p.in.From, Wait: wait, Drain: policy.Duration(drain),
		Reason: fmt.Sprintf("%s takes no more writes", p.in.From)}
}

// handOver closes the old primary and lets the target receive its last transaction.
func handOver(p *planner) {
	from, to := p.Snapshot.Instance(p.in.From), p.Snapshot.Instance(p.in.To)
	left := policy.Duration(0)
	if d := switchoverDeadline(p.facts).Sub(p.Snapshot.TakenAt); !p.in.Deadline.IsZero() && d > 0 {
		left = policy.Duration(d)
	}
	if p.usesGTID {
		handOverByGTID(p, from, to, left)
	} else {
		handOverByPosition(p, from, to, left)
	}
}

func handOverByPosition(p *planner, from, to *topology.Instance, left policy.Duration) {
	if !p.anchored() {
		startReceiver(p, to, left)
	}
	if !from.Fresh() || !isFullyReadOnly(from.State) {
		p.add(closePrimary(p, left))
	}
	p.locate(p.in.From, left)
}

// The last transaction is known only after the old primary is closed. Until then, the forecast
// contains a CatchUp without a GTID set.
func handOverByGTID(p *planner, from, to *topology.Instance, left policy.Duration) {
	until := gtid.Set{}
	shut := from.Fresh() && isFullyReadOnly(from.State)
	if shut {
		until = from.State.Executed
		if to.Fresh() && to.State.HasApplied(until) {
			return
		}
	}
	startReceiver(p, to, left)
	if !shut {
		p.add(closePrimary(p, left))
	}
	p.add(Step{Act: CatchUp, Target: p.in.To, Until: until, Wait: left,
		Reason: fmt.Sprintf("%s must have all that %s wrote", p.in.To, p.in.From)})
}

// startReceiver starts the IO thread of the target if it is stopped without an error, as after an
// interrupted repair. Otherwise the target would never receive what the old primary wrote.
func startReceiver(p *planner, to *topology.Instance, wait policy.Duration) {
	src := p.Snapshot.ChannelTo(to, p.in.From)
	if !to.Fresh() || src == nil || src.IO != topology.ThreadNo || src.IOError != "" || src.SQLError != "" {
		return
	}
	p.add(Step{Act: StartReplica, Target: to.Addr, Source: src.Addr, Wait: wait,
		Reason: fmt.Sprintf("%s stands still and must have all that %s wrote", to.Addr, p.in.From)})
}
