package recovery

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// StartOptionalStep runs an optional step in parallel to everything else. Only one step runs on
// each server at a time. For example, a replica must not be repointed while it is being stopped.
func (r *Recovery) StartOptionalStep(ctx context.Context, c *assess.Cluster, step model.Step) {
	before, _ := xslices.Find(r.optionalTasks(), func(t *runner.Task) bool { return t.Step.Target == step.Target })
	if before != nil && !mayFollow(c, before.Step, step) {
		if step.BlocksWrites && before.Step.Kind == step.Kind && !before.Step.BlocksWrites {
			before.Cancel() // it may wait for a lock, which only the new step ends
		}
		return
	}
	ctx, own := r.Runner.Begin(ctx, model.OwnerRecovery, step)
	r.Background.Go(func() {
		defer r.Runner.Finish(own)
		if before != nil {
			context.AfterFunc(ctx, before.Cancel)
			<-before.Ended
		}
		res := r.Act(ctx, step)
		if r.record(res); res.Error != "" && step.BlocksWrites {
			async.Sleep(ctx, RetryPause)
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
func (r *Recovery) optionalTasks() []*runner.Task {
	list := r.Runner.Find(func(t *runner.Task) bool { return t.Owner == model.OwnerRecovery && t.Step.Optional })
	slices.Reverse(list)
	return list
}

// endOptionalSteps waits a moment for the running optional steps and then cancels them. This is
// necessary before a recovery ends and before the old primary becomes writable again. A server that
// answers later may have changed since the plan was made. The leader then decides on a repair
// instead.
func (r *Recovery) endOptionalSteps(ctx context.Context) {
	r.AwaitOptionalSteps(ctx)
	for _, t := range r.optionalTasks() {
		t.Cancel()
	}
	r.AwaitOptionalSteps(ctx)
}

// AwaitOptionalSteps waits until no optional step is running, but only for a moment.
func (r *Recovery) AwaitOptionalSteps(ctx context.Context) {
	ended, stop := r.Evidence.Changed.Watch(r.Cluster)
	defer stop()
	var roundTrip topology.Duration
	for _, t := range r.optionalTasks() {
		roundTrip = max(roundTrip, t.Step.Limits.RoundTrip)
	}
	bounded, cancel := context.WithTimeout(ctx, topology.Allow(SettleSteps, roundTrip))
	defer cancel()
	for len(r.optionalTasks()) > 0 {
		select {
		case <-ended:
		case <-bounded.Done():
			return
		}
	}
}
