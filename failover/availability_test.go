package failover_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheFleetsAnswerIsTheWorst(t *testing.T) {
	of := func(cluster string, p failover.Possible, action string, since int) *failover.Availability {
		w := failover.Writes{Possible: p, Since: scene.Noon.Add(time.Duration(since) * time.Second)}
		if action != "" {
			w.Actions = []advice.Action{advice.Fix.Now()}
		}
		a := failover.AvailabilityOf(cluster, w, "", nil)
		return &a
	}
	well, acts := of("well", failover.WritesPossible, "", 0), of("acts", failover.WritesImpossible, "", 1)
	waits, some := of("waits", failover.WritesImpossible, "Start it.", 9),
		of("some", failover.WritesPartly, "Start it.", 0)
	lost := of("lost", failover.WritesUnknown, "", 0)
	for _, tt := range []struct {
		clusters       []*failover.Availability
		headline, name string
		more           int
	}{
		{[]*failover.Availability{well}, "Clients can write", "", 0},
		{[]*failover.Availability{well, well}, "Clients can write in all 2 clusters", "", 0},
		{[]*failover.Availability{well, lost}, "Remora cannot tell whether clients of lost can write", "lost", 0},
		{[]*failover.Availability{lost, some, well}, "Some clients of some cannot write", "some", 1},
		{[]*failover.Availability{some, acts, lost, waits}, "Clients of waits cannot write", "waits", 3},
		{nil, "Remora cannot tell whether clients can write", "", 0},
	} {
		got := failover.FleetAvailability(tt.clusters)
		if diff := cmp.Diff([]any{tt.headline, tt.name, tt.more}, []any{got.Headline, got.Cluster, got.More}); diff != "" {
			t.Error(diff)
		}
	}
}
