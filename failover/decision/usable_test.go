package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// test adds a new test result for an instance.
func (b *build) test(name string, found failover.ServerTest) *build {
	found.Instance, found.At = at(name), noon
	b.c.ServerTests = append(b.c.ServerTests, found)
	return b
}

var (
	offline  = with(func(st *topology.State) { st.OfflineMode = true })
	txs      = with(func(st *topology.State) { st.TxReadOnly = true })
	crowded  = with(func(st *topology.State) { st.Connections, st.MaxConnections = 100, 100 })
	excludes = with(func(st *topology.State) { st.BinlogFilters = "binlog_ignore_db=shop" })
)

func TestAnUnusableInstanceIsPromotedOnlyAsTheLastResort(t *testing.T) {
	two := func(opts ...option) *build { return primary("a").replica("b", opts...).replica("c") }
	one := func(opts ...option) *build { return primary("a").replica("b", opts...) }
	lock, expired, noFollower := failover.ServerTest{Write: "a lock"}, failover.ServerTest{Login: "password expired"},
		failover.ServerTest{Replication: "access denied"}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"offline mode", two(offline), []string{"c", "-b writes"}},
		{"read-only transactions", two(txs), []string{"c", "-b writes"}},
		{"no free connection", two(crowded), []string{"c", "-b writes"}},
		{"a lock", two().test("b", lock), []string{"c", "-b writes"}},
		{"a refused login", two().test("b", expired), []string{"c", "-b log_in"}},
		{"a refused replication account", two().test("b", noFollower), []string{"c", "-b replication_account"}},
		{"nobody else: a refused replication account", one().test("b", noFollower), []string{"b"}},
		{"an old lock", two().test("b", lock).change("a", func(*topology.State) {}).aged(2 * time.Minute), []string{"b", "c"}},
		{"nobody else: offline mode", one(offline), []string{"b"}},
		{"nobody else: a lock", one().test("b", lock), []string{"b"}},
		{"nobody else: a refused login", one().test("b", expired), []string{"b"}},
		{"both are blocked: the one that received more goes first", two(offline, has("0-1-90", "0-1-90")).test("c", lock), []string{"c", "b"}},
		{"filters of the binary log", two(excludes), []string{"c", "-b binlog_filters"}},
		{"filters that the primary has too", primary("a", excludes).replica("b", excludes).replica("c", excludes), []string{"b", "c"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

// aged makes all test results older.
func (b *build) aged(d time.Duration) *build {
	for i := range b.c.ServerTests {
		b.c.ServerTests[i].At = noon.Add(-d)
	}
	return b
}

func TestASwitchoverChecksWhatItWillNeed(t *testing.T) {
	ask := failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}
	force := ask
	force.Force = true
	foreign := with(func(st *topology.State) {
		st.Sources = []topology.Source{{Addr: "elsewhere:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true}}
	})
	three := func(opts ...option) *build { return primary("a").replica("b", opts...).replica("c") }
	tests := []struct {
		name  string
		b     *build
		unmet string
		begun bool
	}{
		{"all is well", three().test("a", failover.ServerTest{}).test("b", failover.ServerTest{}).ask(ask), "", true},
		{"the target is offline", three(offline).ask(ask), "writes", false},
		{"the target is offline, and force", three(offline).ask(force), "writes", true},
		{"the target is locked", three().test("b", failover.ServerTest{Write: "a lock"}).ask(ask), "writes", false},
		{"nobody can log in to the target", three().test("b", failover.ServerTest{Login: "password expired"}).ask(force), "writes", false},
		{"the replication account is refused", three().test("a", failover.ServerTest{Replication: "access denied"}).ask(ask), "replication account", false},
		{"the target rejects the replication account", three().test("b", failover.ServerTest{Replication: "access denied"}).ask(ask), "writes", false},
		{"the login cannot be tested from here", three().test("a", failover.ServerTest{Untested: "access denied"}).ask(ask), "", true},
		{"the primary replicates from an unknown server", primary("a", foreign).replica("b").ask(ask), "sources of the primary", false},
		{"the target's log is filtered", three(excludes).ask(ask), "binary log", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := decide(tt.b)
			var unmet []string
			for _, c := range d.Checks {
				if !c.OK {
					unmet = append(unmet, c.Name)
				}
			}
			if strings.Join(unmet, ",") != tt.unmet || (d.Intent != nil) != tt.begun {
				t.Errorf("%s\nunmet %q, want %q; begun %v", d.Message, unmet, tt.unmet, d.Intent != nil)
			}
		})
	}
}

func TestObstaclesForWritesAndLoginsAreFound(t *testing.T) {
	none, denied := &topology.LoginFailures{}, topology.Refusals{Count: 2, First: at("a"), Error: "denied"}
	byReplica := &topology.LoginFailures{Servers: topology.Refusals{Count: 1, First: at("b")}}
	refused := &topology.LoginFailures{Servers: denied, Replication: denied}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"offline mode", primary("a", offline).replica("b"), []string{"PrimaryBlocksWrites a"}},
		{"read-only transactions", primary("a", txs).replica("b"), []string{"PrimaryBlocksWrites a"}},
		{"a lock", primary("a").replica("b").test("a", failover.ServerTest{Write: "a lock"}), []string{"PrimaryBlocksWrites a"}},
		{"a lock that the promotion has ended", primary("a").replica("b").test("a", failover.ServerTest{Write: "a lock"}).routedAfterTheTest(), nil},
		{"a lock on a replica", primary("a").replica("b").test("b", failover.ServerTest{Write: "a lock"}), nil},
		{"no free connection", primary("a", crowded).replica("b"), []string{"PrimaryTooManyConnections a"}},
		{"one sidecar's password is refused", primary("a").replica("b").logIns("s1", refused, "s2", none), []string{"SidecarLogInRefused"}},
		{"the leader's", primary("a").replica("b").logIns("s2", none, "s1", refused).test("b", failover.ServerTest{Login: "denied", Replication: "denied"}), []string{"SidecarLogInRefused"}},
		{"a new replica that one sidecar has tested", primary("a").replica("b").logIns("s1", byReplica, "s2", none), nil},
		{"a new replica that the leader has tested", primary("a").replica("b").logIns("s2", none, "s1", byReplica).test("b", failover.ServerTest{Login: "denied"}), []string{"LogInRefused b"}},
		{"everybody's", primary("a").replica("b").logIns("s2", refused, "s1", refused).test("b", failover.ServerTest{Login: "denied"}), []string{"LogInRefused b"}},
		{"a refused login", primary("a").replica("b").test("b", failover.ServerTest{Login: "password expired"}), []string{"LogInRefused b"}},
		{"a refused replication account", primary("a").replica("b").test("a", failover.ServerTest{Replication: "access denied"}), []string{"ReplicationLogInRefused a"}},
		{"one that a replica refuses", primary("a").replica("b").test("b", failover.ServerTest{Replication: "access denied"}), []string{"ReplicationLogInRefused b"}},
	}
	for _, tt := range tests {
		if got := codes(tt.b); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func (b *build) routedAfterTheTest() *build {
	b.c.Snapshot.TakenAt = noon.Add(time.Second)
	b.c.Snapshot.Route.At = noon.Add(time.Millisecond)
	return b
}

func TestAnotherReplicaIsPromotedAfterAFailedPromotion(t *testing.T) {
	failed := func(b *build) *build {
		b.c.RepairAttempts = []failover.RepairAttempt{{Step: "promote b:3306", Instance: at("b"), Count: 1,
			First: noon.Add(time.Second),
			Last:  noon.Add(time.Second), Error: "a lock"}}
		b.c.Snapshot.TakenAt = noon.Add(2 * time.Second)
		return b
	}
	expectPlan(t, plan.Remaining(assess.Of(&failed(primary("a").replica("b").replica("c").kill("a").begin()).c))[:2],
		"proxies: writer fenced", "choose c:3306 as the new primary")
	plan := plan.Remaining(assess.Of(&failed(primary("a").replica("b").kill("a").begin()).c))
	if !strings.Contains(stagesOf(plan), "promote b:3306") {
		t.Errorf("nobody else is there, and the plan is %s", stagesOf(plan))
	}
}

func stagesOf(plan []failover.Stage) string {
	var words []string
	for _, s := range plan {
		words = append(words, s.String())
	}
	return strings.Join(words, "; ")
}

func TestAReplicaInOfflineModeServesNoReads(t *testing.T) {
	b := primary("a").replica("b", offline).replica("c")
	b.c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b")}, {Addr: at("c")}}
	if readers := routing.ReadersOf(b.assessed()); len(readers) != 1 || readers[0].Addr != at("c") {
		t.Errorf("readers: %v", readers)
	}
}

func TestTheNewPrimaryGetsTheEventsOfTheOldOne(t *testing.T) {
	b := primary("a", with(func(st *topology.State) {
		st.Events = &topology.Events{Idle: []string{"shop.old"}}
	})).replica("b").kill("a").begin()
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, step := range stage {
			if step.Act == failover.Promote && (step.Events == nil || len(step.Events.Idle) != 1) {
				t.Errorf("%s: %+v", step, step.Events)
			}
		}
	}
}

// Remora ends a backup only if no other instance can be promoted, and never in a switchover.
func TestOnlyARepeatedPromotionEndsABackup(t *testing.T) {
	for _, tt := range []struct {
		name string
		b    *build
		want bool
	}{
		{"the first attempt", primary("a").replica("b").kill("a").begin(), false},
		{"the next one", primary("a").replica("b").kill("a").begin().refusedPromotion(), true},
		{"one of an earlier recovery", primary("a").replica("b").kill("a").refusedPromotion().begin(), false},
	} {
		tt.b.acknowledge()
		for _, stage := range plan.Remaining(tt.b.assessed()) {
			for _, step := range stage {
				if step.Act == failover.Promote && step.BlocksWrites != tt.want {
					t.Errorf("%s: %t", tt.name, step.BlocksWrites)
				}
			}
		}
	}
}

func (b *build) refusedPromotion() *build {
	at := noon.Add(-time.Second)
	if b.c.Intent != nil {
		at = b.c.Intent.At.Add(time.Millisecond)
	}
	b.c.RepairAttempts = []failover.RepairAttempt{{Step: "promote b:3306", Instance: "b:3306", Count: 1, First: at,
		Last:  at,
		Error: "locked for backup"}}
	return b
}

// A transaction keeps its locks while it waits for an acknowledgement.
func TestAWaitingCommitExplainsALock(t *testing.T) {
	for waiting, want := range []string{"a lock", "acknowledgement"} {
		b := primary("a").replica("b").semiSync(1).test("a", failover.ServerTest{Write: "a lock"}).
			change("a", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Waiting = 1-waiting, waiting })
		if got := diagnosis.ClientWrites(b.assessed()).Cause; !strings.Contains(got, want) {
			t.Errorf("%d commits wait: %s", waiting, got)
		}
	}
}
