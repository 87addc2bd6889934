package decision

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func TestRepairsOfHeartbeats(t *testing.T) {
	slow, off := beats(30*time.Second), beats(0)
	oldPassword := func(names ...string) func(*failover.Case) {
		return func(c *failover.Case) {
			for _, name := range names {
				c.Records = c.Records.With(at(name), func(r *failover.Record) { r.HasOldPassword = true })
			}
		}
	}
	semi := func(b *build) *build { b.c.Policy.Durability = policy.SemiSync; return b }
	acks := with(func(st *topology.State) { st.SemiSync.ReplicaEnabled, st.SemiSync.ReplicaActive = true, true })
	source := with(func(st *topology.State) {
		st.ReadOnly = false
		st.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, Timeout: topology.Forever, WaitCount: 1,
			WaitPoint: "AFTER_SYNC", WaitsWithoutReplicas: true, Clients: 2}
	})
	mysql := with(func(st *topology.State) { st.Flavor = "mysql" })
	delayed := with(func(st *topology.State) { st.Sources[0].Delay = topology.Duration(time.Hour) })
	for _, tt := range []struct {
		name string
		b    *build
		want string
	}{
		{"long heartbeat periods are corrected, one replica at a time", primary("a").replica("b", slow).replica("c", slow), "repoint b:3306 to a:3306"},
		{"a missing heartbeat is corrected", primary("a").replica("b").replica("c", off), "repoint c:3306 to a:3306"},
		{"an unreadable heartbeat period is not corrected", primary("a").replica("b").replica("c", off, mysql), ""},
		{"a correct heartbeat period stays", primary("a").replica("b", beats(100*time.Millisecond)), ""},
		{"a difference below a millisecond is ignored", primary("a").replica("b", beats(500*time.Millisecond+400*time.Microsecond)), ""},
		{"the configured address of the source stays", primary("a", with(func(st *topology.State) { st.ReportedAs = at("a2") })).replica("b", slow, under("a2")), "repoint b:3306 to a2:3306"},
		{"the policy does not repair heartbeats", primary("a").replica("b", slow).repair(func(r *policy.Repair) { r.Heartbeat = false }), ""},
		{"not in downtime", primary("a").replica("b", slow).downtime("b"), ""},
		{"not while the primary is in doubt", primary("a").replica("b", slow).freeze("a", time.Second), ""},
		{"not while the replica lags", primary("a").replica("b", slow, lag(2*time.Second)), ""},
		{"not while the replica is stopped", primary("a").replica("b", slow, failedBy(-1, 0)), ""},
		{"not a replica of another replica", primary("a").replica("b").replica("c", under("b"), slow), ""},
		{"but that replica gets a new password", primary("a").replica("b").replica("c", under("b")).with(oldPassword("c")), "repoint c:3306 to b:3306"},
		{"after its source", primary("a").replica("b", lag(2*time.Second)).replica("c", under("b")).with(oldPassword("b", "c")), ""},
		{"a commit may need its acknowledgement", semi(primary("a", source).replica("b", slow, acks)), ""},
		{"no commit needs its acknowledgement", semi(primary("a", source).replica("b", slow, acks).replica("c", acks)), "repoint b:3306 to a:3306"},
		{"MariaDB would discard the relay log of a delayed replica", primary("a").replica("b", slow, delayed), ""},
		{"MySQL would not", primary("a").replica("b", slow, delayed, mysql), "repoint b:3306 to a:3306"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}
