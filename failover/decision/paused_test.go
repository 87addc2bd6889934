package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func (b *build) paused(until time.Duration) *build {
	b.c.Paused = &failover.Paused{By: "ann", Reason: "disks", At: noon.Add(-time.Hour)}
	if until != 0 {
		b.c.Paused.Until = noon.Add(until)
	}
	return b
}

func TestAPausePreventsAnAutomaticFailoverAndSaysWhatWouldHappen(t *testing.T) {
	dead := func() *build { return primary("a").replica("b").replica("c").kill("a") }
	for name, x := range map[string]struct {
		b      *build
		paused bool
	}{
		"until resumed":    {dead().paused(0), true},
		"for an hour":      {dead().paused(time.Hour), true},
		"ended":            {dead().paused(-time.Second), false},
		"ends this moment": {dead().paused(0).endsNow(), false},
	} {
		v := Examine(assess.Of(&x.b.c))
		if !x.paused {
			if v.Decision.Intent == nil || v.Suppressed != nil {
				t.Errorf("%s: %+v", name, v.Decision)
			}
			continue
		}
		if v.Decision.Intent != nil || !slices.Equal(refused(v.Decision), []string{"paused"}) {
			t.Errorf("%s: %+v", name, v.Decision)
		}
		if got := v.Suppressed.Actions(); !slices.Equal(got, []string{"failover from a:3306 to b:3306"}) {
			t.Errorf("%s: suppressed %q", name, got)
		}
		in, why := SuppressedIn(assess.Of(&x.b.c), &v)
		if in.Kind != failover.KindSuppressed || in.To != at("b") ||
			!strings.Contains(why, "cluster main was paused by ann from ") ||
			!strings.Contains(why, "disks") {
			t.Errorf("%s: %+v, %s", name, in, why)
		}
		if w := Examine(assess.Of(&x.b.c)).Writes; !strings.Contains(inWords(w.Actions), "remora resume main") {
			t.Errorf("%s: the next command is missing: %s", name, w)
		}
	}
}

func TestAPauseOfTheClusterAndOfTheFleetAreBothNamed(t *testing.T) {
	b := primary("a").replica("b").kill("a").paused(0)
	b.c.Paused.Other = &failover.Paused{By: "bob", Reason: "storage", Fleet: true, Until: noon.Add(time.Hour)}
	v := Examine(b.assessed())
	if want := "remora resume main && remora resume --all"; !strings.Contains(commands(v.Writes.Actions), want) {
		t.Errorf("the action does not end both pauses: %s", v.Writes)
	}
	for _, want := range []string{"paused by ann: disks", "the fleet is also paused by bob until"} {
		if !strings.Contains(v.Decision.Refusals[0].Message, want) {
			t.Errorf("%q is missing: %s", want, v.Decision.Refusals[0])
		}
	}
	_, why := SuppressedIn(b.assessed(), &v)
	if !strings.Contains(why, "; the fleet was paused by bob from") {
		t.Errorf("the history names only one pause: %s", why)
	}
	if p := b.c.Paused.Current(noon.Add(time.Hour)); p == nil || p.Other != nil {
		t.Errorf("the pause of the fleet has ended: %v", p)
	}
}

