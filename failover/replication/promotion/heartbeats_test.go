package promotion_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

// In each case the GTID set of b says that it has everything.
func TestAServerThatLacksDataGetsNoReadsAndIsNotPromoted(t *testing.T) {
	for name, b := range map[string]*scene.Builder{
		"a gap in the heartbeats": scene.Three().Measured("b", 0, 3),
		"the primary's server_id": scene.Primary("a").Replica("b", scene.With(func(st *topology.State) { st.ServerID = 1 })).
			Replica("c"),
		"a forgotten relay log": scene.Primary("a").
			Replica("b", scene.With(func(st *topology.State) { st.Sources[0].Forgotten = st.Executed })).Replica("c"),
	} {
		if v := explain.Examine(b.Assessed()); (!scene.HasFinding(&v, "ReplicaIncomplete") &&
			!scene.HasFinding(&v, "DuplicateServerID")) ||
			v.State == model.StateHealthy {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
		if readers := routing.ReadersOf(b.Assessed()); len(readers) != 1 || readers[0].Addr != scene.At("c") {
			t.Errorf("%s: the readers are %v", name, readers)
		}
		if v := explain.Examine(assess.Of(&b.Kill("a").Case)); v.Decision.Intent == nil ||
			v.Decision.Intent.To != scene.At("c") {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
	}
}

func TestWhatSemiSyncCanProve(t *testing.T) {
	semiSync := func(b *scene.Builder, change func(*topology.State)) *scene.Builder {
		return b.SemiSync(1).Change("a", change).Kill("a")
	}
	blocked := func(st *topology.State) { st.SemiSync.Waiting, st.SemiSync.Clients = 5, 0 }
	large := func(st *topology.State) {
		st.Executed, st.SemiSync.Waiting = gtid.MustParse("0-1-101"), 1
		st.Unguarded, st.GuardedFor = gtid.MustParse("0-1-50"), topology.Duration(30*time.Minute)
	}
	tests := []struct {
		name      string
		b         *scene.Builder
		failsOver bool
	}{
		{"MariaDB does not confirm waiting commits", semiSync(scene.Three(), blocked), true},
		{"MySQL does so in a shutdown", semiSync(scene.Three().OnMySQL(), blocked), false},
		{"commits that wait for a moment", semiSync(scene.Three().OnMySQL(), func(st *topology.State) {
			st.SemiSync.Waiting = 5
		}), true},
		{"a consumer acknowledges", semiSync(scene.Three(), func(st *topology.State) {
			st.SemiSync.Clients, st.SemiSync.Unlisted = 1, 1
		}), false},
		{"a large transaction was still being sent", semiSync(scene.Three(), large), true},
		{"a replica may have lost it", semiSync(scene.Three().Change("c", func(st *topology.State) {
			st.Boot, st.Uptime = "2", topology.Duration(time.Minute)
		}), large), false},
		{"a KILL has just confirmed it", semiSync(scene.Three(), func(st *topology.State) {
			large(st)
			st.Released, st.Recent = st.Executed, st.Executed
		}), false},
		{"it was committed without semi-sync", semiSync(scene.Three(), func(st *topology.State) {
			large(st)
			st.Unguarded = st.Executed
		}), false},
	}
	for _, tt := range tests {
		if v := explain.Examine(tt.b.Assessed()); (v.Decision.Intent != nil) != tt.failsOver || (!tt.failsOver &&
			!strings.Contains(scene.Actions(v.Writes.Actions), "failover")) {
			t.Errorf("%s: %s\n%+v", tt.name, v.Decision.Message, v.Writes)
		}
	}
}

func TestAReplicaThatCouldNeverFollowDoesNotCountAsAcknowledging(t *testing.T) {
	for want, b := range map[string]*scene.Builder{
		"has purged": scene.Three().MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": "a:1-50"}).
			Purge("b", "a:1-90"),
		"the same server_id": scene.Three().Change("c", func(st *topology.State) { st.ServerID = 2 }),
	} {
		b.SemiSync(1).Rule("c", policy.ServerRule{Promotion: policy.MustNot})
		if v := explain.Examine(b.Assessed()); len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0], want) {
			t.Errorf("want %q: %v", want, v.Warnings)
		}
		plan := explain.Examine(assess.Of(&b.Kill("a").Ask(model.Request{Kind: model.KindFailover, Force: true,
			To: scene.At("b")}).Case)).Plan
		i := slices.IndexFunc(slices.Concat(plan...), func(s model.Step) bool {
			return s.Kind == model.Promote &&
				!s.SemiSync.Source
		})
		if i < 0 {
			t.Errorf("%s: after a forced failover commits would wait: %v", want, plan)
		}
	}
}

func TestAForcedFailoverDoesNotRelyOnAcknowledgementsOfTheOldPrimary(t *testing.T) {
	b := scene.Primary("a").Replica("b").SemiSync(1).Change("a", func(st *topology.State) { st.ReadOnly = true }).
		Ask(model.Request{Kind: model.KindFailover, Force: true, To: scene.At("b")})
	steps := slices.Concat(explain.Examine(b.Assessed()).Plan...)
	if !slices.ContainsFunc(steps, func(s model.Step) bool { return s.Kind == model.Promote && !s.SemiSync.Source }) {
		t.Errorf("commits would wait: %v", steps)
	}
}
