package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestAPausePreventsAnAutomaticFailoverAndSaysWhatWouldHappen(t *testing.T) {
	dead := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").Kill("a") }
	for name, x := range map[string]struct {
		b      *scene.Builder
		paused bool
	}{
		"until resumed":    {dead().Paused(0), true},
		"for an hour":      {dead().Paused(time.Hour), true},
		"ended":            {dead().Paused(-time.Second), false},
		"ends this moment": {endsNow(dead().Paused(0)), false},
	} {
		v := explain.Examine(assess.Of(&x.b.Case))
		if !x.paused {
			if v.Decision.Intent == nil || v.Suppressed != nil {
				t.Errorf("%s: %+v", name, v.Decision)
			}
			continue
		}
		if v.Decision.Intent != nil || !slices.Equal(scene.Refused(v.Decision), []string{"paused"}) {
			t.Errorf("%s: %+v", name, v.Decision)
		}
		if got := v.Suppressed.Actions(); !slices.Equal(got, []string{"failover from a:3306 to b:3306"}) {
			t.Errorf("%s: suppressed %q", name, got)
		}
		in, why := decision.SuppressedIn(assess.Of(&x.b.Case), &v)
		if in.Kind != model.KindSuppressed || in.To != scene.At("b") ||
			!strings.Contains(why, "cluster main was paused by ann from ") ||
			!strings.Contains(why, "disks") {
			t.Errorf("%s: %+v, %s", name, in, why)
		}
		if w := explain.Examine(assess.Of(&x.b.Case)).Writes; !strings.Contains(scene.ActionText(w.Actions),
			"remora resume main") {
			t.Errorf("%s: the next command is missing: %s", name, w)
		}
	}
}

func TestAPauseOfTheClusterAndOfTheFleetAreBothNamed(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a").Paused(0)
	b.Case.Paused.Other = &model.Paused{By: "bob", Reason: "storage", Fleet: true, Until: scene.Noon.Add(time.Hour)}
	v := explain.Examine(b.Assessed())
	if want := "remora resume main && remora resume --all"; !strings.Contains(scene.Commands(v.Writes.Actions), want) {
		t.Errorf("the action does not end both pauses: %s", v.Writes)
	}
	for _, want := range []string{"paused by ann: disks", "the fleet is also paused by bob until"} {
		if !strings.Contains(v.Decision.Refusals[0].Message, want) {
			t.Errorf("%q is missing: %s", want, v.Decision.Refusals[0])
		}
	}
	_, why := decision.SuppressedIn(b.Assessed(), &v)
	if !strings.Contains(why, "; the fleet was paused by bob from") {
		t.Errorf("the history names only one pause: %s", why)
	}
	if p := b.Case.Paused.Current(scene.Noon.Add(time.Hour)); p == nil || p.Other != nil {
		t.Errorf("the pause of the fleet has ended: %v", p)
	}
}

