package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func TestEveryEffectOfAnActHasARule(t *testing.T) {
	c := three().assessed()
	for act, info := range failover.Acts() {
		step, _ := guard.Check(c, failover.Step{Act: act, Target: at("b"), Source: at("a")}, guard.Consent{})
		for _, e := range step.Effects {
			if !slices.Contains(info.Effects, e.Kind) {
				t.Errorf("%s has the undeclared effect %s", act, e.Kind)
			}
		}
		if _, starts := step.Starts(); starts && len(info.Effects) == 0 {
			t.Errorf("%s starts replication, but declares no effect", act)
		}
	}
}

// stepsOn plays a recovery to its end, and returns the steps on one server.
func stepsOn(t *testing.T, b *build, name string) (steps []failover.Step) {
	t.Helper()
	for range 20 {
		stage := plan.Remaining(b.assessed())[0]
		for _, step := range stage {
			if !step.Limits.IsChecked {
				t.Errorf("the guard has not allowed %s", step)
			}
			if step.Act == failover.Conclude {
				return steps
			}
			if step.Target == at(name) {
				steps = append(steps, step)
			}
		}
		b.perform(stage)
	}
	t.Fatal("the recovery does not end")
	return nil
}

func TestARecoveryLeavesWhatAPersonHasStopped(t *testing.T) {
	const yes, no = topology.ThreadYes, topology.ThreadNo
	until := func(_ *build, i *topology.Instance) { source(i).HasUntil = true }
	for name, tt := range map[string]struct {
		c        option
		isNeeded bool // commits need c
		isMoved  bool
	}{
		"both threads":                      {threads(no, no), false, false},
		"both threads, and commits need it": {threads(no, no), true, true},
		"the applier":                       {threads(yes, no), false, true},
		"an UNTIL condition":                {until, false, false},
		"UNTIL, and commits need it":        {until, true, true},
	} {
		for _, isMySQL := range []bool{false, true} {
			b := primary("a").replica("b").replica("c", tt.c)
			if !tt.isNeeded {
				b.replica("d")
			}
			if b.semiSync(1); isMySQL {
				b.onMySQL()
			}
			isMoved := false
			for _, step := range stepsOn(t, b.rule("b", policy.ServerRule{Promotion: policy.Prefer}).kill("a").begin(), "c") {
				if isMoved = isMoved || step.Act == failover.Repoint; !step.Limits.KeepsApplier {
					t.Errorf("%s: %s may start the applier", name, step)
				}
			}
			if isMoved != tt.isMoved {
				t.Errorf("%s (MySQL: %t): c is moved: %t", name, isMySQL, isMoved)
			}
		}
	}
}

// Otherwise it would fetch the lost transactions of the old primary when a person starts it.
func TestAStoppedReplicaGetsTheNewSourceAndStaysStopped(t *testing.T) {
	for _, applier := range []topology.Thread{topology.ThreadYes, topology.ThreadNo} {
		b := primary("a").replica("b").replica("c", threads(topology.ThreadNo, applier)).kill("a").begin()
		stepsOn(t, b, "c")
		b.perform(plan.Remaining(b.assessed())[0])
		steps := xslices.Filter(repair.Repairs(b.assessed()), func(s failover.Step) bool { return s.Target == at("c") })
		if len(steps) != 1 || steps[0].Source != at("b") || !steps[0].Limits.KeepsReceiver ||
			steps[0].Limits.KeepsApplier != (applier == topology.ThreadNo) {
			t.Errorf("with the applier %s: %+v", applier, steps)
		}
	}
}

func TestOnlyAnOperatorPromotesAReplicaWithAStoppedApplier(t *testing.T) {
	b := primary("a").replica("b", has("0-1-90", "0-1-90")).
		replica("c", has("0-1-100", "0-1-90"), threads(topology.ThreadYes, topology.ThreadNo)).semiSync(1).kill("a")
	d := Examine(b.assessed()).Decision
	if d.Intent != nil || d.Refusals[0].Command != "remora failover main --to c:3306" {
		t.Fatalf("%+v", d)
	}
	v := Examine(b.ask(failover.Request{ID: "r", Kind: failover.KindFailover, To: at("c")}).assessed())
	if !strings.Contains(fmt.Sprint(effectsOf(v.Plan)), "starts the SQL thread on c:3306") {
		t.Errorf("%s: the effects are %v", v.Decision.Message, effectsOf(v.Plan))
	}
}

