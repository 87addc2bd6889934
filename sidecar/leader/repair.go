package leader

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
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
	"github.com/remora-ha/remora/sidecar/reporting"
)

// runningRepair is a running repair. Repairs run in parallel to the cycle, so that a server that
// does not answer cannot delay a failover.
type runningRepair struct {
	step        model.Step
	isCancelled bool // a recovery cancelled it; guarded by repairs.mu
	cancel      context.CancelFunc
	ended       chan struct{} // closed when no more statements are sent for it
}

// repairs are the running repairs of a cluster.
type repairs struct {
	cluster        string
	log            *slog.Logger
	evidence       *reporting.Evidence
	recorder       *events.Recorder
	turn           turn
	background     *sync.WaitGroup
	memory         *memory
	handoverReason func() *reason.Reason
	raft           Consensus
	beginClone     func(context.Context, model.Step) error

	executor *executor

	mu sync.Mutex
	// running never contains two repairs that conflict. A cancelled one stays until it has returned.
	running []*runningRepair
}

// conflictsWith reports whether two repairs must not run at the same time. Only one runs on each
// server. Only one in the whole cluster changes semi-sync, and only one moves a replica that is
// working. Long steps, such as saving transactions, conflict only with the same step.
func (m *runningRepair) conflictsWith(step model.Step) bool {
	switch {
	case m.step.String() == step.String(), m.step.Kind == model.Clone && step.Kind == model.Clone:
		return true
	case m.step.Kind.Info().LongRunning || step.Kind.Info().LongRunning:
		return false
	case m.step.Kind == model.EnableEvents: // writes may wait for another repair of the primary
		return false
	}
	bothMoveWorkingReplicas := m.step.Undo != "" && step.Undo != ""
	bothChangeSemiSync := m.step.Kind == model.SetSemiSync && step.Kind == model.SetSemiSync
	return m.step.Target == step.Target || bothMoveWorkingReplicas || bothChangeSemiSync
}

// startAll starts the repairs that are due.
func (r *repairs) startAll(ctx context.Context, c *assess.Cluster, steps []model.Step) {
	for _, step := range steps {
		// A repair counts its attempt before it ends. In this order, one of the first two checks sees it.
		if r.isRunning(step) || r.isPostponed(c, step) || routing.AwaitsWithdrawal(c, step) || r.handoverReason() != nil {
			continue
		}
		r.start(ctx, step)
	}
}

func (r *repairs) isRunning(step model.Step) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.running, func(m *runningRepair) bool { return m.step.String() == step.String() })
}

// isPostponed reports whether a repair must wait after earlier attempts. It uses the current
// attempts, because the input may be older than the end of the last one.
func (r *repairs) isPostponed(c *assess.Cluster, step model.Step) bool {
	return !repair.Due(c.With(func(x *model.Input) { x.RepairAttempts = r.memory.triedRepairs() }), step)
}

// start runs a repair in the background. It does nothing if another repair conflicts with it,
// because the end of that one starts the next cycle.
func (r *repairs) start(ctx context.Context, step model.Step) {
	ctx, m := r.begin(ctx, step)
	if m == nil {
		return
	}
	r.background.Go(func() {
		if failure := r.run(ctx, m); failure == "" && step.Kind == model.Repoint {
			r.recorder.Add(event.Event{Kind: event.Rejoin, Cluster: r.cluster, Server: step.Target,
				Message: fmt.Sprintf("%s now replicates from %s, because %s.", step.Target, step.Source, step.Reason)})
		}
		r.finish(m)
	})
}

// run returns why a repair failed; empty if it succeeded. A cancelled repair does not count as an
// attempt.
func (r *repairs) run(ctx context.Context, m *runningRepair) string {
	res, err := r.execute(ctx, m.step)
	r.mu.Lock()
	broken, tried := m.isCancelled && res.Error != "", 0
	r.mu.Unlock()
	if !broken {
		tried = r.memory.countAttempt(res, err)
	}
	switch {
	case broken:
		r.log.Info("repair cancelled for a recovery", "step", m.step.String(), "why", m.step.Reason, "error", res.Error)
	case res.Error != "":
		r.log.Warn("repair failed", "step", m.step.String(), "why", m.step.Reason, "attempt", tried, "error", res.Error)
	case m.step.Kind == model.Clone:
		r.log.Info("rebuild started", "server", m.step.Target, "why", m.step.Reason)
	default:
		r.log.Info("repair done", "step", m.step.String(), "why", m.step.Reason, "attempt", tried, "took", res.Took)
	}
	return res.Error
}

