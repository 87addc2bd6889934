package promotion_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func noSource(s *topology.SemiSync) { s.NoSource = true }

// On MySQL, semi-sync consists of two plugins. A server can lack one of them.

func TestWithoutTheSourcePluginNoServerIsPromoted(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Replica("d").OnMySQL().SemiSync(1).ChangeSemiSync("b", noSource).
		Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent == nil ||
		d.Intent.To != scene.At("c") {
		t.Errorf("the others have it: %s", d.Message)
	}
	b.ChangeSemiSync("c", noSource).ChangeSemiSync("d", noSource)
	d := decision.Decide(b.Assessed())
	if d.Intent != nil || !slices.ContainsFunc(d.Refusals, func(r model.Refusal) bool {
		return r.Rule == "semi_sync_plugin" && strings.Contains(r.Message, "rpl_semi_sync_source") &&
			strings.Contains(r.Remedy, "remora doctor")
	}) {
		t.Errorf("nobody has it: %s; %v", d.Message, d.Refusals)
	}
	b.Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true}).Begin()
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, s := range stage {
			if s.Kind == model.Promote && (s.SemiSync == nil || *s.SemiSync != (model.SemiSyncPlan{})) {
				t.Errorf("forced, it is to be promoted with what it does not have: %s", s.SemiSync)
			}
		}
	}
	b.Policy(func(p *policy.Policy) { p.Durability = policy.Async }).Case.Intent = nil
	if d := decision.Decide(b.Assessed()); d.Intent == nil {
		t.Errorf("asynchronous, nobody needs it: %s", d.Message)
	}
}

func TestAReplicaWithoutThePluginDoesNotCountForAcknowledgements(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").OnMySQL().SemiSync(1).ChangeSemiSync("c", scene.NoReplicaPlugin).
		Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent == nil ||
		d.Intent.To != scene.At("c") {
		t.Errorf("b can acknowledge to c, and c not to b: %s", d.Message)
	}
	b = scene.Primary("a").Replica("b").Replica("c").Replica("d").OnMySQL().SemiSync(1).
		ChangeSemiSync("d", scene.NoReplicaPlugin)
	if steps := repair.Repairs(b.Assessed()); len(steps) > 0 {
		t.Errorf("what cannot be set is tried: %v", steps)
	}
	if !slices.ContainsFunc(diagnosis.Analyze(b.Assessed()), func(x model.Finding) bool {
		return x.Code == "PolicyMismatch" && x.Server == scene.At("d") &&
			strings.Contains(x.Message, "rpl_semi_sync_replica")
	}) {
		t.Error("it is not told")
	}
	b.Kill("a").Begin()
	follows := false
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, s := range stage {
			if s.Kind == model.Repoint && s.Target == scene.At("d") {
				follows = !s.SemiSync.Replica
			}
		}
	}
	if !follows {
		t.Errorf("it is not moved, or as one that acknowledges: %v", plan.Remaining(b.Assessed()))
	}
}
