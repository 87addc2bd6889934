package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// halfDone contains the states that an interrupted act can leave on a server: one for each pair of
// statements. Acts that are not in the map change everything with one statement, or nothing.
var halfDone = map[model.StepKind][]func(*topology.State, model.Step){
	model.StopReceiving: {scene.StopBoth},
	model.ApplyRelayLog: {
		func(st *topology.State, _ model.Step) { st.Sources[0].IO = topology.ThreadNo },
		scene.StopBoth,
		// MariaDB applies the relay log of two stopped threads without GTID positioning
		func(st *topology.State, _ model.Step) {
			scene.StopBoth(st, model.Step{})
			st.Sources[0].GTID = false
		},
		func(st *topology.State, _ model.Step) {
			st.Sources[0].IO, st.Sources[0].SQL, st.Sources[0].GTID = topology.ThreadNo, topology.ThreadYes, false
			st.Executed = st.Received()
		},
	},
	model.CatchUp: {func(st *topology.State, _ model.Step) { st.Sources[0].SQL = topology.ThreadYes }},
	model.Repoint: {scene.StopBoth, func(st *topology.State, s model.Step) {
		st.Sources = []topology.Source{{Addr: s.Source, IO: topology.ThreadNo, SQL: topology.ThreadNo, GTID: true,
			NeverConnected: true, Received: st.Executed}}
	}},
	model.Promote: {scene.StopBoth, func(st *topology.State, _ model.Step) { st.Sources = nil },
		func(st *topology.State, s model.Step) {
			st.Sources = nil
			scene.SetSemiSync(st, s.SemiSync)
		}},
	model.StartReplica: {func(st *topology.State, _ model.Step) { st.Sources[0].SQL = topology.ThreadYes }},
	model.SetSemiSync:  {scene.StopBoth},
}

// The test interrupts each step of each kind of recovery in every possible way. The recovery must
// still have the same result.
func TestNoStepBlocksTheNextOne(t *testing.T) {
	behind := scene.Has("0-1-100", "0-1-95")
	stopped := func(b *scene.Builder) *scene.Builder {
		for n := range b.Case.Snapshot.Servers {
			scene.StopBoth(b.Case.Snapshot.Servers[n].State, model.Step{})
		}
		return b.Policy(func(p *policy.Policy) { p.Repair.Stopped = policy.StoppedStart })
	}
	planned := model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}
	cases := map[string]func() *scene.Builder{
		"a failover": func() *scene.Builder {
			return scene.Primary("a").Replica("b", behind).Replica("c", behind).Kill("a").Begin()
		},
		"a failover, one replica": func() *scene.Builder { return scene.Primary("a").Replica("b", behind).Kill("a").Begin() },
		"a failover of stopped replicas": func() *scene.Builder {
			return stopped(scene.Primary("a").Replica("b", behind).Replica("c", behind)).Kill("a").Begin()
		},
		"a failover of one stopped replica": func() *scene.Builder {
			return stopped(scene.Primary("a").Replica("b", behind)).Kill("a").Begin()
		},
		"a failover under semi-sync": func() *scene.Builder {
			return scene.Primary("a").Replica("b", behind).Replica("c", behind).SemiSync(1).Kill("a").Begin()
		},
		"stopped replicas under semi-sync": func() *scene.Builder {
			return stopped(scene.Primary("a").Replica("b", behind).Replica("c", behind)).SemiSync(1).Kill("a").Begin()
		},
		"a failover with a donor": func() *scene.Builder {
			return scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").
				Rule("c", policy.ServerRule{Promotion: policy.MustNot}).Kill("a").Begin()
		},
		"a forced failover to a delayed replica": func() *scene.Builder {
			return scene.Primary("a").Replica("b", behind, scene.Delay(time.Hour)).Kill("a").
				Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true}).Begin()
		},
		"a forced failover of a healthy primary": func() *scene.Builder {
			return scene.Primary("a").Replica("b").Replica("c").Ask(model.Request{ID: "r", Kind: model.KindFailover,
				Force: true}).Begin()
		},
		"a switchover": func() *scene.Builder {
			return scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c").Ask(planned).Begin()
		},
		"a switchover under semi-sync": func() *scene.Builder {
			return scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Ask(planned).Begin()
		},
	}
	for name, begin := range cases {
		t.Run(name, func(t *testing.T) {
			for n := range 40 {
				step, left := stepNumber(t, begin(), n)
				if !left {
					return
				}
				for k, half := range halfDone[step.Kind] {
					b := begin()
					step, _ := stepNumber(t, b, n)
					if i := b.Case.Snapshot.Server(step.Target); len(i.State.Sources) > 0 {
						half(i.State, step)
						i.ReadAt, i.Reach = b.Case.Snapshot.TakenAt, topology.Up
						b.Ends(t, scene.At("b"), fmt.Sprintf("%s was broken off (%d)", step, k+1))
					}
				}
			}
		})
	}
}

