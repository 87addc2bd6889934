package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// stalls lets the primary commit nothing for a time.
func stalls(b *scene.Builder, d time.Duration, cause topology.CauseKind) *scene.Builder {
	b.Case.Heartbeats = model.Heartbeats{Primary: b.Case.Snapshot.Route.Writer,
		Stall: &model.Stall{Since: scene.Noon.Add(-d), Seen: scene.Noon,
			Cause: cause}}
	return b
}

func TestAPrimaryThatDoesNotCommit(t *testing.T) {
	const force = "remora failover main --to b:3306"
	hung := func(c *model.Input) { c.Snapshot.Proxies[0].Hung = true }
	tests := []struct {
		name      string
		b         *scene.Builder
		possible  model.Possible
		failsOver bool
		command   string
	}{
		{"a slow commit", stalls(scene.Three(), 2*time.Second, topology.CauseStorage), model.WritesPossible,
			false, ""},
		{"a short stall", stalls(scene.Three(), 10*time.Second, topology.CauseStorage), model.WritesImpossible,
			false, ""},
		{"a long stall", stalls(scene.Three(), 30*time.Second, topology.CauseStorage), model.WritesImpossible,
			true, ""},
		{"with semi-sync", stalls(scene.Three().SemiSync(1), time.Minute, topology.CauseStorage),
			model.WritesImpossible, true, ""},
		{"a lock", stalls(scene.Three(), time.Hour, topology.CauseLock), model.WritesImpossible, false, ""},
		{"an acknowledgement", stalls(scene.Three(), time.Hour, topology.CauseAcknowledgement),
			model.WritesImpossible, false, ""},
		{"a large transaction", stalls(scene.Three(), time.Hour, topology.CauseLargeTransaction), model.WritesImpossible,
			false, force},
		{"the policy forbids it", stalls(scene.Three(), time.Hour, topology.CauseStorage).
			Policy(func(p *policy.Policy) { p.Heartbeat.FailoverAfter = 0 }), model.WritesImpossible, false, force},
		{"a proxy cannot be fenced", stalls(scene.Three(), time.Hour, topology.CauseStorage).With(hung),
			model.WritesImpossible, false, "ssh s1 systemctl restart proxysql; " + force},
		{"an operator has confirmed its fence", stalls(scene.Three(), time.Hour, topology.CauseStorage).With(hung).
			Proxy("s1", func(p *topology.Proxy) { p.LeaseExpired = true }), model.WritesImpossible, true, ""},
		{"the durability fence replaces that", stalls(scene.Three().SemiSync(1), time.Hour, topology.CauseStorage).
			With(hung), model.WritesImpossible, true, ""},
		{"an old measurement", stalls(scene.Three(), time.Hour, topology.CauseStorage).Pass(time.Minute),
			model.WritesPossible, false, ""},
		{"that of another primary", stalls(scene.Three(), time.Hour, topology.CauseStorage).
			With(func(c *model.Input) { c.Heartbeats.Primary = scene.At("b") }), model.WritesPossible, false, ""},
	}
	for _, tt := range tests {
		v := explain.Examine(tt.b.Assessed())
		if v.Writes.Possible != tt.possible || (v.Decision.Intent != nil) != tt.failsOver ||
			scene.Commands(v.Writes.Actions) != tt.command || strings.HasPrefix(scene.Actions(v.Writes.Actions), "failover") {
			t.Errorf("%s: %+v\n%s", tt.name, v.Writes, v.Decision.Message)
		}
	}
}

func TestWhatTheProxiesExperience(t *testing.T) {
	fails := func(x topology.ServerFailure, proxies int) *scene.Builder {
		b := scene.Three()
		b.Case.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b")}, {Addr: scene.At("c")}}
		for n := range proxies {
			b.Case.Snapshot.Proxies[n].Failures = []topology.ServerFailure{x}
		}
		return b
	}
	cutOff := func(d time.Duration) *scene.Builder {
		b := fails(topology.ServerFailure{Server: scene.At("a"), Writer: true}, 1).Freeze("a", 0)
		b.Inst("a").ReadAt = scene.Noon.Add(-d)
		return b
	}
	tests := []struct {
		name     string
		b        *scene.Builder
		possible model.Possible
		command  string
		reads    bool
	}{
		{"no proxy can log in to the writer", fails(topology.ServerFailure{Server: scene.At("a"), Writer: true},
			3), model.WritesImpossible, "", true},
		{"one cannot connect to it", fails(topology.ServerFailure{Server: scene.At("a"), Writer: true}, 1),
			model.WritesPartly, "", true},
		{"one shuns a reader", fails(topology.ServerFailure{Server: scene.At("b"), Shunned: true}, 1),
			model.WritesPossible, "", true},
		{"one shuns a dead reader", fails(topology.ServerFailure{Server: scene.At("b"), Shunned: true}, 1).Kill("b"),
			model.WritesPossible, "", false},
		{"no sidecar can connect either", cutOff(time.Minute), model.WritesUnknown, "remora failover main --to b:3306", true},
		{"that has just begun, as after a crash", cutOff(time.Second), model.WritesUnknown, "", true},
		{"all shun a reader", fails(topology.ServerFailure{Server: scene.At("b"), Shunned: true}, 3),
			model.WritesPossible, "", false},
	}
	for _, tt := range tests {
		v := explain.Examine(tt.b.Assessed())
		if v.State == model.StateHealthy || v.Writes.Possible != tt.possible ||
			scene.Commands(v.Writes.Actions) != tt.command ||
			diagnosis.GetsReads(tt.b.Assessed(), scene.At("b")) != tt.reads {
			t.Errorf("%s: %s, %+v", tt.name, v.State, v.Writes)
		}
	}
}

