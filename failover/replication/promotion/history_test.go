package promotion_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/test/scene"
)

func TestGTIDControlOfAFailover(t *testing.T) {
	trio := func(onB, onC string) func() *scene.Builder {
		return func() *scene.Builder {
			return scene.Primary("a").Replica("b").Replica("c").
				MySQLHistories(map[string]string{"a": "a:1-100", "b": onB, "c": onC}).
				Kill("a").ReadAgo("a", time.Minute)
		}
	}
	tests := []struct {
		name                          string
		b                             func() *scene.Builder
		strict, lastExecuted, declare string // the new primary, or the rule that refuses
	}{
		{"equal", trio("a:1-100", "a:1-100"), "b:3306", "b:3306", "b:3306"},
		{"one is ahead", trio("a:1-99", "a:1-100"), "c:3306", "c:3306", "c:3306"},
		{"a gap further back", trio("a:1-50:52-100", "a:1-100"), "c:3306", "b:3306", "c:3306"},
		{"diverged further back", trio("a:1-50:52-100", "a:1-60:62-100"), "divergent", "b:3306", "b:3306"},
		{"errant", trio("a:1-100,b:1-3", "a:1-99"), "c:3306", "b:3306", "b:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for level, want := range map[policy.GTIDControl]string{policy.GTIDStrict: tt.strict,
				policy.GTIDLastExecuted: tt.lastExecuted, policy.GTIDDeclarative: tt.declare} {
				b := tt.b().GTIDControl(level)
				d := decision.Decide(b.Assessed())
				got := ""
				if d.Intent != nil {
					got = string(d.Intent.To)
				} else if len(d.Refusals) > 0 {
					got = d.Refusals[0].Rule
				}
				if got != want {
					t.Errorf("%s: %s, want %s: %s", level, got, want, d.Message)
				}
			}
		})
	}
}

func TestASwitchoverRefusesReplicasThatLackPurgedTransactions(t *testing.T) {
	build := func(level policy.GTIDControl) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").
			MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-90", "c": "a:1-100"}).
			Purge("a", "a:1-95").GTIDControl(level).Ask(model.Request{ID: "r", Kind: model.KindSwitchover,
			To: scene.At("b")})
	}
	b := build(policy.GTIDStrict)
	if d := decision.Decide(b.Assessed()); d.Intent != nil ||
		!strings.Contains(d.Message, "it is missing 5 transactions that primary a:3306 has purged") {
		t.Error(d.Message)
	}
	found := false
	for _, x := range diagnosis.Analyze(b.Assessed()) {
		found = found || (x.Code == "SourceHasPurged" && x.Server == scene.At("b"))
	}
	if !found {
		t.Error("the gap is no finding")
	}
	b = build(policy.GTIDDeclarative)
	if d := decision.Decide(b.Assessed()); d.Intent == nil {
		t.Error(d.Message)
	}
}

func TestADonorNeedsTheBinaryLogsOfTheMissingTransactions(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").
		MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-90", "c": "a:1-100"}).
		Rule("c", policy.ServerRule{Promotion: policy.MustNot}).Kill("a")
	f := b.Assessed()
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor == nil || ch.Donor.Addr != scene.At("c") {
		t.Fatalf("c keeps all, and the donor is %v", ch.Donor)
	}
	f = assess.Of(&b.Purge("c", "a:1-95").Case)
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor != nil {
		t.Errorf("c has purged what b lacks, and is its donor")
	}
	scene.Source(b.Inst("b")).Received = b.Inst("c").State.Purged
	f = b.Assessed()
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor == nil {
		t.Errorf("b has the purged transactions in its relay log, and has no donor")
	}
}

func TestAReplicaBelowAFilterIsNoDonor(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").Kill("a")
	b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("c"), Primary: scene.At("a"),
		Reason: model.SourceWasFiltered}})
	if ch := promotion.Choose(b.Assessed(), promotion.Criteria{Kind: model.KindFailover}); ch.Donor != nil {
		t.Errorf("the donor is %s", ch.Donor.Addr)
	}
}

func TestAForcedPromotionNamesTheServersThatWouldSkipErrantTransactions(t *testing.T) {
	errant := scene.Has("0-1-100", "0-1-100,0-2-91")
	loose := scene.With(func(st *topology.State) { st.GTIDStrict = false })
	cluster := func() *scene.Builder { return scene.Primary("a").Replica("b", errant, loose).Replica("c") }
	harmless := cluster().Rescued("b", "0-2-91", "")
	harmless.Case.Rescued[0].Transactions, harmless.Case.Rescued[0].Idle = 0, 1
	strict := func() *scene.Builder { return scene.Primary("a").Replica("b", errant).Rescued("b", "0-2-(91)", "") }
	unread := strict().SavedAgo(time.Second).Kill("a")
	unread.Inst("a").State = nil
	for name, tt := range map[string]struct {
		b    *scene.Builder
		kind model.Kind
		want string
	}{
		"failover":          {cluster().Kill("a"), model.KindFailover, "a c"},
		"switchover":        {cluster(), model.KindSwitchover, "a c"},
		"a replica is down": {cluster().Replica("d").Kill("d"), model.KindSwitchover, "a c d"},
		"its own replica has them": {cluster().Replica("d", scene.Under("b"), errant, loose), model.KindSwitchover,
			"a c"},
		"an open failover":               {cluster().Kill("a").Begin(), model.KindFailover, "a c"},
		"strict mode is on again":        {strict().SavedAgo(time.Second), model.KindSwitchover, "a"},
		"the primary was never read":     {unread, model.KindFailover, "a"},
		"an earlier primary lacked them": {strict().SavedAgo(24 * time.Hour), model.KindSwitchover, ""},
		"they change no rows":            {harmless, model.KindSwitchover, ""},
		"the policy tolerates them": {cluster().Policy(func(p *policy.Policy) { p.Errant = policy.ErrantTolerate }),
			model.KindSwitchover, ""},
		"they have their own domain": {scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,2-2-5")),
			model.KindSwitchover, ""},
		"MySQL sends what is missing": {scene.Primary("a").Replica("b").
			MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1"}),
			model.KindSwitchover, ""},
	} {
		c := &tt.b.Ask(model.Request{ID: "r", Kind: tt.kind, To: scene.At("b"), Force: true}).Case
		d := decision.Decide(assess.Of(c))
		if d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
			continue
		}
		var got []string
		for _, a := range d.Intent.LackingErrant {
			got = append(got, a.Host())
		}
		warns := strings.Contains(strings.Join(d.Loss, ""), "may never receive the errant transactions of b:3306")
		if strings.Join(got, " ") != tt.want || warns != (tt.want != "") {
			t.Errorf("%s: got %q, want %q; the expected loss is %q", name, got, tt.want, d.Loss)
		}
	}
}