// stepNumber executes the first n steps of a recovery, and returns the next one.
func stepNumber(t *testing.T, b *scene.Builder, n int) (next model.Step, left bool) {
	t.Helper()
	for range n {
		stages := plan.Remaining(b.Assessed())
		if stages == nil {
			return next, false
		}
		b.Effect(stages[0][0])
	}
	stages := plan.Remaining(b.Assessed())
	if stages == nil {
		return next, false
	}
	return stages[0][0], true
}

func TestABlockedTargetIsReplaced(t *testing.T) {
	drain := model.Step{Kind: model.ApplyRelayLog, Target: scene.At("b")}
	begin := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-95")).Replica("c", opts...).
			Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Kill("a").Begin()
	}
	tried := func(b *scene.Builder, a string, since time.Duration) *scene.Builder {
		step := drain
		step.Target = scene.At(a)
		if b.Case.Attempts == nil {
			b.Effect(plan.Remaining(b.Assessed())[0][0]) // the proxies
		}
		b.Case.Attempts = append(b.Case.Attempts,
			model.Attempt{Step: step.Key(), Owner: model.OwnerRecovery, Count: 1,
				First: b.Case.Snapshot.TakenAt.Add(-since), Last: b.Case.Snapshot.TakenAt, Error: "it waits for a lock"})
		return b
	}
	behind := scene.Has("0-1-100", "0-1-95")
	for _, c := range []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"a failed step is tried again at first", tried(begin(), "b", time.Second), "apply the relay log on b:3306"},
		{"a candidate that is ready replaces it", tried(begin(), "b", 6*time.Second), "choose c:3306 as the new primary"},
		{"a candidate that must also apply transactions does not replace it", tried(begin(behind), "b", 6*time.Second),
			"apply the relay log on b:3306"},
		{"after lag.wait, a candidate that must also apply transactions replaces it", tried(begin(behind), "b", time.Minute),
			"choose c:3306 as the new primary"},
		{"a candidate that received less never replaces it", tried(begin(scene.Has("0-1-99", "0-1-99")), "b", time.Hour),
			"apply the relay log on b:3306"},
		{"a candidate that is also stuck does not replace it", tried(tried(begin(behind), "b", time.Minute), "c",
			time.Second), "apply the relay log on b:3306"},
	} {
		if got := plan.Remaining(assess.Of(&c.b.Case))[0].String(); got != c.want {
			t.Errorf("%s: the next step is %q, want %q", c.name, got, c.want)
		}
		if d := decision.Decide(assess.Of(&c.b.Case)); c.want == drain.String() &&
			!strings.Contains(d.Message, "it waits for a lock") {
			t.Errorf("%s: the status says %q", c.name, d.Message)
		}
	}
}

func TestWithAsyncANewPrimaryDoesNotWaitForMissingReplicas(t *testing.T) {
	waits := func(_ *scene.Builder, i *topology.Server) {
		i.State.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitCount: 1, Waiting: 1,
			Timeout: topology.Forever}
	}
	acknowledges := func(_ *scene.Builder, i *topology.Server) { i.State.SemiSync.ReplicaEnabled = true }
	for _, c := range []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"no replica acknowledges", scene.Primary("a").Replica("b", waits).Replica("c"), "off"},
		{"another replica acknowledges", scene.Primary("a").Replica("b", waits).Replica("c", acknowledges), "as it is"},
	} {
		c.b.Kill("a").Rule("b", policy.ServerRule{Promotion: policy.Must}).Begin()
		for _, stage := range plan.Remaining(assess.Of(&c.b.Case)) {
			for _, step := range stage {
				if step.Kind == model.Promote && step.SemiSync.String() != c.want {
					t.Errorf("%s: semi-sync of the new primary is %s, want %s", c.name, step.SemiSync, c.want)
				}
			}
		}
	}
	b := scene.Primary("a").Replica("b", waits)
	if found := diagnosis.Analyze(b.Assessed()); len(found) == 0 || found[0].Code != "ReplicaWaitsForAcknowledgement" {
		t.Errorf("found is %v", found)
	}
	b.SemiSync(1)
	waits(b, b.Inst("b"))
	scene.Source(b.Inst("b")).Lag = new(topology.Duration(time.Hour)) // its applier is blocked
	b.Inst("b").State.SemiSync.ReplicaEnabled, b.Inst("b").State.SemiSync.ReplicaActive = true, true
	if steps := repair.Repairs(b.Assessed()); len(steps) == 0 || steps[0].String() != "set semi-sync on b:3306 (replica)" {
		t.Errorf("the repairs are %v", steps)
	}
}
