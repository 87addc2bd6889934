package leader

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// startOptionalStep runs an optional step in parallel to everything else. Only one step runs on
// each server at a time. For example, a replica must not be repointed while it is being stopped.
func (r *recovery) startOptionalStep(ctx context.Context, c *assess.Cluster, step model.Step) {
	before, _ := xslices.Find(r.optionalTasks(), func(t *task) bool { return t.step.Target == step.Target })
	if before != nil && !mayFollow(c, before.step, step) {
		if step.BlocksWrites && before.step.Kind == step.Kind && !before.step.BlocksWrites {
			before.cancel() // it may wait for a lock, which only the new step ends
		}
		return
	}
	ctx, own := r.runner.begin(ctx, model.OwnerRecovery, step)
	r.background.Go(func() {
		defer r.runner.finish(own)
		if before != nil {
			context.AfterFunc(ctx, before.cancel)
			<-before.ended
		}
		res := r.act(ctx, step)
		if r.record(res); res.Error != "" && step.BlocksWrites {
			async.Sleep(ctx, retryPause)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.optionalEnd = time.Now()
	})
}

// mayFollow reports whether a step can wait for the running one instead of the next cycle. A probe
// can show that a receiver has stopped just before its step ends. The next cycle would start the
// move only after the promotion.
func mayFollow(c *assess.Cluster, running, next model.Step) bool {
	return running.Kind == model.StopReceiving && next.Kind == model.Repoint && c.HasLeft(c.Server(next.Target))
}

// optionalTasks returns the running optional steps, the newest first.
func (r *recovery) optionalTasks() []*task {
	list := r.runner.find(func(t *task) bool { return t.owner == model.OwnerRecovery && t.step.Optional })
	slices.Reverse(list)
	return list
}

// endOptionalSteps waits a moment for the running optional steps and then cancels them. This is
// necessary before a recovery ends and before the old primary becomes writable again. A server that
// answers later may have changed since the plan was made. The leader then decides on a repair
// instead.
func (r *recovery) endOptionalSteps(ctx context.Context) {
	r.awaitOptionalSteps(ctx)
	for _, t := range r.optionalTasks() {
		t.cancel()
	}
	r.awaitOptionalSteps(ctx)
}

// awaitOptionalSteps waits until no optional step is running, but only for a moment.
func (r *recovery) awaitOptionalSteps(ctx context.Context) {
	ended, stop := r.evidence.Changed.Watch(r.cluster)
	defer stop()
	var roundTrip topology.Duration
	for _, t := range r.optionalTasks() {
		roundTrip = max(roundTrip, t.step.Limits.RoundTrip)
	}
	bounded, cancel := context.WithTimeout(ctx, topology.Allow(settleSteps, roundTrip))
	defer cancel()
	for len(r.optionalTasks()) > 0 {
		select {
		case <-ended:
		case <-bounded.Done():
			return
		}
	}
}
