package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

var toB = failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")}

// regrouping returns a switchover from a to b that first moves c.
func regrouping() *build {
	return primary("a").replica("b").replica("c").semiSync(1).ask(toB).begin()
}

func (b *build) stages(n int) *build {
	for range n {
		b.perform(plan.Remaining(b.assessed())[0])
	}
	return b
}

func (b *build) first() failover.Step { return plan.Remaining(b.assessed())[0][0] }

// The move deletes the relay log of a replica. So before it, the replica and the target must have
// applied everything that the replica has acknowledged.
func TestAReplicaIsMovedOnlyAfterBothHaveItsTransactions(t *testing.T) {
	for _, behind := range []string{"b", "c"} {
		b := regrouping().stages(1).change(behind, func(st *topology.State) { st.Executed = gtid.MustParse("0-1-99") })
		step := b.first()
		if step.String() != "wait for "+behind+":3306 to catch up" || step.Until.String() != "0-1-100" || !step.Optional {
			t.Errorf("c:3306 received 0-1-100 and %s:3306 has executed 0-1-99: the next is %s until %s, optional %v", behind,
				step, step.Until, step.Optional)
		}
		b.stages(1)
		expectPlan(t, plan.Remaining(b.assessed())[:2], "repoint c:3306 to b:3306", "pause writes to a:3306")
	}
}

// The old primary keeps as many replicas as its commits wait for, by the policy and by its own
// setting. Only replicas that can follow the target immediately are moved.
func TestWhichReplicasAreMovedFirst(t *testing.T) {
	four := func() *build { return primary("a").replica("b").replica("c").replica("d").replica("e") }
	tests := []struct {
		name string
		b    *build
		want []topology.Addr
	}{
		{"one of two replicas moves", primary("a").replica("b").replica("c").semiSync(1), []topology.Addr{at("c")}},
		{"two of four replicas move", four().onMySQL().semiSync(2), []topology.Addr{at("c"), at("d")}},
		{"the primary waits for two", primary("a").replica("b").replica("c").semiSync(1).semi("a", func(s *topology.SemiSync) { s.WaitCount = 2 }), nil},
		{"fewer replicas are connected than exist", primary("a").replica("b").replica("c").semiSync(1).semi("a", func(s *topology.SemiSync) { s.Clients = 1 }), nil},
		{"one connected before semi-sync was on", four().semiSync(1).semi("c", func(s *topology.SemiSync) { s.ReplicaActive = false }), []topology.Addr{at("d")}},
		{"one is stopped", four().semiSync(1).change("c", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo }), []topology.Addr{at("d")}},
		{"one has a stopped SQL thread", four().semiSync(1).change("c", func(st *topology.State) { st.Sources[0].SQL = topology.ThreadNo }), []topology.Addr{at("d")}},
		{"one has errant transactions", four().semiSync(1).change("c", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-100,1-3-5") }), []topology.Addr{at("d")}},
		{"one is older than the target, which is newer than the primary", four().semiSync(1).change("b", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).
			change("d", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).change("e", func(st *topology.State) {
			st.Version = "11.4.2-MariaDB"
		}), []topology.Addr{at("d")}},
		{"one lags", four().semiSync(1).change("c", func(st *topology.State) { st.Sources[0].Lag = ptr(topology.Duration(time.Hour)) }), []topology.Addr{at("d")}},
		{"one is delayed", four().semiSync(1).change("c", func(st *topology.State) { st.Sources[0].Delay = topology.Duration(time.Hour) }), []topology.Addr{at("d")}},
		{"one acknowledges nothing", four().semiSync(1).semi("c", func(s *topology.SemiSync) { s.ReplicaEnabled = false }), []topology.Addr{at("d")}},
		{"one is in downtime", four().semiSync(1).downtime("c"), []topology.Addr{at("d")}},
		{"one has a second source", four().semiSync(1).change("c", func(st *topology.State) {
			st.Sources = append(st.Sources, topology.Source{Channel: "other", Addr: at("x")})
		}), []topology.Addr{at("d")}},
		{"none can be moved", primary("a").replica("b").replica("c").semiSync(1).downtime("c"), nil},
		{"the timeout of the switchover is short", four().semiSync(1).policy(func(p *policy.Policy) { p.Switchover.Timeout = policy.Duration(3 * time.Second) }), nil},
		{"async", primary("a").replica("b").replica("c"), nil},
		{"by position", primary("a").replica("b", stands(100, 100)).replica("c", stands(100, 100)).byPosition().semiSync(1), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.ask(toB)
			if d := Decide(tt.b.assessed(), diagnosis.Analyze(tt.b.assessed())); d.Intent == nil ||
				!slices.Equal(d.Intent.Regroup, tt.want) {
				t.Errorf("%s: %+v; want %v moved", d.Message, d.Intent, tt.want)
			}
		})
	}
}

