package operation

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

func TestACancelledMoveCountsIfItIsComplete(t *testing.T) {
	c := scene.Three().Assessed()
	for action, want := range map[model.MoveAction]model.OperationState{
		model.MoveStart: model.OperationSucceeded, // the replica is running
		model.MoveStop:  model.OperationCancelled,
	} {
		order := model.Order{Kind: model.MoveReplicas, Moves: []model.Move{{Server: "b:3306", Action: action}}}
		op, no := Plan(c, order, scene.Noon)
		if no != nil {
			t.Fatal(no)
		}
		op, _ = Control(c, op, Cancel, "ana", scene.Noon)
		if a := Next(c, op, scene.Noon); a.HasWork() || a.Change == nil || a.Change.Operation.State != want {
			t.Errorf("%s: got %+v, want the state %s", action, a, want)
		}
	}
}

func TestAFailedRevertNeedsANewConfirmation(t *testing.T) {
	op := model.Operation{Order: model.Order{Kind: model.RejoinServer, Server: "b:3306", Discard: true},
		State: model.OperationFailed, Tasks: []model.Task{{Server: "b:3306", Phase: model.PhaseReverting}}}
	if _, no := Control(scene.Three().Assessed(), op, Resume, "ana", scene.Noon); no == nil {
		t.Error("it was resumed, although the server may have new rows")
	}
}
