package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

var toB = model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}

// regrouping returns a switchover from a to b that first moves c.
func regrouping() *scene.Builder {
	return scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Ask(toB).Begin()
}

func performStages(b *scene.Builder, n int) *scene.Builder {
	for range n {
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	return b
}

func firstStep(b *scene.Builder) model.Step { return plan.Remaining(b.Assessed())[0][0] }

// The move deletes the relay log of a replica. So before it, the replica and the target must have
// applied everything that the replica has acknowledged.
func TestAReplicaIsMovedOnlyAfterBothHaveItsTransactions(t *testing.T) {
	for _, behind := range []string{"b", "c"} {
		b := performStages(regrouping(), 1).Change(behind, func(st *topology.State) {
			st.Executed = gtid.MustParse("0-1-99")
		})
		step := firstStep(b)
		if step.String() != "wait for "+behind+":3306 to catch up" || step.Until.String() != "0-1-100" || !step.Optional {
			t.Errorf("c:3306 received 0-1-100 and %s:3306 has executed 0-1-99: the next is %s until %s, optional %v", behind,
				step, step.Until, step.Optional)
		}
		performStages(b, 1)
		expectPlan(t, plan.Remaining(b.Assessed())[:2], "repoint c:3306 to b:3306", "pause writes to a:3306")
	}
}

// The old primary keeps as many replicas as its commits wait for, by the policy and by its own
// setting. Only replicas that can follow the target immediately are moved.
func TestWhichReplicasAreMovedFirst(t *testing.T) {
	four := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").Replica("d").Replica("e") }
	tests := []struct {
		name string
		b    *scene.Builder
		want []topology.Addr
	}{
		{"one of two replicas moves", scene.Primary("a").Replica("b").Replica("c").SemiSync(1),
			[]topology.Addr{scene.At("c")}},
		{"two of four replicas move", four().OnMySQL().SemiSync(2), []topology.Addr{scene.At("c"), scene.At("d")}},
		{"the primary waits for two", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitCount = 2 }), nil},
		{"fewer replicas are connected than exist", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 1 }), nil},
		{"one connected before semi-sync was on", four().SemiSync(1).ChangeSemiSync("c", func(s *topology.SemiSync) {
			s.ReplicaActive = false
		}), []topology.Addr{scene.At("d")}},
		{"one is stopped", four().SemiSync(1).Change("c", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo }),
			[]topology.Addr{scene.At("d")}},
		{"one has a stopped SQL thread", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Sources[0].SQL = topology.ThreadNo
		}), []topology.Addr{scene.At("d")}},
		{"one has errant transactions", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Executed = gtid.MustParse("0-1-100,1-3-5")
		}), []topology.Addr{scene.At("d")}},
		{"one is older than the target, which is newer than the primary", four().SemiSync(1).
			Change("b", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).
			Change("d", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).Change("e", func(st *topology.State) {
			st.Version = "11.4.2-MariaDB"
		}), []topology.Addr{scene.At("d")}},
		{"one lags", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Sources[0].Lag = new(topology.Duration(time.Hour))
		}), []topology.Addr{scene.At("d")}},
		{"one lags, but less than the regrouping may take", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Sources[0].Lag = new(topology.Duration(3 * time.Second))
		}), []topology.Addr{scene.At("c")}},
		{"one is delayed", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Sources[0].Delay = topology.Duration(time.Hour)
		}), []topology.Addr{scene.At("d")}},
		{"one acknowledges nothing", four().SemiSync(1).ChangeSemiSync("c", func(s *topology.SemiSync) {
			s.ReplicaEnabled = false
		}), []topology.Addr{scene.At("d")}},
		{"one is in downtime", four().SemiSync(1).Downtime("c"), []topology.Addr{scene.At("d")}},
		{"one has a second source", four().SemiSync(1).Change("c", func(st *topology.State) {
			st.Sources = append(st.Sources, topology.Source{Channel: "other", Addr: scene.At("x")})
		}), []topology.Addr{scene.At("d")}},
		{"none can be moved", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Downtime("c"), nil},
		{"the timeout of the switchover is short", four().SemiSync(1).Policy(func(p *policy.Policy) {
			p.Switchover.Timeout = policy.Duration(3 * time.Second)
		}), nil},
		{"async", scene.Primary("a").Replica("b").Replica("c"), nil},
		{"by position", scene.Primary("a").Replica("b", scene.AtPosition(100, 100)).Replica("c", scene.AtPosition(100, 100)).
			ByPosition().SemiSync(1), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.Ask(toB)
			if d := decision.Decide(tt.b.Assessed()); d.Intent == nil ||
				!slices.Equal(d.Intent.Regroup, tt.want) {
				t.Errorf("%s: %+v; want %v moved", d.Message, d.Intent, tt.want)
			}
		})
	}
}

