package leader

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// abandonedAfter is how long a preparation lasts without a request. So an interrupted command
// leaves no relaxed server behind.
const abandonedAfter = 5 * time.Second

// catchUp remembers for which replica a request waits. The repairs relax its syncing, and
// [Controller.throttle] slows down the writes.
type catchUp struct {
	mu           sync.Mutex
	preparation  *model.Preparation
	until        time.Time
	isThrottling atomic.Bool
}

// current returns nil if no switchover waits.
func (c *catchUp) current() *model.Preparation {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().After(c.until) {
		return nil
	}
	return c.preparation
}

func (c *catchUp) set(p *model.Preparation, lasts time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.preparation, c.until = p, time.Now().Add(lasts)
}

// awaitCatchUp begins or continues a preparation. The next cycle starts its work.
func (ctl *Controller) awaitCatchUp(p *model.Preparation) {
	ctl.catchUp.set(p, abandonedAfter)
	if p.IsThrottled && !ctl.catchUp.isThrottling.Load() {
		ctl.wake()
	}
}

// startThrottling starts the holds of a throttled preparation. They run beside the cycle, so a
// failover never waits for them.
func (ctl *Controller) startThrottling(ctx context.Context, p *model.Preparation) {
	if p == nil || !p.IsThrottled || !ctl.catchUp.isThrottling.CompareAndSwap(false, true) {
		return
	}
	ctl.background.Go(func() { ctl.preparer.PrepareProxies(ctx) }) // sessions that keep a connection would bypass the holds
	ctl.background.Go(func() {
		defer ctl.catchUp.isThrottling.Store(false)
		ctl.Log.Info("throttling started", "target", p.Target, "cost", p.ThrottleCost)
		ctl.throttle(ctx, p)
		ctl.Log.Info("throttling ended", "target", p.Target)
	})
}

// throttle repeats a hold and a short opening, until the preparation ends or a recovery begins.
func (ctl *Controller) throttle(ctx context.Context, p *model.Preparation) {
	var received assess.History
	for primary := ctl.assessed().PrimaryAddr; async.Sleep(ctx, model.HoldOpening); {
		ctl.survey.Ask(ctx, ctl.cluster, []topology.Addr{p.Target}, 5*model.HoldOpening)
		c := ctl.assessed()
		isAwaited := c.Intent == nil && c.Preparation != nil && c.Preparation.IsThrottled
		if c.PrimaryAddr != primary || !isAwaited {
			return
		}
		p = c.Preparation
		target := c.Server(p.Target)
		if !target.Fresh() {
			continue
		}
		var arrived uint64
		if !received.Empty() {
			arrived = target.ReceivedSince(received)
		}
		received = target.Received
		if length := decision.NextHold(c, p, arrived); length > 0 {
			ctl.preparer.HoldWrites(ctx, ctl.Ports.Consensus.State().Clusters[ctl.cluster].Desired().Epoch, length)
		}
	}
}

// switchOverAfterCatchUp answers one request of a client that repeats it while the target lags.
func (ctl *Controller) switchOverAfterCatchUp(ctx context.Context, r api.RecoveryRequest,
	isPrepared bool) (api.RecoveryReply, error) {
	if known := recovery.FindRecovery(ctl.Ports.Consensus.State().Clusters[ctl.cluster], r.ID); known != nil {
		return api.RecoveryReply{Recovery: known.Intent.ID}, nil
	}
	defer ctl.wake()
	c := assess.Of(new(ctl.WithLeaderState(ctl.InputOf(&r.Request))))
	d := explain.Examine(c).Decision
	if d.Preparation != nil {
		ctl.awaitCatchUp(d.Preparation)
		return api.RecoveryReply{Decision: d}, nil
	}
	isOwn := c.Preparation != nil && c.Preparation.Request == r.ID
	if isOwn && isRefusedForLag(d) {
		ctl.catchUp.set(nil, 0)
		return api.RecoveryReply{Decision: d}, refusalOf(d)
	}
	if isOwn { // the proxies and the hooks still need time
		ctl.catchUp.set(c.Preparation, c.Policy.Switchover.CatchUpTimeout.D())
	}
	r.MayCatchUp = d.Intent == nil // a target that has caught up only has to stay below switchover.max_lag
	reply, err := ctl.prepareAndDecide(ctx, r, isPrepared)
	if isOwn && c.Preparation.IsThrottled && isRefusedForLag(reply.Decision) { // the proxies have opened meanwhile
		d.Preparation = c.Preparation
		reply, err = api.RecoveryReply{Decision: d}, nil
	}
	if isOwn {
		ctl.catchUp.set(reply.Decision.Preparation, abandonedAfter)
	}
	return reply, err
}

func isRefusedForLag(d model.Decision) bool {
	return len(d.Refusals) > 0 && d.Refusals[0].Rule == model.RuleLag
}
