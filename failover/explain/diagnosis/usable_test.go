package diagnosis_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestObstaclesForWritesAndLoginsAreFound(t *testing.T) {
	none, denied := &topology.LoginFailures{}, topology.Refusals{Count: 2, Cause: topology.CauseLoginRefused,
		First: scene.At("a"), Error: "denied"}
	byReplica := &topology.LoginFailures{Servers: topology.Refusals{Count: 1, Cause: topology.CauseLoginRefused,
		First: scene.At("b")}}
	refused := &topology.LoginFailures{Servers: denied, Replication: denied}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"offline mode", scene.Primary("a", scene.Offline).Replica("b"), []string{"PrimaryBlocksWrites a"}},
		{"read-only transactions", scene.Primary("a", scene.TxReadOnly).Replica("b"), []string{"PrimaryBlocksWrites a"}},
		{"a lock", scene.Primary("a").Replica("b").Tested("a", model.ServerTest{Write: "a lock"}),
			[]string{"PrimaryBlocksWrites a"}},
		{"a lock that the promotion has ended", routedAfterTheTest(scene.Primary("a").Replica("b").
			Tested("a", model.ServerTest{Write: "a lock"})), nil},
		{"a lock on a replica", scene.Primary("a").Replica("b").Tested("b", model.ServerTest{Write: "a lock"}), nil},
		{"no free connection", scene.Primary("a", scene.NoFreeConnection).Replica("b"),
			[]string{"PrimaryTooManyConnections a"}},
		{"one sidecar's password is refused", scene.Primary("a").Replica("b").LogIns("s1", refused, "s2", none),
			[]string{"SidecarLogInRefused"}},
		{"the leader's", scene.Primary("a").Replica("b").LogIns("s2", none, "s1", refused).
			Tested("b", model.ServerTest{Login: "denied", Replication: "denied"}), []string{"SidecarLogInRefused"}},
		{"a new replica that one sidecar has tested", scene.Primary("a").Replica("b").LogIns("s1", byReplica, "s2", none),
			nil},
		{"a new replica that the leader has tested", scene.Primary("a").Replica("b").LogIns("s2", none, "s1", byReplica).
			Tested("b", model.ServerTest{Login: "denied"}), []string{"LogInRefused b"}},
		{"everybody's", scene.Primary("a").Replica("b").LogIns("s2", refused, "s1", refused).
			Tested("b", model.ServerTest{Login: "denied"}), []string{"LogInRefused b"}},
		{"a refused login", scene.Primary("a").Replica("b").Tested("b", model.ServerTest{Login: "password expired"}),
			[]string{"LogInRefused b"}},
		{"a refused replication account", scene.Primary("a").Replica("b").
			Tested("a", model.ServerTest{Replication: "access denied"}), []string{"ReplicationLogInRefused a"}},
		{"one that a replica refuses", scene.Primary("a").Replica("b").
			Tested("b", model.ServerTest{Replication: "access denied"}), []string{"ReplicationLogInRefused b"}},
	}
	for _, tt := range tests {
		if got := scene.Codes(tt.b); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func routedAfterTheTest(b *scene.Builder) *scene.Builder {
	b.Case.Snapshot.TakenAt = scene.Noon.Add(time.Second)
	b.Case.Snapshot.Route.At = scene.Noon.Add(time.Millisecond)
	return b
}

// A transaction keeps its locks while it waits for an acknowledgement.
func TestAWaitingCommitExplainsALock(t *testing.T) {
	for waiting, want := range []string{"a lock", "acknowledgement"} {
		b := scene.Primary("a").Replica("b").SemiSync(1).Tested("a", model.ServerTest{Write: "a lock"}).
			Change("a", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Waiting = 1-waiting, waiting })
		if got := diagnosis.ClientWrites(b.Assessed()).Cause; !strings.Contains(got, want) {
			t.Errorf("%d commits wait: %s", waiting, got)
		}
	}
}
