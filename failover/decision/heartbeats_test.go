package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

func three() *build { return primary("a").replica("b").replica("c") }

// stalls says that the primary has committed nothing for a time.
func (b *build) stalls(d time.Duration, cause failover.StallCause) *build {
	b.c.Heartbeats = failover.Heartbeats{Primary: b.c.Snapshot.Route.Writer,
		Stall: &failover.Stall{Since: noon.Add(-d), Seen: noon,
			Cause: cause}}
	return b
}

// measured adds the result of the heartbeats on a replica.
func (b *build) measured(name string, lag time.Duration, missing uint64) *build {
	b.c.Heartbeats.Primary = b.c.Snapshot.Route.Writer
	b.c.Heartbeats.Replicas = append(b.c.Heartbeats.Replicas,
		failover.ReplicaHeartbeat{Instance: at(name), At: noon, Lag: topology.Duration(lag), Missing: missing})
	return b
}

func (b *build) with(change func(*failover.Case)) *build { change(&b.c); return b }

func hasFinding(v *failover.Verdict, code failover.Code) bool {
	return slices.ContainsFunc(v.Findings, func(x failover.Finding) bool { return x.Code == code })
}

func TestAPrimaryThatDoesNotCommit(t *testing.T) {
	const force = "remora failover main --to b:3306"
	hung := func(c *failover.Case) { c.Snapshot.Proxies[0].Hung = true }
	tests := []struct {
		name      string
		b         *build
		possible  failover.Possible
		failsOver bool
		command   string
	}{
		{"a slow commit", three().stalls(2*time.Second, failover.StalledByStorage), failover.WritesPossible, false, ""},
		{"a short stall", three().stalls(10*time.Second, failover.StalledByStorage), failover.WritesImpossible, false, ""},
		{"a long stall", three().stalls(30*time.Second, failover.StalledByStorage), failover.WritesImpossible, true, ""},
		{"with semi-sync", three().semiSync(1).stalls(time.Minute, failover.StalledByStorage), failover.WritesImpossible, true, ""},
		{"a lock", three().stalls(time.Hour, failover.StalledByLock), failover.WritesImpossible, false, ""},
		{"an acknowledgement", three().stalls(time.Hour, failover.StalledByAcknowledgement), failover.WritesImpossible, false, ""},
		{"a large transaction", three().stalls(time.Hour, failover.StalledByTransaction), failover.WritesImpossible, false, force},
		{"the policy forbids it", three().stalls(time.Hour, failover.StalledByStorage).policy(func(p *policy.Policy) { p.Heartbeat.FailoverAfter = 0 }), failover.WritesImpossible, false, force},
		{"a proxy cannot be fenced", three().stalls(time.Hour, failover.StalledByStorage).with(hung), failover.WritesImpossible, false, "ssh s1 systemctl restart proxysql; " + force},
		{"the durability fence replaces that", three().semiSync(1).stalls(time.Hour, failover.StalledByStorage).with(hung), failover.WritesImpossible, true, ""},
		{"an old measurement", three().stalls(time.Hour, failover.StalledByStorage).pass(time.Minute), failover.WritesPossible, false, ""},
		{"that of another primary", three().stalls(time.Hour, failover.StalledByStorage).with(func(c *failover.Case) { c.Heartbeats.Primary = at("b") }), failover.WritesPossible, false, ""},
	}
	for _, tt := range tests {
		v := Examine(tt.b.assessed())
		if v.Writes.Possible != tt.possible || (v.Decision.Intent != nil) != tt.failsOver ||
			commands(v.Writes.Actions) != tt.command || strings.HasPrefix(todo(v.Writes.Actions), "failover") {
			t.Errorf("%s: %+v\n%s", tt.name, v.Writes, v.Decision.Message)
		}
	}
}