// No instance is promoted before writes are paused. If the primary dies before that, the plan first
// fences it at the proxies.
func TestThePrimaryDiesWhileReplicasAreMoved(t *testing.T) {
	for name, stages := range map[string]int{"at once": 0, "one has stopped": 1, "one was moved": 2} {
		t.Run(name, func(t *testing.T) {
			b := regrouping().stages(stages).kill("a")
			if got := b.first().String(); got != "pause writes to a:3306" {
				t.Fatalf("the first stage is %s", got)
			}
			if b.stages(1); !strings.HasPrefix(plan.Remaining(b.assessed())[0].String(), "proxies: writer paused") {
				t.Fatalf("then %s", plan.Remaining(b.assessed())[0])
			}
			interruptSteps(t, b)
			if w := b.c.Snapshot.Route.Writer; w != at("b") {
				t.Errorf("the writer is %s", w)
			}
		})
	}
}

// If another instance replaces the target, the moved replicas must be moved again. Otherwise they
// could not acknowledge writes of the new primary.
func TestMovedReplicasFollowTheFinalTarget(t *testing.T) {
	more := func() *build {
		b := primary("a").replica("b").replica("c").replica("d").replica("e").onMySQL().semiSync(2).ask(toB).begin().
			stages(3).kill("a")
		return b.change("e", func(st *topology.State) { st.Sources[0].Received = gtid.MustParse("0-1-101") })
	}
	b := more()
	interruptSteps(t, b)
	if w := b.c.Snapshot.Route.Writer; w != at("e") {
		t.Fatalf("the writer is %s, and e:3306 received the most", w)
	}
	for _, name := range []string{"b", "c", "d"} {
		if source := b.c.Snapshot.SourceOf(at(name)); source != at("e") {
			t.Errorf("%s:3306 replicates from %s", name, source)
		}
	}

	b = more()
	b.c.Snapshot.Route.Writer, b.c.Intent.To = at("e"), at("e")
	endRecovery(&b.c, &failover.Recovery{Intent: *b.c.Intent, Outcome: failover.Succeeded, To: at("e"),
		MissingReplicas: []topology.Addr{at("c")}})
	b.c.Intent = nil
	if f := b.assessed(); !f.LeftBehind(at("c"), at("b")) {
		t.Error("one that the recovery left under its first target is taken for somebody's intention")
	}
}

