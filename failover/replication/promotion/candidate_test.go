package promotion_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/test/scene"
)

func allCandidates(c *assess.Cluster) []model.Candidate {
	choice := promotion.Choose(c, promotion.CurrentRequest(c))
	return choice.List()
}

// order lists the candidates, the best first: "b", or "-b log_bin" for a refused one.
func order(b *scene.Builder) []string {
	var list []string
	for _, c := range allCandidates(b.Assessed()) {
		word := c.Addr.Host()
		if !c.Eligible {
			word = "-" + word
			for _, r := range c.Refusals {
				word += " " + r.Rule
			}
		}
		list = append(list, word)
	}
	return list
}

func TestCandidates(t *testing.T) {
	two := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", opts...).Replica("c")
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"equal candidates are ordered by address", two(), []string{"b", "c"}},
		{"the candidate that received more goes first, applied or not", two(scene.Has("0-1-90", "0-1-90")).
			Change("c", func(st *topology.State) { scene.Has("0-1-95", "0-1-80")(nil, &topology.Server{State: st}) }),
			[]string{"c", "b"}},
		{"a preferred candidate fetches what it lacks", two(scene.Has("0-1-90", "0-1-90")).
			Rule("b", policy.ServerRule{Promotion: policy.Prefer}), []string{"b", "c"}},
		{"a neutral candidate fetches what it is missing from one with prefer_not", two(scene.Has("0-1-90", "0-1-90")).
			Rule("c", policy.ServerRule{Promotion: policy.PreferNot}), []string{"b", "c"}},
		{"a preferred candidate cannot fetch from a filtered replica", two(scene.Has("0-1-90", "0-1-90")).
			Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Change("c", func(st *topology.State) {
			scene.Source(&topology.Server{State: st}).Filters = "replicate_do_db=x"
		}), []string{"b", "-c filters"}},
		{"a preferred candidate lacks too much to fetch it", two(scene.Has("0-1-90", "0-1-90")).
			Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Change("c", func(st *topology.State) {
			scene.Has("0-1-99999", "0-1-99999")(nil, &topology.Server{State: st})
		}), []string{"c", "-b lag"}},
		{"the promotion rule decides between equal candidates", two().Rule("c", policy.ServerRule{Promotion: policy.Prefer}),
			[]string{"c", "b"}},
		{"after the promotion rule, the data center decides", two().Rule("a", policy.ServerRule{DataCenter: "x"}).
			Rule("b", policy.ServerRule{DataCenter: "y"}).Rule("c", policy.ServerRule{DataCenter: "x"}).
			Policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Allow }), []string{"c", "b"}},
		{"another data center is the last resort, even if its replica received more", two(scene.Has("0-1-90", "0-1-90")).
			Rule("a", policy.ServerRule{DataCenter: "x"}).Rule("b", policy.ServerRule{DataCenter: "x"}).
			Rule("c", policy.ServerRule{DataCenter: "y"}), []string{"b", "c"}},
		{"another data center is forbidden", two().Rule("a", policy.ServerRule{DataCenter: "x"}).
			Rule("b", policy.ServerRule{DataCenter: "y"}).Policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Forbid }),
			[]string{"c", "-b data_center"}},
		{"another region is forbidden", two().Rule("a", policy.ServerRule{Region: "x"}).
			Rule("b", policy.ServerRule{Region: "y"}), []string{"c", "-b region"}},
		{"after the data center, the lag decides", two(scene.Lag(3 * time.Second)), []string{"c", "b"}},
		{"unknown lag is not zero", two(scene.Has("0-1-100", "0-1-5"), scene.NoLag()).
			Rule("b", policy.ServerRule{Promotion: policy.Prefer}), []string{"c", "-b lag"}},
		{"if the lag is unknown, the last known lag counts",
			two(scene.Has("0-1-100", "0-1-5"), scene.LastLag(15*time.Second, time.Second)), []string{"c", "-b lag"}},
		{"the last known lag does not count when all is applied", two(scene.LastLag(15*time.Second, time.Second)),
			[]string{"b", "c"}},
		{"a stopped SQL thread lags more and more", two(scene.Has("0-1-100", "0-1-5"), scene.LastLag(0, time.Hour),
			scene.Threads(topology.ThreadYes, topology.ThreadNo)), []string{"c", "-b stopped_manually lag"}},
		{"a lagging candidate that received more is only a donor", two(scene.Has("0-1-100", "0-1-5"), scene.Lag(2*time.Hour)).
			Change("c", func(st *topology.State) { scene.Has("0-1-99", "0-1-99")(nil, &topology.Server{State: st}) }),
			[]string{"c", "-b lag"}},
		{"all lag: the lag decides before the promotion rule", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).
			Replica("c", scene.Lag(2*time.Minute)).Rule("c", policy.ServerRule{Promotion: policy.Prefer}), []string{"b", "c"}},
		{"the only candidate was stopped for long", scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90"),
			scene.Threads(topology.ThreadNo, topology.ThreadNo), scene.LastLag(0, 48*time.Hour)),
			[]string{"-b stopped_manually outdated"}},
		{"the only candidate was stopped for long and is missing nothing", scene.Primary("a").
			Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo), scene.LastLag(0, 48*time.Hour)), []string{"b"}},
		{"the only candidate is missing much, and its lag is unknown", scene.Primary("a", scene.Has("", "0-1-99999")).
			Replica("b", scene.Has("0-1-90", "0-1-90"), scene.NoLag()), []string{"-b outdated"}},
		{"the lag of all is unknown: the policy fails", scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-95"),
			scene.NoLag()).Policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }), []string{"-b lag"}},
		{"after the lag, the number of transactions to apply decides", two(scene.Has("0-1-100", "0-1-90")).
			Change("c", func(st *topology.State) { scene.Has("0-1-100", "0-1-95")(nil, &topology.Server{State: st}) }),
			[]string{"c", "b"}},
		{"must_not", two().Rule("b", policy.ServerRule{Promotion: policy.MustNot}), []string{"c", "-b must_not"}},
		{"an ignored server does not appear", two().Rule("b", policy.ServerRule{Ignore: true}), []string{"c"}},
		{"no binary log", two(scene.With(func(st *topology.State) { st.LogBin = false })), []string{"c", "-b log_bin"}},
		{"no log of replicated writes", two(scene.With(func(st *topology.State) { st.LogReplicaUpdates = false })),
			[]string{"c", "-b log_bin"}},
		{"a stale reading", two(scene.Gone()), []string{"c", "-b stale"}},
		{"filters", two(func(_ *scene.Builder, i *topology.Server) { scene.Source(i).Filters = "replicate_do_db=x" }),
			[]string{"c", "-b filters"}},
		{"a candidate that ignores a domain does not exclude others", two(scene.Has("0-1-101", "0-1-101")).
			Change("b", func(st *topology.State) {
				scene.Source(&topology.Server{State: st}).Filters = "replicate_ignore_domain_ids=1"
			}).
			Change("c", func(st *topology.State) {
				scene.Has("0-1-100,1-1-5", "0-1-100,1-1-5")(nil, &topology.Server{State: st})
			}).
			Change("a", func(st *topology.State) {
				scene.Has("", "0-1-101,1-1-5")(nil, &topology.Server{State: st})
			}), []string{"c", "-b filters"}},
		{"delayed", two(scene.Delay(time.Hour)), []string{"c", "-b delayed"}},
		{"errant", two(scene.Has("0-1-100", "0-1-100,0-2-101")), []string{"c", "-b errant"}},
		{"errant, and no other replica could acknowledge", two(scene.Has("0-1-100", "0-1-100,0-2-101")).SemiSync(1),
			[]string{"-b errant", "-c too_few_replicas"}},
		{"errant, tolerated", two(scene.Has("0-1-100", "0-1-100,0-2-101")).
			Policy(func(p *policy.Policy) { p.Errant = policy.ErrantTolerate }), []string{"b", "c"}},
		{"no GTID positioning", two(func(_ *scene.Builder, i *topology.Server) { scene.Source(i).GTID = false }),
			[]string{"c", "-b gtid"}},
		{"it cannot apply its relay log", two(scene.Has("0-1-100", "0-1-90"), scene.SQLError("1062 duplicate key")),
			[]string{"c", "-b sql_error"}},
		{"a stopped SQL thread is not started", two(scene.Has("0-1-100", "0-1-90"),
			scene.Threads(topology.ThreadYes, topology.ThreadNo)), []string{"c", "-b stopped_manually"}},
		{"newer than most", scene.Primary("a").Replica("b", scene.Version("11.4.2-MariaDB")).Replica("c").Replica("d"),
			[]string{"c", "d", "-b version"}},
		{"an older one that all can replicate from is preferred", scene.Primary("a").Replica("b").Replica("c",
			scene.Version("11.4.2-MariaDB")).Replica("d", scene.Version("11.4.2-MariaDB")), []string{"b", "c", "d"}},
		{"a newer one where only one other is left", scene.Primary("a").Replica("b", scene.Version("11.4.2-MariaDB")).
			Replica("c", scene.Gone()), []string{"b", "-c stale"}},
		{"an old replica does not exclude one with the version of the primary",
			scene.Primary("a", scene.Version("11.4.2-MariaDB")).Replica("b", scene.Version("11.4.2-MariaDB")).Replica("c").
				SemiSync(1), []string{"b", "c"}},
		{"MariaDB replicates rows into a log of statements", scene.Primary("a").Replica("b").
			Replica("c", scene.Logs("STATEMENT")), []string{"b", "c"}},
		{"MySQL does not, but one replica with a log of statements excludes nobody", scene.Primary("a").Replica("b").
			Replica("c", scene.Logs("STATEMENT")).OnMySQL(), []string{"c", "b"}},
		{"most MySQL replicas have a log of statements", scene.Primary("a", scene.Logs("STATEMENT")).Replica("b").
			Replica("c", scene.Logs("STATEMENT")).Replica("d", scene.Logs("STATEMENT")).OnMySQL(),
			[]string{"c", "d", "-b binlog_format"}},
		{"another flavor", two(scene.With(func(st *topology.State) { st.Flavor, st.Version = "mysql", "8.4.3" }),
			scene.Has(scene.UUID("b")+":1-9", scene.UUID("b")+":1-9")), []string{"c", "-b flavor errant"}},
		{"Group Replication chooses for itself",
			two(scene.With(func(st *topology.State) { st.Group = "group_replication" })), []string{"c", "-b member"}},
		{"not in this cluster", two(scene.Under("x")), []string{"c", "-b no_replica"}},
		{"no replica at all", scene.Primary("a").Replica("c").Orphan("b"), []string{"c", "-b no_replica"}},
		{"one that lags too much", two(scene.Lag(time.Minute)), []string{"c", "-b lag"}},
		{"all lag: the policy waits", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).
			Replica("c", scene.Lag(2*time.Minute)), []string{"b", "c"}},
		{"all are lagging: the policy fails", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).
			Replica("c", scene.Lag(2*time.Minute)).Policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }),
			[]string{"-b lag", "-c lag"}},
		{"semi-sync: no replica could acknowledge", scene.Primary("a").Replica("b").SemiSync(1), []string{"-b too_few_replicas"}},
		{"in downtime", two().Downtime("b"), []string{"c", "-b downtime"}},
		{"a ring changes nothing", scene.Ring().Rule("c", policy.ServerRule{Promotion: policy.Prefer}), []string{"c", "b"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.Kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

func TestARefusalIsASentenceAndSaysWhatWouldChangeIt(t *testing.T) {
	c := allCandidates(assess.Of(&scene.Primary("a").Replica("b", scene.Delay(time.Hour)).Kill("a").Case))[0]
	if got := c.Refusals[0].String(); !strings.Contains(got,
		"b:3306 is configured with a replication delay of 1h0m0s; remove the replication delay") {
		t.Error(got)
	}
}

// An empty transaction with the GTID of one that changed rows hides different data. Replication
// stops there later. So Remora must not advise it.
func TestTheAdviceForErrantTransactionsIsDiscardOrClone(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101"))
	c := allCandidates(b.Assessed())[0]
	advice := c.Refusals[0].Remedy
	if !strings.Contains(advice, "remora server rejoin main b:3306 --discard --dry-run") || !strings.Contains(advice, "--clone") {
		t.Errorf("the advice is %q", advice)
	}
	for _, r := range catalogue.Rules() {
		if strings.Contains(r.Remedy, "inject") {
			t.Errorf("%s advises: %s", r.Rule, r.Remedy)
		}
	}
}

func TestOnlyAnOperatorPromotesAReplicaWithAStoppedApplier(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).
		Replica("c", scene.Has("0-1-100", "0-1-90"), scene.Threads(topology.ThreadYes, topology.ThreadNo)).SemiSync(1).
		Kill("a")
	d := explain.Examine(b.Assessed()).Decision
	if d.Intent != nil || d.Refusals[0].Command != "remora failover main --to c:3306" {
		t.Fatalf("%+v", d)
	}
	v := explain.Examine(b.Ask(model.Request{ID: "r", Kind: model.KindFailover, To: scene.At("c")}).Assessed())
	if !strings.Contains(fmt.Sprint(effectsOf(v.Plan)), "starts the SQL thread on c:3306") {
		t.Errorf("%s: the effects are %v", v.Decision.Message, effectsOf(v.Plan))
	}
}

func effectsOf(stages []model.Stage) (list []model.Effect) {
	for _, step := range slices.Concat(stages...) {
		list = append(list, step.Effects...)
	}
	return list
}

func TestIncomparableSetsAreNeverPromotedWithoutForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		d := decision.Decide(b.Assessed())
		if d.Intent == nil || len(d.Intent.Waived) > 0 || d.Intent.Kind != model.KindFailover {
			return
		}
		f := b.Assessed()
		for _, i := range f.DirectReplicas {
			if !i.Fresh() || !i.Errant.Empty() {
				continue
			}
			if i.Received.Compare(f.Server(d.Intent.To).Received) == gtid.Divergent &&
				f.Server(d.Intent.To).Errant.Empty() {
				t.Fatalf("%s is promoted, and %s diverges from it", d.Intent.To, i.Addr)
			}
		}
	})
}

