package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
	case failure != "" && op.IsCancelling && (t.Phase == model.PhaseCopying || t.Phase == model.PhaseMoving):
		op.State = model.OperationCancelled
		return op
	case failure != "" && t.Phase == model.PhaseMoving:
		op.State, op.Message = model.OperationFailed, failure
		return op
	case failure != "" && hasOnlyTriedToSave(&op, steps):
		op = failed(op, say.ExtraNotSaved(failure))
		op.Remedy = say.ContinueWithoutSaving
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
	op.Remedy = say.ThenAddAgain(no.Remedy)
	return model.OperationChange{Operation: op, Forget: op.Server}
}

func describeWork(op *model.Operation) string {
	switch t := op.Current(); t.Phase {
	case model.PhaseCommand:
		return say.RestartWork(op.Command, t.Server)
	case model.PhaseCopying:
		return say.CopyWork(t.Donor, t.Server)
	case model.PhaseReverting:
		return say.RevertWork(t.Server)
	case model.PhaseSwitching:
		return "the switchover"
	default:
		return say.AttachWork(t.Server)
	}
}

// failed stops an operation whose work has failed or was interrupted.
func failed(op model.Operation, why string) model.Operation {
	op.State, op.Message = model.OperationFailed, why
	switch t := op.Current(); t.Phase {
	case model.PhaseCommand:
		op.Remedy = say.CheckCommand(t.Server, resumeCommand(&op))
	case model.PhaseCopying:
		op.Remedy = say.CheckCopy(t.Server, resumeCommand(&op))
	case model.PhaseReverting:
		op.Remedy = say.CorrectThen(discardCommand(&op)) +
			". If the cause says to clone the server, use --clone instead of --discard"
	default:
		op.Remedy = say.CorrectThen(resumeCommand(&op))
	}
	return op
}

func discardCommand(op *model.Operation) string {
	return say.DiscardAgain(op.Cluster, op.Server)
}

func resumeCommand(op *model.Operation) string {
	return say.ResumeOperation(op.ID)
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
		return cancelled(c, op, say.CancelledBy(by)), nil
	case !op.IsOpen() && (!hasFailed || signal == Pause):
		return op, refuse.OperationEnded(&op, op.State)
	case (op.Kind.IsOfSite() || op.Kind == model.MoveReplicas) && signal != Cancel:
		return op, refuse.CannotPause(&op)
	case signal == Cancel:
		op.State, op.IsCancelling, op.Message, op.Remedy = model.OperationPaused, true, say.CancelledBy(by), ""
	case signal == Pause && op.State != model.OperationPaused:
		op.State, op.Message, op.Remedy = model.OperationPaused, say.PausedBy(by), resumeCommand(&op)
	case signal != Pause:
		return resume(c, op, signal == Repeat, now)
	}
	return op, nil
}

func cancelled(c *assess.Cluster, op model.Operation, why string) model.Operation {
	op.State, op.Message, op.Remedy = model.OperationCancelled, why, ""
	t := cmp.Or(op.Current(), &model.Task{})
	if d := c.Downtime(t.Server); d != nil && d.IsDrain() {
		op.Remedy = say.StillDrained(t.Server, op.Cluster)
	}
	return op
}

func resume(c *assess.Cluster, op model.Operation, repeats bool, now time.Time) (model.Operation,
	*model.Refusal) {
	t, hasFailed := cmp.Or(op.Current(), &model.Task{}), op.State == model.OperationFailed
	switch s := c.Server(t.Server); {
	case repeats && (!hasFailed || op.Command == "" || t.BootID == ""):
		return op, refuse.NotStoppedAfterCommand(&op)
	case c.Operations.Conflict(&op) != nil:
		return op, refuseConflict(c.Operations.Conflict(&op))
	case !hasFailed: // a paused task continues in its phase
	case op.Discard && t.Phase == model.PhaseReverting: // the server may have more rows by now
		return op, refuse.RevertNeedsConfirmation(op.Server, discardCommand(&op))
	case repeats:
		t.Phase = model.PhaseDraining
	case t.Phase == model.PhaseCommand && s.Fresh() && !s.RestartedSince(t.BootID):
		return op, refuse.NotRestartedSinceCommand(s.Addr)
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
			list[n].Remedy = say.MayStopServer(op.Cluster, op.Server)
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
