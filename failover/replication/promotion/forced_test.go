package promotion_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func advisedFailover(b *scene.Builder) advice.Action {
	actions := explain.Examine(b.Assessed()).Next.Actions
	a, _ := xslices.Find(actions, func(a advice.Action) bool { return a.Kind == advice.Failover })
	return a
}

func TestForceChoosesWhatAnAutomaticFailoverChooses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t).Replica("y").Replica("z").Kill("a")
		b.Case.Request = nil
		if scene.OneOf(t, "drained", false, true) {
			scene.DrainedByOperator()(b, b.Inst("y"))
		}
		automatic := explain.Examine(b.Assessed()).Decision.Intent
		b.Case.Policy.Failover = policy.Manual
		d := b.Forcing("")
		if d.Intent != nil && !b.Case.Policy.ToleratesErrant() && !b.Assessed().Server(d.Intent.To).Errant.Empty() {
			t.Fatalf("%s has errant transactions, and nobody has named it", d.Intent.To)
		}
		if automatic == nil {
			return
		}
		if d.Intent == nil || d.Intent.To != automatic.To || len(d.Intent.Waived) > 0 || len(d.Overridden) > 0 {
			t.Fatalf("the automatic failover chooses %s. With force: %s; overridden: %v", automatic.To, d.Message, d.Overridden)
		}
		if a := advisedFailover(b); a.Server() != automatic.To {
			t.Fatalf("the automatic failover chooses %s, but the advice is %q", automatic.To, a.Command)
		}
	})
}

func TestForceTakesTheCheapestRefusalsAndListsThem(t *testing.T) {
	errant, behind := scene.Has("0-1-100", "0-1-100,9-2-1"), scene.Has("0-1-99", "0-1-99")
	filters := scene.With(func(st *topology.State) { st.Sources[0].Filters = "Replicate_Do_DB=shop" })
	for name, c := range map[string]struct {
		b, c       []scene.Option
		overridden []string
	}{
		"healthy before drained": {b: []scene.Option{scene.DrainedByOperator()}},
		"healthy before errant":  {b: []scene.Option{errant}},
		"drained before errant": {[]scene.Option{errant}, []scene.Option{scene.DrainedByOperator()},
			[]string{"downtime"}},
		"drained before delayed": {[]scene.Option{scene.Delay(time.Hour)}, []scene.Option{scene.DrainedByOperator()},
			[]string{"downtime"}},
		"behind before filtered": {[]scene.Option{filters}, []scene.Option{behind, scene.DrainedByOperator()},
			[]string{"downtime"}},
		"delayed before a data loss": {[]scene.Option{behind, scene.DrainedByOperator()},
			[]scene.Option{scene.Delay(time.Hour)}, []string{"delayed"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b", c.b...).Replica("c", c.c...).Kill("a")
			b.Case.Policy.Failover = policy.Manual
			d := b.Forcing("")
			if d.Intent == nil || d.Intent.To != scene.At("c") || advisedFailover(b).Server() != scene.At("c") {
				t.Fatalf("%s; the advice is %q", d.Message, advisedFailover(b).Command)
			}
			rules := xslices.Map(d.Overridden, func(r model.Refusal) string { return r.Rule })
			if !slices.Equal(rules, c.overridden) || !slices.Equal(d.Intent.Waived, model.Waived{}.With(d.Overridden...)) {
				t.Errorf("overridden: %v, waived: %v; want %v", rules, d.Intent.Waived, c.overridden)
			}
		})
	}
}

func TestAnErrantReplicaIsPromotedOnlyByName(t *testing.T) {
	const effect = "delete acknowledged rows on all servers"
	b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,9-2-1")).Kill("a")
	if d := b.Forcing(""); d.Intent != nil {
		t.Error(d.Message)
	}
	if d := b.Forcing(scene.At("b")); d.Intent == nil || !strings.Contains(d.Overridden[0].Effect, effect) {
		t.Errorf("%s; overridden: %v", d.Message, d.Overridden)
	}
	if a := advisedFailover(b); a.Cost != advice.CanLoseData || !strings.Contains(a.Text, effect) {
		t.Errorf("the advice is %q", a.Text)
	}
}

func TestForceOverridesOnlyWhatWasConfirmed(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.DrainedByOperator()) // the primary has returned since the dry run
	b.Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true, Confirmed: []string{"downtime"}})
	if d := explain.Examine(b.Assessed()).Decision; d.Intent != nil || d.Refusals[0].Rule != "unconfirmed" {
		t.Error(d.Message)
	}
}

func TestAForcedSwitchoverPrefersAFitReplica(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.DrainedByOperator()).Replica("c")
	b.Ask(model.Request{ID: "r", Kind: model.KindSwitchover, Force: true})
	if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil || d.Intent.To != scene.At("c") || len(d.Intent.Waived) > 0 {
		t.Error(d.Message)
	}
}