// If the switchover becomes impossible during the regrouping, clients notice nothing. Stopped and
// moved replicas must receive from the old primary again before the recovery ends.
func TestTheRegroupingCanFail(t *testing.T) {
	half := policy.Default().Switchover.Timeout.D() / 2
	back := []string{"repoint c:3306 to a:3306", "roll back to a:3306"}
	tests := []struct {
		name string
		b    *build
		why  string
		want []string
	}{
		{"the target dies", regrouping().stages(2).kill("b"), "a:3306 has too few semi-sync replicas left", back},
		{"the target stops receiving", regrouping().stages(2).change("b", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo }),
			"too few semi-sync replicas left", []string{"repoint b:3306 to a:3306, repoint c:3306 to a:3306", "roll back to a:3306"}},
		{"someone opens the target", regrouping().stages(1).change("b", func(st *topology.State) { st.Sources, st.ReadOnly = nil, false }),
			"b:3306 is writable, but it is not the primary", append([]string{"set b:3306 read-only"},
				"repoint c:3306 to a:3306", "roll back to a:3306, repoint b:3306 to a:3306")},
		{"the target falls behind", regrouping().stages(2).change("b", func(st *topology.State) { st.Sources[0].Lag = ptr(topology.Duration(time.Hour)) }).pass(half),
			"b:3306 is lagging by 1h0m0s, which exceeds", back},
		{"the old primary is unavailable", regrouping().stages(1).unclear("a").pass(half), "the current status of both a:3306 and b:3306", back},
		{"a replica has an errant transaction", regrouping().stages(1).change("c", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-100,1-3-5") }).unclear("a").pass(half),
			"the current status of both a:3306 and b:3306", []string{"roll back to a:3306"}},
		{"a replica that was read later has more", regrouping().stages(1).change("c", func(st *topology.State) { st.Sources[0].Received = gtid.MustParse("0-1-101") }).kill("b"),
			"too few semi-sync replicas left", back},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			plan := plan.Remaining(tt.b.assessed())
			expectPlan(t, plan, tt.want...)
			for _, step := range slices.Concat(plan...) {
				if step.Act == failover.RollBack && !strings.Contains(step.Reason, tt.why) {
					t.Errorf("the reason is %q, want %q", step.Reason, tt.why)
				}
			}
		})
	}
}

// If a replica cannot be moved, the regrouping ends after half of the time. The replica is then
// moved during the promotion.
func TestReplicasThatWereNotMovedInTimeMoveDuringThePromotion(t *testing.T) {
	for name, b := range map[string]*build{
		"it does not stop":                     regrouping(),
		"it has stopped, and is not reporting": regrouping().stages(1).unclear("c"),
		"it cannot connect": regrouping().stages(2).change("c", func(st *topology.State) {
			st.Sources[0].IO, st.Sources[0].IOError = topology.ThreadConnecting, "access denied"
		}),
	} {
		t.Run(name, func(t *testing.T) {
			if step := b.first(); step.Act == failover.HoldWrites {
				t.Fatal("it is not waited for")
			}
			b.pass(policy.Default().Switchover.Timeout.D() / 2)
			if step := b.first(); step.Act != failover.HoldWrites ||
				!strings.Contains(step.Reason, "could not repoint c:3306 to b:3306 in time") {
				t.Errorf("after half of the time the next is %s: %s", step, step.Reason)
			}
		})
	}
}

// The next leader finds the incomplete steps of a dead one: a moved replica whose replication did
// not start, and a replica that a delayed statement may still start.
func TestTheNextLeaderContinuesTheRegrouping(t *testing.T) {
	b := regrouping().stages(2).change("c", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo })
	if got := b.first().String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("c:3306 was moved and did not start: the next is %s", got)
	}
	b = regrouping().stages(1)
	b.c.PendingStatements = []failover.PendingStatement{{Instance: at("c")}}
	if got := b.first().String(); got != "stop the IO thread on c:3306" {
		t.Errorf("c:3306 may yet be started: the next is %s", got)
	}
}

// Findings report replicas that an operator has stopped, but not those that the regrouping has
// stopped.
func TestMovedReplicasAreNotReportedAsStopped(t *testing.T) {
	b := regrouping().stages(1)
	for _, f := range diagnosis.Analyze(b.assessed()) {
		if f.Code == "ReplicationStopped" {
			t.Error(f.Message)
		}
	}
}

// unclear makes an instance unreadable. It does not count as dead.
func (b *build) unclear(name string) *build { b.inst(name).Reach = topology.Unclear; return b }
