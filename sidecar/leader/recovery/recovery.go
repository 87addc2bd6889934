// Package recovery executes the plan of an open failover or switchover. [Preparer] first waits for
// long transactions and for the proxies.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

const (
	// RetryPause is the pause after a stage that failed, and the longest one after a stage that only
	// waited. Without it, the leader would send requests to the server continuously.
	RetryPause    = 200 * time.Millisecond
	shortestPause = 2 * time.Millisecond
	// SettleSteps is how long the end of a recovery waits for running optional steps, so that its
	// history includes them.
	SettleSteps = time.Second
)

// Recovery executes the plan of the open recovery.
type Recovery struct {
	Cluster    string
	Config     *config.Config
	Log        *slog.Logger
	Proposer   consensus.Proposer
	Evidence   *reporting.Evidence
	Background *sync.WaitGroup
	Memory     *survey.Memory

	Runner   *runner.Runner
	Preparer *Preparer
	Waits    interruptibleWaits

	mu    sync.Mutex
	steps []model.StepResult // results that are not committed yet
	// firstError is the first error of a required step. A successful retry keeps it; only a new intent
	// clears it.
	firstError string
	stepsOf    string    // the intent that steps belong to
	proxyWait  time.Time // since when the leader waits for proxies to fence writes
	// proxyWaitStep is valid only while proxyWait is not zero. The cycle owns it.
	proxyWaitStep model.Step
	waitPause     time.Duration // the last pause after a stage that only waited. The cycle owns it.
	optionalEnd   time.Time     // when the last optional step ended
	// uncertain is a command for the intent uncertainOf that may still be committed; nil: none.
	uncertain   *ledger.Command
	uncertainOf string
}

// Advance executes the next stage of the open intent. Later stages are only a forecast: after every
// stage the leader reads the servers again and makes a new plan. advance returns whether the next
// cycle must follow at once.
func (r *Recovery) Advance(ctx context.Context, c *assess.Cluster, stages []model.Stage) bool {
	r.newRecovery(c.Intent.ID)
	// begin has done this already. But if its commit seemed to fail, new repairs may have started.
	r.Runner.CancelShortRepairs()
	// A rollback that is committed late must not follow a promotion. So no server is changed until the
	// outcome of the last command is known.
	if cmd := r.uncertainCommand(c.Intent.ID); cmd != nil {
		if _, err := r.Commit(ctx, c.Intent.ID, *cmd); err != nil {
			async.Sleep(ctx, RetryPause)
		} else if cmd.CommitRoute != nil {
			steps := r.TakeSteps()
			r.setSteps(steps[min(len(steps), len(cmd.CommitRoute.Steps)):]) // the ledger has these now
		}
		return true
	}
	if len(stages) == 0 || AwaitsWritableProxy(c, stages[0]) {
		return false
	}
	if changesDirection(stages[0]) && len(r.optionalTasks()) > 0 {
		r.endOptionalSteps(ctx)
		return true // one of these steps may have just set the old primary read-only
	}
	return r.isOutdated(c.Input) || r.ExecuteStage(ctx, c, stages[0])
}

// isOutdated reports whether an optional step has ended after the input was collected.
func (r *Recovery) isOutdated(c *model.Input) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.optionalEnd.After(c.Snapshot.TakenAt)
}

// ExecuteStage returns whether the next cycle must follow at once.
func (r *Recovery) ExecuteStage(ctx context.Context, c *assess.Cluster, stage model.Stage) bool {
	var now []model.Step
	waiting := false
	for _, step := range stage {
		switch {
		case step.Kind.Info().Executor == model.ByProxies:
			waiting = true
			r.startProxyWait(step)
		case step.Optional:
			r.StartOptionalStep(ctx, c, step)
		default:
			now = append(now, step)
		}
	}
	if !waiting {
		r.endProxyWait()
	}
	if len(now) == 0 || r.mustAwaitBlockingStep(now) {
		return false // the answer of a proxy, or the end of an optional step, starts the next cycle
	}
	if !r.runStage(ctx, c, now) {
		r.abortSwitchover(ctx, c.Input)
		async.Sleep(ctx, RetryPause)
	} else if slices.ContainsFunc(now, func(s model.Step) bool { return s.OnlyWaits }) {
		// Most waits, as for a replica to connect, end within milliseconds.
		r.waitPause = min(RetryPause, max(shortestPause, 2*r.waitPause))
		async.Sleep(ctx, r.waitPause)
	} else {
		r.waitPause = 0
	}
	return true
}