// No server is promoted before writes are paused. If the primary dies before that, the plan first
// fences it at the proxies.
func TestThePrimaryDiesWhileReplicasAreMoved(t *testing.T) {
	for name, stages := range map[string]int{"at once": 0, "one has stopped": 1, "one was moved": 2} {
		t.Run(name, func(t *testing.T) {
			b := performStages(regrouping(), stages).Kill("a")
			if got := firstStep(b).String(); got != "pause writes to a:3306" {
				t.Fatalf("the first stage is %s", got)
			}
			if performStages(b, 1); !strings.HasPrefix(plan.Remaining(b.Assessed())[0].String(), "proxies: writer paused") {
				t.Fatalf("then %s", plan.Remaining(b.Assessed())[0])
			}
			interruptSteps(t, b)
			if w := b.Case.Snapshot.Route.Writer; w != scene.At("b") {
				t.Errorf("the writer is %s", w)
			}
		})
	}
}

// If another server replaces the target, the moved replicas must be moved again. Otherwise they
// could not acknowledge writes of the new primary.
func TestMovedReplicasFollowTheFinalTarget(t *testing.T) {
	more := func() *scene.Builder {
		b := performStages(scene.Primary("a").Replica("b").Replica("c").Replica("d").Replica("e").OnMySQL().SemiSync(2).
			Ask(toB).Begin(), 3).Kill("a")
		return b.Change("e", func(st *topology.State) { st.Sources[0].Received = gtid.MustParse("0-1-101") })
	}
	b := more()
	interruptSteps(t, b)
	if w := b.Case.Snapshot.Route.Writer; w != scene.At("e") {
		t.Fatalf("the writer is %s, and e:3306 received the most", w)
	}
	for _, name := range []string{"b", "c", "d"} {
		if source := b.Case.Snapshot.SourceOf(scene.At(name)); source != scene.At("e") {
			t.Errorf("%s:3306 replicates from %s", name, source)
		}
	}

	b = more()
	b.Case.Snapshot.Route.Writer, b.Case.Intent.To = scene.At("e"), scene.At("e")
	scene.EndRecovery(&b.Case, &model.Recovery{Intent: *b.Case.Intent, Outcome: model.Succeeded, To: scene.At("e"),
		MissingReplicas: []topology.Addr{scene.At("c")}})
	b.Case.Intent = nil
	if f := b.Assessed(); !f.LeftBehind(scene.At("c"), scene.At("b")) {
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
		b    *scene.Builder
		why  string
		want []string
	}{
		{"the target dies", performStages(regrouping(), 2).Kill("b"), "a:3306 has too few semi-sync replicas left", back},
		{"the target stops receiving", performStages(regrouping(), 2).Change("b", func(st *topology.State) {
			st.Sources[0].IO = topology.ThreadNo
		}),
			"too few semi-sync replicas left", []string{"repoint b:3306 to a:3306, repoint c:3306 to a:3306",
				"roll back to a:3306"}},
		{"someone opens the target", performStages(regrouping(), 1).Change("b", func(st *topology.State) {
			st.Sources, st.ReadOnly = nil, false
		}),
			"b:3306 is writable, but it is not the primary", append([]string{"set b:3306 read-only"},
				"repoint c:3306 to a:3306", "roll back to a:3306, repoint b:3306 to a:3306")},
		{"the target falls behind", performStages(regrouping(), 2).Change("b", func(st *topology.State) {
			st.Sources[0].Lag = new(topology.Duration(time.Hour))
		}).Pass(half),
			"b:3306 needs about 1h0m0s to catch up, which exceeds", back},
		{"the old primary is unavailable", makeUnclear(performStages(regrouping(), 1), "a").Pass(half),
			"the current status of both a:3306 and b:3306", back},
		{"a replica has an errant transaction", makeUnclear(performStages(regrouping(), 1).
			Change("c", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-100,1-3-5") }), "a").Pass(half),
			"the current status of both a:3306 and b:3306", []string{"roll back to a:3306"}},
		{"a replica that was read later has more", performStages(regrouping(), 1).
			Change("c", func(st *topology.State) { st.Sources[0].Received = gtid.MustParse("0-1-101") }).Kill("b"),
			"too few semi-sync replicas left", back},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			plan := plan.Remaining(tt.b.Assessed())
			expectPlan(t, plan, tt.want...)
			for _, step := range slices.Concat(plan...) {
				if step.Kind == model.RollBack && !strings.Contains(step.Reason, tt.why) {
					t.Errorf("the reason is %q, want %q", step.Reason, tt.why)
				}
			}
		})
	}
}

