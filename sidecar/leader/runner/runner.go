// Package runner executes every step on a server. [Runner] has the steps that run and the
// record of attempts, [Executor] executes one step, and [Sessions] keeps former leaders off the
// servers.
package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// Consensus is this node's part of Raft.
type Consensus interface {
	State() *ledger.State
	// Confirm returns an error unless a quorum has recently confirmed this node as the leader.
	Confirm(ctx context.Context) error
}

// Runner runs the steps on the servers of a cluster, and records their attempts. The steps of a
// recovery start at once, and cancel the short steps of all other owners. A command waits for the
// short steps on its server. Other conflicts are refused instead of queued, because a step that has
// waited must be planned again from new readings.
type Runner struct {
	Executor     *Executor
	Attempts     attempts
	Turn         async.Turn
	IsRecovering func() bool
	// Wake starts the next cycle.
	Wake func()

	mu sync.Mutex
	// tasks are in the order of their start. A cancelled one stays until it has returned.
	tasks []*Task
}

// Task is a running step.
type Task struct {
	Step        model.Step
	Owner       model.Owner
	IsCancelled atomic.Bool // by a recovery, or a transfer of the leadership
	Cancel      context.CancelFunc
	Ended       chan struct{} // closed when no more statements are sent for it
}

// IsShortRepair reports whether a recovery cancels the task. Long steps, such as saving
// transactions, continue.
func (t *Task) IsShortRepair() bool {
	return t.Owner != model.OwnerRecovery && t.Owner != model.OwnerOperation && !t.Step.Kind.Info().LongRunning
}

// conflictsWith reports whether a repair must not start beside the task. Only one step runs on each
// server. Only one in the whole cluster changes semi-sync, moves a working replica, or begins a
// clone. Saving waits for a fence: only after the server is read-only does that record the commits
// that no client saw succeed. Other long steps conflict only with the same step.
func (t *Task) conflictsWith(step model.Step) bool {
	switch {
	case t.Step.Key() == step.Key(), t.Step.Kind == model.Clone && step.Kind == model.Clone:
		return true
	case step.Kind == model.SetSemiSync && step.Limits.LowersWait: // others may hang in the wait that it ends
		return t.Step.Target == step.Target && (t.Step.Kind == model.SetSemiSync || t.Step.Kind == model.SetWritable)
	case t.Step.Kind == model.SetReadOnly && step.Kind == model.SaveErrant:
		return t.Step.Target == step.Target
	case t.Step.Kind.Info().LongRunning || step.Kind.Info().LongRunning:
		return false
	case t.Step.Kind == model.EnableEvents: // writes may wait for another repair of the primary
		return false
	}
	bothMoveWorkingReplicas := t.Step.ReturnsTo != "" && step.ReturnsTo != ""
	bothChangeSemiSync := t.Step.Kind == model.SetSemiSync && step.Kind == model.SetSemiSync
	return t.Step.Target == step.Target || bothMoveWorkingReplicas || bothChangeSemiSync
}

// Find returns the tasks that meet a condition, the newest last.
func (r *Runner) Find(meets func(*Task) bool) []*Task {
	r.mu.Lock()
	defer r.mu.Unlock()
	return xslices.Filter(r.tasks, meets)
}

// IsRunning reports whether the same step is running.
func (r *Runner) IsRunning(step model.Step) bool {
	return len(r.Find(func(t *Task) bool { return t.Step.Key() == step.Key() })) > 0
}

// Begin registers a step, and returns the context that cancels it. The task is nil if another one
// conflicts with it. That never applies to a recovery, or to the long step of an operation, which
// has reserved its server in the ledger.
func (r *Runner) Begin(ctx context.Context, owner model.Owner, step model.Step) (context.Context, *Task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	startsAtOnce := owner == model.OwnerRecovery || owner == model.OwnerOperation
	if !startsAtOnce && slices.ContainsFunc(r.tasks, func(t *Task) bool { return t.conflictsWith(step) }) {
		return ctx, nil
	}
	t := &Task{Step: step, Owner: owner, Ended: make(chan struct{})}
	ctx, t.Cancel = context.WithCancel(ctx)
	r.tasks = append(r.tasks, t)
	return ctx, t
}

