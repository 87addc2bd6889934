package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/decision"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/test/scene"
)

func committed(ago time.Duration) func(*failover.Case) {
	return func(c *failover.Case) {
		c.ObservedWriter.Commits = failover.SeenCommits{Primary: scene.At("a"), Last: c.Snapshot.TakenAt.Add(-ago)}
	}
}

func TestWritesWithoutALeader(t *testing.T) {
	blocked := func() *scene.Builder {
		return scene.BlockedFor(time.Minute, policy.BlockedWait, "b", "c")
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want failover.Possible
	}{
		"the primary commits":       {scene.Three().With(committed(3 * time.Second)), failover.WritesPossible},
		"it is idle":                {scene.Three().With(committed(4 * time.Second)), failover.WritesUnknown},
		"its commits wait":          {blocked(), failover.WritesImpossible},
		"that reading is old":       {blocked().Kill("a"), failover.WritesUnknown},
		"it may have been replaced": {scene.Three().Change("a", func(st *topology.State) { st.ReadOnly = true }), failover.WritesUnknown},
	} {
		if got := diagnosis.LocalWrites(tt.b.Assessed()); got.Possible != tt.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestACommitEndsTheLockOfAnEarlierTest(t *testing.T) {
	for ago, want := range map[time.Duration]failover.Possible{
		time.Second: failover.WritesImpossible, -time.Second: failover.WritesPossible,
	} {
		b := scene.Three().Tested("a", failover.ServerTest{Write: "a lock", IsLocked: true}).With(committed(ago))
		if got := diagnosis.ClientWrites(b.Assessed()); got.Possible != want {
			t.Errorf("a commit %s before the test: %+v", ago, got)
		}
	}
}

func TestPlannedWorkNeedsNoRepair(t *testing.T) {
	v := decision.Examine(scene.Three().Downtime("b").Kill("b").Assessed())
	if v.State != failover.StateMaintenance || v.Next.Work == "" {
		t.Errorf("the state is %s, and the work %q", v.State, v.Next.Work)
	}
	for _, a := range v.Next.Actions {
		if a.Kind != advice.Wait {
			t.Errorf("the advice is %s", a)
		}
	}
	if v := decision.Examine(scene.Three().Downtime("b").Kill("b", "c").Assessed()); v.State != failover.StateDegraded {
		t.Errorf("beside a dead server the state is %s", v.State)
	}
}

func TestAForeignHolderOfTheLeadersLockIsReported(t *testing.T) {
	b := scene.Three().Tested("b", failover.ServerTest{LockHolder: &failover.ServerSession{ID: 7,
		Description: "session 7"}})
	if v := decision.Examine(b.Assessed()); !scene.HasFinding(&v, "LeaderLockTaken") {
		t.Errorf("%+v", v.Findings)
	}
}

func TestALaterReadingOfAReplicaShowsNoLoss(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-101", "0-1-90"), scene.SQLError("duplicate key")).Replica("c")
	for _, x := range decision.Examine(b.Assessed()).Findings {
		if text := scene.ActionText(x.Actions); strings.Contains(text, "has lost") {
			t.Error(text)
		}
	}
}