// If a replica cannot be moved, the regrouping ends after half of the time. The replica is then
// moved during the promotion.
func TestReplicasThatWereNotMovedInTimeMoveDuringThePromotion(t *testing.T) {
	for name, b := range map[string]*scene.Builder{
		"it does not stop":                     regrouping(),
		"it has stopped, and is not reporting": makeUnclear(performStages(regrouping(), 1), "c"),
		"it cannot connect": performStages(regrouping(), 2).Change("c", func(st *topology.State) {
			st.Sources[0].IO, st.Sources[0].IOError = topology.ThreadConnecting, "access denied"
		}),
	} {
		t.Run(name, func(t *testing.T) {
			if step := firstStep(b); step.Kind == model.HoldWrites {
				t.Fatal("it is not waited for")
			}
			b.Pass(policy.Default().Switchover.Timeout.D() / 2)
			if step := firstStep(b); step.Kind != model.HoldWrites ||
				!strings.Contains(step.Reason, "could not repoint c:3306 to b:3306 in time") {
				t.Errorf("after half of the time the next is %s: %s", step, step.Reason)
			}
		})
	}
}

// The next leader finds the incomplete steps of a dead one: a moved replica whose replication did
// not start, and a replica that a delayed statement may still start.
func TestTheNextLeaderContinuesTheRegrouping(t *testing.T) {
	b := performStages(regrouping(), 2).Change("c", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo })
	if got := firstStep(b).String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("c:3306 was moved and did not start: the next is %s", got)
	}
	b = performStages(regrouping(), 1)
	b.Case.PendingStatements = []model.PendingStatement{{Server: scene.At("c")}}
	if got := firstStep(b).String(); got != "stop the IO thread on c:3306" {
		t.Errorf("c:3306 may yet be started: the next is %s", got)
	}
}

// Findings report replicas that an operator has stopped, but not those that the regrouping has
// stopped.
func TestMovedReplicasAreNotReportedAsStopped(t *testing.T) {
	b := performStages(regrouping(), 1)
	for _, f := range diagnosis.Analyze(b.Assessed()) {
		if f.Code == "ReplicationStopped" {
			t.Error(f.Message)
		}
	}
}

// makeUnclear makes a server unreadable. It does not count as dead.
func makeUnclear(b *scene.Builder, name string) *scene.Builder {
	b.Inst(name).Reach = topology.Unclear
	return b
}
