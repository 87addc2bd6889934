package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
)

// keptSteps limits the results of steps in an operation.
const keptSteps = 20

// After returns an operation after the work of an [Action]. `failure` is empty if that succeeded.
func After(op failover.Operation, steps []failover.StepResult, failure string, now time.Time) failover.Operation {
	op.Tasks, op.Steps = slices.Clone(op.Tasks), slices.Concat(op.Steps, steps)
	op.Steps = op.Steps[max(0, len(op.Steps)-keptSteps):]
	t := op.Current()
	switch {
	case t == nil:
		return op
	case failure != "" && op.IsCancelling && t.Phase == failover.PhaseCopying:
		op.State = failover.OperationCancelled
		return op
	case failure != "":
		return failed(op, fmt.Sprintf("%s failed: %s", describeWork(&op), failure))
	}
	t.Since = now
	switch t.Phase {
	case failover.PhaseCommand:
		t.Phase = failover.PhaseStarting
	case failover.PhaseCopying, failover.PhaseReverting:
		t.Phase = failover.PhaseAttaching
		if op.Kind == failover.SiteRebuild {
			t.Phase = failover.PhaseStarting
		}
	case failover.PhaseAttaching:
		t.Phase = failover.PhaseCatchingUp
		if op.Kind == failover.RejoinServer {
			t.Phase = failover.PhaseDone
		}
	}
	return op
}

// Reject ends an addition whose server no longer passes the checks of the request.
func Reject(op failover.Operation, no failover.Refusal) failover.OperationChange {
	op.State, op.Message = failover.OperationFailed, no.Message
	op.Remedy = no.Remedy + ". Then run `remora server add` again"
	return failover.OperationChange{Operation: op, Forget: op.Instance}
}

func describeWork(op *failover.Operation) string {
	switch t := op.Current(); t.Phase {
	case failover.PhaseCommand:
		return fmt.Sprintf("the command %q for %s", op.Command, t.Instance)
	case failover.PhaseCopying:
		return fmt.Sprintf("the copy from %s to %s", t.Donor, t.Instance)
	case failover.PhaseReverting:
		return fmt.Sprintf("reverting the transactions on %s", t.Instance)
	case failover.PhaseSwitching:
		return "the switchover"
	default:
		return fmt.Sprintf("starting replication on %s", t.Instance)
	}
}

// failed stops an operation whose work has failed or was interrupted.
func failed(op failover.Operation, why string) failover.Operation {
	op.State, op.Message = failover.OperationFailed, why
	switch t := op.Current(); t.Phase {
	case failover.PhaseCommand:
		op.Remedy = fmt.Sprintf("make sure that the command has ended, and check %s, which stays drained. If the "+
			"command has done its work, %s. To run it again, add --repeat", t.Instance, resumeCommand(&op))
	case failover.PhaseCopying:
		op.Remedy = fmt.Sprintf("correct the cause. Make sure that %s runs, and that no copy is running there. To copy "+
			"again, %s", t.Instance, resumeCommand(&op))
	default:
		op.Remedy = "correct the cause. Then " + resumeCommand(&op)
	}
	return op
}

