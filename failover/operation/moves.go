package operation

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/failover/routing"
)

const (
	// movePatience is how long a move waits for the end of a refusal that may be temporary. It is
	// short, because the replica may be stopped meanwhile.
	movePatience = 5 * time.Second
	// maxMoveSteps limits the steps of one move, in case somebody else reverts them.
	maxMoveSteps = 20
)

// planMoves gives each move a task. The first one begins at once, so that no repair changes its
// replica.
func planMoves(c *assess.Cluster, op *model.Operation) *model.Refusal {
	list, steps, no := moves.Plan(c, op.Moves)
	if no != nil {
		return no
	}
	op.Moves, op.Plan, op.Tasks = list, steps, nil
	for _, m := range list {
		op.Tasks = append(op.Tasks,
			model.Task{Server: m.Server, Phase: model.PhaseWaiting, WasReplicating: c.Server(m.Server).Replicates()})
	}
	beginNextMove(c, op, op.StartedAt)
	return nil
}

// beginNextMove begins the first task that waits. If there is none, the operation has succeeded.
func beginNextMove(c *assess.Cluster, op *model.Operation, now time.Time) {
	n := slices.IndexFunc(op.Tasks, func(t model.Task) bool { return t.Phase == model.PhaseWaiting })
	if n < 0 {
		op.State, op.Message = model.OperationSucceeded, ""
		return
	}
	task := &op.Tasks[n]
	task.Phase, task.Since, task.OldSource = model.PhaseMoving, now, c.SourceOf(task.Server)
}

// moving returns one step of the current move. The rest is planned again from newer readings.
func (t *decider) moving() Action {
	steps, no := moves.Remaining(t.Cluster, *t.op.CurrentMove())
	blockedSince := t.op.Progress.BlockedSince
	hasWaitedEnough := !blockedSince.IsZero() && t.now.Sub(blockedSince) > movePatience
	switch {
	case no == nil && len(steps) == 0 && !hasWaitedEnough: // also if it was cancelled during its last step
		return t.finishMove()
	case t.op.IsCancelling:
		t.op.State = model.OperationCancelled
		return t.commit()
	case no != nil && moves.MayEnd(no) && !hasWaitedEnough:
		return Action{Activity: no.Message, IsBlocked: true}
	case no != nil:
		return t.failMove(no.String())
	case hasWaitedEnough: // the leader could not read all servers
		return t.failMove(t.op.Progress.Activity)
	case t.task.StepCount >= maxMoveSteps:
		return t.failMove("the replica did not stay in the requested state; another user or tool may be changing it")
	case t.mayStillGetReads():
		return Action{Activity: fmt.Sprintf("waiting until %s gets no new reads", t.task.Server)}
	}
	return Action{Activity: steps[0].String(), Steps: steps[:1], Primary: t.PrimaryAddr}
}

func (t *decider) finishMove() Action {
	t.task.Phase, t.task.Since = model.PhaseDone, t.now
	beginNextMove(t.Cluster, &t.op, t.now)
	done := t.commit()
	done.NeedsAllReadings = true
	return done
}

// mayStillGetReads delays the first step for a moment. ProxySQL would end running reads when
// replication stops.
func (t *decider) mayStillGetReads() bool {
	if t.task.StepCount > 0 || t.now.Sub(t.task.Since).Abs() >= 2*routing.WithdrawalWait {
		return false
	}
	return routing.AwaitsWithdrawal(t.Cluster, model.Step{Kind: model.StopReplica, Target: t.task.Server})
}

func (t *decider) failMove(why string) Action {
	t.op.State, t.op.Message = model.OperationFailed, why
	return t.commit()
}
