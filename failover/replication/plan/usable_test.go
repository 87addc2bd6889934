package plan_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnotherReplicaIsPromotedAfterAFailedPromotion(t *testing.T) {
	failed := func(b *scene.Builder) *scene.Builder {
		b.Case.Attempts = model.Attempts{{Step: promoteB, Owner: model.OwnerRepair, Count: 1,
			First: scene.Noon.Add(time.Second),
			Last:  scene.Noon.Add(time.Second), Error: "a lock"}}
		b.Case.Snapshot.TakenAt = scene.Noon.Add(2 * time.Second)
		return b
	}
	expectPlan(t, plan.Remaining(assess.Of(&failed(scene.Primary("a").Replica("b").Replica("c").Kill("a").
		Begin()).Case))[:2],
		"proxies: writer fenced", "choose c:3306 as the new primary")
	plan := plan.Remaining(assess.Of(&failed(scene.Primary("a").Replica("b").Kill("a").Begin()).Case))
	if !strings.Contains(stagesOf(plan), "promote b:3306") {
		t.Errorf("nobody else is there, and the plan is %s", stagesOf(plan))
	}
}

func stagesOf(plan []model.Stage) string {
	var words []string
	for _, s := range plan {
		words = append(words, s.String())
	}
	return strings.Join(words, "; ")
}

func TestTheNewPrimaryGetsTheEventsOfTheOldOne(t *testing.T) {
	b := scene.Primary("a", scene.With(func(st *topology.State) {
		st.Events = &topology.Events{Idle: []string{"shop.old"}}
	})).Replica("b").Kill("a").Begin()
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, step := range stage {
			if step.Kind == model.Promote && (step.Events == nil || len(step.Events.Idle) != 1) {
				t.Errorf("%s: %+v", step, step.Events)
			}
		}
	}
}

// Remora ends a backup only if no other server can be promoted, and never in a switchover.
func TestOnlyARepeatedPromotionEndsABackup(t *testing.T) {
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want bool
	}{
		{"the first attempt", scene.Primary("a").Replica("b").Kill("a").Begin(), false},
		{"the next one", refusedPromotion(scene.Primary("a").Replica("b").Kill("a").Begin()), true},
		{"one of an earlier recovery", refusedPromotion(scene.Primary("a").Replica("b").Kill("a")).Begin(), false},
	} {
		acknowledge(tt.b)
		for _, stage := range plan.Remaining(tt.b.Assessed()) {
			for _, step := range stage {
				if step.Kind == model.Promote && step.BlocksWrites != tt.want {
					t.Errorf("%s: %t", tt.name, step.BlocksWrites)
				}
			}
		}
	}
}

func refusedPromotion(b *scene.Builder) *scene.Builder {
	at := scene.Noon.Add(-time.Second)
	if b.Case.Intent != nil {
		at = b.Case.Intent.At.Add(time.Millisecond)
	}
	b.Case.Attempts = model.Attempts{{Step: promoteB, Owner: model.OwnerRepair, Count: 1, First: at,
		Last:  at,
		Error: "locked for backup"}}
	return b
}

var promoteB = model.StepKey{Kind: model.Promote, Target: scene.At("b")}