func TestAnOutsideSourceIsReportedUntilItIsSetUpAgain(t *testing.T) {
	b := scene.Primary("a", scene.Feeds("x")).Replica("b").Replica("c")
	if v := explain.Examine(b.Assessed()); !scene.HasFinding(&v, "PrimaryHasOutsideSource") {
		t.Errorf("before: %v", v.Findings)
	}
	last := model.Recovery{Intent: *b.Kill("a").Begin().Case.Intent, Outcome: model.Succeeded, To: scene.At("b")}
	for want, after := range map[bool]*scene.Builder{true: scene.Primary("b").Replica("c"),
		false: scene.Primary("b", scene.Feeds("x")).Replica("c")} {
		scene.EndRecovery(&after.Case, &last)
		if v := explain.Examine(assess.Of(&after.Case)); scene.HasFinding(&v, "OutsideSourceStopped") != want {
			t.Errorf("afterwards: %v", v.Findings)
		}
	}
}

func TestWarnings(t *testing.T) {
	lost := model.Recovery{Intent: model.Intent{ID: "main-3", Kind: model.KindFailover},
		Outcome: model.Succeeded, Lost: []model.LostPart{{Message: "x", Set: gtid.MustParse("0-1-4"),
			Precision: model.LossEstimated}}}
	for want, b := range map[string]*scene.Builder{
		"": scene.Three(),
		"Cluster main may have lost about 4": scene.Three().With(func(c *model.Input) {
			c.Losses = []model.Recovery{lost}
		}),
		"c:3306 of main is dead":          scene.Three().Kill("c"),
		"main cannot fail over right now": scene.Primary("a"),
	} {
		v := explain.Examine(b.Assessed())
		for _, loss := range v.Next.Losses {
			v.Warnings = append(v.Warnings, loss.Message)
		}
		if got := strings.Join(v.Warnings, " "); !strings.HasPrefix(got, want) || (want == "" &&
			got != "") {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
	}
}

// After two failovers, the previous primary may refuse the user too.
func TestThePrimaryIsComparedWithAllServersForTheAccountsOfClients(t *testing.T) {
	b := scene.Three().Tested("a", model.ServerTest{Accounts: []string{"remora"}}).
		Tested("b", model.ServerTest{Accounts: []string{"remora"}}).
		Tested("c", model.ServerTest{Accounts: []string{"remora", "shop"}}).
		Proxy("s1", func(p *topology.Proxy) {
			p.Users, p.Failures = []string{"shop"},
				[]topology.ServerFailure{{Server: scene.At("a"), Writer: true, Shunned: true}}
		})
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(w.Cause, "log in as shop") ||
		!strings.Contains(scene.Actions(w.Actions), "repair_account") {
		t.Errorf("%+v", w)
	}
}

func TestARefusedUserIsNamedAlthoughNoServerAcceptsIt(t *testing.T) {
	for _, tt := range []struct {
		accounts []string
		isNamed  bool
		remedy   string
	}{
		{[]string{"remora"}, true, "repair_account"},
		{[]string{"remora", "web"}, true, "repair_account"},
		{[]string{"remora", "web"}, true, "read"}, // shop may be obsolete
		{[]string{"", "remora"}, false, "read"},
		{[]string{"remora", "shop", "web"}, false, "read"},
		{nil, false, "read"},
	} {
		b := scene.Three().Tested("a", model.ServerTest{Accounts: tt.accounts}).Proxy("s1", func(p *topology.Proxy) {
			p.Users = []string{"shop", "web"}
			p.Failures = []topology.ServerFailure{{Server: scene.At("a"), Writer: true, Shunned: true}}
		})
		w := explain.Examine(b.Assessed()).Writes
		if strings.Contains(w.Cause, "log in as shop") != tt.isNamed || !strings.Contains(scene.Actions(w.Actions),
			tt.remedy) {
			t.Errorf("%q: %+v", tt.accounts, w)
		}
	}
}

func TestWritesAreUnknownIfAFailoverMayHaveLockedOutAUser(t *testing.T) {
	for _, tt := range []struct {
		old     []string // the accounts of the old primary
		isStale bool     // those of the new one
		want    model.Possible
	}{
		{nil, false, model.WritesUnknown},
		{nil, true, model.WritesPossible},
		{[]string{"remora"}, false, model.WritesPossible},
	} {
		b := scene.Three().Tested("a", model.ServerTest{Accounts: []string{"remora"}, HasOldAccounts: tt.isStale}).
			Tested("c", model.ServerTest{Accounts: tt.old}).
			Proxy("s1", func(p *topology.Proxy) { p.Users = []string{"shop"} }).
			Last(&model.Recovery{Intent: model.Intent{Kind: model.KindFailover, From: scene.At("c")}, To: scene.At("a"),
				Outcome: model.Succeeded, EndedAt: scene.Noon})
		if w := explain.Examine(b.Assessed()).Writes; w.Possible != tt.want {
			t.Errorf("%+v: %s", tt, w)
		}
	}
}

func TestANewPrimaryThatRefusesAUserIsReportedBeforeAProxyFails(t *testing.T) {
	for _, tt := range []struct {
		ago      time.Duration
		accounts []string // on the new primary
		want     model.Possible
		isFound  bool
	}{
		{time.Second, []string{"remora"}, model.WritesUnknown, true},
		{time.Minute, []string{"remora"}, model.WritesPossible, true}, // no client uses the account
		{time.Second, []string{"remora", "shop"}, model.WritesPossible, false},
	} {
		b := scene.Three().Tested("a", model.ServerTest{Accounts: tt.accounts}).
			Tested("c", model.ServerTest{Accounts: []string{"remora", "shop"}}).
			Proxy("s1", func(p *topology.Proxy) { p.Users = []string{"shop"} }).
			Last(&model.Recovery{Intent: model.Intent{Kind: model.KindFailover, From: scene.At("c"), To: scene.At("a")},
				To:      scene.At("a"),
				Outcome: model.Succeeded, EndedAt: scene.Noon.Add(-tt.ago)})
		if v := explain.Examine(b.Assessed()); v.Writes.Possible != tt.want ||
			scene.HasFinding(&v, "ApplicationCannotLogIn") != tt.isFound {
			t.Errorf("%+v: %s, %v", tt, v.Writes, scene.Codes(b))
		}
	}
}

func TestAStallIsReportedWhileARecoveryStillMovesReplicas(t *testing.T) {
	b := stalls(scene.Primary("b").Replica("c"), time.Minute, topology.CauseStorage)
	b.Case.Intent = &model.Intent{Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
		Epoch: scene.RouteEpoch - 1}
	if v := explain.Examine(b.Assessed()); v.Writes.Possible != model.WritesImpossible ||
		scene.HasFinding(&v, "PrimaryCannotCommit") {
		t.Errorf("%s", v.Writes)
	}
}

func TestTheRemedyIfTheOnlyReplicaReceivesNothing(t *testing.T) {
	for _, tt := range []struct {
		name, gap string
		waited    time.Duration
		command   string
	}{
		{"it needs a gap", "0-1-(45..90)", time.Second, "remora server rejoin main b:3306 --clone"},
		{"the cause is unknown", "", 10 * time.Second, ""},
		{"the cause stays unknown", "", time.Minute, ""},
	} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-60", "0-1-60")).SemiSync(1).
			Policy(func(p *policy.Policy) { p.Clone.Command = "clone" }).
			Change("a", func(st *topology.State) {
				st.LogGap = gtid.MustParse(tt.gap)
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(tt.waited)
			})
		v := explain.Examine(b.Assessed())
		if w := v.Writes; scene.Commands(w.Actions) != tt.command ||
			scene.HasFinding(&v, "SourceHasPurged") != (tt.gap != "") {
			t.Errorf("%s: %+v", tt.name, w)
		}
		if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b")}); tt.gap != "" &&
			(no == nil || no.Rule != "purged") {
			t.Errorf("%s: a rejoin without a clone: %v", tt.name, no)
		}
	}
}

func TestALagQueryThatReportsALagOnThePrimaryIsStale(t *testing.T) {
	for age, want := range map[time.Duration]int{time.Second: 0, time.Minute: 1} {
		b := scene.Three().With(func(c *model.Input) {
			c.Heartbeats = model.Heartbeats{Primary: scene.At("a"), QueryAge: topology.Duration(age)}
		})
		if got := diagnosis.Hits(b.Assessed(), "LagQueryStale"); len(got) != want {
			t.Errorf("with a result of %s: %v", age, got)
		}
	}
}
