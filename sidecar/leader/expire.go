package leader

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// expireInterval is how often the leader looks for pauses and downtimes that have ended.
const expireInterval = time.Second

// expire removes pauses and downtimes from the ledger when they have ended, which also adds their
// events. Their times refer to the system time of most sidecars.
func (t *Term) expire(ctx context.Context) {
	for ; ctx.Err() == nil; async.Sleep(ctx, expireInterval) {
		now := time.Now()
		now = now.Add(-t.Evidence.ClockError(now))
		if !t.Ports.Consensus.State().HasExpired(now) || !t.Evidence.AllReported(t.Ports.Consensus.State().Voters(),
			time.Now()) {
			continue
		}
		_, err := t.Proposer.Commit(ctx, ledger.Command{At: now, Expire: &ledger.Expire{}})
		if err != nil && ctx.Err() == nil {
			t.Log.Warn("cannot remove expired pauses and downtimes", "error", err)
		}
	}
}

// expireSaved commits which saved transactions their servers no longer have.
func (ctl *Controller) expireSaved(ctx context.Context, c *assess.Cluster) bool {
	files := c.ObsoleteSaved()
	return len(files) > 0 && ctl.commit(ctx, "cannot update saved transaction list",
		ledger.Command{ExpireRescues: &ledger.ExpireSaved{Cluster: ctl.cluster, Files: files}})
}