func resumeCommand(op *failover.Operation) string {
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
func Control(c *assess.Cluster, op failover.Operation, signal Signal, by string, now time.Time) (failover.Operation,
	*failover.Refusal) {
	op.Tasks = slices.Clone(op.Tasks)
	t, hasFailed := cmp.Or(op.Current(), &failover.Task{}), op.State == failover.OperationFailed
	switch {
	case signal == Cancel && canCancelAtOnce(&op, t):
		return cancelled(c, op, by+" has cancelled it"), nil
	case !op.IsOpen() && (!hasFailed || signal == Pause):
		return op, refuse("ended", "", "start a new operation", "%s has ended: %s", &op, op.State)
	case op.Kind.IsOfSite() && signal != Cancel:
		return op, refuse("request", "", "cancel it, or repeat the command", "%s cannot be paused or resumed", &op)
	case signal == Cancel:
		op.State, op.IsCancelling, op.Message, op.Remedy = failover.OperationPaused, true, by+" has cancelled it", ""
	case signal == Pause && op.State != failover.OperationPaused:
		op.State, op.Message, op.Remedy = failover.OperationPaused, by+" has paused it", resumeCommand(&op)
	case signal != Pause:
		return resume(c, op, signal == Repeat, now)
	}
	return op, nil
}

func cancelled(c *assess.Cluster, op failover.Operation, why string) failover.Operation {
	op.State, op.Message, op.Remedy = failover.OperationCancelled, why, ""
	t := cmp.Or(op.Current(), &failover.Task{})
	if d := c.Downtime(t.Instance); d != nil && d.IsDrain() {
		op.Remedy = fmt.Sprintf("%s is still drained; run `remora server undrain %s %s`", t.Instance, op.Cluster,
			t.Instance.ShellWord())
	}
	return op
}

func resume(c *assess.Cluster, op failover.Operation, repeats bool, now time.Time) (failover.Operation,
	*failover.Refusal) {
	t, hasFailed := cmp.Or(op.Current(), &failover.Task{}), op.State == failover.OperationFailed
	switch i := c.Server(t.Instance); {
	case repeats && (!hasFailed || op.Command == "" || t.Run == ""):
		return op, refuse("request", "", "resume without --repeat", "%s has not stopped after its command", &op)
	case c.Operations.Conflict(&op) != nil:
		return op, refuseConflict(c.Operations.Conflict(&op))
	case !hasFailed:
	case repeats:
		t.Phase = failover.PhaseDraining
	case t.Phase == failover.PhaseCommand && i.Fresh() && !i.RestartedSince(t.Run):
		return op, refuse("request", i.Addr, "to run the command again, add --repeat. Or restart the server yourself first",
			"%s has not restarted since the command began", i.Addr)
	case t.Phase == failover.PhaseCommand:
		t.Phase = failover.PhaseStarting
	case t.Phase == failover.PhaseCatchingUp && !op.IsRejoin() && op.Kind != failover.SiteRebuild:
		t.Phase = failover.PhaseAttaching // the server may have been restarted
	case t.Phase == failover.PhaseSwitching, t.Phase.DependsOnLeader():
		t.Phase = failover.PhaseWaiting
	}
	t.Since, t.Goal, op.IsInterrupted = now, gtid.Set{}, false
	op.State, op.IsCancelling, op.Message, op.Remedy = failover.OperationRunning, false, "", ""
	if op.StartedAt.IsZero() {
		op.State = failover.OperationScheduled
	}
	return op, nil
}

// WithNextSteps tells the operator what follows each successful drain that is still in effect. It
// changes the list.
func WithNextSteps(list failover.Operations, downtimes []failover.Downtime) failover.Operations {
	for n, op := range list {
		isDrained := slices.ContainsFunc(downtimes, func(d failover.Downtime) bool {
			return d.Instance == op.Instance && d.IsDrain()
		})
		isLatest := !slices.ContainsFunc(list[n+1:], func(o failover.Operation) bool { return o.Instance == op.Instance })
		if op.Kind == failover.DrainServer && op.State == failover.OperationSucceeded && isDrained && isLatest {
			list[n].Remedy = fmt.Sprintf("you can stop the server. Afterwards, run `remora server undrain %s %s`",
				op.Cluster, op.Instance.ShellWord())
		}
	}
	return list
}

// canCancelAtOnce says that a cancellation has no work to wait for.
func canCancelAtOnce(op *failover.Operation, t *failover.Task) bool {
	switch op.State {
	case failover.OperationFailed, failover.OperationExpired, failover.OperationCancelled:
		return true
	}
	isSecondRequest := op.IsOpen() && op.IsCancelling
	return isSecondRequest && !t.Phase.DependsOnLeader() && t.Phase != failover.PhaseDraining
}
