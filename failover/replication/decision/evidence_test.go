package decision_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// tested returns a cluster under semi-sync in which all tests have passed.
func tested(replicas ...string) *scene.Builder {
	b := scene.Primary("a")
	for _, name := range replicas {
		b.Replica(name)
	}
	b.SemiSync(1)
	for _, name := range append(replicas, "a") {
		b.Tested(name, model.ServerTest{Preflight: model.Preflight{At: scene.Noon},
			Setup: model.ServerSetup{BootID: b.Inst(name).State.BootID(), Variables: map[string]string{"read_only": "ON"}}})
	}
	return b
}

func testOf(b *scene.Builder, name string) *model.ServerTest {
	tests := b.Case.ServerTests
	return &tests[slices.IndexFunc(tests, func(t model.ServerTest) bool { return t.Server == scene.At(name) })]
}

// drawFault gives a replica an error of any number, and reports whether it has done so.
func drawFault(t *rapid.T, b *scene.Builder, name string) bool {
	src, errno := scene.Source(b.Inst(name)), rapid.IntRange(1000, 14000).Draw(t, "errno")
	switch scene.OneOf(t, "fault", "", "", "applier", "receiver", "connecting", "login", "step") {
	case "applier":
		scene.FailedBy(0, errno)(b, b.Inst(name))
	case "receiver":
		scene.FailedBy(errno, 0)(b, b.Inst(name))
	case "connecting":
		src.IO, src.IOErrno, src.IOError = topology.ThreadConnecting, errno, "it failed"
	case "login":
		testOf(b, name).Failure = "it failed"
	case "step":
		src.HeartbeatPeriod = topology.Duration(time.Hour)
		b.Case.Policy.Repair.HeartbeatPeriod = true
		for _, step := range explain.Examine(b.Assessed()).Repairs {
			if step.Target == scene.At(name) && step.Kind == model.Repoint {
				failed := model.StepResult{Step: step, Started: scene.Noon, Error: "an error that nobody knows"}
				b.Case.Attempts = b.Case.Attempts.With(model.OwnerRepair, failed, nil)
				return true
			}
		}
		src.HeartbeatPeriod = scene.Source(scene.Three().Inst("b")).HeartbeatPeriod
		return false
	default:
		return false
	}
	return true
}

// A failover needs one replica to promote and one that acknowledges. So "ready" needs two replicas
// without an error, and names only such replicas as its evidence. Any replica that receives may
// have the only copy of a commit, so it must be able to apply it.
func TestReadyNeedsServersWithoutAnError(t *testing.T) {
	scene.CheckMany(t, 5, func(t *rapid.T) {
		names := []string{"b", "c", "d", "e"}[:rapid.IntRange(2, 4).Draw(t, "replicas")]
		b := tested(names...)
		faulty := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !drawFault(t, b, name) })
		v := explain.Examine(b.Assessed())
		r, evidence := v.Readiness, strings.Join(v.Readiness.Evidence, "\n")
		canApply := !slices.ContainsFunc(names, func(name string) bool { return scene.Source(b.Inst(name)).SQLError != "" })
		if hasEnough := len(names)-len(faulty) >= 2; r.IsReady() != (hasEnough && canApply) {
			t.Fatalf("with errors on %v of %v: %s", faulty, names, r.Message)
		}
		if r.IsReady() && strings.Count(evidence, " would ") != 2 {
			t.Fatalf("the evidence is %q", evidence)
		}
		for _, name := range faulty {
			if strings.Contains(evidence, string(scene.At(name))) {
				t.Fatalf("%s has an error, but the evidence is %q", name, evidence)
			}
		}
		if !r.IsReady() && v.State == model.StateHealthy {
			t.Fatalf("it is healthy, and %s", r.Message)
		}
	})
}