// execute runs a step. For a clone, it only begins the operation.
func (r *repairs) execute(ctx context.Context, step model.Step) (model.StepResult, error) {
	if step.Kind != model.Clone {
		return r.executor.execute(ctx, step)
	}
	res := model.StepResult{Step: step, Started: time.Now()}
	err := r.beginClone(ctx, step)
	if err != nil {
		res.Error = topology.ErrorText(err)
	}
	return res, err
}

// begin registers a repair and returns the context that cancels it. The repair is nil if another
// one conflicts with it.
func (r *repairs) begin(ctx context.Context, step model.Step) (context.Context, *runningRepair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(r.running, func(m *runningRepair) bool { return m.conflictsWith(step) }) {
		return ctx, nil
	}
	m := &runningRepair{step: step, ended: make(chan struct{})}
	ctx, m.cancel = context.WithCancel(ctx)
	r.running = append(r.running, m)
	return ctx, m
}

// finish removes a repair that has ended and starts the next cycle.
func (r *repairs) finish(m *runningRepair) {
	m.cancel()
	r.mu.Lock()
	r.running = slices.DeleteFunc(r.running, func(o *runningRepair) bool { return o == m })
	close(m.ended)
	r.mu.Unlock()
	r.evidence.Changed.Notify(r.cluster)
}

// cancelShortRepairs cancels the running repairs because a recovery has priority. It does not wait
// for their end, see awaitEndAt. Long steps, such as saving transactions, continue.
func (r *repairs) cancelShortRepairs() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.running {
		if !m.step.Kind.Info().LongRunning {
			m.isCancelled = true
			m.cancel()
		}
	}
}

// awaitEndAt waits until no repair runs on a server that a recovery will change. Otherwise the
// server could execute a statement of the repair after that of the recovery.
func (r *repairs) awaitEndAt(ctx context.Context, a topology.Addr) error {
	if err := r.awaitEnd(ctx, a); err != nil {
		return fmt.Errorf("no SQL was sent to %s: %w", a, err)
	}
	return nil
}

// awaitEnd waits for the repairs of a server that a recovery can cancel. If a is empty, it waits
// for those of all servers.
func (r *repairs) awaitEnd(ctx context.Context, a topology.Addr) error {
	r.mu.Lock()
	under := slices.DeleteFunc(slices.Clone(r.running), func(m *runningRepair) bool {
		return m.step.Kind.Info().LongRunning || (a != "" && m.step.Target != a)
	})
	r.mu.Unlock()
	for _, m := range under {
		select {
		case <-m.ended:
		case <-ctx.Done():
			return fmt.Errorf("the repair %q was cancelled but has not stopped (%w); check whether the server is "+
				"responding", m.step, ctx.Err())
		}
	}
	return nil
}

// stepsAt returns the repairs that are running on a server.
func (r *repairs) stepsAt(a topology.Addr) (steps []model.Step) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.running {
		if m.step.Target == a {
			steps = append(steps, m.step)
		}
	}
	return steps
}

// beginExclusive registers a repair that an operator requested. It waits for a running repair of
// the same server, and returns an error during a recovery.
func (r *repairs) beginExclusive(ctx context.Context, step model.Step) (context.Context, *runningRepair, error) {
	if err := r.awaitEndAt(ctx, step.Target); err != nil {
		return ctx, nil, err
	}
	if !r.turn.take(ctx) {
		return ctx, nil, ctx.Err()
	}
	defer r.turn.end()
	if r.raft.State().Clusters[r.cluster].Intent != nil {
		return ctx, nil, fmt.Errorf("%s: a recovery is running; try again when it has finished", step)
	}
	ctx, m := r.begin(ctx, step)
	if m == nil {
		return ctx, nil, fmt.Errorf("%s: another repair has just started on this server; try again", step)
	}
	return ctx, m, nil
}
