package leader

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

func TestALeaderRemembersWhenItFirstSawAnIntentAndARoute(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	of := func(intent, route uint64) *model.Input {
		c := &model.Input{Snapshot: topology.Snapshot{Route: topology.Route{Epoch: route}}}
		if intent > 0 {
			c.Intent = &model.Intent{Epoch: intent}
		}
		return c
	}
	at := func(seconds int) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }
	var m survey.Memory
	for n, step := range []struct {
		c    *model.Input
		want model.FirstSeen
	}{
		{of(0, 5), model.FirstSeen{Route: at(0)}},
		{of(6, 5), model.FirstSeen{Intent: at(1), Route: at(0)}},
		{of(6, 7), model.FirstSeen{Intent: at(1), Route: at(2)}},
		{of(0, 5), model.FirstSeen{}}, // older than the previous case
		{of(6, 7), model.FirstSeen{Intent: at(1), Route: at(2)}},
		{of(9, 7), model.FirstSeen{Intent: at(5), Route: at(2)}},
	} {
		if m.NoteSeen(step.c, at(n)); step.c.FirstSeen.Intent != step.want.Intent ||
			step.c.FirstSeen.Route != step.want.Route {
			t.Errorf("case %d has %+v, want %+v", n, step.c.FirstSeen, step.want)
		}
	}
}

// A new leader cannot know who has made the new primary writable.
func TestAPromotionIsRepeatedUntilThisLeaderHasDoneIt(t *testing.T) {
	m, to := &survey.Memory{}, topology.Addr("b:3306")
	isUnpromoted := func(writer topology.Addr) bool {
		c := model.Input{Committed: model.Committed{Intent: &model.Intent{Epoch: 7, To: to}}}
		c.Snapshot.Route.Writer = writer
		m.Remember(&c, time.Now())
		return c.FirstSeen.Unpromoted
	}
	if !isUnpromoted("a:3306") || isUnpromoted(to) {
		t.Error("want a promotion before the route is committed, and none afterwards")
	}
	m.NoteStep(model.StepResult{Step: model.Step{Kind: model.Promote, Target: to}}, time.Now())
	if isUnpromoted("a:3306") {
		t.Error("the promotion is repeated")
	}
}