// The replicas must log in to the future primary, whether Remora can try their account or not.
func TestReadyNeedsAnAccountThatTheReplicasCanUse(t *testing.T) {
	scene.CheckMany(t, 1, func(t *rapid.T) {
		b := tested("b", "c")
		tls := scene.OneOf(t, "tls", topology.ChannelTLS{}, topology.ChannelTLS{On: true},
			topology.ChannelTLS{On: true, Cert: "replica.pem"})
		rules := scene.OneOf(t, "rules", model.ReplicationRules{Hosts: 1}, model.ReplicationRules{Hosts: 2},
			model.ReplicationRules{Hosts: 1, NeedsTLS: true},
			model.ReplicationRules{Hosts: 1, NeedsTLS: true, NeedsCertificate: true})
		untested := scene.OneOf(t, "untested", "", "access denied")
		testOf(b, "a").Preflight.Replication.Hosts = 1
		scene.Source(b.Inst("b")).TLS, scene.Source(b.Inst("c")).TLS = tls, tls
		changed := testOf(b, scene.OneOf(t, "server", "b", "c"))
		changed.Preflight.Replication, changed.Untested = rules, untested
		isProved := (tls.On || !rules.NeedsTLS) && (tls.Cert != "" || !rules.NeedsCertificate)
		isProved = isProved && (untested == "" || rules.Hosts == 1)
		if r := explain.Examine(b.Assessed()).Readiness; r.IsReady() != isProved {
			t.Fatal(r.Message)
		}
	})
}

func TestReadyNeedsProxiesThatUseTheRequiredTLS(t *testing.T) {
	for useSSL := range 2 {
		b := tested("b", "c").Proxy("s1", func(p *topology.Proxy) {
			p.Users = []string{"app"}
			p.Rows = []topology.Row{{Name: scene.At("b"), Writer: true, UseSSL: useSSL, MaxConnections: 100},
				{Name: scene.At("c"), UseSSL: 1}}
		})
		testOf(b, "b").TLSAccounts, testOf(b, "c").TLSAccounts = []string{"app"}, []string{"app"}
		if r := explain.Examine(b.Assessed()).Readiness; r.IsReady() != (useSSL == 1) {
			t.Errorf("use_ssl=%d: %s", useSSL, r.Message)
		}
	}
}

func TestReadyNeedsOneAgentThatWorks(t *testing.T) {
	faults := map[string]func(*topology.Proxy){
		"an unknown error": func(p *topology.Proxy) { p.Error = "an error that nobody knows" },
		"failing connections": func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: scene.At("b")}, {Server: scene.At("c")}}
		},
	}
	for name, fault := range faults {
		b := tested("b", "c")
		for _, node := range []string{"s2", "s3"} {
			b.Proxy(node, func(p *topology.Proxy) { p.Agent = true })
		}
		if r := explain.Examine(b.Proxy("s2", fault).Assessed()).Readiness; !r.IsReady() {
			t.Errorf("%s of one agent: %s", name, r.Message)
		}
		if r := explain.Examine(b.Proxy("s3", fault).Assessed()).Readiness; r.IsReady() {
			t.Errorf("%s of all agents: %s", name, r.Message)
		}
	}
}

func TestReadyNeedsPasswordsThatTheFuturePrimaryAccepts(t *testing.T) {
	on := func(user string, servers ...string) (list []topology.WrongPassword) {
		for _, name := range servers {
			list = append(list, topology.WrongPassword{Server: scene.At(name), User: user})
		}
		return list
	}
	pooled := topology.WrongPassword{Server: scene.At("a"), User: "app", HasSessions: true}
	for name, c := range map[string]struct {
		wrong  []topology.WrongPassword
		target string // empty: not ready
	}{
		"on the replicas":     {on("app", "b", "c"), ""},
		"hidden by the pool":  {append(on("app", "b", "c"), pooled), ""},
		"an obsolete user":    {on("app", "a", "b", "c"), "b"},
		"of another cluster":  {on("shop", "b", "c"), "b"},
		"one replica is left": {on("app", "b"), "c"},
	} {
		b := tested("b", "c").LogIns("s1", &topology.LoginFailures{}, "s2", &topology.LoginFailures{Applications: c.wrong})
		b.Proxy("s2", func(p *topology.Proxy) { p.Users = []string{"app"} })
		r := explain.Examine(b.Assessed()).Readiness
		if r.IsReady() != (c.target != "") || (r.IsReady() && r.Target != scene.At(c.target)) {
			t.Errorf("%s: %s, with %s", name, r.Message, r.Target)
		}
	}
}

