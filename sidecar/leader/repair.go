package leader

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// repairs starts the repairs of a cluster. They run beside the cycle, so that a server that does
// not answer cannot delay a failover.
type repairs struct {
	cluster        string
	log            *slog.Logger
	recorder       *events.Recorder
	background     *sync.WaitGroup
	handoverReason func() *reason.Reason
	beginClone     func(context.Context, model.Step) error

	runner    *runner.Runner
	overrides overrides
}

// startAll starts the repairs that are due.
func (r *repairs) startAll(ctx context.Context, c *assess.Cluster, steps []model.Step) {
	for _, step := range steps {
		// A repair counts its attempt before it ends. In this order, one of the first two checks sees it.
		if r.runner.IsRunning(step) || r.isPostponed(c, step) || routing.AwaitsWithdrawal(c, step) || r.handoverReason() != nil {
			continue
		}
		r.start(ctx, step, r.eventOf(c, step))
	}
}

// isPostponed reports whether a repair must wait after earlier attempts. It uses the current
// attempts, because the input may be older than the end of the last one.
func (r *repairs) isPostponed(c *assess.Cluster, step model.Step) bool {
	return !repair.Due(c.With(func(x *model.Input) { x.Attempts = r.runner.Attempts.During(c.Intent) }), step)
}

// start runs a repair in the background. It does nothing if another repair conflicts with it,
// because the end of that one starts the next cycle. `done` announces its success; nil: nothing.
func (r *repairs) start(ctx context.Context, step model.Step, done *event.Event) {
	ctx, m := r.runner.Begin(ctx, model.OwnerRepair, step)
	if m == nil {
		return
	}
	r.background.Go(func() {
		if failure := r.run(ctx, m); failure == "" && done != nil {
			r.recorder.Add(*done)
		}
		r.runner.Finish(m)
	})
}

// eventOf returns the event that announces a repair; nil if there is none.
func (r *repairs) eventOf(c *assess.Cluster, step model.Step) *event.Event {
	if override := r.overrides.describe(c, step); override != "" {
		return &event.Event{Kind: event.ChangeReverted, Cluster: r.cluster, Server: step.Target, Message: override}
	}
	if step.Kind == model.Repoint {
		return &event.Event{Kind: event.Rejoin, Cluster: r.cluster, Server: step.Target,
			Message: fmt.Sprintf("%s now replicates from %s, because %s.", step.Target, step.Source, step.Reason)}
	}
	return nil
}

// run returns why a repair failed; empty if it succeeded. A cancelled repair does not count as an
// attempt.
func (r *repairs) run(ctx context.Context, m *runner.Task) string {
	res, err := r.execute(ctx, m.Step)
	broken, tried := m.IsCancelled.Load() && res.Error != "", 0
	if !broken {
		tried = r.runner.Attempts.Note(model.OwnerRepair, res, err)
	}
	switch {
	case broken:
		r.log.Info("repair cancelled for a recovery", "step", m.Step.String(), "why", m.Step.Reason, "error", res.Error)
	case res.Error != "":
		r.log.Warn("repair failed", "step", m.Step.String(), "why", m.Step.Reason, "attempt", tried, "error", res.Error)
	case m.Step.Kind == model.Clone:
		r.log.Info("rebuild started", "server", m.Step.Target, "why", m.Step.Reason)
	default:
		r.log.Info("repair done", "step", m.Step.String(), "why", m.Step.Reason, "attempt", tried, "took", res.Took)
	}
	return res.Error
}

// execute runs a step. For a clone, it only begins the operation.
func (r *repairs) execute(ctx context.Context, step model.Step) (model.StepResult, error) {
	if step.Kind != model.Clone {
		return r.runner.Executor.Execute(ctx, step)
	}
	res := model.StepResult{Step: step, Started: time.Now()}
	err := r.beginClone(ctx, step)
	if err != nil {
		res.Error = topology.ErrorText(err)
	}
	return res, err
}
