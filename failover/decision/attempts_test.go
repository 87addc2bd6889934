package decision

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// halfDone contains the states that an interrupted act can leave on a server: one for each pair of
// statements. Acts that are not in the map change everything with one statement, or nothing.
var halfDone = map[failover.Act][]func(*topology.State, failover.Step){
	failover.StopReceiving: {stopBoth},
	failover.Drain: {
		func(st *topology.State, _ failover.Step) { st.Sources[0].IO = topology.ThreadNo },
		stopBoth,
		// MariaDB applies the relay log of two stopped threads without GTID positioning
		func(st *topology.State, _ failover.Step) {
			stopBoth(st, failover.Step{})
			st.Sources[0].GTID = false
		},
		func(st *topology.State, _ failover.Step) {
			st.Sources[0].IO, st.Sources[0].SQL, st.Sources[0].GTID = topology.ThreadNo, topology.ThreadYes, false
			st.Executed = st.Received()
		},
	},
	failover.CatchUp: {func(st *topology.State, _ failover.Step) { st.Sources[0].SQL = topology.ThreadYes }},
	failover.Repoint: {stopBoth, func(st *topology.State, s failover.Step) {
		st.Sources = []topology.Source{{Addr: s.Source, IO: topology.ThreadNo, SQL: topology.ThreadNo, GTID: true,
			NeverConnected: true, Received: st.Executed}}
	}},
	failover.Promote: {stopBoth, func(st *topology.State, _ failover.Step) { st.Sources = nil }, func(st *topology.State, s failover.Step) {
		st.Sources = nil
		setSemiSync(st, s.SemiSync)
	}},
	failover.StartReplica: {func(st *topology.State, _ failover.Step) { st.Sources[0].SQL = topology.ThreadYes }},
	failover.SetSemiSync:  {stopBoth},
}

func stopBoth(st *topology.State, _ failover.Step) {
	for n := range st.Sources {
		st.Sources[n].IO, st.Sources[n].SQL = topology.ThreadNo, topology.ThreadNo
	}
}

// The test interrupts each step of each kind of recovery in every possible way. The recovery must
// still have the same result.
func TestNoStepBlocksTheNextOne(t *testing.T) {
	behind := has("0-1-100", "0-1-95")
	stopped := func(b *build) *build {
		for n := range b.c.Snapshot.Instances {
			stopBoth(b.c.Snapshot.Instances[n].State, failover.Step{})
		}
		return b.policy(func(p *policy.Policy) { p.Repair.Stopped = policy.StoppedStart })
	}
	planned := failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")}
	cases := map[string]func() *build{
		"a failover":              func() *build { return primary("a").replica("b", behind).replica("c", behind).kill("a").begin() },
		"a failover, one replica": func() *build { return primary("a").replica("b", behind).kill("a").begin() },
		"a failover of stopped replicas": func() *build {
			return stopped(primary("a").replica("b", behind).replica("c", behind)).kill("a").begin()
		},
		"a failover of one stopped replica": func() *build { return stopped(primary("a").replica("b", behind)).kill("a").begin() },
		"a failover under semi-sync": func() *build {
			return primary("a").replica("b", behind).replica("c", behind).semiSync(1).kill("a").begin()
		},
		"stopped replicas under semi-sync": func() *build {
			return stopped(primary("a").replica("b", behind).replica("c", behind)).semiSync(1).kill("a").begin()
		},
		"a failover with a donor": func() *build {
			return primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c").
				rule("c", policy.ServerRule{Promotion: policy.MustNot}).kill("a").begin()
		},
		"a forced failover to a delayed replica": func() *build {
			return primary("a").replica("b", behind, delay(time.Hour)).kill("a").
				ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true}).begin()
		},
		"a forced failover of a healthy primary": func() *build {
			return primary("a").replica("b").replica("c").ask(failover.Request{ID: "r", Kind: failover.KindFailover,
				Force: true}).begin()
		},
		"a switchover": func() *build {
			return primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c").ask(planned).begin()
		},
		"a switchover under semi-sync": func() *build { return primary("a").replica("b").replica("c").semiSync(1).ask(planned).begin() },
	}
	for name, begin := range cases {
		t.Run(name, func(t *testing.T) {
			for n := range 40 {
				step, left := stepNumber(t, begin(), n)
				if !left {
					return
				}
				for k, half := range halfDone[step.Act] {
					b := begin()
					step, _ := stepNumber(t, b, n)
					if i := b.c.Snapshot.Instance(step.Target); len(i.State.Sources) > 0 {
						half(i.State, step)
						i.ReadAt, i.Reach = b.c.Snapshot.TakenAt, topology.Up
						b.ends(t, at("b"), fmt.Sprintf("%s was broken off (%d)", step, k+1))
					}
				}
			}
		})
	}
}

// stepNumber executes the first n steps of a recovery, and returns the next one.
func stepNumber(t *testing.T, b *build, n int) (next failover.Step, left bool) {
	t.Helper()
	for range n {
		stages := plan.Remaining(b.assessed())
		if stages == nil {
			return next, false
		}
		b.effect(stages[0][0])
	}
	stages := plan.Remaining(b.assessed())
	if stages == nil {
		return next, false
	}
	return stages[0][0], true
}

