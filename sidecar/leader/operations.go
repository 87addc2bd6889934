package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// operationPoll is the time between two decisions about an operation that waits.
const operationPoll = 250 * time.Millisecond

// operations executes the long operations of a cluster, each in its own goroutine. They never hold
// the turn of the controller while they wait or work, so they cannot delay a failover.
type operations struct {
	*Controller
	// deciding makes decisions wait for each other. Otherwise two drains could each count on the
	// server of the other one.
	deciding async.Turn

	mu       sync.Mutex
	progress map[string]model.Progress // by ID, of those that have a goroutine
}

func (o *operations) list() model.Operations {
	return o.Ports.Consensus.State().Clusters[o.cluster].Operations
}

// withProgress returns a copy of a list with what this leader is doing.
func (o *operations) withProgress(list model.Operations) model.Operations {
	o.mu.Lock()
	defer o.mu.Unlock()
	list = slices.Clone(list)
	for n := range list {
		if list[n].IsOpen() {
			list[n].Progress = o.progress[list[n].ID]
		}
	}
	return list
}

func (o *operations) note(id string, change func(*model.Progress)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := o.progress[id]
	change(&p)
	o.progress[id] = p
}

// now returns the time of the fleet, to which scheduled starts refer.
func (o *operations) now() time.Time { return time.Now().Add(-o.Evidence.ClockError(time.Now())) }

// startDue starts the goroutines of open operations.
func (o *operations) startDue(ctx context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, op := range o.list() {
		if _, isRunning := o.progress[op.ID]; !op.IsOpen() || isRunning {
			continue
		}
		o.progress[op.ID] = model.Progress{}
		o.background.Go(func() {
			defer o.wake()
			for ctx.Err() == nil && o.advance(ctx, op.ID) {
			}
			o.mu.Lock()
			defer o.mu.Unlock()
			delete(o.progress, op.ID)
		})
	}
}

// advance does the next action of an operation. It returns false if the operation is not open.
func (o *operations) advance(ctx context.Context, id string) bool {
	c := o.assessed()
	op := c.Operations.Find(id)
	if op == nil || !op.IsOpen() {
		return false
	}
	a := operation.Next(c, *op, o.now())
	if a.Change != nil || a.HasWork() {
		a = o.decide(ctx, id)
	}
	o.note(id, func(p *model.Progress) {
		since := p.BlockedSince
		*p = model.Progress{Activity: a.Activity}
		if a.IsBlocked {
			p.BlockedSince = since
			if since.IsZero() {
				p.BlockedSince = o.now()
			}
		}
	})
	if a.Preparation != nil {
		o.awaitCatchUp(a.Preparation)
	} else if p := c.Preparation; p != nil && p.Request == id {
		o.catchUp.set(nil, 0)
	}
	switch {
	case a.HasWork():
		o.work(ctx, id, &a)
	case a.Preflight != "":
		o.Tests.Test(ctx, o.cluster, a.Preflight, true)
		fallthrough
	case a.Change == nil:
		async.Sleep(ctx, operationPoll)
	}
	return true
}

// decide reads all servers again, and commits the change of the next action. If that fails, the
// action only waits.
func (o *operations) decide(ctx context.Context, id string) operation.Action {
	if !o.deciding.Take(ctx) {
		return operation.Action{}
	}
	defer o.deciding.End()
	c, unread := o.readAll(ctx, nil)
	op := c.Operations.Find(id)
	if op == nil || !op.IsOpen() || ctx.Err() != nil {
		return operation.Action{}
	}
	a := operation.Next(c, *op, o.now())
	beginsDrain := a.Change != nil && a.Change.Drain != nil
	switch transfer := o.handoverReason(); {
	case transfer != nil:
		return operation.Action{Activity: transfer.String()}
	case unread != "" && (a.HasWork() || beginsDrain || a.NeedsAllReadings):
		return operation.Action{Activity: notRead(unread).Message, IsBlocked: true}
	case a.Change == nil:
		return a
	}
	if err := o.update(ctx, "", *a.Change); err != nil {
		return operation.Action{Activity: err.Error()}
	}
	return a
}