func TestNobodyIsToldToWaitForAStepThatKeepsFailing(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-90")).Kill("a").Begin()
	fenced(b)
	step := explain.Examine(b.Assessed()).Plan[0][0]
	for _, ago := range []time.Duration{time.Minute, 0} {
		failed := model.StepResult{Step: step, Started: scene.Noon.Add(-ago), Error: "an error that nobody knows"}
		b.Case.Attempts = b.Case.Attempts.With(model.OwnerRecovery, failed, nil)
	}
	if text := scene.ActionText(explain.Examine(b.Assessed()).Next.Actions); strings.Contains(text, "Wait") {
		t.Errorf("%s: %s", step, text)
	}
}

func TestNobodyIsToldToWaitForARepairThatKeepsFailing(t *testing.T) {
	b := scene.Primary("a", scene.With(func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})).Replica("b")
	advice := func() string { return scene.ActionText(explain.Examine(b.Assessed()).Writes.Actions) }
	if !strings.Contains(advice(), "Wait") {
		t.Fatalf("before the first attempt: %s", advice())
	}
	for _, step := range slices.Repeat(explain.Examine(b.Assessed()).Repairs, 2) {
		failed := model.StepResult{Step: step, Started: scene.Noon, Error: "an error that nobody knows"}
		b.Case.Attempts = b.Case.Attempts.With(model.OwnerRepair, failed, nil)
	}
	if text := advice(); strings.Contains(text, "Wait") || !strings.Contains(text, "nobody knows") {
		t.Error(text)
	}
}

func TestAFailedApplierIsStartedInAnOutageIfThatIsHarmless(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*scene.Builder)
		want   bool
	}{
		"a duplicate key": {func(*scene.Builder) {}, true},
		"a pending skip":  {func(b *scene.Builder) { scene.Source(b.Inst("b")).WillSkip = true }, false},
		"a downtime":      {func(b *scene.Builder) { b.Downtime("b") }, false},
		"a person's stop": {func(b *scene.Builder) { b.Manual("b", model.MoveStop, "") }, false},
		"a MyISAM table": {func(b *scene.Builder) {
			testOf(b, "b").Setup.OtherTables = []model.TableEngine{{Database: "d", Table: "t", Engine: "MyISAM"}}
		}, false},
		"unread engines": {func(b *scene.Builder) { testOf(b, "b").Setup.Unread = []string{"table_engine"} }, false},
	} {
		b := tested("b", "c")
		for _, replica := range []string{"b", "c"} {
			scene.Has("0-1-100", "0-1-90")(b, b.Inst(replica))
			scene.FailedBy(0, 1062)(b, b.Inst(replica))
		}
		isRetry := func(s model.Step) bool { return s.Retry != model.NoRetry && s.Target == scene.At("b") }
		if tt.change(b); slices.ContainsFunc(explain.Examine(b.Assessed()).Repairs, isRetry) {
			t.Errorf("%s: it is retried while the primary works", name)
		}
		c := b.Kill("a").Assessed()
		if got := slices.ContainsFunc(repair.WhilePrimaryIsSuspect(c, explain.Examine(c).Repairs), isRetry); got != tt.want {
			t.Errorf("%s: the retry is %v", name, got)
		}
	}
}

func TestAFailedApplierIsStartedIfThePrimaryHasLostTransactions(t *testing.T) {
	b := tested("b", "c")
	for _, replica := range []string{"b", "c"} {
		scene.Has("0-1-100", "0-1-95")(b, b.Inst(replica))
		scene.FailedBy(0, 1440)(b, b.Inst(replica))
	}
	b.Change("a", scene.RestartedWithout("0-1-90"))
	if list := explain.Examine(b.Assessed()).Repairs; !slices.ContainsFunc(list, func(s model.Step) bool {
		return s.Retry != model.NoRetry
	}) {
		t.Errorf("the repairs are %v", list)
	}
}

