package leader

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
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
	defer ctl.wake()
	c := assess.Of(new(ctl.WithLeaderState(ctl.InputOf(&r.Request))))
	d := kind.Examine(c).Decision
	isRepeated := findRecovery(ctl.Ports.Consensus.State().Clusters[ctl.cluster], r.ID) != nil
	if d.Preparation != nil && !isRepeated {
		ctl.catchUp.set(d.Preparation, abandonedAfter)
		return api.RecoveryReply{Decision: d}, nil
	}
	r.MayCatchUp = false
	p := c.Preparation
	if isRepeated || p == nil || cmp.Or(r.To, p.Target) != p.Target {
		return ctl.Recover(ctx, r)
	}
	defer ctl.catchUp.set(nil, 0)
	if slices.ContainsFunc(d.Refusals, func(no model.Refusal) bool { return no.Rule == model.RuleLag }) {
		return api.RecoveryReply{Decision: d}, refusalOf(d)
	}
	ctl.catchUp.set(p, c.Policy.Switchover.CatchUpTimeout.D()) // the proxies and the hooks still need time
	return ctl.Recover(ctx, r)
}
