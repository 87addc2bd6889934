package model_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheFleetsAnswerIsTheWorst(t *testing.T) {
	of := func(cluster string, p model.Possible, action string, since int) *model.Availability {
		w := model.Writes{Possible: p, Since: scene.Noon.Add(time.Duration(since) * time.Second)}
		if action != "" {
			w.Actions = []advice.Action{advice.Read.Now()}
		}
		a := model.AvailabilityOf(cluster, w, "", nil)
		return &a
	}
	well, acts := of("well", model.WritesPossible, "", 0), of("acts", model.WritesImpossible, "", 1)
	waits, some := of("waits", model.WritesImpossible, "Start it.", 9),
		of("some", model.WritesPartly, "Start it.", 0)
	lost := of("lost", model.WritesUnknown, "", 0)
	for _, tt := range []struct {
		clusters       []*model.Availability
		headline, name string
		more           int
	}{
		{[]*model.Availability{well}, "Clients can write", "", 0},
		{[]*model.Availability{well, well}, "Clients can write in all 2 clusters", "", 0},
		{[]*model.Availability{well, lost}, "Remora cannot tell whether clients of lost can write", "lost", 0},
		{[]*model.Availability{lost, some, well}, "Some clients of some cannot write", "some", 1},
		{[]*model.Availability{some, acts, lost, waits}, "Clients of waits cannot write", "waits", 3},
		{nil, "Remora cannot tell whether clients can write", "", 0},
	} {
		got := model.FleetAvailability(tt.clusters)
		if diff := cmp.Diff([]any{tt.headline, tt.name, tt.more}, []any{got.Headline, got.Cluster, got.More}); diff != "" {
			t.Error(diff)
		}
	}
}

func TestAFailoverIsNewsForAnHour(t *testing.T) {
	ended := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		kind   model.Kind
		age    time.Duration
		isNews bool
	}{
		"a recent failover": {model.KindFailover, time.Minute, true},
		"an old failover":   {model.KindFailover, 2 * time.Hour, false},
		"a switchover":      {model.KindSwitchover, time.Minute, false},
	} {
		r := model.Recovery{Intent: model.Intent{Kind: tt.kind}, Outcome: model.Succeeded, EndedAt: ended}
		if news := r.News(ended.Add(tt.age)); (news != "") != tt.isNews {
			t.Errorf("%s: %q", name, news)
		}
	}
}
