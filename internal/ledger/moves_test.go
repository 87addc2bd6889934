package ledger

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func TestARecoveryCancelsMovesAndKeepsHolds(t *testing.T) {
	bk := routed(t)
	list := &BeginMoves{Cluster: "main", List: failover.MoveList{ID: "m", Replicating: []topology.Addr{b, c},
		Moves: []failover.Move{{Instance: c, Action: failover.MoveStop}, {Instance: b, Action: failover.MoveDetach}}}}
	bk.must(list)
	bk.refuses(list, RuleInUse,
		"cannot change the replicas: an earlier request to stop c:3306 is still running; try again when it has finished")
	bk.must(&EndMove{Cluster: "main", ID: "m"})
	bk.refuses(&EndMove{Cluster: "main", ID: "m"}, RuleDone, "cannot end the move: it has already ended")
	bk.must(begin("f", failover.KindFailover, bk.main().Route.Epoch))
	want := []failover.ManualState{{Action: failover.MoveStop}, {Action: failover.MoveStart}}
	got := []failover.ManualState{bk.main().Records.Of(c).Manual, bk.main().Records.Of(b).Manual}
	if diff := cmp.Diff(want, got); diff != "" || bk.main().Moves.Current() != nil {
		t.Errorf("%+v\n%s", bk.main().Moves, diff)
	}
}
