package plan_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// behind simulates a new leader whose clock is one hour behind that of the earlier leader.
func behind(b *scene.Builder) *scene.Builder {
	b.Case.Intent.At = b.Case.Intent.At.Add(time.Hour)
	if !b.Case.Intent.Deadline.IsZero() {
		b.Case.Intent.Deadline = b.Case.Intent.Deadline.Add(time.Hour)
	}
	b.Case.FirstSeen.Intent = b.Case.Snapshot.TakenAt
	return b
}

func TestDeadlinesUseTheClockOfTheLeader(t *testing.T) {
	begun := func() *scene.Builder {
		return behind(scene.Primary("a").Replica("b").Replica("c").
			Ask(model.Request{ID: "s", Kind: model.KindSwitchover,
				To: scene.At("b")}).Begin())
	}
	timeout := policy.Default().Switchover.Timeout.D()
	b := begun().Pass(timeout - time.Millisecond)
	if got := plan.Remaining(b.Assessed())[0][0].Kind; got != model.FenceProxies {
		t.Errorf("before its time the plan is %s", got)
	}
	expectPlan(t, plan.Remaining(assess.Of(&begun().Pass(timeout).Case)), "roll back to a:3306")
	ahead := scene.Primary("a").Replica("b").Ask(model.Request{ID: "s", Kind: model.KindSwitchover,
		To: scene.At("b")}).Begin().Pass(time.Hour)
	ahead.Case.FirstSeen.Intent = ahead.Case.Snapshot.TakenAt // the intent may be that old
	expectPlan(t, plan.Remaining(assess.Of(&ahead.Case)), "roll back to a:3306")
}

func TestReadingsUseTheClockOfTheLeader(t *testing.T) {
	b := stopReceivers(acknowledge(behind(stale())), "b", "c").Pass(plan.Grace)
	if first := plan.Remaining(b.Assessed())[0]; first[0].Kind == model.FenceProxies {
		t.Errorf("it waits: %s", first[0].Reason)
	}
	b.Case.FirstSeen.Intent = b.Case.Snapshot.TakenAt // the leader has seen the intent only now, so no reading is newer
	if first := plan.Remaining(b.Assessed())[0]; first[0].Kind != model.FenceProxies {
		t.Errorf("it goes on: %s", first)
	}
}
