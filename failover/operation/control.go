package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

// keptSteps limits the results of steps in an operation.
const keptSteps = 20

// After returns an operation after the work of an [Action]. `failure` is empty if that succeeded.
func After(op model.Operation, steps []model.StepResult, failure string, now time.Time) model.Operation {
	op.Tasks, op.Steps = slices.Clone(op.Tasks), slices.Concat(op.Steps, steps)
	op.Steps = op.Steps[max(0, len(op.Steps)-keptSteps):]
	t := op.Current()
	switch {
	case t == nil:
		return op
	case failure != "" && isReturning(&op):
		return withoutReturn(op, failure)
	case failure != "" && op.IsCancelling && (t.Phase == model.PhaseCopying || t.Phase == model.PhaseMoving):
		op.State = model.OperationCancelled
		return op
	case failure != "" && t.Phase == model.PhaseMoving:
		op.State, op.Message = model.OperationFailed, failure
		return op
	case failure != "" && hasOnlyTriedToSave(&op, steps):
		op = failed(op, fmt.Sprintf("the extra transactions were not saved: %s", failure))
		op.Remedy = "to continue without saving the transactions, back up the server, and repeat the command with --allow-data-loss"
		return op
	case failure != "":
		return failed(op, fmt.Sprintf("%s failed: %s", describeWork(&op), failure))
	}
	t.Since = now
	switch t.Phase {
	case model.PhaseMoving:
		t.StepCount++
	case model.PhaseCommand:
		t.Phase = model.PhaseStarting
	case model.PhaseCopying, model.PhaseReverting:
		t.Phase = model.PhaseAttaching
		if op.Kind == model.SiteRebuild {
			t.Phase = model.PhaseStarting
		}
	case model.PhaseAttaching:
		t.Phase = model.PhaseCatchingUp
		if op.Kind == model.RejoinServer {
			t.Phase = model.PhaseDone
		}
	}
	return op
}

func hasOnlyTriedToSave(op *model.Operation, steps []model.StepResult) bool {
	return op.Kind == model.RejoinServer && len(steps) == 1 && steps[0].Step.Kind == model.SaveErrant
}

// Reject ends an addition whose server no longer passes the checks of the request.
func Reject(op model.Operation, no model.Refusal) model.OperationChange {
	op.State, op.Message = model.OperationFailed, no.Message
	op.Remedy = fmt.Sprintf("%s. Then run `remora server add` again", no.Remedy)
	return model.OperationChange{Operation: op, Forget: op.Server}
}

func describeWork(op *model.Operation) string {
	switch t := op.Current(); t.Phase {
	case model.PhaseCommand:
		return fmt.Sprintf("the command %q for %s", op.Command, t.Server)
	case model.PhaseCopying:
		return fmt.Sprintf("the copy from %s to %s", t.Donor, t.Server)
	case model.PhaseReverting:
		return fmt.Sprintf("reverting the transactions on %s", t.Server)
	case model.PhaseSwitching:
		return "the switchover"
	default:
		return fmt.Sprintf("starting replication on %s", t.Server)
	}
}

// failed stops an operation whose work has failed or was interrupted.
func failed(op model.Operation, why string) model.Operation {
	op.State, op.Message = model.OperationFailed, why
	switch t := op.Current(); t.Phase {
	case model.PhaseCommand:
		op.Remedy = fmt.Sprintf("make sure that the command has ended, and check %s, which stays drained. "+
			"If the command has done its work, %s. To run it again, add --repeat", t.Server, resumeCommand(&op))
	case model.PhaseCopying:
		op.Remedy = fmt.Sprintf("correct the cause. Make sure that %s runs, and that no copy is running there. To copy again, %s",
			t.Server, resumeCommand(&op))
	case model.PhaseReverting:
		op.Remedy = fmt.Sprintf("correct the cause. Then %s", revertCommand(&op)) +
			". If the cause says to clone the server, use --clone instead of --discard"
	default:
		op.Remedy = fmt.Sprintf("correct the cause. Then %s", resumeCommand(&op))
	}
	return op
}

func revertCommand(op *model.Operation) string {
	return fmt.Sprintf("run `remora server rejoin %s %s --discard` again", op.Cluster, op.Server.ShellWord())
}

func resumeCommand(op *model.Operation) string {
	return fmt.Sprintf("run `remora operation resume %s`", op.ID)
}

// Signal is what an operator asks of an existing operation.
type Signal string

// The signals. Repeat is Resume that runs the command for the current server again.
const (
	Pause  Signal = "pause"
	Resume Signal = "resume"
	Repeat Signal = "repeat"
	Cancel Signal = "cancel"
)

