package plan_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestAFailoverDoesNotWaitForReplicasThatCannotAcknowledge(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Replica("d").OnMySQL().SemiSync(1).
		ChangeSemiSync("c", scene.NoReplicaPlugin).Kill("a").Begin()
	stopReceivers(acknowledge(b), "b", "c", "d").ProxyOf("s2").Silent = true // otherwise it would wait for no replica
	for _, stage := range plan.Remaining(b.Assessed()) {
		if stage[0].Kind != model.Repoint {
			continue
		}
		for _, s := range stage {
			if s.Optional != (s.Target == scene.At("c")) {
				t.Errorf("%s, optional: %v", s, s.Optional)
			}
		}
		return
	}
	t.Errorf("nobody is moved before the promotion: %v", plan.Remaining(b.Assessed()))
}

func TestAForcedPromotionDoesNotWaitForReplicasThatAreNotMoved(t *testing.T) {
	for name, other := range map[string]scene.Option{
		"several sources": scene.AlsoFrom("x"), "a member": scene.With(func(st *topology.State) { st.Group = "galera" }),
	} {
		b := scene.Primary("a").Replica("b").Replica("c", other).SemiSync(1).Kill("a").
			Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true, To: scene.At("b")}).Begin()
		promoted := false
		for _, stage := range plan.Remaining(b.Assessed()) {
			for _, s := range stage {
				if s.Kind == model.Promote {
					if promoted = true; s.SemiSync == nil || *s.SemiSync != (model.SemiSyncPlan{}) {
						t.Errorf("%s: it is to wait for %s, which is not moved: %s", name, scene.At("c"), s.SemiSync)
					}
				}
			}
		}
		if !promoted {
			t.Errorf("%s: %v", name, plan.Remaining(b.Assessed()))
		}
	}
}

// A server that belongs to a Galera or Group Replication cluster may replicate from the primary.
func TestGaleraAndGroupReplicationMembersAreNotChanged(t *testing.T) {
	member := scene.With(func(st *topology.State) { st.Group, st.ReadOnly = "galera", false })
	touched := func(steps []model.Step) bool {
		return slices.ContainsFunc(steps, func(s model.Step) bool {
			return s.Target == scene.At("c") &&
				s.Kind != model.StopReceiving
		})
	}
	for _, durability := range []policy.Durability{policy.Async, policy.SemiSync} {
		b := scene.Primary("a").Replica("b").Replica("d").Replica("c", member).SemiSync(1).Policy(func(p *policy.Policy) {
			p.Durability = durability
		})
		if steps := repair.Repairs(b.Assessed()); touched(steps) {
			t.Errorf("%s: it is repaired: %v", durability, steps)
		}
		b.Kill("a").Begin()
		for range 12 {
			for _, stage := range plan.Remaining(b.Assessed()) {
				if touched(stage) {
					t.Errorf("%s: a failover acts on it: %v", durability, stage)
				}
			}
			if len(plan.Remaining(b.Assessed())) == 0 {
				break
			}
			b.Perform(plan.Remaining(b.Assessed())[0])
		}
	}
	b := scene.Primary("a").Replica("b").Replica("d").Replica("c", member).SemiSync(1).Kill("a").Begin()
	scene.Source(b.Inst("c")).IO = topology.ThreadNo
	p := plan.NewPlanner(b.Assessed())
	if steps := plan.ReceiveAgain(p); len(steps) != 1 || steps[0].Kind != model.StartReplica {
		t.Errorf("a roll-back does not start its channel where it stands: %v", steps)
	}
}
