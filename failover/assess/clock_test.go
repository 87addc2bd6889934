package assess_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheLastReadingOfAPrimaryUsesTheClockOfTheLeader(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1)
	b.Case.Snapshot.Route.At = scene.Noon.Add(time.Hour)
	b.Case.FirstSeen.Route = scene.Noon.Add(-time.Minute)
	b.Kill("a")
	const unread = "its semi-sync settings are unknown"
	b.Case.Intent = &model.Intent{From: scene.At("a"), To: scene.At("b"), At: scene.Noon}
	if b.Assessed().WhyMayCommit().String() == unread {
		t.Error("the primary counts as never read")
	}
	b.Inst("a").ReadAt = scene.Noon.Add(-time.Hour)
	if b.Assessed().WhyMayCommit().String() != unread {
		t.Error("a reading from before this leader saw the route counts")
	}
}

// A primary that is read-only after a restart becomes writable again, even if the time of its route
// is wrong.
func TestARouteWithAWrongClockDoesNotKeepAPrimaryReadOnly(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c")
	b.Case.Snapshot.Route.At = scene.Noon.Add(24 * time.Hour)
	b.Case.ObservedWriter = model.ObservedWriter{Since: scene.Noon.Add(-time.Hour)}
	b.Inst("a").State.ReadOnly = true
	b.Inst("a").State.Boot = "2"
	if why := b.Assessed().WhyReadOnlyOnPurpose().String(); why != "" {
		t.Error(why)
	}
}