// Finish removes a task that has ended. It starts the next cycle, unless the cycle itself has
// waited for the task.
func (r *Runner) Finish(t *Task) {
	t.Cancel()
	r.mu.Lock()
	r.tasks = slices.DeleteFunc(r.tasks, func(o *Task) bool { return o == t })
	close(t.Ended)
	r.mu.Unlock()
	if t.Owner != model.OwnerRecovery || t.Step.Optional {
		r.Wake()
	}
}

// CancelShortRepairs gives a recovery priority. It does not wait for the end of the repairs, see
// [Runner.AwaitShortRepairs].
func (r *Runner) CancelShortRepairs() {
	for _, t := range r.Find((*Task).IsShortRepair) {
		t.IsCancelled.Store(true)
		t.Cancel()
	}
}

// AwaitShortRepairs waits until no short repair runs on a server, or on any server if a is empty.
// Otherwise the server could execute a statement of the repair after that of the next step.
func (r *Runner) AwaitShortRepairs(ctx context.Context, a topology.Addr) error {
	for _, t := range r.Find(func(t *Task) bool { return t.IsShortRepair() && (a == "" || t.Step.Target == a) }) {
		select {
		case <-t.Ended:
		case <-ctx.Done():
			return fmt.Errorf("the repair %q was cancelled but has not stopped (%w); check whether the server is "+
				"responding", t.Step, ctx.Err())
		}
	}
	return nil
}

// These errors of [Runner.RunCommand] mean that the step may be planned again.
var (
	ErrNotSent   = errors.New("no SQL was sent")
	ErrCancelled = errors.New("the step was cancelled")
)

// RunLong executes a long step of an operation. It continues during a recovery, because an
// interrupted revert or clone leaves a server that needs a new copy.
func (r *Runner) RunLong(ctx context.Context, step model.Step) (model.StepResult, error) {
	ctx, t := r.Begin(ctx, model.OwnerOperation, step)
	defer r.Finish(t)
	return r.Executor.Execute(ctx, step)
}

// RunCommand executes a short step that does not come from the cycle. It waits for the other steps
// on the same server, and from then on a recovery cancels it. stillApplies returns an error if the
// plan is outdated, for example because a recovery has ended since it was made.
func (r *Runner) RunCommand(ctx context.Context, step model.Step, stillApplies func() error) (model.StepResult, error) {
	ctx, t, err := r.beginCommand(ctx, step)
	if err != nil {
		return model.StepResult{}, fmt.Errorf("%s: %w: %w", step, ErrNotSent, err)
	}
	defer r.Finish(t)
	if err := stillApplies(); err != nil {
		return model.StepResult{}, fmt.Errorf("%s: %w: %w", step, ErrNotSent, err)
	}
	res, err := r.Executor.Execute(ctx, step)
	if err != nil && ctx.Err() != nil {
		return res, fmt.Errorf("%w: %w", ErrCancelled, err)
	}
	return res, err
}

func (r *Runner) beginCommand(ctx context.Context, step model.Step) (context.Context, *Task, error) {
	if err := r.AwaitShortRepairs(ctx, step.Target); err != nil {
		return ctx, nil, err
	}
	if !r.Turn.Take(ctx) {
		return ctx, nil, ctx.Err()
	}
	defer r.Turn.End()
	if r.IsRecovering() {
		return ctx, nil, errors.New("a recovery is running; try again when it has finished")
	}
	ctx, t := r.Begin(ctx, model.OwnerCommand, step)
	if t == nil {
		return ctx, nil, errors.New("another repair has just started on this server; try again")
	}
	return ctx, t, nil
}