func (o *operations) update(ctx context.Context, by string, change model.OperationChange) error {
	op := &change.Operation
	op.Progress = model.Progress{}
	_, err := o.Proposer.Commit(ctx, ledger.Command{By: by, At: o.now(),
		UpdateOperation: &ledger.UpdateOperation{OperationChange: change}})
	if t := op.Current(); err == nil && t != nil {
		o.Log.Info("operation changed", "operation", op.ID, "state", op.State, "server", t.Server, "phase", t.Phase,
			"why", op.Message)
	} else if err == nil {
		o.Log.Info("operation changed", "operation", op.ID, "state", op.State, "why", op.Message)
	}
	return err
}

// errRepeat reports that work has changed nothing, and that the next decision may repeat it.
var errRepeat = errors.New("the step must be planned again")

// work does the work of an action, and commits its result. If the term ends first, the next leader
// finds the phase without a result.
func (o *operations) work(ctx context.Context, id string, a *operation.Action) {
	var results []model.StepResult
	var refusals []model.Refusal
	var err error
	switch op := o.list().Find(id); {
	case op == nil:
		return
	case a.Switchover != nil:
		err = o.switchOver(ctx, a.Switchover)
	case a.Restart != "":
		err = o.runCommand(ctx, op, a.Restart)
	default:
		if refusals, err = o.checkOrigin(ctx, op); err == nil && len(refusals) == 0 {
			results, err = o.runSteps(ctx, op, a.Steps, a.Primary)
		}
	}
	for ctx.Err() == nil && !errors.Is(err, errRepeat) {
		failure, op := "", o.list().Find(id)
		if err != nil {
			failure = topology.ErrorText(err)
		}
		if op == nil || !op.IsOpen() {
			return
		}
		change := model.OperationChange{Operation: operation.After(*op, results, failure, o.now())}
		if len(refusals) > 0 {
			change = operation.Reject(*op, refusals[0])
		}
		if o.update(ctx, "", change) == nil {
			return
		}
		async.Sleep(ctx, operationPoll)
	}
	async.Sleep(ctx, operationPoll)
}

// switchOver requests a switchover, unless its ID is known, and waits for its end.
func (o *operations) switchOver(ctx context.Context, r *model.Request) error {
	switch reply, err := o.Recover(ctx, api.RecoveryRequest{Request: *r}); {
	case errors.Is(err, api.ErrNotLeader), reply.Decision.Preparation != nil:
		return errRepeat
	case err != nil:
		return err
	}
	return o.awaitLedger(ctx, func(cl *ledger.Cluster) (bool, error) {
		rec := cl.Ended(r.ID)
		if rec != nil && !rec.Outcome.HasPromoted() {
			return true, fmt.Errorf("%s ended as %s: %s", rec.Intent.ID, rec.Outcome, rec.Error)
		}
		return cl.Intent == nil, nil
	})
}