func TestAPauseAdvisesNoFailoverOfAPrimaryThatWorks(t *testing.T) {
	b := scene.Primary("a").Replica("b").Paused(0)
	b.Case.Paused.Fleet = true
	if got, want := explain.Examine(b.Assessed()).Blockers[0].Remedy,
		"when the maintenance is finished, run `remora resume --all`"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAReadOnlyPrimaryNamesThePauseOnlyIfNothingElseKeepsItClosed(t *testing.T) {
	restarted := scene.With(func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	for name, x := range map[string]struct {
		b             *scene.Builder
		cause, action string
	}{
		"only the pause": {scene.Primary("a", restarted).Replica("b").Paused(0), "paused by ann", "remora resume main"},
		"a foreign source": {scene.Primary("a", restarted, scene.Feeds("x")).Replica("b"), "it replicates from x:3306",
			"STOP REPLICA; RESET REPLICA ALL"},
		"a foreign source on MySQL": {scene.Primary("a", restarted, scene.Feeds("x")).Replica("b").OnMySQL(),
			"it replicates from x:3306",
			"STOP REPLICA; RESET REPLICA ALL"},
		"a foreign source and a pause": {scene.Primary("a", restarted, scene.Feeds("x")).Replica("b").Paused(0),
			"it replicates from x:3306", "STOP REPLICA; RESET REPLICA ALL"},
	} {
		w := explain.Examine(assess.Of(&x.b.Case)).Writes
		if !strings.Contains(w.Cause, x.cause) || !strings.Contains(scene.ActionText(w.Actions), x.action) {
			t.Errorf("%s: %s", name, w)
		}
	}
}

func endsNow(b *scene.Builder) *scene.Builder { b.Case.Paused.Until = scene.Noon; return b }

func TestADeadPrimaryWithAnotherObstacleSuppressesNothing(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a").Paused(0).Last(ended(time.Minute, model.KindFailover, false))
	if v := explain.Examine(b.Assessed()); v.Suppressed != nil || !slices.Contains(scene.Refused(v.Decision),
		"anti_flap") {
		t.Errorf("%+v, %+v", v.Suppressed, v.Decision)
	}
}

func TestAPauseDoesNotPreventRequestsAndOpenRecoveries(t *testing.T) {
	b := scene.Primary("a").Replica("b").Paused(0)
	b.Case.Request = &model.Request{ID: "r", Kind: model.KindSwitchover, By: "ann"}
	if d := scene.Decide(b); d.Intent == nil {
		t.Errorf("a switchover was refused: %+v", d)
	}
	b = scene.Primary("a").Replica("b").Kill("a").Paused(0)
	b.Case.Request = &model.Request{ID: "r", Kind: model.KindFailover, By: "ann"}
	if d := scene.Decide(b); d.Intent == nil {
		t.Errorf("a failover on request was refused: %+v", d)
	}
	in := scene.Decide(b).Intent
	in.Epoch = scene.RouteEpoch + 1
	b.Case.Request, b.Case.Intent = nil, in
	if stages := plan.Remaining(b.Assessed()); len(stages) == 0 || len(diagnosis.Analyze(b.Assessed())) == 0 {
		t.Errorf("the open failover does not continue: %v", stages)
	}
}

func TestAPausePreventsRepairsExceptFencing(t *testing.T) {
	b := scene.Primary("a").Replica("b").Orphan("c").Orphan("d").Paused(0)
	b.Inst("d").State.ReadOnly = false
	v := explain.Examine(b.Assessed())
	if len(v.Repairs) != 1 || v.Repairs[0].Kind != model.SetReadOnly || v.Repairs[0].Target != scene.At("d") {
		t.Errorf("repairs: %v", v.Repairs)
	}
	if got := v.Suppressed.Actions(); len(got) == 0 || !strings.Contains(strings.Join(got, "; "), "c:3306") {
		t.Errorf("suppressed: %q", got)
	}
	found := slices.ContainsFunc(v.Findings, func(f model.Finding) bool {
		return f.Code == "Paused" &&
			f.Priority == diagnosis.Advice
	})
	if !found {
		t.Errorf("findings: %+v", v.Findings)
	}
}

func observedCluster() *scene.Builder {
	b := scene.Primary("a").Replica("b").Replica("c")
	b.Case.Observed = true
	for i := range b.Case.Snapshot.Proxies {
		b.Case.Snapshot.Proxies[i].Epoch = 0
	}
	return b
}

func TestAnObservedClusterHasNoRepairsAndNoFindingsAboutItsProxies(t *testing.T) {
	b := observedCluster().Orphan("d")
	b.Inst("d").State.ReadOnly = false
	v := explain.Examine(b.Assessed())
	if len(v.Repairs) > 0 || len(v.Suppressed.Actions()) == 0 {
		t.Errorf("repairs %v, suppressed %v", v.Repairs, v.Suppressed)
	}
	for _, f := range v.Findings {
		if strings.HasPrefix(string(f.Code), "Proxy") {
			t.Errorf("%+v", f)
		}
	}
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("d")}); no == nil ||
		no.Rule != "observed" {
		t.Errorf("a rejoin: %v", no)
	}
}

func TestTheNewPrimaryOfAnObservedClusterMustBeUnambiguous(t *testing.T) {
	promote := func(b *scene.Builder, name string) *scene.Builder {
		st := b.Inst(name).State
		st.Sources, st.ReadOnly = nil, false
		return b
	}
	for name, x := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"unchanged":                          {observedCluster(), ""},
		"the old primary is dead":            {promote(observedCluster().Kill("a"), "b"), "b"},
		"the old primary accepts writes":     {promote(observedCluster(), "b"), ""},
		"nobody was promoted":                {observedCluster().Kill("a"), ""},
		"a sidecar has not read the primary": {promote(observedCluster().Unreachable("a", "s1"), "b"), ""},
	} {
		want := x.want
		if want != "" {
			want += ":3306"
		}
		if got := decision.NewPrimary(assess.Of(&x.b.Case)); string(got) != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestATakeoverNeedsProxiesThatSendWritesToThePrimary(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*scene.Builder)
		rules  []string
	}{
		"possible":         {func(*scene.Builder) {}, nil},
		"dead":             {func(b *scene.Builder) { b.Kill("a") }, nil}, // a failover follows
		"read-only":        {func(b *scene.Builder) { b.Inst("a").State.ReadOnly = true }, []string{"primary"}},
		"another writer":   {func(b *scene.Builder) { b.Case.Snapshot.Proxies[1].Writer = scene.At("b") }, []string{"proxies"}},
		"another tool":     {func(b *scene.Builder) { b.Case.Snapshot.Proxies[1].Conflict = "a monitor" }, []string{"proxies"}},
		"a silent sidecar": {func(b *scene.Builder) { b.Case.Snapshot.Proxies[1].Silent = true }, []string{"proxies"}},
		"managed":          {func(b *scene.Builder) { b.Case.Observed = false }, []string{"request"}},
	} {
		b := observedCluster()
		x.change(b)
		var rules []string
		for _, r := range decision.PlanManage(b.Assessed()).Refusals {
			rules = append(rules, r.Rule)
		}
		if !slices.Equal(rules, x.rules) {
			t.Errorf("%s: refused by %v, want %v", name, rules, x.rules)
		}
	}
}
