package promotion_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestCandidatesByPosition(t *testing.T) {
	two := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", opts...).Replica("c")
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"equal candidates are ordered by address", two().ByPosition(), []string{"b", "c"}},
		{"the candidate that received more goes first, applied or not", scene.Primary("a").
			Replica("b", scene.AtPosition(90, 90)).Replica("c", scene.AtPosition(95, 80)).ByPosition(), []string{"c", "b"}},
		{"a later file is more", scene.Primary("a").Replica("b").Replica("c", func(_ *scene.Builder, i *topology.Server) {
			scene.Source(i).ReadTo, scene.Source(i).AppliedTo = topology.Coordinates{File: "binlog.000010", Pos: 4},
				scene.Position(90)
		}).ByPosition(), []string{"c", "b"}},
		{"a replica of a replica cannot be compared", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			ByPosition(), []string{"b", "-c position"}},
		{"a replica that received from another server cannot be compared", two(func(_ *scene.Builder, i *topology.Server) {
			scene.Source(i).SourceID = "another"
		}).ByPosition(), []string{"c", "-b position"}},
		{"a replica without positions cannot be compared", two(unplaced()).ByPosition(), []string{"c", "-b position"}},
		{"it cannot apply its relay log", two(scene.AtPosition(100, 90), scene.SQLError("1062 duplicate key")).ByPosition(),
			[]string{"c", "-b sql_error"}},
		{"a replica without GTIDs is no candidate if another one has them", two().ByPosition().
			Change("b", func(st *topology.State) { st.Sources[0].GTID = true }), []string{"b", "-c gtid"}},
		{"semi-sync: a replica that is behind could not acknowledge", scene.Primary("a").
			Replica("b", scene.AtPosition(90, 90)).Replica("c").SemiSync(1).ByPosition(), []string{"b", "-c too_few_replicas"}},
		{"semi-sync: a replica that can still catch up could acknowledge, and goes last", scene.Primary("a").
			Replica("b", scene.AtPosition(100, 90)).Replica("c").SemiSync(1).ByPosition(), []string{"c", "b"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.Kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

// unplaced returns a replica with an unknown position.
func unplaced() scene.Option {
	return func(_ *scene.Builder, i *topology.Server) {
		scene.Source(i).ReadTo = topology.Coordinates{File: "nonsense", Pos: 1}
	}
}

// If a failover without GTID is refused or waits, the reason contains both positions.
func TestTheRefusalWithoutGTIDContainsThePositions(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.AtPosition(90, 90)).Replica("c", scene.With(func(*topology.State) {})).
		SemiSync(1).ByPosition()
	b.Rule("b", policy.ServerRule{Promotion: policy.MustNot}).Kill("a")
	d := decision.Decide(b.Assessed())
	if d.Intent != nil || !strings.Contains(scene.ToJSON(d),
		"but c:3306 has applied them up to binlog.000007:100") {
		t.Errorf("it goes on: %s", d.Message)
	}

	// After the start of the failover it turns out that the last transaction of b is incomplete.
	b = scene.Primary("a").Replica("b", scene.AtPosition(95, 90)).Replica("c", scene.AtPosition(100, 90)).SemiSync(1).
		ByPosition().Kill("a").Begin()
	for range 4 {
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	first := plan.Remaining(b.Assessed())[0]
	if first[0].Kind != model.CatchUp || !strings.Contains(first[0].Reason,
		"b:3306: the replica is at position binlog.000007:90 in the binary log of a:3306. Without GTID, a replica can be repointed only if it has stopped exactly at position binlog.000007:100") {
		t.Errorf("it goes on with %s: %s", first, first[0].Reason)
	}
	b.Pass(time.Hour)
	if again := plan.Remaining(b.Assessed())[0]; again.String() != first.String() {
		t.Errorf("without patience it goes on with %s", again)
	}
	// The old primary answers, so the failover is rolled back.
	b.Inst("a").Reach, b.Inst("a").ReadAt, b.Inst("a").State.SuperReadOnly = topology.Up, b.Case.Snapshot.TakenAt, true
	plan := scene.PlanLines(plan.Remaining(b.Assessed()))
	if !strings.HasPrefix(plan[len(plan)-1], "roll back to a:3306, ") ||
		!strings.Contains(strings.Join(plan, "\n"), "start replication on b:3306") {
		t.Errorf("the plan is\n%s", scene.Indent(plan))
	}
}

// A server that must not be promoted has received more transactions. Without GTID it cannot be a
// donor.
func TestTransactionsOfAnUnfitServerWithoutGTIDAreLost(t *testing.T) {
	const words = "b:3306 will be missing transactions that c:3306 (last seen 0 ms ago) received: " +
		"positions binlog.000007:90 to binlog.000007:100 in the binary log of a:3306"
	cluster := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.AtPosition(90, 90)).Replica("c").Replica("d", scene.AtPosition(90, 90)).
			Rule("c", policy.ServerRule{Promotion: policy.MustNot})
	}
	b := cluster().ByPosition().Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent == nil ||
		d.Intent.To != scene.At("b") ||
		!slices.Contains(d.Loss, words) {
		t.Errorf("under async: %s, the loss is %q", d.Message, d.Loss)
	}
	b = cluster().SemiSync(1).ByPosition().Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent != nil ||
		!strings.Contains(d.Message, words) {
		t.Errorf("under semi-sync: %s", d.Message)
	}
}

func TestSemiSyncThatWasOffRefusesWithoutGTID(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).ByPosition()
	b.Inst("a").State.SemiSync.SourceActive = false
	b.Kill("a")
	d := decision.Decide(b.Assessed())
	if d.Intent != nil || !strings.Contains(d.Message, "Without GTID, Remora cannot tell which transactions") {
		t.Errorf("it goes on: %s", d.Message)
	}
}
