package leader

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
)

// startOptionalStep runs an optional step in parallel to everything else. Only one step runs on
// each server at a time. For example, a replica must not be repointed while it is being stopped.
func (r *recovery) startOptionalStep(ctx context.Context, c *assess.Cluster, step model.Step) {
	ctx, cancel := context.WithCancel(ctx)
	own := optional{step, cancel, make(chan struct{})}
	r.mu.Lock()
	running, busy := r.inFlight[step.Target]
	// A probe can show that a receiver has stopped just before its step ends. The next cycle would
	// start the move only after the promotion.
	follows := busy && running.step.Kind == model.StopReceiving && step.Kind == model.Repoint &&
		c.HasLeft(c.Server(step.Target))
	if !busy || follows {
		r.inFlight[step.Target] = own
	}
	r.mu.Unlock()
	if busy && !follows {
		if step.BlocksWrites && running.step.Kind == step.Kind && !running.step.BlocksWrites {
			running.cancel() // it may wait for a lock, which only the new step ends
		}
		cancel()
		return
	}
	r.background.Go(func() {
		defer cancel()
		defer close(own.done)
		if follows {
			context.AfterFunc(ctx, running.cancel)
			<-running.done
		}
		res := r.act(ctx, step)
		if r.record(res); res.Error != "" && step.BlocksWrites {
			async.Sleep(ctx, retryPause)
		}
		r.mu.Lock()
		if r.inFlight[step.Target].done == own.done {
			delete(r.inFlight, step.Target)
		}
		r.optionalEnd = time.Now()
		r.mu.Unlock()
		r.evidence.Changed.Notify(r.cluster)
	})
}

// optional is an optional step that is running.
type optional struct {
	step   model.Step
	cancel context.CancelFunc
	done   chan struct{}
}

// endOptionalSteps waits a moment for the running optional steps and then cancels them. This is
// necessary before a recovery ends and before the old primary becomes writable again. A server that
// answers later may have changed since the plan was made. The leader then decides on a repair
// instead.
func (r *recovery) endOptionalSteps(ctx context.Context) {
	r.awaitOptionalSteps(ctx)
	r.mu.Lock()
	for _, o := range r.inFlight {
		o.cancel()
	}
	r.mu.Unlock()
	r.awaitOptionalSteps(ctx)
}

// awaitOptionalSteps waits until no optional step is running, but only for a moment.
func (r *recovery) awaitOptionalSteps(ctx context.Context) {
	ended, stop := r.evidence.Changed.Watch(r.cluster)
	defer stop()
	var roundTrip topology.Duration
	r.mu.Lock()
	for _, o := range r.inFlight {
		roundTrip = max(roundTrip, o.step.Limits.RoundTrip)
	}
	r.mu.Unlock()
	bounded, cancel := context.WithTimeout(ctx, topology.Allow(settleSteps, roundTrip))
	defer cancel()
	for r.stepsInFlight() > 0 {
		select {
		case <-ended:
		case <-bounded.Done():
			return
		}
	}
}

func (r *recovery) stepsInFlight() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.inFlight)
}

// optionalAt returns the optional step that is running on a server.
func (r *recovery) optionalAt(a topology.Addr) []model.Step {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o, ok := r.inFlight[a]; ok {
		return []model.Step{o.step}
	}
	return nil
}