func TestReadyNeedsAPrimaryThatTheSidecarsReach(t *testing.T) {
	c := tested("b", "c").Unreachable("a", "s1", "s2", "s3").Assessed()
	if r := explain.Examine(c).Readiness; c.NeedsFailover() || r.Level != model.ReadinessUnknown {
		t.Errorf("behind a firewall: %s", r.Message)
	}
}

func TestAnOutageLastsWhileCommitsWaitAndNoneHasSucceeded(t *testing.T) {
	blocked := scene.Noon.Add(-time.Second)
	for name, tt := range map[string]struct {
		waiting   int
		committed time.Time
		want      bool
	}{
		"stuck": {3, blocked.Add(-time.Minute), true},
		"busy":  {3, scene.Noon, false},
		"idle":  {0, time.Time{}, false},
	} {
		b := scene.Three().SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting = tt.waiting })
		b.Case.ObservedWriter.Commits = model.SeenCommits{Primary: scene.At("a"), Last: tt.committed}
		if got := decision.CommitsWaitSince(b.Assessed(), blocked); got != tt.want {
			t.Errorf("%s: the outage lasts: %t", name, got)
		}
	}
}

func TestReplicasThatAgreeAreNotReplaced(t *testing.T) {
	for failed, wantsClone := range map[string]bool{"b": true, "b c": false} {
		b := tested("b", "c")
		b.Case.Policy.Clone.Command = "copy"
		for name := range strings.FieldsSeq(failed) {
			scene.Has("0-1-100", "0-1-90")(b, b.Inst(name))
			scene.FailedBy(0, 1062)(b, b.Inst(name))
		}
		text := scene.ActionText(explain.Examine(b.Assessed()).Next.Actions)
		if strings.Contains(text, "--clone") != wantsClone || strings.Contains(text, "the one that differs") == wantsClone {
			t.Errorf("after an error on %s: %s", failed, text)
		}
	}
}

func TestAReplicaThatWasNeverReadBlocksOnlyIfItMayAcknowledge(t *testing.T) {
	for clients, wantsFailover := range map[int]bool{2: true, 3: false} {
		b := tested("b", "c").Replica("d").Lists("b", "c", "d")
		b.Inst("a").State.SemiSync.Clients = clients
		*b.Inst("d") = topology.Server{Addr: scene.At("d"), Reach: topology.Stuck}
		b.Case.Records = slices.DeleteFunc(b.Case.Records, func(r model.Record) bool { return r.Addr == scene.At("d") })
		b.Case.Records = scene.RecordsAfter(&b.Case)
		if d := explain.Examine(b.Kill("a").Assessed()).Decision; (d.Intent != nil) != wantsFailover {
			t.Errorf("with %d semi-sync clients: %s", clients, d.Message)
		}
	}
}

func TestAServerThatAcceptsLoginsIsNotCalledDown(t *testing.T) {
	for _, name := range []string{"a", "c"} {
		b := tested("b", "c", "d").Kill(name)
		for n := range b.Inst(name).Views {
			v := &b.Inst(name).Views[n]
			v.Reach, v.Failures, v.AcceptsLogin = topology.TimedOut, 10, true
		}
		v := explain.Examine(b.Assessed())
		text := v.Next.Cause + scene.ActionText(v.Next.Actions)
		for _, x := range v.Findings {
			text += " " + x.Title + " " + x.Message
		}
		if !strings.Contains(text, "accepts logins") || regexp.MustCompile("is down|is dead|Start or").MatchString(text) {
			t.Errorf("%s: %s", name, text)
		}
		if v.Writes.Possible == model.WritesImpossible {
			t.Errorf("%s: no write was seen to fail, but nobody can write: %s", name, v.Writes.Cause)
		}
	}
}

func TestAProxyThatWasNotReadIsNotCalledClosed(t *testing.T) {
	for mode, want := range map[topology.Mode]model.Possible{"": model.WritesUnknown, topology.Fenced: model.WritesPartly} {
		b := tested("b", "c").Proxy("s1", func(p *topology.Proxy) { p.Mode, p.Writer = mode, "" })
		if w := explain.Examine(b.Assessed()).Writes; w.Possible != want {
			t.Errorf("with the mode %q: %+v", mode, w)
		}
	}
}
