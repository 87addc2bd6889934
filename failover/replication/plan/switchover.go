package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// hasFailed reports whether From is dead, or it has lost transactions and all replicas show how
// many of them remain. A To without a source has already received them, and no later failover would
// consider it.
func (p *Planner) hasFailed() bool {
	return p.IsDead(p.In.From) || (p.HasLostData().Answer == assess.Yes &&
		(len(p.RefuseUnread()) == 0 || p.isTargetDetached()))
}

func (p *Planner) isTargetDetached() bool {
	to := p.Server(p.In.To)
	return to.Fresh() && !to.IsReplica()
}

// continuesAsFailover reports whether a switchover whose From has failed promotes To with what it
// has received: if that loses nothing, if an operator accepts the loss, or if the policy would
// start a failover. A From that accepts no connections may be disconnected only for a moment. It
// has until the deadline to return with its last transactions.
func (p *Planner) continuesAsFailover() bool {
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	hasLost := p.HasLostData().Answer != assess.No
	if hasLost && p.isTargetDetached() {
		return true
	}
	hasFinalHistory := !hasLost && from.IsFullyReadOnly() && from.ReadAt.After(p.RecoveryStart())
	handedOver := false
	if hasFinalHistory && to.Fresh() {
		handedOver = to.HasApplied(from.Executed) && to.Progress().Contains(from.Executed) != assess.Unknown
	}
	acceptsLoss := p.In.Waived.Has(model.RuleDurability)
	if p.Policy.Durability == policy.SemiSync || acceptsLoss || p.IsPastPointOfNoReturn() || handedOver {
		return true
	}
	return len(promotion.FailoverGuards(p.Cluster)) == 0 &&
		(from.HasEnded() || from.Fresh() || !p.Snapshot.TakenAt.Before(p.SwitchoverDeadline()))
}

// whyRollBack returns the reason why the switchover cannot continue; nil if it can.
func whyRollBack(p *Planner) *reason.Reason {
	if v := p.HasLostData(); v.Answer != assess.No {
		return reason.New(v.Message)
	}
	if !p.In.Deadline.IsZero() && !p.Snapshot.TakenAt.Before(p.SwitchoverDeadline()) {
		why := fmt.Sprintf("not done within %s", phrase.Duration(p.In.Deadline.Sub(p.In.At)))
		if held := promotion.FailoverGuards(p.Cluster); p.IsDead(p.In.From) && len(held) > 0 {
			why += fmt.Sprintf("; %s died, and %s", p.In.From, held[0])
		}
		return reason.New(why)
	}
	to := p.Server(p.In.To)
	if p.In.Regroups() {
		if why := regroupFails(p); why != nil {
			return why
		}
	}
	switch silent := silentSidecars(p); {
	case len(silent) > 0 && p.isOldPrimaryWritable() && !p.In.Waived.Has(model.RuleProxies):
		return reason.Newf("Remora cannot pause writes in ProxySQL on %s, because its sidecar's lease has expired. "+
			"Writes through that ProxySQL would fail once %s is read-only", phrase.List(silent), p.In.From)
	case to == nil:
		return reason.Newf("%s is not part of the cluster", p.In.To)
	case to.Reach == topology.Down:
		return reason.Newf("%s is no longer reachable", p.In.To)
	case !to.Fresh():
		return nil // it may return before the deadline
	}
	q := promotion.CurrentRequest(p.Cluster)
	q.Target = p.In.To
	ch := promotion.Choose(p.Cluster, q)
	if x := ch.Find(p.In.To); x != nil && !ch.Fits(x) {
		return reason.New(x.Refusals[0].Message)
	}
	return nil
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
	if missing := p.unfencedProxies(); len(missing) > 0 {
		p.add(model.Step{Kind: model.FenceProxies, Mode: topology.Paused,
			Reason: fmt.Sprintf("ProxySQL on %s must first stop sending writes to %s", phrase.List(missing), p.In.From)})
	}
}

