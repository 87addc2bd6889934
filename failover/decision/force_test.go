package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func drainedByOperator() option {
	return func(b *build, i *topology.Instance) {
		b.c.Downtime = append(b.c.Downtime, failover.Downtime{Instance: i.Addr, Operation: "main-op1"})
	}
}

func (b *build) forcing(to topology.Addr) failover.Decision {
	defer func() { b.c.Request = nil }()
	return Examine(b.ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true, To: to}).assessed()).Decision
}

func (b *build) advisedFailover() advice.Action {
	actions := Examine(b.assessed()).Next.Actions
	a, _ := xslices.Find(actions, func(a advice.Action) bool { return a.Kind == advice.Failover })
	return a
}

func TestForceChoosesWhatAnAutomaticFailoverChooses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t).replica("y").replica("z").kill("a")
		b.c.Request = nil
		if drawn(t, "drained", false, true) {
			drainedByOperator()(b, b.inst("y"))
		}
		automatic := Examine(b.assessed()).Decision.Intent
		b.c.Policy.Failover = policy.Manual
		d := b.forcing("")
		if d.Intent != nil && !b.c.Policy.ToleratesErrant() && !b.assessed().Server(d.Intent.To).Errant.Empty() {
			t.Fatalf("%s has errant transactions, and nobody has named it", d.Intent.To)
		}
		if automatic == nil {
			return
		}
		if d.Intent == nil || d.Intent.To != automatic.To || d.Intent.Forced || len(d.Overridden) > 0 {
			t.Fatalf("the automatic failover chooses %s. With force: %s; overridden: %v", automatic.To, d.Message, d.Overridden)
		}
		if a := b.advisedFailover(); a.Instance() != automatic.To {
			t.Fatalf("the automatic failover chooses %s, but the advice is %q", automatic.To, a.Command)
		}
	})
}

func TestForceTakesTheCheapestRefusalsAndListsThem(t *testing.T) {
	errant, behind := has("0-1-100", "0-1-100,9-2-1"), has("0-1-99", "0-1-99")
	filters := with(func(st *topology.State) { st.Sources[0].Filters = "Replicate_Do_DB=shop" })
	for name, c := range map[string]struct {
		b, c       []option
		overridden []string
	}{
		"healthy before drained":     {b: []option{drainedByOperator()}},
		"healthy before errant":      {b: []option{errant}},
		"drained before errant":      {[]option{errant}, []option{drainedByOperator()}, []string{"downtime"}},
		"drained before delayed":     {[]option{delay(time.Hour)}, []option{drainedByOperator()}, []string{"downtime"}},
		"behind before filtered":     {[]option{filters}, []option{behind, drainedByOperator()}, []string{"downtime"}},
		"delayed before a data loss": {[]option{behind, drainedByOperator()}, []option{delay(time.Hour)}, []string{"delayed"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := primary("a").replica("b", c.b...).replica("c", c.c...).kill("a")
			b.c.Policy.Failover = policy.Manual
			d := b.forcing("")
			if d.Intent == nil || d.Intent.To != at("c") || b.advisedFailover().Instance() != at("c") {
				t.Fatalf("%s; the advice is %q", d.Message, b.advisedFailover().Command)
			}
			rules := xslices.Map(d.Overridden, func(r failover.Refusal) string { return r.Rule })
			if !slices.Equal(rules, c.overridden) || d.Intent.Forced != (len(rules) > 0) {
				t.Errorf("overridden: %v, forced: %t; want %v", rules, d.Intent.Forced, c.overridden)
			}
		})
	}
}

func TestAnErrantReplicaIsPromotedOnlyByName(t *testing.T) {
	const effect = "delete acknowledged rows on all servers"
	b := primary("a").replica("b", has("0-1-100", "0-1-100,9-2-1")).kill("a")
	if d := b.forcing(""); d.Intent != nil {
		t.Error(d.Message)
	}
	if d := b.forcing(at("b")); d.Intent == nil || !strings.Contains(d.Overridden[0].Effect, effect) {
		t.Errorf("%s; overridden: %v", d.Message, d.Overridden)
	}
	if a := b.advisedFailover(); a.Cost != advice.CanLoseData || !strings.Contains(a.Text, effect) {
		t.Errorf("the advice is %q", a.Text)
	}
}

func TestForceOverridesOnlyWhatWasConfirmed(t *testing.T) {
	b := primary("a").replica("b", drainedByOperator()) // the primary has returned since the dry run
	b.ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true, Confirmed: []string{"downtime"}})
	if d := Examine(b.assessed()).Decision; d.Intent != nil || d.Refusals[0].Rule != "unconfirmed" {
		t.Error(d.Message)
	}
}

func TestAForcedSwitchoverPrefersAFitReplica(t *testing.T) {
	b := primary("a").replica("b", drainedByOperator()).replica("c")
	b.ask(failover.Request{ID: "r", Kind: failover.KindSwitchover, Force: true})
	if d := Examine(b.assessed()).Decision; d.Intent == nil || d.Intent.To != at("c") || d.Intent.Forced {
		t.Error(d.Message)
	}
}

func TestOverridingOneRuleAcceptsNoLaterLoss(t *testing.T) {
	behind := has("0-1-99", "0-1-99")
	b := primary("a").replica("b", drainedByOperator()).replica("c", behind).replica("d", behind).semiSync(1).kill("a")
	b.ask(failover.Request{ID: "r0", Kind: failover.KindFailover, Force: true, To: at("b")}).begin().kill("b")
	for _, step := range slices.Concat(Examine(b.assessed()).Plan...) {
		if step.Act == failover.Promote {
			t.Errorf("%s, although only b has an acknowledged transaction", step)
		}
	}
	if d := b.forcing(""); d.Intent == nil || !d.Intent.Overrides("durability") {
		t.Errorf("a second request does not accept the loss: %s", d.Message)
	}
}

func TestAManualFailoverOverridesOnlyAHookThatHasFailed(t *testing.T) {
	b := primary("a").replica("b").kill("a")
	b.c.Policy.Hooks.BeforeFailover = []policy.Hook{{Command: "fence"}}
	first := b.forcing("").Intent
	b.c.Stopped = &failover.Recovery{Intent: *first, Outcome: failover.Aborted, Error: "hook failed"}
	if second := b.forcing("").Intent; first.IgnoresHooks() || !second.IgnoresHooks() || second.Forced {
		t.Errorf("the first request overrides %v, and the second %v", first.Overridden, second.Overridden)
	}
}
