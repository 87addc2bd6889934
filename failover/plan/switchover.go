package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// hasFailed says that From is dead, or that it has lost transactions and all replicas show how many
// of them remain. A To without a source has already received them, and no later failover would
// consider it.
func (p *Planner) hasFailed() bool {
	return p.Dead(p.In.From) || describeLoss(p) != "" && p.UsesGTID &&
		(len(facts.RefuseUnread(p.Facts)) == 0 || p.isTargetDetached())
}

func (p *Planner) isTargetDetached() bool {
	to := p.Snapshot.Instance(p.In.To)
	return to.Fresh() && !to.State.IsReplica()
}

// continuesWithout says that a switchover whose From has failed promotes To with what it has
// received: if that loses nothing, if an operator forced it, or if the policy would start a
// failover. A From that accepts no connections may be disconnected only for a moment. It has until
// the deadline to return with its last transactions.
func (p *Planner) continuesWithout() bool {
	from, to := p.Snapshot.Instance(p.In.From), p.Snapshot.Instance(p.In.To)
	if describeLoss(p) != "" && p.isTargetDetached() {
		return true
	}
	handedOver := p.UsesGTID && describeLoss(p) == "" && facts.IsFullyReadOnly(from.State) &&
		from.ReadAt.After(p.RecoveryStart()) && to.Fresh() && to.State.HasApplied(from.State.Executed)
	if p.Policy.Durability == policy.SemiSync || p.In.Forced || p.Passed() || handedOver {
		return true
	}
	ended := slices.ContainsFunc(from.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
	return len(promotion.FailoverGuards(p.Facts)) == 0 &&
		(ended || from.Fresh() || !p.Snapshot.TakenAt.Before(facts.SwitchoverDeadline(p.Facts)))
}

// giveUp says why the switchover cannot continue; empty if it can.
func giveUp(p *Planner) string {
	if why := describeLoss(p); why != "" {
		return why
	}
	if !p.In.Deadline.IsZero() && !p.Snapshot.TakenAt.Before(facts.SwitchoverDeadline(p.Facts)) {
		why := fmt.Sprintf("not done within %s", phrase.Duration(p.In.Deadline.Sub(p.In.At)))
		if held := promotion.FailoverGuards(p.Facts); p.Dead(p.In.From) && len(held) > 0 {
			why += fmt.Sprintf("; %s died, and %s", p.In.From, held[0])
		}
		return why
	}
	to := p.Snapshot.Instance(p.In.To)
	if p.In.Regroups() {
		if why := regroupFails(p); why != "" {
			return why
		}
	}
	switch silent := silentSidecars(p); {
	case len(silent) > 0 && p.fromOpen() && !p.In.Forced:
		return fmt.Sprintf("Remora cannot pause writes in ProxySQL on %s, because its sidecar's lease has expired. "+
			"Writes through that ProxySQL would fail once %s is read-only", phrase.List(silent), p.In.From)
	case to == nil:
		return fmt.Sprintf("%s is not part of the cluster", p.In.To)
	case to.Reach == topology.Down:
		return fmt.Sprintf("%s is no longer reachable", p.In.To)
	case !to.Fresh():
		return "" // it may return before the deadline
	}
	q := promotion.CurrentRequest(p.Facts)
	q.Target = p.In.To
	ch := promotion.Choose(p.Facts, q)
	if x := ch.Find(p.In.To); x != nil && !x.Fits(q.Forced) {
		return x.Refusals[0].Message
	}
	return ""
}

// silentSidecars lists the sidecars whose lease ended before their proxies had paused. That closes
// these proxies, but they do not hold statements back.
func silentSidecars(p *Planner) []string {
	var nodes []string
	for _, x := range p.Snapshot.Proxies {
		if x.LeaseExpired && !x.Agent && !x.RoutesNothing() && x.Epoch < p.In.Epoch {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// pauseWrites waits until every proxy holds its writes.
func pauseWrites(p *Planner) {
	if missing := p.missing(); len(missing) > 0 {
		p.add(failover.Step{Act: failover.CloseProxies, Mode: topology.Paused,
			Reason: fmt.Sprintf("ProxySQL on %s must first stop sending writes to %s", phrase.List(missing), p.In.From)})
	}
}

// closePrimary ends the writes at the old primary. Open transactions get the time that the policy
// allows.
func closePrimary(p *Planner, wait policy.Duration) failover.Step {
	drain := max(time.Millisecond, p.RecoveryStart().Add(p.Policy.Switchover.Drain.D()).Sub(p.Snapshot.TakenAt))
	mayStillSend := func(x topology.Proxy) bool { return !x.Drained || x.Epoch < p.In.Epoch }
	return failover.Step{Act: failover.SetReadOnly, Target: p.In.From, Wait: wait, Drain: policy.Duration(drain),
		ProxiesDrained: len(p.Snapshot.Proxies) > 0 && !slices.ContainsFunc(p.Snapshot.Proxies, mayStillSend),
		Reason:         fmt.Sprintf("%s must stop accepting writes", p.In.From)}
}

// handOver closes the old primary and lets the target receive its last transaction.
func handOver(p *Planner) {
	from, to := p.Snapshot.Instance(p.In.From), p.Snapshot.Instance(p.In.To)
	left := policy.Duration(0)
	if d := facts.SwitchoverDeadline(p.Facts).Sub(p.Snapshot.TakenAt); !p.In.Deadline.IsZero() && d > 0 {
		left = policy.Duration(d)
	}
	if p.UsesGTID {
		handOverByGTID(p, from, to, left)
	} else {
		handOverByPosition(p, from, to, left)
	}
}

func handOverByPosition(p *Planner, from, to *topology.Instance, left policy.Duration) {
	if !p.anchored() {
		startReceiver(p, to, left)
	}
	if !from.Fresh() || !facts.IsFullyReadOnly(from.State) {
		p.add(closePrimary(p, left))
	}
	p.locate(p.In.From, left)
}

// The last transaction is known only after the old primary is closed. Until then, the forecast
// contains a CatchUp without a GTID set.
func handOverByGTID(p *Planner, from, to *topology.Instance, left policy.Duration) {
	until := gtid.Set{}
	shut := from.Fresh() && facts.IsFullyReadOnly(from.State)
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
	p.add(failover.Step{Act: failover.CatchUp, Target: p.In.To, Until: until, Wait: left,
		Reason: fmt.Sprintf("%s must apply all transactions from %s", p.In.To, p.In.From)})
}

// startReceiver starts the IO thread of the target if it is stopped without an error, as after an
// interrupted repair. Otherwise the target would never receive what the old primary wrote.
func startReceiver(p *Planner, to *topology.Instance, wait policy.Duration) {
	src := p.Snapshot.ChannelTo(to, p.In.From)
	if !to.Fresh() || src == nil || src.IO != topology.ThreadNo || src.IOError != "" || src.SQLError != "" {
		return
	}
	p.add(failover.Step{Act: failover.StartReplica, Target: to.Addr, Source: src.Addr, Wait: wait,
		Reason: fmt.Sprintf("%s must start its IO thread to receive all transactions from %s", to.Addr, p.In.From)})
}

// SwitchoverTimeout returns how long a switchover may pause writes.
func SwitchoverTimeout(f *facts.Facts) policy.Duration {
	if req := f.Case.Request; req != nil && req.Timeout > 0 {
		return req.Timeout
	}
	return f.Policy.Switchover.Timeout
}

// switchover plans the change from a living primary. Until the target is opened, every failure
// leads back to the old primary.
func (p *Planner) switchover() {
	p.target = p.In.To
	if !p.Passed() {
		if why := giveUp(p); why != "" {
			p.rollBack(why)
			return
		}
		if p.In.Regroups() {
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
