package guard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestEveryEffectOfAnActHasARule(t *testing.T) {
	c := scene.Three().Assessed()
	for act, info := range model.StepKinds() {
		step, _ := guard.Check(c, model.Step{Kind: act, Target: scene.At("b"), Source: scene.At("a")}, guard.Consent{})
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

func TestARecoveryLeavesWhatAPersonHasStopped(t *testing.T) {
	const yes, no = topology.ThreadYes, topology.ThreadNo
	until := func(_ *scene.Builder, i *topology.Server) { scene.Source(i).HasUntil = true }
	for name, tt := range map[string]struct {
		c        scene.Option
		isNeeded bool // commits need c
		isMoved  bool
	}{
		"both threads":                      {scene.Threads(no, no), false, false},
		"both threads, and commits need it": {scene.Threads(no, no), true, true},
		"the applier":                       {scene.Threads(yes, no), false, true},
		"an UNTIL condition":                {until, false, false},
		"UNTIL, and commits need it":        {until, true, true},
	} {
		for _, isMySQL := range []bool{false, true} {
			b := scene.Primary("a").Replica("b").Replica("c", tt.c)
			if !tt.isNeeded {
				b.Replica("d")
			}
			if b.SemiSync(1); isMySQL {
				b.OnMySQL()
			}
			isMoved := false
			for _, step := range scene.StepsOn(t, b.Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Kill("a").Begin(),
				"c") {
				if isMoved = isMoved || step.Kind == model.Repoint; !step.Limits.KeepsApplier {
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
		b := scene.Primary("a").Replica("b").Replica("c", scene.Threads(topology.ThreadNo, applier)).Kill("a").Begin()
		scene.StepsOn(t, b, "c")
		b.Perform(plan.Remaining(b.Assessed())[0])
		steps := xslices.Filter(repair.Repairs(b.Assessed()), func(s model.Step) bool { return s.Target == scene.At("c") })
		if len(steps) != 1 || steps[0].Source != scene.At("b") || !steps[0].Limits.KeepsReceiver ||
			steps[0].Limits.KeepsApplier != (applier == topology.ThreadNo) {
			t.Errorf("with the applier %s: %+v", applier, steps)
		}
	}
}

func TestAFailoverKeepsTheLastCopyInARelayLog(t *testing.T) {
	for name, cause := range map[string]scene.Option{"delayed": scene.Delay(time.Hour),
		"SQL error": scene.SQLError("Duplicate entry"),
		"lagging":   scene.Lag(time.Hour), "stopped": scene.Threads(topology.ThreadYes, topology.ThreadNo)} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c", scene.Has("0-1-100", "0-1-50"),
			cause).Kill("a")
		b.Begin().Pass(b.Case.Policy.Lag.Max.D()+time.Second).Until(t, model.CommitRoute)
		if next := plan.Remaining(b.Assessed())[0]; strings.Contains(next.String(), "repoint c:3306") {
			t.Errorf("%s: the plan deletes the relay log", name)
		}
		if _, no := guard.Check(b.Assessed(), model.Step{Kind: model.Repoint, Target: scene.At("c"),
			Source: scene.At("b")},
			guard.Consent{IsPromotionOrCommand: true}); no == nil || no.Rule != "last_copy" {
			t.Errorf("%s: the guard says %v", name, no)
		}
	}
}

func TestOwnSemiSyncIsRestoredWhenAReplicaAcknowledges(t *testing.T) {
	b := scene.Three().SemiSync(1).Policy(func(p *policy.Policy) { p.Durability = policy.Async }).Kill("a", "c").Begin()
	scene.StepsOn(t, b, "b")
	b.Conclude("")
	b.Pass(time.Second)
	if v := explain.Examine(b.Assessed()); b.Inst("b").State.SemiSync.SourceEnabled ||
		!strings.Contains(fmt.Sprint(v.Findings), "SettingNotRestored") || len(v.Repairs) > 0 {
		t.Fatalf("without a replica: %v, repairs: %v", v.Findings, v.Repairs)
	}
	b.Replica("d", scene.Under("b"), scene.With(func(st *topology.State) {
		st.SemiSync.ReplicaEnabled, st.SemiSync.ReplicaActive = true, true
	}))
	if steps := repair.Repairs(b.Assessed()); model.Stage(steps).String() != "set semi-sync on b:3306 (wait for 1)" {
		t.Errorf("with a replica: %v", steps)
	}
}

func TestSessionsEndWithoutEvidenceOnlyInAnOutage(t *testing.T) {
	planned := model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}
	forced := model.Request{ID: "r", Kind: model.KindFailover, To: scene.At("b"), Force: true}
	for request, want := range map[*model.Request]bool{&planned: true, &forced: false} {
		b := scene.Three().Ask(*request)
		b.Case.NeedsProxy = true
		for _, step := range slices.Concat(explain.Examine(b.Assessed()).Plan...) {
			if (step.Kind == model.Promote && step.Limits.NeedsEvidence != want) ||
				(step.Kind == model.SetReadOnly && (step.Limits.NeedsEvidence != want || step.Limits.KeepsClients != want)) {
				t.Errorf("%s: %s has the limits %+v", request.Kind, step, step.Limits)
			}
		}
	}
	steps := repair.Repairs(scene.Primary("a").Replica("b", scene.Writable()).Assessed())
	if !steps[0].Limits.NeedsEvidence || !steps[0].Limits.KeepsClients {
		t.Errorf("a writable replica loses its readers: %+v", steps[0].Limits)
	}
}

func TestAStepSaysThatItClosesASilentProxy(t *testing.T) {
	detach := model.Step{Kind: model.Detach, Target: scene.At("b")}
	for name, c := range map[string]struct {
		b    *scene.Builder
		step model.Step
		want bool
	}{
		"a majority remains": {scene.Three().Confirming(), detach, false},
		"the last replica":   {scene.Three().Confirming().Kill("c"), detach, true},
		"a clone": {scene.Three().Confirming().Kill("c"),
			model.Step{Kind: model.Clone, Target: scene.At("b"), Source: scene.At("a")}, true},
		"a move": {scene.Three().Confirming(), model.Step{Kind: model.Repoint, Target: scene.At("b"),
			Source: scene.At("c")}, false},
		"a promotion": {scene.Three().Confirming(), model.Step{Kind: model.Promote, Target: scene.At("b")}, true},
		"all report":  {scene.Three().Kill("c"), detach, false},
	} {
		step, _ := guard.Check(c.b.Assessed(), c.step, guard.Consent{})
		if got := strings.Contains(fmt.Sprint(step.Effects), "ProxySQL on s2 block writes"); got != c.want {
			t.Errorf("%s: %v", name, step.Effects)
		}
	}
}

func TestTheGuardSeesEachChannelOfAReplica(t *testing.T) {
	b := scene.Primary("a").Replica("c", scene.AlsoFrom("x"))
	b.Inst("c").State.Executed = b.Inst("a").State.Executed
	for name, isRefused := range map[string]bool{"x": true, "a": false} {
		step := model.Step{
			Kind: model.Repoint, Target: scene.At("c"), Source: scene.At("a"),
			ChannelOptions: model.ChannelOptions{Replaces: scene.At(name)},
		}
		if _, no := guard.Check(b.Assessed(), step, guard.Consent{}); (no != nil) != isRefused {
			t.Errorf("the channel from %s: %v", name, no)
		}
	}
}

func TestNoStepChangesAMemberOfAGroup(t *testing.T) {
	c := scene.Three().Change("b", func(st *topology.State) { st.Group = topology.Galera }).Assessed()
	for kind, info := range model.StepKinds() {
		if info.Executor != model.ByServers {
			continue
		}
		_, no := guard.Check(c, model.Step{Kind: kind, Target: scene.At("b"), Source: scene.At("a")}, guard.Consent{})
		if no == nil || !strings.Contains(no.String(), "mysql_galera_hostgroups") {
			t.Errorf("%s: %v", kind, no)
		}
	}
}
