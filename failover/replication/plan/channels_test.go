package plan_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestARollbackStartsTheStoppedChannelAgain(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("d").Replica("c", scene.AlsoFrom("x")).SemiSync(1).Kill("a").Begin()
	scene.Source(b.Inst("c")).IO = topology.ThreadNo
	p := plan.NewPlanner(b.Assessed())
	steps := plan.ReceiveAgain(p)
	if len(steps) != 1 || steps[0].Target != scene.At("c") || steps[0].Kind != model.StartReplica ||
		steps[0].Source != scene.At("a") {
		t.Errorf("%+v", steps)
	}
}
