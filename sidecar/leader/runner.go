package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// runner runs the steps on the servers of a cluster, and records their attempts. The steps of a
// recovery start at once, and cancel the short steps of all other owners. A repair starts only if
// no step conflicts with it. The steps of commands and sites queue behind those on their server.
type runner struct {
	executor     *executor
	attempts     attempts
	turn         turn
	isRecovering func() bool
	// wake starts the next cycle.
	wake func()

	mu sync.Mutex
	// tasks are in the order of their start. A cancelled one stays until it has returned.
	tasks []*task
}

// task is a running step.
type task struct {
	step        model.Step
	owner       model.Owner
	isCancelled atomic.Bool // by a recovery, or a transfer of the leadership
	cancel      context.CancelFunc
	ended       chan struct{} // closed when no more statements are sent for it
}

// isShortRepair reports whether a recovery cancels the task. Long steps, such as saving
// transactions, continue.
func (t *task) isShortRepair() bool {
	return t.owner != model.OwnerRecovery && t.owner != model.OwnerOperation && !t.step.Kind.Info().LongRunning
}

// conflictsWith reports whether a repair must not start beside the task. Only one step runs on each
// server. Only one in the whole cluster changes semi-sync, moves a working replica, or begins a
// clone. Other long steps conflict only with the same step.
func (t *task) conflictsWith(step model.Step) bool {
	switch {
	case t.step.Key() == step.Key(), t.step.Kind == model.Clone && step.Kind == model.Clone:
		return true
	case t.step.Kind.Info().LongRunning || step.Kind.Info().LongRunning:
		return false
	case t.step.Kind == model.EnableEvents: // writes may wait for another repair of the primary
		return false
	}
	bothMoveWorkingReplicas := t.step.ReturnsTo != "" && step.ReturnsTo != ""
	bothChangeSemiSync := t.step.Kind == model.SetSemiSync && step.Kind == model.SetSemiSync
	return t.step.Target == step.Target || bothMoveWorkingReplicas || bothChangeSemiSync
}

// find returns the tasks that meet a condition, the newest last.
func (r *runner) find(meets func(*task) bool) []*task {
	r.mu.Lock()
	defer r.mu.Unlock()
	return xslices.Filter(r.tasks, meets)
}

func (r *runner) isRunning(step model.Step) bool {
	return len(r.find(func(t *task) bool { return t.step.Key() == step.Key() })) > 0
}

// begin registers a step, and returns the context that cancels it. The task is nil if another one
// conflicts with it. That never applies to a recovery, or to the long step of an operation, which
// has reserved its server in the ledger.
func (r *runner) begin(ctx context.Context, owner model.Owner, step model.Step) (context.Context, *task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	startsAtOnce := owner == model.OwnerRecovery || owner == model.OwnerOperation
	if !startsAtOnce && slices.ContainsFunc(r.tasks, func(t *task) bool { return t.conflictsWith(step) }) {
		return ctx, nil
	}
	t := &task{step: step, owner: owner, ended: make(chan struct{})}
	ctx, t.cancel = context.WithCancel(ctx)
	r.tasks = append(r.tasks, t)
	return ctx, t
}

// finish removes a task that has ended. It starts the next cycle, unless the cycle itself has
// waited for the task.
func (r *runner) finish(t *task) {
	t.cancel()
	r.mu.Lock()
	r.tasks = slices.DeleteFunc(r.tasks, func(o *task) bool { return o == t })
	close(t.ended)
	r.mu.Unlock()
	if t.owner != model.OwnerRecovery || t.step.Optional {
		r.wake()
	}
}

// cancelShortRepairs gives a recovery priority. It does not wait for the end of the repairs, see
// [runner.awaitShortRepairs].
func (r *runner) cancelShortRepairs() {
	for _, t := range r.find((*task).isShortRepair) {
		t.isCancelled.Store(true)
		t.cancel()
	}
}

// awaitShortRepairs waits until no short repair runs on a server, or on any server if a is empty.
// Otherwise the server could execute a statement of the repair after that of the next step.
func (r *runner) awaitShortRepairs(ctx context.Context, a topology.Addr) error {
	for _, t := range r.find(func(t *task) bool { return t.isShortRepair() && (a == "" || t.step.Target == a) }) {
		select {
		case <-t.ended:
		case <-ctx.Done():
			return fmt.Errorf("the repair %q was cancelled but has not stopped (%w); check whether the server is "+
				"responding", t.step, ctx.Err())
		}
	}
	return nil
}

// These errors of [runner.runCommand] mean that the step may be planned again.
var (
	errNotSent   = errors.New("no SQL was sent")
	errCancelled = errors.New("the step was cancelled")
)

// runLong executes a long step of an operation. It continues during a recovery, because an
// interrupted revert or clone leaves a server that needs a new copy.
func (r *runner) runLong(ctx context.Context, step model.Step) (model.StepResult, error) {
	ctx, t := r.begin(ctx, model.OwnerOperation, step)
	defer r.finish(t)
	return r.executor.execute(ctx, step)
}

// runCommand executes a short step that does not come from the cycle. It waits for the other steps
// on the same server, and from then on a recovery cancels it. stillApplies returns an error if the
// plan is outdated, for example because a recovery has ended since it was made.
func (r *runner) runCommand(ctx context.Context, step model.Step, stillApplies func() error) (model.StepResult, error) {
	ctx, t, err := r.beginCommand(ctx, step)
	if err != nil {
		return model.StepResult{}, fmt.Errorf("%s: %w: %w", step, errNotSent, err)
	}
	defer r.finish(t)
	if err := stillApplies(); err != nil {
		return model.StepResult{}, fmt.Errorf("%s: %w: %w", step, errNotSent, err)
	}
	res, err := r.executor.execute(ctx, step)
	if err != nil && ctx.Err() != nil {
		return res, fmt.Errorf("%w: %w", errCancelled, err)
	}
	return res, err
}

func (r *runner) beginCommand(ctx context.Context, step model.Step) (context.Context, *task, error) {
	if err := r.awaitShortRepairs(ctx, step.Target); err != nil {
		return ctx, nil, err
	}
	if !r.turn.take(ctx) {
		return ctx, nil, ctx.Err()
	}
	defer r.turn.end()
	if r.isRecovering() {
		return ctx, nil, errors.New("a recovery is running; try again when it has finished")
	}
	ctx, t := r.begin(ctx, model.OwnerCommand, step)
	if t == nil {
		return ctx, nil, errors.New("another repair has just started on this server; try again")
	}
	return ctx, t, nil
}
