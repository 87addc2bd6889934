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

func TestABlockedPrimaryIsNotFailedOverBlindly(t *testing.T) {
	for name, b := range map[string]*scene.Builder{
		"alive":          scene.BlockedFor(time.Hour, policy.BlockedWait, "b", "c"),
		"alive, degrade": scene.BlockedFor(time.Hour, policy.BlockedDegrade, "b", "c"),
		"dead too":       scene.BlockedFor(time.Hour, policy.BlockedWait, "b", "c").Kill("a"),
		"forced": scene.BlockedFor(time.Hour, policy.BlockedWait, "b", "c").
			Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true}),
	} {
		if d := decision.Decide(b.Assessed()); d.Intent != nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestTransactionsOfADegradedPrimaryPreventAFailover(t *testing.T) {
	degraded := func(b *scene.Builder) *scene.Builder {
		return b.SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.SourceEnabled, s.SourceActive = false, false
		}).Kill("a")
	}
	b := degraded(scene.Primary("a", scene.Has("", "0-1-105")).Replica("b", scene.Has("0-1-100", "0-1-100")).
		Replica("c", scene.Has("0-1-100", "0-1-100")))
	if d := decision.Decide(b.Assessed()); d.Intent != nil ||
		!strings.Contains(d.Message,
			"b:3306 is missing 5 transactions that primary a:3306 (last seen 300 ms ago) had executed: 0-1-(101..105); semi-sync was off on the primary") {
		t.Error(d.Message)
	}
	b = degraded(scene.Primary("a").Replica("b").Replica("c"))
	if d := decision.Decide(b.Assessed()); d.Intent == nil {
		t.Errorf("b has all that is known: %s", d.Message)
	}
}

func TestADelayedReplicaDoesNotCountForAcknowledgements(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.Delay(time.Hour), scene.Lag(time.Hour)).SemiSync(1).
		ChangeSemiSync("c", scene.StopAcknowledging).Kill("a")
	d := decision.Decide(b.Assessed())
	if d.Intent != nil || !slices.ContainsFunc(d.Refusals, func(r model.Refusal) bool {
		return strings.Contains(r.Message, "b:3306 would have too few semi-sync replicas (0")
	}) {
		t.Errorf("the refusals are %v", d.Refusals)
	}
	b = scene.Primary("a").Replica("b").Replica("c").Replica("d", scene.Delay(time.Hour), scene.Lag(time.Hour)).
		SemiSync(1).ChangeSemiSync("d", scene.StopAcknowledging).
		Kill("a").Begin().Until(t, model.CommitRoute)
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, s := range stage {
			if s.Kind == model.Repoint && s.Target == scene.At("d") && s.SemiSync.Replica {
				t.Errorf("%s as one that acknowledges", s)
			}
		}
	}
}
