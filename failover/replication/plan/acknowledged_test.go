package plan_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// The replicas lose their power too, after the recovery has started.
func TestAReplicaThatRestartsInARecoveryIsNotPromoted(t *testing.T) {
	b := acknowledge(scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a").Begin())
	b.Pass(10*time.Second).Restart(time.Second, "b", "c")
	stage := plan.Remaining(b.Assessed())[0]
	if stage[0].Kind != model.CatchUp || stage[0].Target != scene.At("a") || !stage[0].OnlyWaits {
		t.Errorf("the next stage is %s: %s", stage, stage[0].Reason)
	}
}

// The servers lose their power one after the other. The failover starts before the last one does.
func TestAnOpenFailoverWaitsForAServerWithMoreTransactions(t *testing.T) {
	b := acknowledge(scene.Primary("a").Replica("b").Replica("c").Change("c", scene.Executed("0-1-96")).Kill("a", "b").
		Begin())
	b.Case.Intent.To = scene.At("c")
	b.Pass(10*time.Second).Restart(time.Second, "c")
	stage := plan.Remaining(b.Assessed())[0]
	if !stage[0].OnlyWaits || !strings.Contains(stage[0].Reason, "has just started and is missing") {
		t.Errorf("the next stage is %s: %s", stage, stage[0].Reason)
	}
	b.Restart(2*time.Minute, "c")
	if stage := plan.Remaining(b.Assessed())[0]; stage[0].Kind != model.Promote {
		t.Errorf("then the next stage is %s: %s", stage, stage[0].Reason)
	}
}

// MySQL drains a replica without changing its positioning. So the positioning does not show whether
// the replica is drained.
func TestAMySQLReplicaWithoutGTIDPositioningIsDrainedOnce(t *testing.T) {
	byFile := func(_ *scene.Builder, i *topology.Server) { scene.Source(i).GTID = false }
	b := scene.Primary("a").Replica("b", scene.Has("0-1-95", "0-1-95")).Replica("c", byFile).SemiSync(1).OnMySQL().
		Kill("a").Begin()
	b.Case.Intent.To = scene.At("c")
	b.Pass(time.Second)
	for _, name := range []string{"b", "c"} {
		scene.Source(b.Inst(name)).IO = topology.ThreadNo
	}
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, step := range stage {
			if step.Kind == model.ApplyRelayLog {
				t.Errorf("it is drained again: %s", step)
			}
		}
	}
}

// One replica was down long before the primary died. The others are moved to the new primary first,
// so that they can acknowledge its writes. They must still count as readable.
func TestAReplicaThatWasDownBeforeDoesNotBlockARecovery(t *testing.T) {
	for _, tt := range []struct {
		name  string
		count int
		known bool // a sidecar has read it before
	}{{"one acknowledgement", 1, true}, {"Remora has never read its status", 1, false},
		{"two acknowledgements", 2, true}} {
		t.Run(tt.name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b").Replica("c").Replica("d").Replica("e").SemiSync(tt.count)
			b.Lists("b", "c", "d").Kill("e").ReadAgo("e", time.Hour)
			if !tt.known {
				b.Forgotten("e")
			}
			b.Kill("a").Begin()
			for n := 0; b.Case.Intent != nil; n++ {
				stage := plan.Remaining(b.Assessed())[0]
				if stage[0].OnlyWaits || n > 20 {
					t.Fatalf("%s: %s", stage, stage[0].Reason)
				}
				b.Perform(stage)
			}
		})
	}
}
