package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// The test interrupts each kind of recovery after every step.
func TestInterruptedAnywhere(t *testing.T) {
	cases := map[string]*scene.Builder{
		"failover": scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-95")).
			Replica("c", scene.Has("0-1-99", "0-1-99")).Replica("d",
			scene.Delay(time.Hour)).Kill("a").Begin(),
		"donor": scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").Rule("c",
			policy.ServerRule{Promotion: policy.MustNot}).Kill("a").Begin(),
		"semisync": scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(2).Kill("a").Begin(),
		"planned": scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c").Ask(model.Request{ID: "r",
			Kind: model.KindSwitchover}).Begin(),
		"forced": scene.Primary("a").Replica("b").Replica("c").
			Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true}).Begin(),
	}
	for name, b := range cases {
		t.Run(name, func(t *testing.T) { interruptSteps(t, b) })
	}
}

func TestNothingIsPromotedWhileAProxyDoesNotHold(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin()
	for n := range 2 {
		b.Case.Snapshot.Proxies[n].Epoch = b.Case.Intent.Epoch
	}
	stages := plan.Remaining(b.Assessed())
	if stages[0][0].Kind != model.FenceProxies ||
		stages[0][0].Reason != "ProxySQL on s3 must first stop sending writes to a:3306" {
		t.Errorf("the first stage is %s: %s", stages[0], stages[0][0].Reason)
	}
	b.Case.Snapshot.Proxies[2].LeaseExpired = true
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "promote b:3306" {
		t.Errorf("its lease is over, and the first stage is %s", first)
	}
}

// During a switchover, the primary becomes unreachable. It may return soon, with transactions that
// no other server has.
func TestASwitchoverWaitsForAnUnreachablePrimary(t *testing.T) {
	cut := func(late time.Duration, change func(*policy.Policy)) string {
		b := scene.LateSwitchover(1).Pass(late-time.Minute).Policy(change).Freeze("a", time.Minute)
		b.Inst("a").Reach = topology.Down
		for n := range b.Inst("a").Views {
			b.Inst("a").Views[n].Reach = topology.TimedOut
		}
		stage := plan.Remaining(b.Assessed())[0]
		return stage.String() + ": " + stage[0].Reason
	}
	for _, tt := range []struct {
		name   string
		late   time.Duration
		change func(*policy.Policy)
		want   string
	}{
		{"the primary has time until the deadline", time.Second, func(*policy.Policy) {}, "set a:3306 read-only"},
		{"after the deadline, there is a failover", time.Minute, func(*policy.Policy) {}, "choose c:3306 as the new primary"},
		{"with semi-sync, there is a failover at once", time.Second, func(p *policy.Policy) {
			p.Durability = policy.SemiSync
		},
			"choose c:3306 as the new primary"},
		{"without automatic failover, the switchover waits", time.Minute, func(p *policy.Policy) {
			p.Failover = policy.Manual
		},
			"run `remora failover main`"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := cut(tt.late, tt.change); !strings.Contains(got, tt.want) {
				t.Errorf("the first stage is %s, want %q", got, tt.want)
			}
		})
	}
}

func TestSwitchoverDoesNotPromoteWhileTheOldPrimaryIsNotKnownToBeClosed(t *testing.T) {
	b := scene.LateSwitchover(3).Pass(-time.Minute)
	b.Inst("a").Reach = topology.Unclear
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "set a:3306 read-only" {
		t.Errorf("the first stage is %s", first)
	}
}

func TestReplicasThatCannotBeMovedDoNotDelayTheEnd(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin()
	for range 3 {
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	expectPlan(t, plan.Remaining(b.Assessed()), "repoint c:3306 to b:3306", "finish")
	expectPlan(t, plan.Remaining(assess.Of(&b.Pass(plan.Patience).Case)), "finish")
	b.Perform(plan.Remaining(b.Assessed())[0])
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("repairs: %q", got)
	}
}

func TestAReplicaThatHoldsMoreThanTheNewPrimaryIsNotMoved(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c", scene.Has("0-1-95", "0-1-95")).
		Kill("a", "c").
		Ask(model.Request{ID: "r1", Kind: model.KindFailover, Force: true, To: scene.At("b")}).Begin()
	for range 3 { // c returns after the route to b is committed
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	b.Inst("c").Reach = topology.Up
	expectPlan(t, plan.Remaining(b.Assessed()), "finish")
	b.Perform(plan.Remaining(b.Assessed())[0])
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "save errant transactions of c:3306" {
		t.Errorf("repairs: %s", got)
	}
}

func TestAWritableReplicaIsNotPromotedYet(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Writable()).Replica("c").Kill("a").Begin()
	expectPlan(t, plan.Remaining(assess.Of(fencedCase(b))), "promote b:3306", "route writes to b:3306",
		"repoint c:3306 to b:3306",
		"finish")
}

func fencedCase(b *scene.Builder) *model.Input {
	b.Perform(plan.Remaining(b.Assessed())[0])
	return &b.Case
}

func TestOnMySQLReadOnlyAloneDoesNotCloseAPrimary(t *testing.T) {
	b := scene.LateSwitchover(2).Pass(-time.Minute)
	for _, name := range []string{"a", "b", "c"} {
		b.Inst(name).State.Flavor = "mysql"
	}
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "set a:3306 read-only" {
		t.Errorf("with read_only=1 and super_read_only=0 the first stage is %s", first)
	}
	b.Inst("a").State.SuperReadOnly = true
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "wait for b:3306 to catch up" {
		t.Errorf("with super_read_only=1 the first stage is %s", first)
	}
}