func TestWhatTheLeaderMeasures(t *testing.T) {
	filter := with(func(st *topology.State) { st.Sources[0].Filters = "do_db=shop" })
	tests := []struct {
		name  string
		b     *build
		write string
		read  []topology.Addr
	}{
		{"usually", three(), "row", []topology.Addr{at("b"), at("c")}},
		{"not behind a filter", primary("a").replica("b", filter).replica("c", under("b")).replica("d"), "row", []topology.Addr{at("d")}},
		{"a read-only primary", primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"), "", nil},
		{"in a recovery", three().kill("a").begin(), "", nil},
		{"observed", three().with(func(c *failover.Case) { c.Observed = true }), "watch", nil},
		{"observed, with a lag query", three().with(func(c *failover.Case) { c.Observed, c.Policy.Heartbeat.LagQuery = true, "SELECT 1" }), "watch", []topology.Addr{at("b"), at("c")}},
		{"turned off", three().policy(func(p *policy.Policy) { p.Heartbeat.Interval = 0 }), "", nil},
		{"paused", three().with(func(c *failover.Case) { c.Paused = &failover.Paused{By: "ann"} }), "test", nil},
		{"a replica refuses rows", primary("a").replica("b", logs("STATEMENT")).onMySQL(), "test", nil},
	}
	for _, tt := range tests {
		plan, write := diagnosis.PlanHeartbeat(tt.b.assessed()), ""
		if plan.Primary != "" {
			write = map[bool]string{true: "row", false: "test"}[plan.Replicated]
		} else if plan.Watched != nil {
			write = "watch"
		}
		if write != tt.write || !slices.Equal(assess.Addrs(plan.Replicas), tt.read) {
			t.Errorf("%s: writes %q and reads %v", tt.name, write, assess.Addrs(plan.Replicas))
		}
	}
}

// In each case the GTID set of b says that it has everything.
func TestAServerThatLacksDataGetsNoReadsAndIsNotPromoted(t *testing.T) {
	for name, b := range map[string]*build{
		"a gap in the heartbeats": three().measured("b", 0, 3),
		"the primary's server_id": primary("a").replica("b", with(func(st *topology.State) { st.ServerID = 1 })).replica("c"),
		"a forgotten relay log":   primary("a").replica("b", with(func(st *topology.State) { st.Sources[0].Forgotten = st.Executed })).replica("c"),
	} {
		if v := Examine(b.assessed()); !hasFinding(&v, "ReplicaIncomplete") && !hasFinding(&v, "DuplicateServerID") ||
			v.State == failover.StateHealthy {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
		if readers := routing.ReadersOf(b.assessed()); len(readers) != 1 || readers[0].Addr != at("c") {
			t.Errorf("%s: the readers are %v", name, readers)
		}
		if v := Examine(assess.Of(&b.kill("a").c)); v.Decision.Intent == nil || v.Decision.Intent.To != at("c") {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
	}
}

func TestReadersNeedCurrentData(t *testing.T) {
	for name, b := range map[string]*build{
		"measured lag":     three().measured("b", time.Minute, 0),
		"a stopped source": three().replica("d", under("b")).change("b", func(st *topology.State) { st.Sources[0].SQL = topology.ThreadNo }),
	} {
		if readers := routing.ReadersOf(b.assessed()); len(readers) != 1 || readers[0].Addr != at("c") {
			t.Errorf("%s: the readers are %v", name, readers)
		}
	}
	route := topology.Route{Readers: []topology.Reader{{Addr: at("b")}, {Addr: at("c")}}}
	if got := routing.ReadersWithout(route, []topology.Addr{at("c")}); got[0].Leaving || !got[1].Leaving {
		t.Errorf("c will be moved, and the readers are %v", got)
	}
	if got := routing.ReadersWithout(route, []topology.Addr{at("b"), at("c")}); !slices.Equal(got, route.Readers) {
		t.Errorf("both will be moved, and the readers are %v", got)
	}
}

// a was the primary until 0-1-100 and has lost its last transactions.
func TestAServerThatHasLostItsOwnTransactions(t *testing.T) {
	newPrimary := func() *build { return primary("b", has("", "0-1-100,0-2-110")).replica("c") }
	tests := []struct {
		name       string
		b          *build
		incomplete bool
		repair     string
	}{
		{"MariaDB gets them as a semi-sync replica", newPrimary().orphan("a", has("", "0-1-95")), false, "repoint a:3306 to b:3306"},
		{"not before 10.6", newPrimary().orphan("a", has("", "0-1-95"), version("10.5.20-MariaDB")), true, ""},
		{"it has skipped them", newPrimary().replica("a", has("0-2-110", "0-1-95,0-2-110")), true, ""},
		{"it has all", newPrimary().replica("a"), false, ""},
		{"it was restored from a later backup", newPrimary().replica("a", has("0-2-110", "0-2-110")), false, ""},
		{"MySQL skips them", newPrimary().orphan("a").oracle(map[string]string{"a": "a:1-95", "b": "a:1-100,b:1-10", "c": "a:1-100,b:1-10"}), true, ""},
	}
	for _, tt := range tests {
		list, _ := doubtsAfter(&tt.b.c)
		steps := repair.Repairs(tt.b.assessed())
		if (len(list) == 1) != tt.incomplete || failover.Stage(steps).String() != tt.repair ||
			len(steps) > 0 && (steps[0].SemiSync == nil || !steps[0].SemiSync.Replica) {
			t.Errorf("%s: incomplete are %v, the repairs %+v", tt.name, list, steps)
		}
	}
}

func TestAPrimaryThatRestartsWithLessThanItsReplicas(t *testing.T) {
	restarted := func() *build {
		return three().change("a", func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-80")
		}).policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
	}
	if v := Examine(assess.Of(&restarted().c)); v.Decision.Intent == nil ||
		v.Decision.Intent.Code != assess.CodePrimaryLostTransactions {
		t.Error(v.Decision.Message)
	}
	if v := Examine(assess.Of(&restarted().kill("c").c)); v.Decision.Intent != nil ||
		todo(v.Writes.Actions) != "fix c:3306, failover b:3306" {
		t.Errorf("c may have more: %+v", v.Writes)
	}
	if _, no := repair.PlanRejoin(assess.Of(&restarted().c),
		failover.RejoinRequest{Instance: at("b"), Clone: true, AllowDataLoss: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

func TestTransactionsThatChangeNoData(t *testing.T) {
	saved := func(b *build, name, set string, heartbeats, idle int) *build {
		b.c.Rescued = append(b.c.Rescued, failover.Rescued{Instance: at(name),
			Set:  b.inst(name).State.Executed.Subtract(gtid.MustParse(set)),
			File: "f", Heartbeats: heartbeats, Idle: idle})
		return b
	}
	old := func() *build { return primary("b").replica("c").orphan("a", has("", "0-1-102")) }
	b := saved(old(), "a", "0-1-100", 2, 0)
	if v := Examine(b.assessed()); failover.Stage(v.Repairs).String() != "revert errant transactions on a:3306" ||
		hasFinding(&v,
			"OldPrimaryDiverged") {
		t.Errorf("heartbeats: %v, %v", v.Repairs, v.Findings)
	}
	for name, change := range map[string]func(*failover.Rescued){
		"a transaction of a user": func(r *failover.Rescued) { r.Transactions = 1 },
		"an incomplete file":      func(r *failover.Rescued) { r.Note = "purged" },
		"an obsolete file":        func(r *failover.Rescued) { r.Obsolete = true },
	} {
		b := saved(old(), "a", "0-1-100", 1, 0)
		if change(&b.c.Rescued[0]); strings.Contains(failover.Stage(repair.Repairs(b.assessed())).String(), "revert") {
			t.Errorf("%s is discarded", name)
		}
	}
	b = saved(three().oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1", "c": "a:1-100"}), "b",
		uuid("a")+":1-100", 0, 1)
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "inject empty transactions on a:3306" {
		t.Errorf("FLUSH on a replica: the repairs are %q", got)
	}
	if files := b.assessed().ObsoleteRescues(); files != nil {
		t.Errorf("%v are obsolete", files)
	}
	if b.inst("b").State.Executed = b.inst("a").State.Executed; len(b.assessed().ObsoleteRescues()) != 1 {
		t.Error("the file of a discarded transaction still counts")
	}
}

func TestWhatSemiSyncCanProve(t *testing.T) {
	semiSync := func(b *build, change func(*topology.State)) *build {
		return b.semiSync(1).change("a", change).kill("a")
	}
	blocked := func(st *topology.State) { st.SemiSync.Waiting, st.SemiSync.Clients = 5, 0 }
	large := func(st *topology.State) {
		st.Executed, st.SemiSync.Waiting = gtid.MustParse("0-1-101"), 1
		st.Unguarded, st.GuardedFor = gtid.MustParse("0-1-50"), topology.Duration(30*time.Minute)
	}
	tests := []struct {
		name      string
		b         *build
		failsOver bool
	}{
		{"MariaDB does not confirm waiting commits", semiSync(three(), blocked), true},
		{"MySQL does so in a shutdown", semiSync(three().onMySQL(), blocked), false},
		{"commits that wait for a moment", semiSync(three().onMySQL(), func(st *topology.State) { st.SemiSync.Waiting = 5 }), true},
		{"a consumer acknowledges", semiSync(three(), func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Unlisted = 1, 1 }), false},
		{"a large transaction was still being sent", semiSync(three(), large), true},
		{"a replica may have lost it", semiSync(three().change("c", func(st *topology.State) { st.Boot, st.Uptime = "2", topology.Duration(time.Minute) }), large), false},
		{"it was committed without semi-sync", semiSync(three(), func(st *topology.State) { large(st); st.Unguarded = st.Executed }), false},
	}
	for _, tt := range tests {
		if v := Examine(tt.b.assessed()); (v.Decision.Intent != nil) != tt.failsOver || !tt.failsOver &&
			!strings.Contains(todo(v.Writes.Actions), "failover") {
			t.Errorf("%s: %s\n%+v", tt.name, v.Decision.Message, v.Writes)
		}
	}
}

func TestAReplicaThatCouldNeverFollowDoesNotCountAsAcknowledging(t *testing.T) {
	for want, b := range map[string]*build{
		"has purged":         three().oracle(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": "a:1-50"}).purge("b", "a:1-90"),
		"the same server_id": three().change("c", func(st *topology.State) { st.ServerID = 2 }),
	} {
		b.semiSync(1).rule("c", policy.ServerRule{Promotion: policy.MustNot})
		if v := Examine(b.assessed()); len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0], want) {
			t.Errorf("want %q: %v", want, v.Warnings)
		}
		plan := Examine(assess.Of(&b.kill("a").ask(failover.Request{Kind: failover.KindFailover, Force: true,
			To: at("b")}).c)).Plan
		i := slices.IndexFunc(slices.Concat(plan...), func(s failover.Step) bool {
			return s.Act == failover.Promote &&
				!s.SemiSync.Source
		})
		if i < 0 {
			t.Errorf("%s: after a forced failover commits would wait: %v", want, plan)
		}
	}
}

func TestWhatTheProxiesExperience(t *testing.T) {
	fails := func(x topology.ServerFailure, proxies int) *build {
		b := three()
		b.c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b")}, {Addr: at("c")}}
		for n := range proxies {
			b.c.Snapshot.Proxies[n].Failures = []topology.ServerFailure{x}
		}
		return b
	}
	tests := []struct {
		name     string
		b        *build
		possible failover.Possible
		command  string
		reads    bool
	}{
		{"no proxy can log in to the writer", fails(topology.ServerFailure{Server: at("a"), Writer: true, Errno: 1524}, 3), failover.WritesImpossible, "", true},
		{"one cannot connect to it", fails(topology.ServerFailure{Server: at("a"), Writer: true}, 1), failover.WritesPartly, "remora switchover main --to b:3306", true},
		{"one shuns a reader", fails(topology.ServerFailure{Server: at("b"), Shunned: true}, 1), failover.WritesPossible, "", true},
		{"one shuns a dead reader", fails(topology.ServerFailure{Server: at("b"), Shunned: true}, 1).kill("b"), failover.WritesPossible, "", false},
		{"no sidecar can connect either", fails(topology.ServerFailure{Server: at("a"), Writer: true}, 1).freeze("a", 0), failover.WritesUnknown, "remora failover main --to b:3306", true},
		{"all shun a reader", fails(topology.ServerFailure{Server: at("b"), Shunned: true}, 3), failover.WritesPossible, "", false},
	}
	for _, tt := range tests {
		v := Examine(tt.b.assessed())
		if v.State == failover.StateHealthy || v.Writes.Possible != tt.possible || commands(v.Writes.Actions) != tt.command ||
			diagnosis.GetsReads(tt.b.assessed(), at("b")) != tt.reads {
			t.Errorf("%s: %s, %+v", tt.name, v.State, v.Writes)
		}
	}
}

func TestASwitchoverChecksAccountsAndDirectSessions(t *testing.T) {
	tested := func(onB []string, sessions ...failover.PrivilegedSession) *build {
		b := three().ask(failover.Request{Kind: failover.KindSwitchover, To: at("b")})
		b.c.Snapshot.Proxies[0].Users = []string{"app"}
		b.c.ServerTests = []failover.ServerTest{{Instance: at("a"), At: noon, Accounts: []string{"app", "old", "remora"},
			Privileged: sessions},
			{Instance: at("b"), At: noon, Accounts: onB}}
		return b
	}
	all := []string{"app", "remora"}
	for rule, cases := range map[string][]*build{
		"":                   {tested(all), tested(nil), tested(all, failover.PrivilegedSession{User: "dba"})},
		"users":              {tested([]string{"remora"})},
		"privileged_session": {tested(all, failover.PrivilegedSession{User: "ghost", Active: true})},
	} {
		for _, b := range cases {
			if d := Examine(b.assessed()).Decision; (d.Intent == nil) != (rule != "") || rule != "" &&
				d.Refusals[0].Rule != rule {
				t.Errorf("want refusal %q: %s", rule, d.Message)
			}
		}
	}
}

func TestAnOutsideSourceIsReportedUntilItIsSetUpAgain(t *testing.T) {
	b := primary("a", feeds("x")).replica("b").replica("c")
	if v := Examine(b.assessed()); !hasFinding(&v, "PrimaryHasOutsideSource") {
		t.Errorf("before: %v", v.Findings)
	}
	last := failover.Recovery{Intent: *b.kill("a").begin().c.Intent, Outcome: failover.Succeeded, To: at("b")}
	for want, after := range map[bool]*build{true: primary("b").replica("c"),
		false: primary("b", feeds("x")).replica("c")} {
		endRecovery(&after.c, &last)
		if v := Examine(assess.Of(&after.c)); hasFinding(&v, "OutsideSourceStopped") != want {
			t.Errorf("afterwards: %v", v.Findings)
		}
	}
}

func TestWarnings(t *testing.T) {
	lost := failover.Recovery{Intent: failover.Intent{ID: "main-3", Kind: failover.KindFailover},
		Outcome: failover.Succeeded, Lost: []failover.LostPart{{Message: "x", Set: gtid.MustParse("0-1-4"),
			Certainty: failover.LossEstimated}}}
	for want, b := range map[string]*build{
		"":                                 three(),
		"Cluster main lost an estimated 4": three().with(func(c *failover.Case) { c.Losses = []failover.Recovery{lost} }),
		"c:3306 of main is dead":           three().kill("c"),
		"main cannot fail over right now":  primary("a"),
	} {
		v := Examine(b.assessed())
		for _, loss := range v.Next.Losses {
			v.Warnings = append(v.Warnings, loss.Message)
		}
		if got := strings.Join(v.Warnings, " "); !strings.HasPrefix(got, want) || want == "" &&
			got != "" {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
	}
}

func TestARestartWithoutSyncedCommitsIsRecordedAsAPossibleLoss(t *testing.T) {
	for _, unsynced := range []bool{true, false} {
		b := three().change("a", func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime, st.MayLoseCommits = "2", true, topology.Duration(time.Minute), unsynced
		})
		v := Examine(b.assessed())
		in, _ := OutageOf(b.assessed(), &v)
		if (in != nil && (&failover.Recovery{Intent: *in}).Loss().HasLoss) != unsynced {
			t.Errorf("unsynced: %v, the outage is %+v", unsynced, in)
		}
	}
}

func TestTheFirstRouteOmitsAReaderThatRefusesApplications(t *testing.T) {
	b := three()
	b.c.Snapshot.Route = topology.Route{}
	b.c.ServerTests = []failover.ServerTest{{Instance: at("a"), At: noon, Accounts: []string{"app", "remora"}},
		{Instance: at("b"), At: noon, Accounts: []string{"remora"}}}
	if route, refusal := routing.Adopt(b.assessed()); refusal != nil || route.Reads(at("b")) || !route.Reads(at("c")) {
		t.Errorf("%+v, %v", route, refusal)
	}
}

// After two failovers, the previous primary may refuse the user too.
func TestThePrimaryIsComparedWithAllServersForTheAccountsOfClients(t *testing.T) {
	b := three().test("a", failover.ServerTest{Accounts: []string{"remora"}}).
		test("b", failover.ServerTest{Accounts: []string{"remora"}}).
		test("c", failover.ServerTest{Accounts: []string{"remora", "shop"}}).
		proxy("s1", func(p *topology.Proxy) {
			p.Users, p.Failures = []string{"shop"}, []topology.ServerFailure{{Server: at("a"), Writer: true, Shunned: true}}
		})
	if w := Examine(b.assessed()).Writes; !strings.Contains(w.Cause, "log in as shop") ||
		!strings.Contains(todo(w.Actions), "repair_account") {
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
		{[]string{"remora", "web"}, true, "investigate"}, // shop may be obsolete
		{[]string{"", "remora"}, false, "investigate"},
		{[]string{"remora", "shop", "web"}, false, "investigate"},
		{nil, false, "investigate"},
	} {
		b := three().test("a", failover.ServerTest{Accounts: tt.accounts}).proxy("s1", func(p *topology.Proxy) {
			p.Users = []string{"shop", "web"}
			p.Failures = []topology.ServerFailure{{Server: at("a"), Writer: true, Shunned: true}}
		})
		w := Examine(b.assessed()).Writes
		if strings.Contains(w.Cause, "log in as shop") != tt.isNamed || !strings.Contains(todo(w.Actions), tt.remedy) {
			t.Errorf("%q: %+v", tt.accounts, w)
		}
	}
}

func TestWritesAreUnknownIfAFailoverMayHaveLockedOutAUser(t *testing.T) {
	for _, tt := range []struct {
		old     []string // the accounts of the old primary
		isStale bool     // those of the new one
		want    failover.Possible
	}{
		{nil, false, failover.WritesUnknown},
		{nil, true, failover.WritesPossible},
		{[]string{"remora"}, false, failover.WritesPossible},
	} {
		b := three().test("a", failover.ServerTest{Accounts: []string{"remora"}, HasOldAccounts: tt.isStale}).
			test("c", failover.ServerTest{Accounts: tt.old}).
			proxy("s1", func(p *topology.Proxy) { p.Users = []string{"shop"} }).
			last(&failover.Recovery{Intent: failover.Intent{Kind: failover.KindFailover, From: at("c")}, To: at("a"),
				Outcome: failover.Succeeded, EndedAt: noon})
		if w := Examine(b.assessed()).Writes; w.Possible != tt.want {
			t.Errorf("%+v: %s", tt, w)
		}
	}
}

func TestANewPrimaryThatRefusesAUserIsReportedBeforeAProxyFails(t *testing.T) {
	for _, tt := range []struct {
		ago      time.Duration
		accounts []string // on the new primary
		want     failover.Possible
		isFound  bool
	}{
		{time.Second, []string{"remora"}, failover.WritesUnknown, true},
		{time.Minute, []string{"remora"}, failover.WritesPossible, true}, // no client uses the account
		{time.Second, []string{"remora", "shop"}, failover.WritesPossible, false},
	} {
		b := three().test("a", failover.ServerTest{Accounts: tt.accounts}).
			test("c", failover.ServerTest{Accounts: []string{"remora", "shop"}}).
			proxy("s1", func(p *topology.Proxy) { p.Users = []string{"shop"} }).
			last(&failover.Recovery{Intent: failover.Intent{Kind: failover.KindFailover, From: at("c"), To: at("a")},
				To:      at("a"),
				Outcome: failover.Succeeded, EndedAt: noon.Add(-tt.ago)})
		if v := Examine(b.assessed()); v.Writes.Possible != tt.want ||
			hasFinding(&v, "ApplicationCannotLogIn") != tt.isFound {
			t.Errorf("%+v: %s, %v", tt, v.Writes, codes(b))
		}
	}
}

func TestAStallIsReportedWhileARecoveryStillMovesReplicas(t *testing.T) {
	b := primary("b").replica("c").stalls(time.Minute, failover.StalledByStorage)
	b.c.Intent = &failover.Intent{Kind: failover.KindFailover, From: at("a"), To: at("b"), Epoch: routeEpoch - 1}
	if plan := diagnosis.PlanHeartbeat(b.assessed()); plan.Primary != at("b") || plan.Replicated {
		t.Errorf("the leader measures %+v", plan)
	}
	if v := Examine(b.assessed()); v.Writes.Possible != failover.WritesImpossible ||
		hasFinding(&v, "PrimaryCannotCommit") {
		t.Errorf("%s", v.Writes)
	}
}

func TestAServerIsNotConnectedNextToAReplicaWithItsID(t *testing.T) {
	twin := with(func(st *topology.State) { st.ServerID = 7 })
	stopped := with(func(st *topology.State) { st.Sources[0].IO, st.Sources[0].IOErrno = topology.ThreadNo, 2013 })
	for name, b := range map[string]*build{
		"an old primary":    primary("a").replica("b", twin).orphan("c", twin),
		"a stopped replica": primary("a").replica("b", twin).replica("c", twin, stopped),
	} {
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c")})
		if steps := repair.Repairs(b.assessed()); len(steps) > 0 || no == nil || no.Rule != "server_id" {
			t.Errorf("%s: repairs %v, refusal %v", name, steps, no)
		}
		b.inst("c").State.ServerID = 8
		if len(repair.Repairs(b.assessed())) == 0 {
			t.Errorf("%s is not connected with an ID of its own", name)
		}
	}
}

func TestADatabaseThatDisappearsFromAReplica(t *testing.T) {
	// Each letter is one test: "x" has the database, "-" does not, and "?" has failed.
	for _, tt := range []struct {
		name, primary, replica string
		isMissing              bool
	}{
		{"dropped without logging", "xxx", "x--", true},
		{"and the primary died", "xxx??", "x----", true},
		{"seen only once", "xxx", "xx-", false},
		{"restored", "xxxx", "x--x", false},
		{"it never had it", "xxx", "---", false},
		{"a replicated DROP", "x--", "x--", false},
		{"a replicated DROP, then the primary died", "x???", "x---", false},
		{"dropped and created again", "x-xx", "x---", false},
		{"long after a drop on the primary", "x-" + strings.Repeat("x", 700), strings.Repeat("x", 699) + "---", true},
		{"tests are rare", "xxx" + strings.Repeat("?", 100), "x--" + strings.Repeat("?", 100), true},
	} {
		b := three()
		for name, history := range map[string]string{"a": tt.primary, "b": tt.replica} {
			var last failover.ServerTest
			for n, letter := range history {
				now := failover.ServerTest{Instance: at(name), At: noon.Add(time.Duration(n-len(history)) * time.Second),
					Databases: map[rune][]string{'x': {"mysql", "shop"}, '-': {"mysql"}}[letter]}
				now.CompareDatabases(&last, now.At.Add(time.Millisecond))
				last = now
			}
			b.c.ServerTests = append(b.c.ServerTests, last)
		}
		if v := Examine(b.assessed()); hasFinding(&v, "ReplicaIncomplete") != tt.isMissing {
			t.Errorf("%s: %s", tt.name, v.Decision.Message)
		}
	}
}

// A new leader has no measurements, and a dead primary writes no heartbeats.
func TestSkippedTransactionsAreRememberedWithoutAMeasurement(t *testing.T) {
	list, changed := doubtsAfter(&three().measured("b", 0, 3).measured("c", time.Minute, 1).c)
	if !changed || len(list) != 1 || list[0].Instance != at("b") {
		t.Fatalf("recorded: %+v", list)
	}
	recorded := func(c *failover.Case) { c.Records = c.Records.WithDoubts(list) }
	if v := Examine(assess.Of(&primary("a").replica("b").with(recorded).kill("a").c)); len(v.Plan) > 0 {
		t.Errorf("the replica is promoted: %s", v.Decision.Message)
	}
	for name, tt := range map[string]struct {
		b     *build
		stays bool
	}{
		"no measurement":       {three(), true},
		"it still lacks them":  {three().measured("b", 0, 3), true},
		"it has not caught up": {three().measured("b", time.Second, 0), true},
		"a lag query does not read the table": {three().measured("b", 0, 0).
			policy(func(p *policy.Policy) { p.Heartbeat.LagQuery = "SELECT 0" }), true},
		"it was repaired": {three().measured("b", 0, 0), false},
	} {
		now, changed := doubtsAfter(&tt.b.with(recorded).c)
		if changed == tt.stays || (len(now) == 1) != tt.stays {
			t.Errorf("%s: %+v", name, now)
		}
	}
}

func TestTheRemedyIfTheOnlyReplicaReceivesNothing(t *testing.T) {
	for _, tt := range []struct {
		name, gap           string
		waited              time.Duration
		command, lastResort string
	}{
		{"it needs a gap", "0-1-(45..90)", time.Second, "remora rejoin main b:3306 --clone", ""},
		{"the cause is unknown", "", 10 * time.Second, "", ""},
		{"the cause stays unknown", "", time.Minute, "",
			"mariadb -h a -P 3306 -e 'SET GLOBAL rpl_semi_sync_master_enabled=0'"},
	} {
		b := primary("a").replica("b", has("0-1-60", "0-1-60")).semiSync(1).
			policy(func(p *policy.Policy) { p.Clone.Command = "clone" }).
			change("a", func(st *topology.State) {
				st.LogGap = gtid.MustParse(tt.gap)
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(tt.waited)
			})
		v := Examine(b.assessed())
		if w := v.Writes; commands(w.Actions) != tt.command+tt.lastResort ||
			hasFinding(&v, "SourceHasPurged") != (tt.gap != "") {
			t.Errorf("%s: %+v", tt.name, w)
		}
		if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b")}); tt.gap != "" &&
			(no == nil || no.Rule != "purged") {
			t.Errorf("%s: a rejoin without a clone: %v", tt.name, no)
		}
	}
}

func TestOnlyOneOfTwoReplicasWithTheSameIDIsMoved(t *testing.T) {
	b := three().replica("d")
	b.inst("d").State.ServerID = b.inst("c").State.ServerID
	v := Examine(assess.Of(&b.kill("a").ask(failover.Request{Kind: failover.KindFailover, Force: true, To: at("b")}).c))
	moved := slices.DeleteFunc(slices.Concat(v.Plan...), func(s failover.Step) bool { return s.Act != failover.Repoint })
	if len(moved) != 1 {
		t.Errorf("the plan is %v", v.Plan)
	}
}

func TestAForcedFailoverDoesNotRelyOnAcknowledgementsOfTheOldPrimary(t *testing.T) {
	b := primary("a").replica("b").semiSync(1).change("a", func(st *topology.State) { st.ReadOnly = true }).
		ask(failover.Request{Kind: failover.KindFailover, Force: true, To: at("b")})
	steps := slices.Concat(Examine(b.assessed()).Plan...)
	if !slices.ContainsFunc(steps, func(s failover.Step) bool { return s.Act == failover.Promote && !s.SemiSync.Source }) {
		t.Errorf("commits would wait: %v", steps)
	}
}

// A new leader has seen neither the drop nor the databases of the dead primary.
func TestTheAdviceToForceAFailoverNamesAMissingDatabase(t *testing.T) {
	for _, holder := range []string{"a", "c"} {
		b := primary("a").replica("b").replica("c", gone()).semiSync(1).kill("a")
		b.c.ServerTests = []failover.ServerTest{
			{Instance: at(holder), Databases: []string{"admin", "mysql", "shop"}},
			{Instance: at("b"), Databases: []string{"mysql"}},
		}
		lacks := `b:3306 lacks "admin" and "shop" of the databases on ` + holder
		if got := Examine(b.assessed()).Writes; !strings.Contains(inWords(got.Actions), lacks) ||
			!strings.HasSuffix(todo(got.Actions), "investigate b:3306, failover b:3306") {
			t.Errorf("%s has it: %+v", holder, got)
		}
		b.ask(failover.Request{Kind: failover.KindFailover, Force: true, To: at("b")})
		if loss := Examine(b.assessed()).Decision.Loss; !strings.Contains(strings.Join(loss, "; "), lacks) {
			t.Errorf("%s has it, and the expected loss is %q", holder, loss)
		}
	}
}

func TestNoCloneIsAdvisedForAReplicaThatCannotReachThePrimary(t *testing.T) {
	fullRelayLog := func(b *build, i *topology.Instance) { silent(time.Minute)(b, i); sqlError("broken")(b, i) }
	for name, tt := range map[string]struct {
		change option
		want   string
	}{
		"its relay log may be full": {fullRelayLog, "remora rejoin main b:3306 --clone"},
		"it receives":               {silent(0), "remora rejoin main b:3306 --clone"},
		"it connects":               {threads(topology.ThreadConnecting, topology.ThreadYes), ""},
		"it is silent":              {silent(time.Minute), ""},
	} {
		b := primary("a").replica("b", has("0-1-60", "0-1-60"), beats(time.Second), tt.change).semiSync(1).
			policy(func(p *policy.Policy) { p.Clone.Command = "clone" }).
			change("a", func(st *topology.State) {
				st.LogGap = gtid.MustParse("0-1-(45..90)")
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(10*time.Second)
			})
		if w := Examine(b.assessed()).Writes; commands(w.Actions) != tt.want {
			t.Errorf("%s: %+v", name, w)
		}
	}
}
