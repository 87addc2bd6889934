package decision_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestAForcedFailoverChangesTheOpenOne(t *testing.T) {
	force := model.Request{ID: "r2", Kind: model.KindFailover, Force: true, By: "ann"}
	named := force
	named.To = scene.At("c")
	open := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin() }
	opened := open()
	for plan.Remaining(assess.Of(&opened.Case))[0][0].Kind != model.CommitRoute {
		opened.Effect(plan.Remaining(assess.Of(&opened.Case))[0][0])
	}
	waits := scene.Primary("a").Replica("b", scene.Has("0-1-99", "0-1-99")).Replica("c").SemiSync(1).Kill("a").Begin()
	waits.Kill("c") // only c has transactions that may be acknowledged
	for _, c := range []struct {
		name    string
		b       *scene.Builder
		ask     model.Request
		to, why string
	}{
		{"nothing would change", open(), force, "", "is still running"},
		{"another one is named", open(), named, "c", ""},
		{"a loss is accepted", waits, force, "b", ""},
		{"not once the target accepts writes", opened, named, "", "b:3306 already accepts writes"},
		{"not a planned change", scene.Primary("a").Replica("b").Replica("c").
			Ask(model.Request{ID: "r1", Kind: model.KindSwitchover}).Begin(), force, "", "is still running"},
	} {
		old := *c.b.Case.Intent
		d := scene.Decide(c.b.Ask(c.ask))
		if d.Intent == nil {
			if c.to != "" || len(d.Refusals) != 1 || !strings.Contains(d.Refusals[0].Message, c.why) {
				t.Errorf("%s: refused by %v", c.name, d.Refusals)
			}
			continue
		}
		in := d.Intent
		if in.ID != old.ID || in.Epoch != old.Epoch || in.To != scene.At(c.to) ||
			in.Waived.Has(model.RuleDurability) != (c.b == waits) ||
			in.By != "ann" ||
			in.Chosen != (c.ask.To != "") {
			t.Errorf("%s: it is %+v", c.name, in)
			continue
		}
		c.b.Case.Intent, c.b.Case.Request = d.Intent, nil
		c.b.Ends(t, scene.At(c.to), c.name)
	}
}

func TestNoProxyDelaysTheEndOfAnotherProxysOverride(t *testing.T) {
	b := scene.Primary("a").Replica("b")
	for i := range b.Case.Snapshot.Proxies {
		p := &b.Case.Snapshot.Proxies[i]
		p.Override = &topology.Override{Node: p.Node, Mode: topology.Fenced}
	}
	first, second := b.Case.Snapshot.Proxies[0].Node, b.Case.Snapshot.Proxies[1].Node
	none := func(*topology.Override) bool { return false }
	if o := decision.OverrideToRecord(b.Assessed(), "",
		func(o *topology.Override) bool { return o.Node == first }); o.Node != second {
		t.Errorf("a recorded override hides the next one: %+v", o)
	}
	if o := decision.OverrideToRecord(b.Assessed(), first, none); o.Node != second {
		t.Errorf("a node with ever new overrides hides the next one: %+v", o)
	}
	if o := decision.OverrideToRecord(b.Assessed(), "z", none); o.Node != first {
		t.Errorf("after the last node: %+v", o)
	}
}

func TestOverridingOneRuleAcceptsNoLaterLoss(t *testing.T) {
	behind := scene.Has("0-1-99", "0-1-99")
	b := scene.Primary("a").Replica("b", scene.DrainedByOperator()).Replica("c", behind).Replica("d", behind).
		SemiSync(1).Kill("a")
	b.Ask(model.Request{ID: "r0", Kind: model.KindFailover, Force: true, To: scene.At("b")}).Begin().Kill("b")
	for _, step := range slices.Concat(explain.Examine(b.Assessed()).Plan...) {
		if step.Kind == model.Promote {
			t.Errorf("%s, although only b has an acknowledged transaction", step)
		}
	}
	if d := b.Forcing(""); d.Intent == nil || !d.Intent.Waived.Has("durability") {
		t.Errorf("a second request does not accept the loss: %s", d.Message)
	}
}

func TestAManualFailoverOverridesOnlyAHookThatHasFailed(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a")
	b.Case.Policy.Hooks.BeforeFailover = []policy.Hook{{Command: "fence"}}
	first := b.Forcing("").Intent
	b.Case.Stopped = &model.Recovery{Intent: *first, Outcome: model.Aborted, Error: "hook failed"}
	if second := b.Forcing("").Intent; len(first.Waived) > 0 || !slices.Equal(second.Waived, model.Waived{model.RuleHook}) {
		t.Errorf("the first request overrides %v, and the second %v", first.Waived, second.Waived)
	}
}

func TestARequestDoesNotForceAFailoverThatOnlyAppliesItsRelayLog(t *testing.T) {
	behind := scene.Has("0-1-100", "0-1-10")
	b := scene.Primary("a").Replica("b", behind).Replica("c", behind).SemiSync(1).Kill("a").Begin()
	b.Perform(plan.Remaining(b.Assessed())[0])
	if d := b.Forcing(""); d.Intent != nil {
		t.Errorf("%s; overridden: %v", d.Message, d.Overridden)
	}
}
