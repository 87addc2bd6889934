package assess_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// unchanged sets for how long the replicas have received nothing.
func unchanged(b *scene.Builder, d time.Duration, names ...string) *scene.Builder {
	for _, name := range names {
		b.Inst(name).State.UnchangedFor = topology.Duration(d)
	}
	return b
}

func TestAResetThatNoSidecarHasSeen(t *testing.T) {
	reset := func() *scene.Builder {
		return scene.Three().Change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-5") })
	}
	onMySQL := func(executed string) *scene.Builder {
		return unchanged(scene.Three().MySQLHistories(map[string]string{"a": executed, "b": "a:1-100", "c": "a:1-100"}).
			Change("a", func(st *topology.State) { st.Connections = 20 }), time.Minute, "b", "c")
	}
	oldDomain := scene.Has("0-1-100,7-1-50", "0-1-100,7-1-50")
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want bool
	}{
		{"all replicas stay ahead", unchanged(reset(), 3*time.Second, "b", "c"), true},
		{"they were read later", unchanged(reset(), time.Second, "b", "c"), false},
		{"the primary was read long ago", unchanged(reset(), 3*time.Second, "b", "c").ReadAgo("a", 2*time.Second), false},
		{"one replica follows", unchanged(reset(), 3*time.Second, "b"), false},
		{"the primary has deleted a domain", unchanged(scene.Primary("a").Replica("b", oldDomain), time.Hour, "b"), false},
		{"a replica once had its server_id", unchanged(scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-9000")),
			time.Hour, "b"), false},
		{"MySQL", onMySQL("a:1-5"), true},
		{"its first commit waits", onMySQL("a:1").Change("a", func(st *topology.State) { st.Executed = gtid.Set{} }),
			true},
		{"commits on MySQL have not ended", onMySQL("a:1-90"), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := explain.Examine(tt.b.Assessed())
			if recorded, _ := scene.TaintsAfter(&tt.b.Case); len(recorded) > 0 {
				t.Errorf("after one reading, the ledger records %v", recorded)
			}
			recorded, _ := scene.TaintsAfter(&tt.b.Noticed("PrimaryHistoryShortened", "a", time.Minute).Case)
			if scene.HasFinding(&v, "PrimaryHistoryShortened") != tt.want || (len(recorded) > 0) != tt.want {
				t.Errorf("the findings are %q, and the ledger records %v", scene.Codes(tt.b), recorded)
			}
		})
	}
}

func TestHowLongAReplicaHasReceivedNothing(t *testing.T) {
	var h topology.History
	for n, want := range []time.Duration{0, time.Second, 2 * time.Second, 0, time.Second} {
		received := []string{"0-1-100", "0-1-101"}[n/3]
		st := scene.Primary("a").Replica("b", scene.Has(received, received)).Inst("b").State
		if got := h.Note(st, scene.Noon.Add(time.Duration(n)*time.Second)).UnchangedFor.D(); got != want {
			t.Errorf("reading %d: %s, want %s", n, got, want)
		}
	}
}

// Remora reverts transactions with two statements, and between them the server has no GTIDs.
func TestAReadingInTheMiddleOfARevertOfThePrimaryRaisesNoTaint(t *testing.T) {
	c := scene.Three().Change("a", func(st *topology.State) { st.Lost, st.Executed = st.Executed, gtid.Set{} }).Assessed()
	if records := c.ChangedRecords(); len(records) == 0 || len(records[0].Taints) == 0 {
		t.Errorf("after a reset by somebody else, the ledger records %+v", records)
	}
	if records := c.ChangedRecords(c.PrimaryAddr); len(records) > 0 {
		t.Errorf("during the revert, the ledger records %+v", records)
	}
}