// mustAwaitBlockingStep reports whether a replica is still being moved to the target, and the plan
// has other steps than to open that target. It may have read the replica in the middle of the move.
func (r *Recovery) mustAwaitBlockingStep(steps []model.Step) bool {
	for _, o := range r.optionalTasks() {
		if o.Step.BlocksWrites && slices.ContainsFunc(steps, func(s model.Step) bool {
			return s.Target != o.Step.Source ||
				!slices.Contains([]model.StepKind{model.Promote, model.CommitRoute, model.Conclude}, s.Kind)
		}) {
			return true
		}
	}
	return false
}

// changesDirection reports whether a stage returns to the old primary, or gives that up. The
// optional steps of the other direction must end first.
func changesDirection(stage model.Stage) bool {
	acts := []model.StepKind{model.SetWritable, model.RollBack, model.BeginReopening, model.AbandonReopening}
	return slices.ContainsFunc(stage, func(s model.Step) bool { return slices.Contains(acts, s.Kind) })
}

// runStage executes steps in parallel and returns whether none has failed.
func (r *Recovery) runStage(ctx context.Context, c *assess.Cluster, steps []model.Step) bool {
	ctx, end := r.Waits.during(ctx, steps)
	defer end()
	results := make([]model.StepResult, len(steps))
	var running sync.WaitGroup
	for i, step := range steps {
		if step.Kind == model.SetReadOnly && step.GracePeriod > 0 { // the target usually has all transactions by now
			running.Go(func() { r.Runner.Executor.Read(ctx, c.Intent.To) })
		}
		running.Go(func() {
			if step.Kind.Info().Executor == model.ByLedger {
				results[i] = r.commitStep(ctx, c, step)
				return
			}
			ctx, t := r.Runner.Begin(ctx, model.OwnerRecovery, step)
			defer r.Runner.Finish(t)
			results[i] = r.Act(ctx, step, alsoToRead(c.Intent, step)...)
		})
	}
	running.Wait()
	if errors.Is(context.Cause(ctx), errInterrupted) {
		return true // the next plan repeats the wait if it is still needed
	}
	ok := true
	for _, res := range results {
		r.record(res)
		ok = ok && res.Error == ""
	}
	return ok
}

// alsoToRead returns other servers that must be read after a step because the next decision
// needs them.
func alsoToRead(in *model.Intent, step model.Step) []topology.Addr {
	if step.Kind == model.Repoint && in.Positions { // commits on the new primary waited for this replica
		return []topology.Addr{step.Source}
	}
	return nil
}

// Act executes a step of a recovery after the repairs on the same server have ended.
func (r *Recovery) Act(ctx context.Context, step model.Step, also ...topology.Addr) model.StepResult {
	began := time.Now()
	bounded, cancel := context.WithTimeout(ctx, step.Limit())
	defer cancel()
	if err := r.Runner.AwaitShortRepairs(bounded, step.Target); err != nil {
		return model.StepResult{
			Step: step, Started: began, Took: topology.Duration(time.Since(began)), Node: r.Config.Node,
			Error: fmt.Sprintf("%s: %v: %v", step, runner.ErrNotSent, err),
		}
	}
	res, _ := r.Runner.Executor.Execute(ctx, r.Preparer.awaitUnreported(bounded, step), also...)
	return res
}

// commitStep commits a step of the plan that changes the ledger.
func (r *Recovery) commitStep(ctx context.Context, c *assess.Cluster, step model.Step) model.StepResult {
	res := model.StepResult{Step: step, Started: time.Now(), Node: r.Config.Node}
	switch step.Kind {
	case model.Conclude:
		r.endOptionalSteps(ctx)
	case model.HoldWrites:
		attempt := r.Preparer.TryPause(ctx, c.Intent)
		if attempt.Step.OnlyWaits {
			return attempt // the next plan has this step again
		}
		res.Started = attempt.Started
	}
	steps := r.TakeSteps()
	cmd := r.CommandOf(c, step, steps)
	out, err := r.Commit(ctx, c.Intent.ID, cmd)
	res.Took = topology.Duration(time.Since(res.Started))
	if err != nil || (cmd.CommitRoute == nil && cmd.Conclude == nil) {
		r.setSteps(steps) // they are not in the ledger yet
	}
	if err != nil {
		res.Error = fmt.Sprintf("commit %s: %v", step, err)
		return res
	}
	r.Log.Info("step committed", "step", step.String(), "epoch", out.Epoch, "took", res.Took, "why", step.Reason)
	return res
}

