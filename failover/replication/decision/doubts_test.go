package decision_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func doubting(b *scene.Builder, names ...string) *scene.Builder {
	for _, name := range names {
		b.Ledger(scene.At(name), func(r *model.Record) {
			r.Doubts = model.Doubts{{Kind: model.DoubtDataError, Errno: 1032, Since: scene.Noon, After: gtid.MustParse("0-1-5")}}
		})
	}
	return b
}

// Whatever each replica has received, the doubts and then the promotion rules decide, and the new
// primary gets every transaction.
func TestNoFurtherTransactionOutranksADoubtOrAPromotionRule(t *testing.T) {
	rules := []policy.Promotion{policy.Prefer, policy.Neutral, policy.PreferNot}
	rapid.Check(t, func(r *rapid.T) {
		b, ranks, most := scene.Primary("a"), map[topology.Addr]int{}, 0
		for _, name := range []string{"b", "c", "d"} {
			received := rapid.IntRange(97, 100).Draw(r, "received")
			b.Replica(name, scene.Has(fmt.Sprint("0-1-", received), fmt.Sprint("0-1-", received-scene.OneOf(r, "unapplied", 0, 1))))
			rank := rapid.IntRange(0, 2*len(rules)-1).Draw(r, "rank")
			if b.Rule(name, policy.ServerRule{Promotion: rules[rank%len(rules)]}); rank >= len(rules) {
				doubting(b, name)
			}
			ranks[scene.At(name)], most = rank, max(most, received)
		}
		if b.Change("a", scene.Executed(fmt.Sprint("0-1-", most))); scene.OneOf(r, "semi-sync", false, true) {
			b.SemiSync(1)
		}
		b.Kill("a").Begin().Until(t, model.CommitRoute)
		to := b.Case.Intent.To
		for a, rank := range ranks {
			if rank < ranks[to] {
				r.Fatalf("%s is promoted instead of %s", to, a)
			}
		}
		if has := b.Case.Snapshot.State(to).Executed; !has.Contains(gtid.MustParse(fmt.Sprint("0-1-", most))) {
			r.Fatalf("%s has only %s", to, has)
		}
		hasDoubt := slices.ContainsFunc(b.Assessed().LostTransactions(), func(x model.LostPart) bool { return x.IsDoubt })
		if hasDoubt != (ranks[to] >= len(rules)) {
			r.Fatalf("the loss is %v", b.Assessed().LostTransactions())
		}
	})
}

func TestAPreferredReplicaStaysTheTargetWhileItFetchesAnOldTransaction(t *testing.T) {
	for server, rule := range map[string]policy.Promotion{"c": policy.Prefer, "b": policy.PreferNot} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-99", "0-1-99")).
			Rule(server, policy.ServerRule{Promotion: rule}).Kill("a").Begin().Until(t, model.Repoint)
		scene.Has("0-1-100", "0-1-99")(b, b.Inst("c"))
		scene.Lag(time.Minute)(b, b.Inst("c"))
		b.Ends(t, scene.At("c"), "a lag of one old transaction")
	}
}

func TestADoubtChangesTheRankButPreventsNoFailover(t *testing.T) {
	behind := scene.Has("0-1-99", "0-1-99")
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"the other replica lags": {scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-100", "0-1-50"),
			scene.Lag(time.Minute)), "c"},
		"the other replica cannot fetch the rest": {scene.Primary("a").Replica("b").Replica("c", behind).Replica("d", behind).
			With(scene.LogsStartAt("b", "0-1-100")), "b"},
		"the other replica must not be promoted": {scene.Three().Rule("c", policy.ServerRule{Promotion: policy.MustNot}), "b"},
	} {
		if d := scene.Decide(doubting(tt.b, "b").Kill("a")); d.Intent == nil || d.Intent.To != scene.At(tt.want) {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
	doubting(scene.Three().Kill("a").Begin(), "b").Ends(t, scene.At("c"), "a doubt about the target")
}

func TestADoubtEndsTheGoodNewsButNotTheGuarantee(t *testing.T) {
	cluster := func(doubted ...string) *scene.Builder {
		b := doubting(scene.Three().SemiSync(1), doubted...)
		for _, name := range []string{"a", "b", "c"} {
			b.Tested(name, model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
		}
		return b
	}
	v := explain.Examine(cluster("b").Assessed())
	if v.Readiness.Level != model.ReadyWithoutLoss || !scene.HasFinding(&v, "DataInDoubt") {
		t.Errorf("with a complete replica: %+v, %v", v.Readiness, v.Findings)
	}
	b := cluster("b", "c")
	if r := explain.Examine(b.Assessed()).Readiness; r.Level != model.ReadyWithLoss || !strings.Contains(r.Message, "1032") {
		t.Errorf("without one: %+v", r)
	}
	b.Kill("a").Begin().Until(t, model.CommitRoute)
	rec := model.Recovery{Intent: *b.Case.Intent, Outcome: model.Succeeded, Lost: b.Assessed().LostTransactions()}
	if !rec.Intent.Guarantee.Holds || !rec.Loss().HasLoss || !strings.Contains(rec.DescribeLoss(), "1032") {
		t.Errorf("the guarantee is %+v, and the loss %s", rec.Intent.Guarantee, rec.DescribeLoss())
	}
}

func TestASwitchoverToADoubtedReplicaNeedsForce(t *testing.T) {
	ask := func(to topology.Addr, force bool) *scene.Builder {
		return doubting(scene.Three(), "b").Ask(model.Request{ID: "r", Kind: model.KindSwitchover, To: to, Force: force})
	}
	if d := scene.Decide(ask(scene.At("b"), false)); !slices.Equal(scene.Refused(d), []string{model.RuleDoubted}) {
		t.Errorf("named: %s", d.Message)
	}
	if d := scene.Decide(ask("", false)); d.Intent == nil || d.Intent.To != scene.At("c") {
		t.Errorf("not named: %s", d.Message)
	}
	if lost := ask(scene.At("b"), true).Begin().Until(t, model.CommitRoute).Assessed().LostTransactions(); len(lost) != 1 {
		t.Errorf("forced: the loss is %v", lost)
	}
}

func TestNoAutomaticCloneCopiesADoubtedServer(t *testing.T) {
	for want, doubted := range map[string][]string{"b": nil, "a": {"b"}, "": {"a", "b"}} {
		b := doubting(scene.Three().OnMySQL().Emptied("c"), doubted...).Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone })
		got := ""
		for _, step := range repair.Repairs(b.Assessed()) {
			if step.Kind == model.Clone {
				got = step.Source.Host()
			}
		}
		if got != want {
			t.Errorf("with doubts about %v, the donor is %q", doubted, got)
		}
	}
}
