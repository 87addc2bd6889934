package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func committed(ago time.Duration) func(*model.Input) {
	return func(c *model.Input) {
		c.ObservedWriter.Commits = model.SeenCommits{Primary: scene.At("a"), Last: c.Snapshot.TakenAt.Add(-ago)}
	}
}

func TestWritesWithoutALeader(t *testing.T) {
	blocked := func() *scene.Builder {
		return scene.BlockedFor(time.Minute, policy.BlockedWait, "b", "c")
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want model.Possible
	}{
		"the primary commits":       {scene.Three().With(committed(3 * time.Second)), model.WritesPossible},
		"it is idle":                {scene.Three().With(committed(4 * time.Second)), model.WritesUnknown},
		"its commits wait":          {blocked(), model.WritesImpossible},
		"that reading is old":       {blocked().Kill("a"), model.WritesUnknown},
		"it may have been replaced": {scene.Three().Change("a", func(st *topology.State) { st.ReadOnly = true }), model.WritesUnknown},
	} {
		if got := diagnosis.LocalWrites(tt.b.Assessed()); got.Possible != tt.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestACommitEndsTheLockOfAnEarlierTest(t *testing.T) {
	for ago, want := range map[time.Duration]model.Possible{
		time.Second: model.WritesImpossible, -time.Second: model.WritesPossible,
	} {
		b := scene.Three().Tested("a", model.ServerTest{Write: "a lock", IsLocked: true}).With(committed(ago))
		if got := diagnosis.ClientWrites(b.Assessed()); got.Possible != want {
			t.Errorf("a commit %s before the test: %+v", ago, got)
		}
	}
}

func TestPlannedWorkNeedsNoRepair(t *testing.T) {
	v := explain.Examine(scene.Three().Downtime("b").Kill("b").Assessed())
	if v.State != model.StateMaintenance || v.Next.Work == "" {
		t.Errorf("the state is %s, and the work %q", v.State, v.Next.Work)
	}
	for _, a := range v.Next.Actions {
		if a.Kind != advice.Wait {
			t.Errorf("the advice is %s", a)
		}
	}
	if v := explain.Examine(scene.Three().Downtime("b").Kill("b", "c").Assessed()); v.State != model.StateDegraded {
		t.Errorf("beside a dead server the state is %s", v.State)
	}
}

func TestAForeignHolderOfTheLeadersLockIsReported(t *testing.T) {
	b := scene.Three().Tested("b", model.ServerTest{LockHolder: &model.ServerSession{ID: 7,
		Description: "session 7"}})
	if v := explain.Examine(b.Assessed()); !scene.HasFinding(&v, "LeaderLockTaken") {
		t.Errorf("%+v", v.Findings)
	}
}

func TestALaterReadingOfAReplicaShowsNoLoss(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-101", "0-1-90"), scene.SQLError("duplicate key")).Replica("c")
	for _, x := range explain.Examine(b.Assessed()).Findings {
		if text := scene.ActionText(x.Actions); strings.Contains(text, "has lost") {
			t.Error(text)
		}
	}
}