// Control applies an operator's signal. A repeated signal changes nothing, except for a second
// Cancel: it no longer waits for the current server.
func Control(c *assess.Cluster, op model.Operation, signal Signal, by string, now time.Time) (model.Operation,
	*model.Refusal) {
	op.Tasks = slices.Clone(op.Tasks)
	t, hasFailed := cmp.Or(op.Current(), &model.Task{}), op.State == model.OperationFailed
	switch {
	case signal == Cancel && canCancelAtOnce(&op, t):
		return cancelled(c, op, fmt.Sprintf("%s has cancelled it", by)), nil
	case !op.IsOpen() && (!hasFailed || signal == Pause):
		return op, model.Refuse("request", "%s has ended: %s", &op, op.State).Advising("start a new operation")
	case (op.Kind.IsOfSite() || op.Kind == model.MoveReplicas) && signal != Cancel:
		return op, model.Refuse("request", "%s cannot be paused or resumed", &op).Advising("cancel it, or repeat the command")
	case signal == Cancel:
		op.State, op.IsCancelling, op.Message, op.Remedy = model.OperationPaused, true, fmt.Sprintf("%s has cancelled it", by), ""
	case signal == Pause && op.State != model.OperationPaused:
		op.State, op.Message, op.Remedy = model.OperationPaused, fmt.Sprintf("%s has paused it", by), resumeCommand(&op)
	case signal != Pause:
		return resume(c, op, signal == Repeat, now)
	}
	return op, nil
}

func cancelled(c *assess.Cluster, op model.Operation, why string) model.Operation {
	op.State, op.Message, op.Remedy = model.OperationCancelled, why, ""
	t := cmp.Or(op.Current(), &model.Task{})
	if d := c.Downtime(t.Server); d != nil && d.IsDrain() {
		op.Remedy = fmt.Sprintf("%s is still drained; run `remora server undrain %s %s`", t.Server, op.Cluster, t.Server.ShellWord())
	}
	return op
}

func resume(c *assess.Cluster, op model.Operation, repeats bool, now time.Time) (model.Operation,
	*model.Refusal) {
	t, hasFailed := cmp.Or(op.Current(), &model.Task{}), op.State == model.OperationFailed
	switch s := c.Server(t.Server); {
	case repeats && (!hasFailed || op.Command == "" || t.BootID == ""):
		return op, model.Refuse("request", "%s has not stopped after its command", &op).Advising("resume without --repeat")
	case c.Operations.Conflict(&op) != nil:
		return op, refuseConflict(c.Operations.Conflict(&op))
	case !hasFailed: // a paused task continues in its phase
	case op.Discard && t.Phase == model.PhaseReverting: // the server may have more rows by now
		return op, model.RefuseServer(op.Server, "request", "a new attempt to revert needs a new confirmation").
			Advising("%s", revertCommand(&op))
	case repeats:
		t.Phase = model.PhaseDraining
	case t.Phase == model.PhaseCommand && s.Fresh() && !s.RestartedSince(t.BootID):
		return op, model.RefuseServer(s.Addr, "request", "%s has not restarted since the command began", s.Addr).
			Advising("to run the command again, add --repeat. Or restart the server yourself first")
	case t.Phase == model.PhaseCommand:
		t.Phase = model.PhaseStarting
	case t.Phase == model.PhaseCatchingUp && !op.IsRejoin() && op.Kind != model.SiteRebuild:
		t.Phase = model.PhaseAttaching // the server may have been restarted
	case t.Phase == model.PhaseSwitching, t.Phase.DependsOnLeader():
		t.Phase = model.PhaseWaiting
	}
	t.Since, t.Goal, op.IsInterrupted = now, gtid.Set{}, false
	op.State, op.IsCancelling, op.Message, op.Remedy = model.OperationRunning, false, "", ""
	if op.StartedAt.IsZero() {
		op.State = model.OperationScheduled
	}
	return op, nil
}

// WithNextSteps tells the operator what follows each successful drain that is still in effect. It
// changes the list.
func WithNextSteps(list model.Operations, downtimes []model.Downtime) model.Operations {
	for n, op := range list {
		isDrained := slices.ContainsFunc(downtimes, func(d model.Downtime) bool {
			return d.Server == op.Server && d.IsDrain()
		})
		isLatest := !slices.ContainsFunc(list[n+1:], func(o model.Operation) bool { return o.Server == op.Server })
		if op.Kind == model.DrainServer && op.State == model.OperationSucceeded && isDrained && isLatest {
			list[n].Remedy = adviseStop(&op)
		}
	}
	return list
}

// canCancelAtOnce reports whether a cancellation has no work to wait for.
func canCancelAtOnce(op *model.Operation, t *model.Task) bool {
	switch op.State {
	case model.OperationFailed, model.OperationExpired, model.OperationCancelled:
		return true
	}
	isSecondRequest := op.IsOpen() && op.IsCancelling
	needsCleanup := t.Phase.DependsOnLeader() || t.Phase == model.PhaseDraining || t.Phase == model.PhaseMoving
	return isSecondRequest && !needsCleanup
}
