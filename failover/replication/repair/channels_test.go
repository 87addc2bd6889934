package repair_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestRepairsDoNotChangeAReplicaWithSeveralSources(t *testing.T) {
	touched := func(steps []model.Step) bool {
		return slices.ContainsFunc(steps, func(s model.Step) bool {
			return s.Target == scene.At("c") &&
				s.Kind != model.StopReceiving
		})
	}
	for name, b := range map[string]*scene.Builder{
		"that is stopped": scene.Primary("a").Replica("b").
			Replica("c", scene.Threads(topology.ThreadNo, topology.ThreadNo), scene.AlsoFrom("x")),
		"that was cut short": scene.Primary("a").Replica("b").
			Replica("c", scene.Threads(topology.ThreadNo, topology.ThreadNo), scene.Untried(), scene.AlsoFrom("x")),
	} {
		b.Repair(func(r *policy.Repair) { r.WrongSource, r.Stopped, r.Grace = true, policy.StoppedStart, 0 })
		if steps := repair.Repairs(b.Assessed()); touched(steps) {
			t.Errorf("one %s is repaired: %v", name, steps)
		}
	}
	b := scene.Primary("a").Replica("b").Replica("c", scene.AlsoFrom("x")).Kill("a").Begin()
	b.Inst("b").State.Sources, b.Inst("b").State.ReadOnly = nil, false
	for _, stage := range plan.Remaining(b.Assessed()) {
		if touched(stage) {
			t.Errorf("a failover moves it: %v", stage)
		}
	}
	if _, refusal := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c")}); refusal == nil {
		t.Error("it is rejoined")
	}
}

func TestOnlyTheChannelOfTheClusterIsMoved(t *testing.T) {
	ahead := scene.With(func(st *topology.State) { st.Executed = st.Executed.Union(gtid.MustParse("0-4-100000")) })
	for name, tc := range map[string]struct {
		b     *scene.Builder
		moves bool
	}{
		"its source is dead": {scene.Primary("a").Replica("b").Replica("d").Replica("c", scene.Under("d"),
			scene.AlsoFrom("x")).Kill("d"), true},
		"its source is wrong": {scene.Primary("a").Replica("b").Orphan("d").Replica("c", scene.Under("d"),
			scene.AlsoFrom("x")), true},
		"it is part of a chain": {scene.Primary("a").Replica("b").Replica("d").Replica("c", scene.Under("d"),
			scene.AlsoFrom("x")), false},
		"it has more of its source than the primary": {scene.Primary("a").Replica("b").
			Orphan("d", scene.With(func(st *topology.State) { st.ServerID = 4 })).Replica("c", scene.Under("d"),
			scene.AlsoFrom("x"), ahead),
			false},
	} {
		tc.b.Repair(func(r *policy.Repair) { r.WrongSource = true })
		steps := slices.DeleteFunc(repair.Repairs(assess.Of(&tc.b.Case)), func(s model.Step) bool {
			return s.Target != scene.At("c")
		})
		moves := len(steps) == 1 && steps[0].Kind == model.Repoint && steps[0].Source == scene.At("a") &&
			steps[0].Replaces == scene.At("d")
		if moves != tc.moves || (!moves && len(steps) > 0) {
			t.Errorf("%s: %+v", name, steps)
		}
	}
}
