package leader

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/test/scene"
)

// afterPromotion returns a switchover from a to b just before its promotion, and a memory that saw
// the promotion succeed. So the reading of b is one that has arrived late.
func afterPromotion(t *testing.T) (*scene.Builder, *survey.Memory) {
	t.Helper()
	b := scene.Three().Ask(model.Request{Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
	m := &survey.Memory{}
	for stage := firstStage(b, m); !hasStep(stage, model.Promote); stage = firstStage(b, m) {
		if hasStep(stage, model.SetWritable) {
			t.Fatalf("the switchover is rolled back: %s", stage)
		}
		b.Perform(stage)
	}
	m.NoteStep(model.StepResult{Step: model.Step{Kind: model.Promote, Target: scene.At("b")}}, b.Case.Snapshot.TakenAt)
	return b, m
}

func firstStage(b *scene.Builder, m *survey.Memory) model.Stage {
	c := b.Case
	c.Snapshot.Servers = slices.Clone(c.Snapshot.Servers)
	m.NoteSeen(&c, c.Snapshot.TakenAt)
	return plan.Remaining(assess.Of(&c))[0]
}

func hasStep(stage model.Stage, kind model.StepKind) bool {
	return slices.ContainsFunc(stage, func(s model.Step) bool { return s.Kind == kind })
}

func TestALateReadingOpensNoSecondWriter(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		b, m := afterPromotion(t)
		if random.IntN(2) == 0 { // it was read in the middle of the promotion
			b.Inst("b").State.Sources = nil
		}
		if random.IntN(2) == 0 {
			b.Case.Intent.CancelledBy = "an operator"
		}
		b.Case.Intent.Deadline = b.Case.Snapshot.TakenAt.Add(time.Duration(random.IntN(2000)) * time.Millisecond)
		b.Pass(time.Duration(random.IntN(5000)) * time.Millisecond)
		if stage := firstStage(b, m); hasStep(stage, model.SetWritable) {
			t.Errorf("seed %d: %s", seed, stage)
		}
	}
}

func TestARollbackGoesOnAfterThePromotionHasEnded(t *testing.T) {
	for name, end := range map[string]func(*scene.Builder, *survey.Memory){
		"Remora has set the target read-only": func(b *scene.Builder, m *survey.Memory) {
			m.NoteStep(model.StepResult{Step: model.Step{Kind: model.SetReadOnly, Target: scene.At("b")}}, b.Case.Snapshot.TakenAt)
		},
		"the target has restarted": func(b *scene.Builder, _ *survey.Memory) { b.Inst("b").State.Boot = "another" },
		"the target is down":       func(b *scene.Builder, _ *survey.Memory) { b.Inst("b").Reach = topology.Down },
	} {
		b, m := afterPromotion(t)
		b.Case.Intent.Deadline = b.Case.Snapshot.TakenAt
		end(b, m)
		if stage := firstStage(b, m); !hasStep(stage, model.SetWritable) {
			t.Errorf("%s: %s", name, stage)
		}
	}
}

// A promotion leaves its target read-only in such a site, and would be repeated without an end.
func TestAReadingStaysTrueInASiteThatMayNotWrite(t *testing.T) {
	for _, state := range []model.SiteState{model.SiteActive, model.SiteSealed, model.SiteStandby} {
		b, m := afterPromotion(t)
		b.Case.Site = &model.Site{State: state}
		m.NoteSeen(&b.Case, b.Case.Snapshot.TakenAt)
		if got := b.Inst("b").State.Writable(); got != (state == model.SiteActive) {
			t.Errorf("the site is %s, and the target counts as writable: %t", state, got)
		}
	}
}
