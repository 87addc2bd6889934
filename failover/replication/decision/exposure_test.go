package decision_test

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// flaw breaks a condition on one server.
type flaw struct {
	condition string
	// mattersOn are the servers on which it puts a failover from a to b in doubt.
	mattersOn string
	cause     func(*topology.State, *model.ServerSetup)
}

func variable(name, value string) func(*topology.State, *model.ServerSetup) {
	return func(_ *topology.State, x *model.ServerSetup) { x.Variables[name] = value }
}

var flaws = []flaw{
	{"binlog_format", "ab", func(st *topology.State, _ *model.ServerSetup) { st.BinlogFormat = "STATEMENT" }},
	{"durability", "ab", func(st *topology.State, _ *model.ServerSetup) { st.MayLoseCommits = true }},
	{"flush_method", "ab", variable("innodb_flush_method", "nosync")},
	{"skipped_errors", "ab", variable("slave_skip_errors", "1062")},
	{"channel_failover", "abc", func(_ *topology.State, x *model.ServerSetup) { x.FailingOver = []string{""} }},
	{"table_engine", "ab", func(_ *topology.State, x *model.ServerSetup) {
		x.OtherTables = []model.TableEngine{{Database: "shop", Table: "t", Engine: "Aria"}}
	}},
	{"privileged_account", "abc", func(_ *topology.State, x *model.ServerSetup) {
		x.Privileged = []model.PrivilegedAccount{{User: "app", Host: "%", Privilege: "SUPER"}}
	}},
}

// withFlaw returns a tested cluster whose failover promotes b.
func withFlaw(f flaw, place string) *scene.Builder {
	b := scene.Three().SemiSync(1).Proxy("s1", func(p *topology.Proxy) { p.Users = []string{"app"} }).
		Rule("c", policy.ServerRule{Promotion: policy.MustNot})
	for _, name := range []string{"a", "b", "c"} {
		st := b.Inst(name).State
		setup := model.ServerSetup{BootID: st.BootID(), Variables: map[string]string{"read_only": "ON"}, MaySetFlushLog: true}
		if name == place {
			f.cause(st, &setup)
		}
		b.Tested(name, model.ServerTest{Setup: setup, Preflight: model.Preflight{At: scene.Noon}})
	}
	return b
}

func TestTheReadinessTheDryRunAndTheRecordAgree(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		f, place := rapid.SampledFrom(flaws).Draw(r, "flaw"), rapid.SampledFrom([]string{"a", "b", "c"}).Draw(r, "place")
		b, isAccepted := withFlaw(f, place), rapid.Bool().Draw(r, "is accepted")
		if isAccepted {
			b.Case.Policy.Exceptions = []policy.Exception{{Condition: f.condition, Name: "*"}}
		}
		ready := explain.Examine(b.Assessed()).Readiness
		if !ready.IsReady() {
			return
		}
		if (ready.Level == model.ReadyWithoutLoss) != isAccepted {
			r.Fatalf("the readiness is %q", ready.Message)
		}
		if b.Recorded(); rapid.Bool().Draw(r, "the leader dies too") {
			b.Case.ServerTests = nil
		}
		d := scene.Decide(b.Kill("a"))
		b.Begin().Until(t, model.CommitRoute)
		b.Case.ServerTests, b.Case.Records = nil, nil // the evidence is gone by the end
		rec := model.Recovery{Intent: *b.Case.Intent, Outcome: model.Succeeded, Lost: b.Assessed().LostTransactions()}
		want := !isAccepted && strings.Contains(f.mattersOn, place)
		if (len(d.Loss) > 0) != want || rec.Loss().HasLoss != want {
			r.Fatalf("the dry run says %q, and the record %q", d.Loss, rec.DescribeLoss())
		}
	})
}

func TestTheRiskOfAProxyOutlivesItsReport(t *testing.T) {
	limit := func(p *topology.Proxy) { p.ShortLimit = "a limit is 1000 ms" }
	gone := withFlaw(flaw{}, "").Proxy("s1", limit).Recorded().Proxy("s1", func(p *topology.Proxy) {
		p.ShortLimit, p.Version = "", ""
	})
	for name, b := range map[string]*scene.Builder{
		"its host has died":  gone.Kill("a").Begin(),
		"its report is late": withFlaw(flaw{}, "").Kill("a").Begin().Proxy("s1", limit),
	} {
		if g := b.Until(t, model.CommitRoute).Case.Intent.Guarantee; g.Holds || !strings.Contains(g.Reason, "1000 ms") {
			t.Errorf("%s: %+v", name, g)
		}
	}
}

func TestAPromotionEstablishesWhatRemoraKeeps(t *testing.T) {
	unsynced := func(hasConsent, hasPrivilege bool) *scene.Builder {
		b := withFlaw(flaws[1], "b")
		b.Case.KeepsSettings, b.Case.ServerTests[1].Setup.MaySetFlushLog = hasConsent, hasPrivilege
		return b
	}
	retrying := withFlaw(flaw{}, "").Proxy("s1", func(p *topology.Proxy) { p.RepeatsWrites = "retries are on" })
	switchover := model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}
	for name, b := range map[string]*scene.Builder{
		"no consent": unsynced(false, true), "no privilege": unsynced(true, false), "a proxy that retries": retrying,
	} {
		if d := scene.Decide(b.Ask(switchover)); !slices.Equal(scene.Refused(d), []string{model.RuleKeptCondition}) {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
	retrying.Case.Request = nil
	if in := scene.Decide(retrying.Kill("a")).Intent; !strings.Contains(strings.Join(in.Evidence, "\n"), "retries are on") {
		t.Errorf("a failover records %q", in.Evidence)
	}
	for name, b := range map[string]*scene.Builder{
		"a switchover": unsynced(true, true).Ask(switchover), "a failover": unsynced(true, true).Kill("a"),
	} {
		steps := slices.Concat(plan.Remaining(b.Begin().Assessed())...)
		if !slices.ContainsFunc(steps, func(s model.Step) bool { return s.Kind == model.Promote && len(s.Settings) == 2 }) {
			t.Errorf("%s: %+v", name, steps)
		}
	}
}