// ends continues the recovery to its end, and checks the new primary.
func (b *build) ends(t *testing.T, want topology.Addr, after string) {
	t.Helper()
	var done []string
	for range 40 {
		stages := plan.Remaining(b.assessed())
		if stages == nil {
			if b.c.Snapshot.Route.Writer != want {
				t.Errorf("after %s %s became the primary: %s", after, b.c.Snapshot.Route.Writer, strings.Join(done, "; "))
			}
			return
		}
		done = append(done, stages[0][0].String()+" ("+stages[0][0].Reason+")")
		b.effect(stages[0][0])
		b.oneWriter(t)
	}
	t.Errorf("after %s the recovery does not end:\n%s", after, indent(done[len(done)-3:]))
}

func TestABlockedTargetIsReplaced(t *testing.T) {
	drain := failover.Step{Act: failover.Drain, Target: at("b")}
	begin := func(opts ...option) *build {
		return primary("a").replica("b", has("0-1-100", "0-1-95")).replica("c", opts...).
			rule("b", policy.ServerRule{Promotion: policy.Prefer}).kill("a").begin()
	}
	tried := func(b *build, a string, since time.Duration) *build {
		step := drain
		step.Target = at(a)
		if b.c.StepAttempts == nil {
			b.effect(plan.Remaining(b.assessed())[0][0]) // the proxies
		}
		b.c.StepAttempts = append(b.c.StepAttempts,
			failover.RepairAttempt{Step: step.String(), Instance: step.Target, Count: 1,
				First: b.c.Snapshot.TakenAt.Add(-since), Last: b.c.Snapshot.TakenAt, Error: "it waits for a lock"})
		return b
	}
	behind := has("0-1-100", "0-1-95")
	for _, c := range []struct {
		name string
		b    *build
		want string
	}{
		{"a failed step is tried again at first", tried(begin(), "b", time.Second), "apply the relay log on b:3306"},
		{"a candidate that is ready replaces it", tried(begin(), "b", 6*time.Second), "choose c:3306 as the new primary"},
		{"a candidate that must also apply transactions does not replace it", tried(begin(behind), "b", 6*time.Second), "apply the relay log on b:3306"},
		{"after lag.wait, a candidate that must also apply transactions replaces it", tried(begin(behind), "b", time.Minute), "choose c:3306 as the new primary"},
		{"a candidate that received less never replaces it", tried(begin(has("0-1-99", "0-1-99")), "b", time.Hour), "apply the relay log on b:3306"},
		{"a candidate that is also stuck does not replace it", tried(tried(begin(behind), "b", time.Minute), "c", time.Second), "apply the relay log on b:3306"},
	} {
		if got := plan.Remaining(assess.Of(&c.b.c))[0].String(); got != c.want {
			t.Errorf("%s: the next step is %q, want %q", c.name, got, c.want)
		}
		if d := Decide(assess.Of(&c.b.c), nil); c.want == drain.String() &&
			!strings.Contains(d.Message, "it waits for a lock") {
			t.Errorf("%s: the status says %q", c.name, d.Message)
		}
	}
}

func TestWithAsyncANewPrimaryDoesNotWaitForMissingReplicas(t *testing.T) {
	waits := func(_ *build, i *topology.Instance) {
		i.State.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitCount: 1, Waiting: 1,
			Timeout: topology.Forever}
	}
	acknowledges := func(_ *build, i *topology.Instance) { i.State.SemiSync.ReplicaEnabled = true }
	for _, c := range []struct {
		name string
		b    *build
		want string
	}{
		{"no replica acknowledges", primary("a").replica("b", waits).replica("c"), "off"},
		{"another replica acknowledges", primary("a").replica("b", waits).replica("c", acknowledges), "as it is"},
	} {
		c.b.kill("a").rule("b", policy.ServerRule{Promotion: policy.Must}).begin()
		for _, stage := range plan.Remaining(assess.Of(&c.b.c)) {
			for _, step := range stage {
				if step.Act == failover.Promote && step.SemiSync.String() != c.want {
					t.Errorf("%s: semi-sync of the new primary is %s, want %s", c.name, step.SemiSync, c.want)
				}
			}
		}
	}
	b := primary("a").replica("b", waits)
	if found := diagnosis.Analyze(b.assessed()); len(found) == 0 || found[0].Code != "ReplicaWaitsForAcknowledgement" {
		t.Errorf("found is %v", found)
	}
	b.semiSync(1)
	waits(b, b.inst("b"))
	source(b.inst("b")).Lag = ptr(topology.Duration(time.Hour)) // its applier is blocked
	b.inst("b").State.SemiSync.ReplicaEnabled, b.inst("b").State.SemiSync.ReplicaActive = true, true
	if steps := repair.Repairs(b.assessed()); len(steps) == 0 || steps[0].String() != "set semi-sync on b:3306 (replica)" {
		t.Errorf("the repairs are %v", steps)
	}
}