func effectsOf(stages []failover.Stage) (list []failover.Effect) {
	for _, step := range slices.Concat(stages...) {
		list = append(list, step.Effects...)
	}
	return list
}

func TestAServerThatStartsWithoutReplicationIsNotStoppedByAPerson(t *testing.T) {
	b := primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo))
	b.inst("b").State.Boot = "second"
	b.ledger(at("b"), func(r *failover.Record) { r.Run = "first" })
	for range 2 { // also after the ledger knows the new run
		if held := b.assessed().Record(at("b")).Held; held.Any() {
			t.Fatalf("%+v", held)
		}
		b.c.Records = recordsAfter(&b.c)
	}
}

func TestAFailoverKeepsTheLastCopyInARelayLog(t *testing.T) {
	for name, cause := range map[string]option{"delayed": delay(time.Hour), "SQL error": sqlError("Duplicate entry"),
		"lagging": lag(time.Hour), "stopped": threads(topology.ThreadYes, topology.ThreadNo)} {
		b := primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c", has("0-1-100", "0-1-50"), cause).kill("a")
		b.begin().pass(b.c.Policy.Lag.Max.D()+time.Second).until(t, failover.CommitRoute)
		if next := plan.Remaining(b.assessed())[0]; strings.Contains(next.String(), "repoint c:3306") {
			t.Errorf("%s: the plan deletes the relay log", name)
		}
		if _, no := guard.Check(b.assessed(), failover.Step{Act: failover.Repoint, Target: at("c"), Source: at("b")},
			guard.Consent{Settings: true}); no == nil || no.Rule != "last_copy" {
			t.Errorf("%s: the guard says %v", name, no)
		}
	}
}

func TestOwnSemiSyncIsRestoredWhenAReplicaAcknowledges(t *testing.T) {
	b := three().semiSync(1).policy(func(p *policy.Policy) { p.Durability = policy.Async }).kill("a", "c").begin()
	stepsOn(t, b, "b")
	b.conclude("")
	b.pass(time.Second)
	if v := Examine(b.assessed()); b.inst("b").State.SemiSync.SourceEnabled ||
		!strings.Contains(fmt.Sprint(v.Findings), "SettingNotRestored") || len(v.Repairs) > 0 {
		t.Fatalf("without a replica: %v, repairs: %v", v.Findings, v.Repairs)
	}
	b.replica("d", under("b"), with(func(st *topology.State) {
		st.SemiSync.ReplicaEnabled, st.SemiSync.ReplicaActive = true, true
	}))
	if steps := repair.Repairs(b.assessed()); failover.Stage(steps).String() != "set semi-sync on b:3306 (wait for 1)" {
		t.Errorf("with a replica: %v", steps)
	}
}

func TestSessionsEndWithoutEvidenceOnlyInAnOutage(t *testing.T) {
	planned := failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")}
	forced := failover.Request{ID: "r", Kind: failover.KindFailover, To: at("b"), Force: true}
	for request, want := range map[*failover.Request]bool{&planned: true, &forced: false} {
		b := three().ask(*request)
		b.c.NeedsProxy = true
		for _, step := range slices.Concat(Examine(b.assessed()).Plan...) {
			if step.Act == failover.Promote && step.Limits.NeedsEvidence != want ||
				step.Act == failover.SetReadOnly && (step.Limits.NeedsEvidence != want || step.Limits.KeepsClients != want) {
				t.Errorf("%s: %s has the limits %+v", request.Kind, step, step.Limits)
			}
		}
	}
	steps := repair.Repairs(primary("a").replica("b", writable()).assessed())
	if !steps[0].Limits.NeedsEvidence || !steps[0].Limits.KeepsClients {
		t.Errorf("a writable replica loses its readers: %+v", steps[0].Limits)
	}
}