// awaitLedger waits until the ledger meets a condition.
func (o *operations) awaitLedger(ctx context.Context, isDone func(*ledger.Cluster) (bool, error)) error {
	for {
		state, changed := o.Ports.Consensus.Watch()
		if done, err := isDone(new(state.Clusters[o.cluster])); done {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// runCommand runs the command of a rolling restart. The end of the term does not kill it, because
// half an upgrade is worse than an unknown result.
func (o *operations) runCommand(ctx context.Context, op *model.Operation, a topology.Addr) error {
	line, err := restartCommand(o.Config.Current(), op.Command, a)
	if err != nil {
		return err
	}
	values := policy.CloneOrder{Cluster: o.cluster, Server: a,
		Primary: o.Ports.Consensus.State().Clusters[o.cluster].Route.Writer}
	ended := make(chan hooks.Result, 1)
	go func() {
		out := o.Ports.Commands.Run(context.WithoutCancel(ctx), hooks.Command{Args: hooks.Shell(values.Expand(line)),
			Env: values.Environment(), Timeout: op.Timeout.D(), Name: "restart-" + o.cluster})
		o.Log.Info("restart command ended", "operation", op.ID, "server", a, "exit", out.Exit, "took", out.Took,
			"message", hooks.Message(out.Output))
		ended <- out
	}()
	select {
	case out := <-ended:
		return out.Failure()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// runSteps executes steps until one fails that is not optional. A cancellation ends a copy.
func (o *operations) runSteps(ctx context.Context, op *model.Operation, steps []model.Step,
	primary topology.Addr) (results []model.StepResult, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if clone, ok := xslices.Find(steps, func(s model.Step) bool { return s.Kind == model.Clone }); ok {
		defer func(began time.Time) { // the policy waits before its next attempt, and prefers another donor
			res := model.StepResult{Step: clone, Started: began, Took: topology.Duration(time.Since(began))}
			if err != nil {
				res.Error = topology.ErrorText(err)
			}
			o.runner.Attempts.Note(model.OwnerRepair, res, err)
		}(time.Now())
		go func() {
			defer cancel()
			_ = o.awaitLedger(ctx, func(cl *ledger.Cluster) (bool, error) {
				now := cl.Operations.Find(op.ID)
				return now == nil || now.IsCancelling, nil
			})
		}()
		if steps, err = o.readyClone(ctx, steps, op.Donor == "" && op.IsRejoin()); err != nil {
			return nil, err
		}
	}
	for n, step := range steps {
		if n > 0 && steps[n-1].Kind == model.SaveErrant {
			c, _ := o.readAll(ctx, nil)
			if no := operation.RefuseAfterSaving(c, op, steps[n-1]); no != nil {
				return nil, fmt.Errorf("nothing was changed, because %s", no)
			}
		}
		if step.Kind == model.Clone {
			if err := o.checkLastCopy(ctx, op, step); err != nil {
				return nil, fmt.Errorf("nothing was changed, because %w", err)
			}
		}
		o.note(op.ID, func(p *model.Progress) { p.Activity = step.String() })
		res, err := o.runStep(ctx, op.ID, step, primary)
		if errors.Is(err, errRepeat) {
			return nil, err
		}
		o.Log.Info("operation step ended", "operation", op.ID, "step", step.String(), "why", step.Reason, "took", res.Took,
			"error", res.Error)
		results = append(results, res)
		if err != nil && !step.Optional {
			return results, err
		}
	}
	return results, nil
}

// runStep executes one step that was planned for a primary. The ID is empty if the step belongs to
// no operation.
func (o *operations) runStep(ctx context.Context, id string, step model.Step, primary topology.Addr) (model.StepResult,
	error) {
	if step.Kind.Info().Executor == model.ByLeader { // a save, a revert or a clone
		return o.runner.RunLong(ctx, step)
	}
	res, err := o.runner.RunCommand(ctx, step, func() error {
		cl := o.Ports.Consensus.State().Clusters[o.cluster]
		op := cl.Operations.Find(id)
		wasCancelled := op != nil && !op.IsOpen()
		if wasCancelled || cl.Route.Writer != primary { // a recovery has run since the step was planned
			return errRepeat
		}
		return nil
	})
	if errors.Is(err, runner.ErrNotSent) || errors.Is(err, runner.ErrCancelled) {
		return res, errRepeat
	}
	return res, err
}

// noteCopy records how far the copy to a server has come. It began at the given time.
func (o *operations) noteCopy(a topology.Addr, copied, total uint64, began time.Time) {
	for _, op := range o.list() {
		if t := op.Current(); op.IsOpen() && t != nil && t.Server == a {
			o.note(op.ID, func(p *model.Progress) { p.NoteCopy(copied, total, time.Since(began)) })
		}
	}
}

// workUnderWay describes work that the end of the term would interrupt; nil if there is none.
func (t *Term) workUnderWay() *reason.Reason {
	state := t.Ports.Consensus.State()
	for _, name := range state.ClusterNames() {
		for _, op := range state.Clusters[name].Operations {
			if task := op.Current(); op.IsOpen() && task != nil && task.Phase.DependsOnLeader() {
				return reason.Newf("operation %s is working on %s (phase %s)", op.ID, task.Server, task.Phase)
			}
		}
	}
	return nil
}