// CommandOf returns the ledger command for a step; an empty command for steps that change servers.
func (r *Recovery) CommandOf(c *assess.Cluster, step model.Step, steps []model.StepResult) (cmd ledger.Command) {
	id := c.Intent.ID
	switch step.Kind {
	case model.Retarget:
		cmd.Retarget = &ledger.Retarget{Cluster: r.Cluster, IntentID: id, To: step.Target,
			LackingErrant: c.LackingErrant(step.Target)}
	case model.BeginReopening:
		cmd.Reopen = &ledger.Reopen{Cluster: r.Cluster, IntentID: id, State: model.ReopeningStarted}
	case model.AbandonReopening:
		cmd.Reopen = &ledger.Reopen{Cluster: r.Cluster, IntentID: id, State: model.ReopeningAbandoned}
	case model.HoldWrites:
		cmd.HoldWrites = &ledger.HoldWrites{Cluster: r.Cluster, IntentID: id}
	case model.CommitRoute:
		route := routing.RouteTo(c, step.Target)
		cmd.CommitRoute = &ledger.CommitRoute{Cluster: r.Cluster, IntentID: id, Writer: step.Target,
			Readers: route.Readers, Replication: route.Replication, Steps: steps,
			Guarantee: c.Guarantee(c.Server(step.Target))}
		if st := c.Snapshot.State(step.Target); st != nil {
			cmd.CommitRoute.BootID, cmd.CommitRoute.Executed = st.BootID(), st.Executed
		}
	case model.RollBack:
		cmd.Conclude = &ledger.Conclude{
			Cluster: r.Cluster, IntentID: id, Outcome: model.RolledBack, To: step.Target, Steps: steps,
			Error: r.failureReason(c.Intent, step), Lost: c.LostDespiteRollback(),
			MissingReplicas: c.MissingReplicas(step.Target), PendingHooks: hookrun.DueHooks(c.Input, model.RolledBack),
		}
	case model.Conclude:
		cmd.Conclude = &ledger.Conclude{
			Cluster: r.Cluster, IntentID: id, Outcome: model.Succeeded, To: c.Intent.To, Steps: steps,
			Lost:            c.LostTransactions(),
			MissingReplicas: c.MissingReplicas(c.Intent.To), PendingHooks: hookrun.DueHooks(c.Input, model.Succeeded),
			Error:       plan.NewPrimaryDeath(c),
			CommittedAt: c.SeenCommits().First, AwaitsCommit: awaitsCommit(c),
		}
		if HasNoCommit(c) {
			cmd.Conclude.Outcome = model.NoCommit
		}
	}
	if cmd.Conclude != nil {
		cmd.Conclude.WritesHeldAt, cmd.Conclude.WritesOpenedAt = writeInterruption(c)
	}
	return cmd
}

// failureReason returns the reason of a rollback: the error of the first failed step, or else the
// reason in the plan. No step is the cause of a cancellation or a reopening.
func (r *Recovery) failureReason(in *model.Intent, step model.Step) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.firstError != "" && !in.IsReversed() {
		return r.firstError
	}
	return step.Reason
}

// abortSwitchover ends a switchover at its first failure. Before the point of no return a rollback
// is harmless, and clients wait meanwhile.
func (r *Recovery) abortSwitchover(ctx context.Context, c *model.Input) {
	routed := c.Snapshot.Route.Writer == c.Intent.To
	if c.Intent.Kind != model.KindSwitchover || !c.Snapshot.TakenAt.Before(c.Intent.Deadline) || routed {
		return
	}
	_, err := r.Commit(ctx, c.Intent.ID, ledger.Command{Abort: &ledger.Abort{Cluster: r.Cluster, IntentID: c.Intent.ID,
		Reason: r.failureReason(c.Intent, model.Step{})}})
	if err != nil {
		r.Log.Warn("switchover not aborted", "error", err)
	}
}

// startProxyWait records when the wait for the proxies started.
func (r *Recovery) startProxyWait(step model.Step) {
	if r.proxyWait.IsZero() {
		r.proxyWait = time.Now()
	}
	r.proxyWaitStep = step
}