// setPrimaryReadOnly ends the writes at the old primary. Open transactions get the time that the
// policy allows.
func setPrimaryReadOnly(p *Planner, wait policy.Duration) model.Step {
	grace := max(time.Millisecond, p.RecoveryStart().Add(p.Policy.Switchover.GracePeriod.D()).Sub(p.Snapshot.TakenAt))
	mayStillSend := func(x topology.Proxy) bool { return !x.IsWriterIdle || x.Epoch < p.In.Epoch }
	return model.Step{Kind: model.SetReadOnly, Target: p.In.From, Wait: wait, GracePeriod: policy.Duration(grace),
		ProxiesAreIdle: len(p.Snapshot.Proxies) > 0 && !slices.ContainsFunc(p.Snapshot.Proxies, mayStillSend),
		Reason:         fmt.Sprintf("%s must stop accepting writes", p.In.From)}
}

// handOver closes the old primary and lets the target receive its last transaction.
func handOver(p *Planner) {
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	left := policy.Duration(0)
	if d := p.SwitchoverDeadline().Sub(p.Snapshot.TakenAt); !p.In.Deadline.IsZero() && d > 0 {
		left = policy.Duration(d)
	}
	p.by.handOver(from, to, left)
}

// startReceiver starts the IO thread of the target if it is stopped without an error, as after an
// interrupted repair. Otherwise the target would never receive what the old primary wrote.
func startReceiver(p *Planner, to *assess.Server, wait policy.Duration) {
	src := to.ChannelTo(p.In.From)
	if !to.Fresh() || src == nil || !src.IsIdle() {
		return
	}
	p.add(model.Step{Kind: model.StartReplica, Target: to.Addr, Source: src.Addr, Wait: wait,
		Reason: fmt.Sprintf("%s must start its IO thread to receive all transactions from %s", to.Addr, p.In.From)})
}

// SwitchoverTimeout returns how long a switchover may pause writes.
func SwitchoverTimeout(c *assess.Cluster) policy.Duration {
	if req := c.Request; req != nil && req.Timeout > 0 {
		return req.Timeout
	}
	return c.Policy.Switchover.Timeout
}

// switchover plans the change from a living primary. Until the target is opened, every failure
// leads back to the old primary.
func (p *Planner) switchover() {
	p.target = p.In.To
	if why := p.lostByPromotion(); why != nil {
		p.rollBack(why.String())
		return
	}
	if !p.IsPastPointOfNoReturn() {
		if why := whyRollBack(p); why != nil {
			p.rollBack(why.String())
			return
		}
		if p.In.Regroups() {
			gatherFollowers(p)
		}
		pauseWrites(p)
		handOver(p)
	} else {
		p.fence()
		if p.isOldPrimaryWritable() {
			step := p.setOldPrimaryReadOnly()
			step.Optional = false
			p.add(step)
		}
	}
	p.promote()
	p.commit()
	p.afterRoute()
}

// lostByPromotion returns a reason if the target is writable without transactions of the read-only
// old primary; nil otherwise. A late statement of a former leader can make it writable during a
// rollback. It has no clients yet, so the rollback can go on.
func (p *Planner) lostByPromotion() *reason.Reason {
	from, to := p.Server(p.In.From), p.Server(p.In.To)
	wasOpenedLate := p.IsPastPointOfNoReturn() && p.FirstSeen.Unpromoted
	if !wasOpenedLate || p.In.Waived.Has(model.RuleDurability) || p.OperatorsChoice() != nil {
		return nil
	}
	canGoBack := from.Fresh() && from.IsFullyReadOnly() && !from.IsReplica()
	if !canGoBack || !to.Fresh() || to.HasApplied(from.Executed) {
		return nil
	}
	return reason.Newf("%s was made writable without the last transactions of %s", p.In.To, p.In.From)
}