func TestARejoiningServerIsNoCandidate(t *testing.T) {
	b := scene.Primary("a").Replica("b").Rejoins("b", "").Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent != nil {
		t.Errorf("decided: %s", d.Message)
	}
}

func TestACandidateWithAllDatabasesIsPreferred(t *testing.T) {
	for ofPrimary, want := range map[string]string{"mysql shop": "c", "": "c", "mysql": "b"} {
		b := scene.Three().Kill("a")
		b.Case.ServerTests = []model.ServerTest{{Server: scene.At("a"), Databases: strings.Fields(ofPrimary)},
			{Server: scene.At("b"), Databases: []string{"mysql"}},
			{Server: scene.At("c"), Databases: []string{"mysql", "shop"}}}
		if in := explain.Examine(b.Assessed()).Decision.Intent; in == nil || in.To != scene.At(want) {
			t.Errorf("the primary had %q: %+v", ofPrimary, in)
		}
	}
}

func TestAReopeningDoesNotBlockTheNextFailover(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a")
	b.Case.Last = scene.ReopenedAt(scene.Noon.Add(-time.Second))
	if list := promotion.FailoverGuards(b.Assessed()); len(list) > 0 {
		t.Error(list)
	}
	b.Case.Last.Intent.Reopening, b.Case.Last.Intent.CancelledBy = "", "ann"
	if list := promotion.FailoverGuards(b.Assessed()); len(list) > 0 {
		t.Errorf("after a cancellation: %v", list)
	}
}
