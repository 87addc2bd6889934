package ledger

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestARecoveryCancelsMovesAndKeepsHolds(t *testing.T) {
	bk := routed(t)
	list := &BeginMoves{Cluster: "main", List: model.MoveList{ID: "m", Replicating: []topology.Addr{b, c},
		Moves: []model.Move{{Instance: c, Action: model.MoveStop}, {Instance: b, Action: model.MoveDetach}}}}
	bk.must(list)
	bk.refuses(list, RuleInUse,
		"cannot change the replicas: an earlier request to stop c:3306 is still running; try again when it has finished")
	bk.must(&EndMove{Cluster: "main", ID: "m"})
	bk.refuses(&EndMove{Cluster: "main", ID: "m"}, RuleDone, "cannot end the move: it has already ended")
	bk.must(begin("f", model.KindFailover, bk.main().Route.Epoch))
	want := []model.ManualState{{Action: model.MoveStop}, {Action: model.MoveStart}}
	got := []model.ManualState{bk.main().Records.Of(c).Manual, bk.main().Records.Of(b).Manual}
	if diff := cmp.Diff(want, got); diff != "" || bk.main().Moves.Current() != nil {
		t.Errorf("%+v\n%s", bk.main().Moves, diff)
	}
}