func TestAPauseAdvisesNoFailoverOfAPrimaryThatWorks(t *testing.T) {
	b := primary("a").replica("b").paused(0)
	b.c.Paused.Fleet = true
	if got, want := Examine(b.assessed()).Blockers[0].Remedy,
		"when the maintenance is finished, run `remora resume --all`"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAReadOnlyPrimaryNamesThePauseOnlyIfNothingElseKeepsItClosed(t *testing.T) {
	restarted := with(func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	for name, x := range map[string]struct {
		b             *build
		cause, action string
	}{
		"only the pause": {primary("a", restarted).replica("b").paused(0), "paused by ann", "remora resume main"},
		"a foreign source": {primary("a", restarted, feeds("x")).replica("b"), "it replicates from x:3306",
			"STOP REPLICA; RESET REPLICA ALL"},
		"a foreign source on MySQL": {primary("a", restarted, feeds("x")).replica("b").onMySQL(), "it replicates from x:3306",
			"STOP REPLICA; RESET REPLICA ALL"},
		"a foreign source and a pause": {primary("a", restarted, feeds("x")).replica("b").paused(0),
			"it replicates from x:3306", "STOP REPLICA; RESET REPLICA ALL"},
	} {
		w := Examine(assess.Of(&x.b.c)).Writes
		if !strings.Contains(w.Cause, x.cause) || !strings.Contains(inWords(w.Actions), x.action) {
			t.Errorf("%s: %s", name, w)
		}
	}
}

func (b *build) endsNow() *build { b.c.Paused.Until = noon; return b }

func TestADeadPrimaryWithAnotherObstacleSuppressesNothing(t *testing.T) {
	b := primary("a").replica("b").kill("a").paused(0).last(ended(time.Minute, failover.KindFailover, false))
	if v := Examine(b.assessed()); v.Suppressed != nil || !slices.Contains(refused(v.Decision), "anti_flap") {
		t.Errorf("%+v, %+v", v.Suppressed, v.Decision)
	}
}

func TestAPauseDoesNotPreventRequestsAndOpenRecoveries(t *testing.T) {
	b := primary("a").replica("b").paused(0)
	b.c.Request = &failover.Request{ID: "r", Kind: failover.KindSwitchover, By: "ann"}
	if d := decide(b); d.Intent == nil {
		t.Errorf("a switchover was refused: %+v", d)
	}
	b = primary("a").replica("b").kill("a").paused(0)
	b.c.Request = &failover.Request{ID: "r", Kind: failover.KindFailover, By: "ann"}
	if d := decide(b); d.Intent == nil {
		t.Errorf("a failover on request was refused: %+v", d)
	}
	in := decide(b).Intent
	in.Epoch = routeEpoch + 1
	b.c.Request, b.c.Intent = nil, in
	if stages := plan.Remaining(b.assessed()); len(stages) == 0 || len(diagnosis.Analyze(b.assessed())) == 0 {
		t.Errorf("the open failover does not continue: %v", stages)
	}
}

func TestAPausePreventsRepairsExceptFencing(t *testing.T) {
	b := primary("a").replica("b").orphan("c").orphan("d").paused(0)
	b.inst("d").State.ReadOnly = false
	v := Examine(b.assessed())
	if len(v.Repairs) != 1 || v.Repairs[0].Act != failover.SetReadOnly || v.Repairs[0].Target != at("d") {
		t.Errorf("repairs: %v", v.Repairs)
	}
	if got := v.Suppressed.Actions(); len(got) == 0 || !strings.Contains(strings.Join(got, "; "), "c:3306") {
		t.Errorf("suppressed: %q", got)
	}
	found := slices.ContainsFunc(v.Findings, func(f failover.Finding) bool {
		return f.Code == "Paused" &&
			f.Priority == diagnosis.Advice
	})
	if !found {
		t.Errorf("findings: %+v", v.Findings)
	}
}

func observedCluster() *build {
	b := primary("a").replica("b").replica("c")
	b.c.Observed = true
	for i := range b.c.Snapshot.Proxies {
		b.c.Snapshot.Proxies[i].Epoch = 0
	}
	return b
}

func TestAnObservedClusterHasNoRepairsAndNoFindingsAboutItsProxies(t *testing.T) {
	b := observedCluster().orphan("d")
	b.inst("d").State.ReadOnly = false
	v := Examine(b.assessed())
	if len(v.Repairs) > 0 || len(v.Suppressed.Actions()) == 0 {
		t.Errorf("repairs %v, suppressed %v", v.Repairs, v.Suppressed)
	}
	for _, f := range v.Findings {
		if strings.HasPrefix(string(f.Code), "Proxy") {
			t.Errorf("%+v", f)
		}
	}
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("d")}); no == nil ||
		no.Rule != "observed" {
		t.Errorf("a rejoin: %v", no)
	}
}

func TestTheNewPrimaryOfAnObservedClusterMustBeUnambiguous(t *testing.T) {
	promote := func(b *build, name string) *build {
		st := b.inst(name).State
		st.Sources, st.ReadOnly = nil, false
		return b
	}
	for name, x := range map[string]struct {
		b    *build
		want string
	}{
		"unchanged":                          {observedCluster(), ""},
		"the old primary is dead":            {promote(observedCluster().kill("a"), "b"), "b"},
		"the old primary accepts writes":     {promote(observedCluster(), "b"), ""},
		"nobody was promoted":                {observedCluster().kill("a"), ""},
		"a sidecar has not read the primary": {promote(observedCluster().unreachable("a", "s1"), "b"), ""},
	} {
		want := x.want
		if want != "" {
			want += ":3306"
		}
		if got := NewPrimary(assess.Of(&x.b.c)); string(got) != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestATakeoverNeedsProxiesThatSendWritesToThePrimary(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*build)
		rules  []string
	}{
		"possible":         {func(*build) {}, nil},
		"dead":             {func(b *build) { b.kill("a") }, nil}, // a failover follows
		"read-only":        {func(b *build) { b.inst("a").State.ReadOnly = true }, []string{"primary"}},
		"another writer":   {func(b *build) { b.c.Snapshot.Proxies[1].Writer = at("b") }, []string{"proxy"}},
		"another tool":     {func(b *build) { b.c.Snapshot.Proxies[1].Conflict = "a monitor" }, []string{"proxy"}},
		"a silent sidecar": {func(b *build) { b.c.Snapshot.Proxies[1].Silent = true }, []string{"proxy"}},
		"managed":          {func(b *build) { b.c.Observed = false }, []string{"mode"}},
	} {
		b := observedCluster()
		x.change(b)
		var rules []string
		for _, r := range PlanManage(b.assessed()).Refusals {
			rules = append(rules, r.Rule)
		}
		if !slices.Equal(rules, x.rules) {
			t.Errorf("%s: refused by %v, want %v", name, rules, x.rules)
		}
	}
}
