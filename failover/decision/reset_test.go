package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// unchanged says how long replicas have received nothing.
func (b *build) unchanged(d time.Duration, names ...string) *build {
	for _, name := range names {
		b.inst(name).State.UnchangedFor = topology.Duration(d)
	}
	return b
}

func TestAResetThatNoSidecarHasSeen(t *testing.T) {
	reset := func() *build {
		return three().change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-5") })
	}
	onMySQL := func(executed string) *build {
		return three().oracle(map[string]string{"a": executed, "b": "a:1-100", "c": "a:1-100"}).
			change("a", func(st *topology.State) { st.Connections = 20 }).unchanged(time.Minute, "b", "c")
	}
	oldDomain := has("0-1-100,7-1-50", "0-1-100,7-1-50")
	for _, tt := range []struct {
		name string
		b    *build
		want bool
	}{
		{"all replicas stay ahead", reset().unchanged(3*time.Second, "b", "c"), true},
		{"they were read later", reset().unchanged(time.Second, "b", "c"), false},
		{"the primary was read long ago", reset().unchanged(3*time.Second, "b", "c").readAgo("a", 2*time.Second), false},
		{"one replica follows", reset().unchanged(3*time.Second, "b"), false},
		{"the primary has deleted a domain", primary("a").replica("b", oldDomain).unchanged(time.Hour, "b"), false},
		{"a replica once had its server_id", primary("a").replica("b", has("0-1-100", "0-1-9000")).
			unchanged(time.Hour, "b"), false},
		{"MySQL", onMySQL("a:1-5"), true},
		{"its first commit waits", onMySQL("a:1").change("a", func(st *topology.State) { st.Executed = gtid.Set{} }),
			true},
		{"commits on MySQL have not ended", onMySQL("a:1-90"), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := Examine(tt.b.assessed())
			if recorded, _ := doubtsAfter(&tt.b.c); len(recorded) > 0 {
				t.Errorf("after one reading, the ledger records %v", recorded)
			}
			recorded, _ := doubtsAfter(&tt.b.noticed("PrimaryHistoryShortened", "a", time.Minute).c)
			if hasFinding(&v, "PrimaryHistoryShortened") != tt.want || (len(recorded) > 0) != tt.want {
				t.Errorf("the findings are %q, and the ledger records %v", codes(tt.b), recorded)
			}
		})
	}
}

func TestHowLongAReplicaHasReceivedNothing(t *testing.T) {
	var h topology.History
	for n, want := range []time.Duration{0, time.Second, 2 * time.Second, 0, time.Second} {
		received := []string{"0-1-100", "0-1-101"}[n/3]
		st := primary("a").replica("b", has(received, received)).inst("b").State
		if got := h.Note(st, noon.Add(time.Duration(n)*time.Second)).UnchangedFor.D(); got != want {
			t.Errorf("reading %d: %s, want %s", n, got, want)
		}
	}
}

func TestCommitsAreNotReleasedForAReplicaThatSkipsThem(t *testing.T) {
	for executed, want := range map[string]bool{"0-1-100": true, "0-1-5": false} {
		b := three().semiSync(1).change("a", func(st *topology.State) {
			st.Executed, st.SemiSync.Waiting, st.SemiSync.Stalled = gtid.MustParse(executed), 1, topology.Duration(time.Minute)
		})
		if got := failover.Stage(repair.Repairs(b.assessed())).String(); strings.Contains(got, "release") != want {
			t.Errorf("the primary has %s, and the repairs are %q", executed, got)
		}
	}
}
