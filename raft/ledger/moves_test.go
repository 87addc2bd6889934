package ledger

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
)

func TestARecoveryCancelsMovesAndKeepsHolds(t *testing.T) {
	bk := routed(t)
	list := []model.Move{{Server: c, Action: model.MoveStop}, {Server: b, Action: model.MoveDetach}}
	bk.must(beginMoves("main", "m", list...))
	bk.refuses(beginMoves("main", "n", list...), RuleInUse,
		"cannot start the operation: the request to stop c:3306 (and 1 more) is running (operation main-op1)")
	op := bk.main().Operations[0]
	op.Tasks = slices.Clone(op.Tasks)
	op.Tasks[0].Phase, op.Tasks[1].Phase = model.PhaseDone, model.PhaseMoving
	bk.must(&UpdateOperation{model.OperationChange{Operation: op}})
	bk.must(begin("f", model.KindFailover, bk.main().Route.Epoch))
	want := []model.ManualState{{Action: model.MoveStop}, {Action: model.MoveStart}}
	got := []model.ManualState{bk.main().Records.Of(c).Manual, bk.main().Records.Of(b).Manual}
	if diff := cmp.Diff(want, got); diff != "" || bk.main().Operations.CurrentMove() != nil {
		t.Errorf("%+v\n%s", bk.main().Operations, diff)
	}
}

func beginMoves(cluster, id string, list ...model.Move) *BeginOperation {
	op := model.Operation{Cluster: cluster, Request: id, State: model.OperationRunning,
		Order: model.Order{Kind: model.MoveReplicas, Moves: list}}
	for _, m := range list {
		op.Tasks = append(op.Tasks, model.Task{Server: m.Server, Phase: model.PhaseWaiting, WasReplicating: true})
	}
	op.Tasks[0].Phase = model.PhaseMoving
	return &BeginOperation{Operation: op}
}

func TestMovesDoNotPushOutAFailedOperation(t *testing.T) {
	list := model.Operations{{Order: model.Order{Kind: model.RollingRestart}, State: model.OperationFailed}}
	for range KeptOperations {
		list = append(list, model.Operation{Order: model.Order{Kind: model.MoveReplicas}, State: model.OperationSucceeded})
	}
	if n := firstToForget(list); n != 1 {
		t.Errorf("operation %d is forgotten first, want the oldest move", n)
	}
}

func TestRepeatedUndrainsDoNotPushOutOtherOperations(t *testing.T) {
	list := model.Operations{{Order: model.Order{Kind: model.RollingRestart}, State: model.OperationSucceeded}}
	for range KeptOperations {
		list = append(list, model.Operation{Order: model.Order{Kind: model.UndrainServer}, State: model.OperationCancelled})
	}
	if n := firstToForget(list); n != 1 {
		t.Errorf("operation %d is forgotten first, want the oldest undrain", n)
	}
}