// endProxyWait adds the wait for the proxies to the steps when it is over.
func (r *Recovery) endProxyWait() {
	if r.proxyWait.IsZero() {
		return
	}
	r.record(model.StepResult{
		Step: r.proxyWaitStep, Started: r.proxyWait, Node: r.Config.Node, Took: topology.Duration(time.Since(r.proxyWait)),
	})
	r.proxyWait = time.Time{}
}

// record keeps a step's result for the history and logs it. Repeated waits and repeated attempts
// count as one step.
func (r *Recovery) record(res model.StepResult) {
	r.mu.Lock()
	last := len(r.steps) - 1
	isAttempt := res.Step.Kind == model.HoldWrites && res.Step.OnlyWaits
	same := last >= 0 && !isAttempt && r.steps[last].Step.Key() == res.Step.Key() &&
		phrase.WithoutMeasurements(r.steps[last].Step.Reason) == phrase.WithoutMeasurements(res.Step.Reason)
	again := same && r.steps[last].Error != "" && !res.Step.OnlyWaits
	goesOn := (same && res.Step.OnlyWaits) || (again &&
		phrase.WithoutMeasurements(r.steps[last].Error) == phrase.WithoutMeasurements(res.Error))
	if goesOn || again {
		r.steps[last].Took = topology.Duration(res.Started.Add(res.Took.D()).Sub(r.steps[last].Started))
		r.steps[last].Error = res.Error
	} else {
		r.steps = append(r.steps, res)
	}
	if res.Error != "" && !res.Step.Optional && r.firstError == "" {
		r.firstError = res.Error
	}
	r.mu.Unlock()
	if !res.Step.Optional || res.Step.BlocksWrites {
		r.Runner.Attempts.Note(model.OwnerRecovery, res, nil)
	}
	r.Memory.NoteStep(res, time.Now())
	r.countFailedPromotion(res)
	if goesOn {
		return
	}
	if res.Error != "" {
		r.Log.Warn("step failed", "step", res.Step.String(), "why", res.Step.Reason, "took", res.Took, "error", res.Error)
		return
	}
	r.Log.Info("step done", "step", res.Step.String(), "took", res.Took, "why", res.Step.Reason)
}

// countFailedPromotion lets the next plan choose another candidate. It counts like a repair, so
// that a restart of the server ends it.
func (r *Recovery) countFailedPromotion(res model.StepResult) {
	if res.Error != "" && (res.Step.Kind == model.Promote || (res.Step.Kind == model.Detach && res.Step.BlocksWrites)) {
		res.Step.Kind = model.Promote
		r.Runner.Attempts.Note(model.OwnerRepair, res, nil)
	}
}

// newRecovery deletes the steps of the previous recovery.
func (r *Recovery) newRecovery(id string) {
	r.Runner.Attempts.BeginRecovery(id)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stepsOf != id {
		r.stepsOf, r.steps, r.firstError = id, nil, ""
		r.proxyWait, r.proxyWaitStep = time.Time{}, model.Step{}
	}
}

func (r *Recovery) setSteps(steps []model.StepResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.steps = steps
}

// PendingSteps returns the steps of an open recovery that are not committed yet.
func (r *Recovery) PendingSteps(id string) []model.StepResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stepsOf != id {
		return nil
	}
	return slices.Clone(r.steps)
}

// TakeSteps removes the results that are not committed yet, and returns them.
func (r *Recovery) TakeSteps() []model.StepResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	steps := r.steps
	r.steps = nil
	return steps
}

// Commit commits a command of an intent, and remembers it if its outcome is unknown. To repeat
// the last command of a recovery has no further effect.
func (r *Recovery) Commit(ctx context.Context, intent string, cmd ledger.Command) (ledger.Result, error) {
	res, err := r.Proposer.Commit(ctx, cmd)
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(err, consensus.ErrAmbiguous) {
		r.uncertain, r.uncertainOf = &cmd, intent
	} else if err == nil || res.IsRefused() {
		r.uncertain = nil
	}
	return res, err
}

func (r *Recovery) uncertainCommand(intent string) *ledger.Command {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.uncertainOf != intent {
		return nil
	}
	return r.uncertain
}

// FindRecovery finds an open or ended recovery by its own ID or by that of its request.
func FindRecovery(cl ledger.Cluster, id string) *model.Recovery {
	if cl.Recovery != nil && cl.Recovery.Intent.Is(id) {
		return cl.Recovery
	}
	return cl.Ended(id)
}