// interrupt executes a plan with a new leader after each stage. The next leader must always get
// exactly the remaining stages.
func interrupt(t *testing.T, b *scene.Builder) {
	t.Helper()
	for range 40 {
		stages := plan.Remaining(b.Assessed())
		if stages == nil {
			return
		}
		if step := stages[0][0]; step.Kind == model.Promote {
			b.CutShort(t, step)
		}
		b.Perform(stages[0])
		expectPlan(t, plan.Remaining(b.Assessed()), scene.PlanLines(stages[1:])...)
		b.OneWriter(t)
	}
	t.Fatal("the plan does not end")
}

// interruptSteps interrupts the plan after every step, also within stages and within a promotion.
func interruptSteps(t *testing.T, b *scene.Builder) {
	t.Helper()
	for range 80 {
		stages := plan.Remaining(b.Assessed())
		if stages == nil {
			return
		}
		step := stages[0][0]
		if step.Kind == model.Promote {
			b.CutShort(t, step)
		}
		b.Effect(step)
		b.OneWriter(t)
		for _, again := range plan.Remaining(b.Assessed()) {
			for _, s := range again {
				if s.String() == step.String() && step.Kind != model.SetReadOnly && step.Kind != model.Repoint {
					t.Errorf("%s is planned again after it was done", step)
				}
			}
		}
		b.Case.Snapshot.TakenAt = b.Case.Snapshot.TakenAt.Add(time.Millisecond)
	}
	t.Fatal("the plan does not end")
}

func TestASwitchoverSkipsTheWaitForIdleSessionsOnlyIfAllProxiesAreDrained(t *testing.T) {
	for drained := range 4 {
		b := scene.Primary("a").Replica("b").Replica("c").Ask(model.Request{Kind: model.KindSwitchover}).Begin().
			Until(t, model.FenceProxies)
		b.Case.NeedsProxy = true
		for n := range 3 {
			p := &b.Case.Snapshot.Proxies[n]
			p.IsWriterIdle = n < drained
			if !p.IsWriterIdle {
				p.Attached = []topology.Connection{{User: "app", Port: 40000 + n}}
			}
		}
		if step := firstStep(b); step.Kind != model.SetReadOnly || step.ProxiesAreIdle != (drained == 3) ||
			len(step.Limits.Attached) != 3-drained {
			t.Errorf("%d drained proxies: %+v", drained, step)
		}
		// The ports in the report of an earlier pause may belong to other sessions by now.
		old := &b.Case.Snapshot.Proxies[2]
		old.Epoch, old.Agent, old.Silent = 1, true, true
		if drained < 3 {
			if step := firstStep(b); step.Kind != model.SetReadOnly || len(step.Limits.Attached) != 2-drained {
				t.Errorf("%d drained proxies and an old report: %+v", drained, step)
			}
		}
	}
}

func TestARecoveryLeavesAStoppedReplicaAloneUnlessCommitsNeedIt(t *testing.T) {
	cluster := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", scene.Threads(topology.ThreadNo, topology.ThreadNo),
			scene.Has("0-1-5", "0-1-5")).
			Manual("c", model.MoveStop, "").Rule("c", policy.ServerRule{Promotion: policy.Prefer})
	}
	planned := model.Request{ID: "r", Kind: model.KindSwitchover}
	for name, c := range map[string]struct {
		b         *scene.Builder
		isStarted bool
	}{
		"failover":                      {cluster().Kill("a"), false},
		"switchover":                    {cluster().Ask(planned), false},
		"switchover with semi-sync":     {cluster().SemiSync(1).Ask(planned), false},
		"another replica acknowledges":  {cluster().Replica("d").SemiSync(1).Kill("a"), false},
		"no other replica acknowledges": {cluster().SemiSync(1).Kill("a"), true},
	} {
		steps := slices.Concat(explain.Examine(assess.Of(&c.b.Case)).Plan...)
		has := func(act model.StepKind, name string) bool {
			return slices.ContainsFunc(steps, func(s model.Step) bool { return s.Kind == act && s.Target == scene.At(name) })
		}
		if !has(model.Promote, "b") || has(model.Repoint, "c") != c.isStarted {
			t.Errorf("%s: %v", name, steps)
		}
	}
}

func TestWithoutProxiesAForcedFailoverFirstClosesTheOldPrimary(t *testing.T) {
	b := scene.Primary("a").Replica("b").Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true})
	b.Case.Snapshot.Proxies = nil
	if first := explain.Examine(b.Assessed()).Plan[0]; len(first) != 1 || first[0].Kind != model.SetReadOnly ||
		first[0].Optional {
		t.Error(first)
	}
}

func TestAReplicaThatWasAheadOfTheTargetIsAttachedBeforeThePromotion(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a").Begin().Until(t, model.StopReceiving)
	other := b.Inst("c")
	if b.Case.Intent.To != scene.At("b") {
		t.Fatalf("the target is %s", b.Case.Intent.To)
	}
	scene.Source(other).Addr = scene.At("b")
	scene.FailedBy(1236, 0)(b, other)
	if step := firstStep(b); step.String() != "repoint c:3306 to b:3306" || step.Optional {
		t.Errorf("the next step is %+v", step)
	}
}
