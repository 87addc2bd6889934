package leader

import (
	"context"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// abandonedAfter is how long a preparation lasts without a request. So an interrupted command
// leaves no relaxed server behind.
const abandonedAfter = 5 * time.Second

// catchUp remembers for which replica a switchover waits. The repairs do the work.
type catchUp struct {
	mu          sync.Mutex
	preparation *model.Preparation
	until       time.Time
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

// switchOverAfterCatchUp answers one request of a client that repeats it while the target lags.
func (ctl *Controller) switchOverAfterCatchUp(ctx context.Context, r api.RecoveryRequest) (api.RecoveryReply, error) {
	if known := recovery.FindRecovery(ctl.Ports.Consensus.State().Clusters[ctl.cluster], r.ID); known != nil {
		return api.RecoveryReply{Recovery: known.Intent.ID}, nil
	}
	defer ctl.wake()
	c := assess.Of(new(ctl.WithLeaderState(ctl.InputOf(&r.Request))))
	d := decision.Examine(c).Decision
	if d.Preparation != nil {
		ctl.catchUp.set(d.Preparation, abandonedAfter)
		return api.RecoveryReply{Decision: d}, nil
	}
	isOwn := c.Preparation != nil && c.Preparation.Request == r.ID
	if isTooSlow := len(d.Refusals) > 0 && d.Refusals[0].Rule == model.RuleLag; isOwn && isTooSlow {
		ctl.catchUp.set(nil, 0)
		return api.RecoveryReply{Decision: d}, refusalOf(d)
	}
	if isOwn { // the proxies and the hooks still need time
		ctl.catchUp.set(c.Preparation, c.Policy.Switchover.CatchUpTimeout.D())
	}
	r.MayCatchUp = d.Intent == nil // a target that has caught up only has to stay below switchover.max_lag
	reply, err := ctl.prepareAndDecide(ctx, r)
	if isOwn {
		ctl.catchUp.set(reply.Decision.Preparation, abandonedAfter)
	}
	return reply, err
}
