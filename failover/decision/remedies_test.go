package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

func TestPurgedErrantTransactionsLeaveAWayForward(t *testing.T) {
	for _, b := range []*build{
		three().oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1", "c": "a:1-100"}).purge("b", "b:1"),
		primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).with(logsStartAt("b", "0-2-101")),
	} {
		b.policy(func(p *policy.Policy) { p.Clone.Command = "copy {donor}" })
		b.change("b", func(st *topology.State) { st.SuperReadOnly = true })
		if x := Examine(b.assessed()).Findings[0]; todo(x.Actions) != "force_clone b:3306" {
			t.Errorf("%+v", x)
		}
		for _, r := range []failover.RejoinRequest{{Discard: true}, {Clone: true}, {Clone: true, AllowDataLoss: true}} {
			r.Instance = at("b")
			if _, no := repair.PlanRejoin(b.assessed(), r); (no == nil) != r.AllowDataLoss {
				t.Errorf("%+v: %v", r, no)
			}
		}
	}
}

func TestAFindingHasNoCloneCommandThatWouldBeRefused(t *testing.T) {
	for command, want := range map[string]string{"": "", "copy {donor}": "remora rejoin main b:3306 --clone"} {
		b := three().measured("b", 0, 3).policy(func(p *policy.Policy) { p.Clone.Command = command })
		if x := Examine(b.assessed()).Findings[0]; commands(x.Actions) != want ||
			strings.Contains(inWords(x.Actions), "clone.command") != (want == "") {
			t.Errorf("clone.command %q: %+v", command, x)
		}
	}
}

func TestAMissingTableAfterAFailoverLeadsBackToTheOldPrimary(t *testing.T) {
	b := primary("a").replica("b").semiSync(1)
	endRecovery(&b.c, &failover.Recovery{Intent: failover.Intent{Kind: failover.KindFailover, From: at("b"), To: at("a")},
		Outcome: failover.Succeeded, To: at("a"), EndedAt: noon.Add(-time.Minute)})
	for n := range b.c.Snapshot.Proxies {
		b.c.Snapshot.Proxies[n].Failures = []topology.ServerFailure{{Server: at("a"), Writer: true, Errno: 1146}}
	}
	if w := Examine(b.assessed()).Writes; todo(w.Actions) != "restore_backup a:3306, force_switchover b:3306" {
		t.Errorf("%+v", w)
	}
}

func TestAReadOnlyPrimaryWithoutARouteIsNamedUnlessItHasLostTransactions(t *testing.T) {
	for executed, want := range map[string]string{
		"a:1-100,b:1": "except for errant transactions on b:3306", "a:1-101": "do not make a:3306 writable",
	} {
		b := three().oracle(map[string]string{"a": "a:1-100", "b": executed, "c": "a:1-100"}).
			change("a", func(st *topology.State) { st.ReadOnly = true })
		b.c.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, want) ||
			(no.Action.Statement == "") != (executed == "a:1-101") {
			t.Errorf("%s: %+v", executed, no)
		}
	}
}

func TestTheStatusSaysHowToGetACandidateIfNotEvenForceHelps(t *testing.T) {
	for name, b := range map[string]*build{
		"no other problem":    primary("a").replica("b"),
		"errant transactions": primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")),
		"a downtime":          primary("a").replica("b").downtime("b"),
	} {
		b.change("b", func(st *topology.State) { st.ServerID = 1 }).kill("a")
		if w := Examine(b.assessed()).Writes; todo(w.Actions) != "start_server a:3306, change_server_id b:3306" {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestASwitchoverToTheOnlyUpgradedReplicaAsksForAnotherUpgrade(t *testing.T) {
	b := three().semiSync(1).change("b", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).
		ask(failover.Request{Kind: failover.KindSwitchover, To: at("b")})
	refusals := Examine(b.assessed()).Decision.Refusals
	if !slices.ContainsFunc(refusals, func(r failover.Refusal) bool {
		return r.Rule == "durability" && strings.HasPrefix(r.Remedy, "upgrade c:3306")
	}) {
		t.Errorf("%+v", refusals)
	}
}

func TestNoFindingAdvisesToDeleteTheLastCopyInARelayLog(t *testing.T) {
	for _, errno := range []int{0, 1062} {
		stopped := func(received string) *build {
			b := primary("a").replica("b", has(received, "0-1-90"), threads(topology.ThreadNo, topology.ThreadNo))
			source(b.inst("b")).SQLErrno = errno
			return b
		}
		for b, isLastCopy := range map[*build]bool{
			stopped("0-1-100"): false, stopped("0-1-90").kill("a"): false, stopped("0-1-100").kill("a"): true,
			stopped("0-1-100").change("a", func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
			}): true,
			stopped("0-1-105"): true, stopped("").kill("a"): true,
		} {
			found := Examine(b.assessed()).Findings
			if slices.ContainsFunc(found, func(x failover.Finding) bool {
				return strings.HasPrefix(inWords(x.Actions), "Do not start replication")
			}) != isLastCopy {
				t.Errorf("error %d, last copy %t: %+v", errno, isLastCopy, found)
			}
		}
	}
}

// If clients cannot write, either Remora acts or the status says what to do. A forced failover that
// the status recommends is accepted.
func TestEveryOutageHasAWayForward(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		b.c.Request, b.inst("a").State.ReadOnly = nil, drawn(t, "read-only", false, false, true)
		v := Examine(b.assessed())
		if strings.Contains(v.Writes.Cause, "Remora is failing over") && len(v.Decision.Refusals) > 0 &&
			v.Decision.Refusals[0].Rule == "durability" {
			t.Fatalf("the status hides a refusal: %s", v.Decision.Message)
		}
		if v.Writes.Possible != failover.WritesImpossible || v.Decision.Intent != nil || v.Decision.Wait {
			return
		}
		if len(v.Writes.Actions) == 0 && len(v.Repairs) == 0 {
			t.Fatalf("no remedy: %+v", v.Writes)
		}
		if v.State == failover.StateWriterDown && strings.Contains(commands(v.Writes.Actions), "remora rejoin") {
			t.Fatalf("a rejoin needs the primary: %+v", v.Writes)
		}
		for _, command := range strings.Split(commands(v.Writes.Actions), "; ") {
			if to, ok := strings.CutPrefix(command, "remora failover main --to "); ok {
				b.ask(failover.Request{Kind: failover.KindFailover, Force: true, To: topology.Addr(to)})
				if d := Examine(b.assessed()).Decision; d.Intent == nil {
					t.Fatalf("%s is refused: %s", command, d.Message)
				}
			}
		}
	})
}

func TestADivergedServerIsNotSimplyMadeAReplica(t *testing.T) {
	b := three().orphan("d").change("d", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-100,0-4-101") }).
		ask(failover.Request{Kind: failover.KindSwitchover, To: at("d")})
	if list := Examine(b.assessed()).Decision.Refusals; !slices.ContainsFunc(list, func(r failover.Refusal) bool {
		return r.Rule == "no_replica" && strings.Contains(r.Remedy, "remora rejoin main d:3306 --discard --dry-run")
	}) {
		t.Error(list)
	}
}

func TestARefusedSwitchoverDoesNotAdviseToOpenAPrimaryThatLacksData(t *testing.T) {
	b := three().change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
	}).ask(failover.Request{Kind: failover.KindSwitchover})
	refusals := Examine(b.assessed()).Decision.Refusals
	if len(refusals) == 0 || strings.Contains(refusals[0].Remedy, "read_only=0") {
		t.Error(refusals)
	}
}

func TestALaggingReplicaDoesNotHideWhyThereIsNoFailover(t *testing.T) {
	b := three().replica("d", has("0-1-100", "0-1-50"), lag(time.Hour)).semiSync(1).
		change("a", func(st *topology.State) { st.SemiSync.Unlisted = 1 }).kill("a")
	if w := Examine(b.assessed()).Writes; !strings.Contains(w.Cause, "will not fail over") || commands(w.Actions) == "" {
		t.Errorf("%+v", w)
	}
}

func TestABinaryLogConsumerIsNotAPossiblePrimary(t *testing.T) {
	b := three().kill("c").change("a", func(st *topology.State) { st.ReadOnly, st.Replicas = true, nil })
	b.c.Snapshot.Route, b.inst("c").State = topology.Route{}, nil
	if _, no := routing.Adopt(b.assessed()); !strings.HasPrefix(no.Remedy, "start c:3306") {
		t.Errorf("c is not connected: %+v", no)
	}
	b.change("a", func(st *topology.State) { st.Replicas = []topology.Addr{at("b"), at("c")} })
	if _, no := routing.Adopt(b.assessed()); no.Subject != at("a") || no.Action.Statement == "" {
		t.Errorf("c reads the binary log of a: %+v", no)
	}
}

func TestTheAdviceForAServerIDKeepsTheRelayLog(t *testing.T) {
	b := primary("a").replica("b", has("0-1-100", "0-1-90")).kill("a").change("b", func(st *topology.State) {
		st.ServerID, st.Sources[0].IO, st.Sources[0].SQL = 1, topology.ThreadNo, topology.ThreadNo
	})
	if w := Examine(b.assessed()).Writes; !strings.Contains(commands(w.Actions), "server_id=") ||
		strings.Contains(commands(w.Actions), "START") {
		t.Errorf("%+v", w)
	}
}

func TestARecoveryRecordsItsDurability(t *testing.T) {
	b := three().kill("a")
	if in := Examine(b.assessed()).Decision.Intent; in.Durability != b.c.Policy.Durability {
		t.Errorf("durability %q, want %q", in.Durability, b.c.Policy.Durability)
	}
}

func TestARecoveryRecordsWhyItChoseItsTarget(t *testing.T) {
	b := three().downtime("b").kill("a")
	got := strings.Join(Examine(b.assessed()).Decision.Intent.Evidence, "\n")
	if !strings.Contains(got, "candidate 1 was c:3306: ") || !strings.Contains(got, "candidate 2 was b:3306: refused") {
		t.Error(got)
	}
}

func TestTheStatusNamesTheStepThatBlocksARecovery(t *testing.T) {
	b := three().kill("a").begin()
	step := plan.Remaining(b.assessed())[0][0]
	b.c.RepairAttempts = []failover.RepairAttempt{{Step: step.String(), Instance: step.Target, Count: 2,
		Last: b.c.Snapshot.TakenAt, Error: "access denied"}}
	if w := Examine(b.assessed()).Writes; !strings.Contains(w.Cause, "keeps failing: access denied") {
		t.Errorf("%+v", w)
	}
}

func TestAVoterOfTheReplacedFleetMustNotSimplyBeStarted(t *testing.T) {
	b := three()
	p := b.proxyOf("s2")
	p.Absent, p.Silent, p.LeaseExpired = true, true, true
	if w := Examine(b.assessed()).Writes; !strings.Contains(inWords(w.Actions), "remora node reset") ||
		commands(w.Actions) != "" {
		t.Errorf("%+v", w)
	}
	p.Epoch, p.Seen = 0, time.Time{}
	if got := toJSON(Examine(b.assessed()).Findings); !strings.Contains(got, "node reset") ||
		strings.Contains(got, "start the sidecar") {
		t.Error(got)
	}
}

func TestALossCanBeAcceptedIfNoReplicaCanApplyTheTransactions(t *testing.T) {
	for errno, isOffered := range map[int]bool{0: false, topology.OutOfOrderGTID: false, 1146: true, 1062: true} {
		b := primary("a").replica("b", has("0-1-100", "0-1-90"), threads(topology.ThreadNo, topology.ThreadNo)).
			change("a", func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
			})
		if src := source(b.inst("b")); errno != 0 {
			src.SQLErrno, src.SQLError = errno, "it failed"
		}
		w := Examine(b.assessed()).Writes
		if isOffered && !strings.HasSuffix(todo(w.Actions), ", force_writable a:3306") ||
			w.Actions[0].Kind == advice.ForceWritable {
			t.Errorf("error %d: %+v", errno, w)
		}
	}
}

func TestAClusterWithoutARouteHasNoOutageWhileAProxyUsesAWritableServer(t *testing.T) {
	for writer, want := range map[topology.Addr]failover.Possible{
		"": failover.WritesImpossible, at("b"): failover.WritesImpossible, at("c"): failover.WritesImpossible,
		at("a"): failover.WritesUnknown, at("undiscovered"): failover.WritesUnknown,
	} {
		b := primary("a").replica("b").orphan("c").kill("b")
		b.c.Snapshot.Route = topology.Route{Cluster: "main"}
		b.c.Snapshot.Proxies = []topology.Proxy{{Node: "n1"}, {Node: "n2", Writer: writer}}
		if w := Examine(b.assessed()).Writes; w.Possible != want || len(w.Actions) == 0 {
			t.Errorf("writer %q: %+v", writer, w)
		}
	}
}

func TestACloneIsTheLastResortIfCommitsWaitAndTheOtherReplicaIsDown(t *testing.T) {
	b := primary("a").replica("b", sqlError("no table"), threads(topology.ThreadNo, topology.ThreadNo)).replica("c").
		semiSync(1).kill("c").policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		change("a", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.WaitsWithoutReplicas = 0, true })
	source(b.inst("b")).SQLErrno = 1146
	if w := Examine(b.assessed()).Writes; todo(w.Actions) != "start_server c:3306, fix b:3306, clone b:3306" {
		t.Errorf("%#v", w)
	}
}

func TestACloneIsNotAdvisedWhileAnotherReplicaIsOnlyReconnecting(t *testing.T) {
	const clone = "remora rejoin main b:3306 --clone"
	for stalled, want := range map[time.Duration]string{time.Second: "", 5 * time.Second: clone} {
		b := primary("a").replica("b", sqlError("no table"), threads(topology.ThreadNo, topology.ThreadNo)).
			replica("c", threads(topology.ThreadConnecting, topology.ThreadYes)).
			semiSync(1).policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
			change("a", func(st *topology.State) {
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(stalled)
			})
		source(b.inst("b")).SQLErrno = 1146
		if w := Examine(b.assessed()).Writes; commands(w.Actions) != want || len(w.Actions) == 0 {
			t.Errorf("after %s: %#v", stalled, w)
		}
	}
}

func TestAFormerPrimaryHidesTheReadOnlyPrimaryOnlyIfItIsNotBehind(t *testing.T) {
	for old, isNamed := range map[string]bool{"a:1-100": true, "a:1-101": false, "a:1-100,b:1-5": false} {
		b := primary("b").replica("c").orphan("a").
			oracle(map[string]string{"a": old, "b": "a:1-100,b:1-5", "c": "a:1-100,b:1-5"}).
			change("b", func(st *topology.State) { st.ReadOnly = true })
		b.c.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.assessed()); (no.Subject == at("b")) != isNamed ||
			(no.Action.Statement != "") != isNamed {
			t.Errorf("%s: %+v", old, no)
		}
	}
}

func TestRivalReadOnlyPrimariesAreListedWithTheirEvidence(t *testing.T) {
	for name, tt := range map[string]struct{ a, b, c, want string }{
		"they have diverged": {"a:1-106", "a:1-100,b:1-5", "a:1-100,b:1-5", "a:3306 has 0 replicas, and 6 transactions " +
			"that b:3306 lacks. b:3306 has 1 replica, and 5 transactions that a:3306 lacks"},
		"they are equal":         {"a:1-100", "a:1-100", "a:1-100", "a:3306 has 0 replicas. b:3306 has 1 replica"},
		"the replica stays back": {"a:1-3,b:1-5", "b:1-5", "b:1-5", "a:3306 has 0 replicas, and 3 transactions"},
		"one has lost its end":   {"a:1-106", "a:1-100,b:1-5", "a:1-100,b:1-9", "Do not make b:3306 writable"},
	} {
		b := primary("b").replica("c").orphan("a").oracle(map[string]string{"a": tt.a, "b": tt.b, "c": tt.c}).
			change("b", func(st *topology.State) { st.ReadOnly = true })
		b.c.Snapshot.Route = topology.Route{}
		_, no := routing.Adopt(b.assessed())
		if !strings.Contains(no.Remedy, "which of a:3306 and b:3306") || !strings.Contains(no.Remedy, tt.want) ||
			no.Action.Statement != "" {
			t.Errorf("%s: %s", name, no.Remedy)
		}
	}
}

func TestReadOnlyServersInARingAreRivals(t *testing.T) {
	b := primary("a", feeds("b")).replica("b").replica("c").change("a", func(st *topology.State) { st.ReadOnly = true })
	b.c.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, "which of a:3306 and b:3306") {
		t.Error(no.Remedy)
	}
	source(b.inst("b")).Received = gtid.MustParse("0-1-110")
	if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, "Do not make a:3306 writable") ||
		!strings.Contains(no.Remedy, "10 transactions that a:3306 lacks") {
		t.Errorf("only the relay log of b has the last writes: %s", no.Remedy)
	}
}

func TestAReadOnlyServerThatReplicatesFromAnotherClusterIsARival(t *testing.T) {
	b := primary("a", feeds("x")).replica("c").orphan("b").foreign("x").
		change("a", func(st *topology.State) { st.ReadOnly = true })
	b.c.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, "which of a:3306 and b:3306") {
		t.Error(no.Remedy)
	}
}

func TestReplicasOfAnUnknownServerAreNoRivals(t *testing.T) {
	b := primary("a", feeds("x")).replica("b", under("x")).change("a", func(st *topology.State) { st.ReadOnly = true })
	b.c.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, "add it to the cluster's seeds") {
		t.Error(no.Remedy)
	}
}

func TestThereIsNoChoiceWhileAnUnknownServerMayBeThePrimary(t *testing.T) {
	b := primary("a").orphan("b").replica("c", under("x"), has("0-1-200", "0-1-200")).
		change("a", func(st *topology.State) { st.ReadOnly = true })
	b.c.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, "add it to the cluster's seeds") {
		t.Error(no.Remedy)
	}
}

func TestTheAdviceToAttachAServerKeepsItsRelayLog(t *testing.T) {
	for received, want := range map[string]string{"0-1-100": "must first apply its relay log", "": "first copy the"} {
		b := primary("a").replica("b").replica("c", under("x"), has(received, "0-1-60"))
		if received != "" {
			b.with(logsStartAt("a", "0-1-90"))
		}
		b.c.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, want) {
			t.Errorf("it has received %q: %s", received, no.Remedy)
		}
	}
}

func TestTheCommandForTwoReplicasWithOneIDDoesNotDependOnTheSymptom(t *testing.T) {
	for name, symptom := range map[string]func(*build) *build{
		"the primary seems dead":     func(b *build) *build { return b.kill("a") },
		"the primary is unreachable": func(b *build) *build { return b.unreachable("a", b.c.Snapshot.Observers...) },
		"commits wait": func(b *build) *build {
			return b.change("a", func(st *topology.State) { st.SemiSync.Clients = 0 })
		},
	} {
		sameID := with(func(st *topology.State) { st.ServerID = 7 })
		b := symptom(primary("a").replica("b", sameID).replica("c", sameID).semiSync(1))
		if w := Examine(b.assessed()).Writes; !strings.Contains(commands(w.Actions),
			"-h c -P 3306 -e 'SET GLOBAL server_id=") {
			t.Errorf("%s: %#v", name, w)
		}
		source(b.inst("c")).SQL = topology.ThreadNo
		if w := Examine(b.assessed()).Writes; strings.Contains(commands(w.Actions), "-h c ") {
			t.Errorf("%s: the command starts a stopped replica: %s", name, commands(w.Actions))
		}
	}
}

func TestTheEndOfAPauseComesBeforeANewServerID(t *testing.T) {
	sameID := with(func(st *topology.State) { st.ServerID = 7 })
	b := primary("a").replica("b", sameID).replica("c", sameID).semiSync(1).kill("a")
	b.c.Paused = &failover.Paused{By: "ann"}
	if w := Examine(b.assessed()).Writes; !strings.HasPrefix(commands(w.Actions), "remora resume") {
		t.Errorf("%#v", w)
	}
}

func TestAServerWithTransactionsOfItsOwnIsExcludedAndNotAttached(t *testing.T) {
	for _, tt := range []struct{ received, executed, want string }{
		{"0-1-100", "0-1-90", "make c:3306 a replica"},
		{"0-1-110", "0-1-110", "exclude c:3306"},
		{"0-1-110", "0-1-90", "exclude c:3306"}, // only its relay log has them
	} {
		b := primary("a").replica("b").replica("c", under("x"), has(tt.received, tt.executed))
		b.c.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.assessed()); !strings.Contains(no.Remedy, tt.want) {
			t.Errorf("%+v: %s", tt, no.Remedy)
		}
	}
}

func TestACandidateWithAllDatabasesIsPreferred(t *testing.T) {
	for ofPrimary, want := range map[string]string{"mysql shop": "c", "": "c", "mysql": "b"} {
		b := three().kill("a")
		b.c.ServerTests = []failover.ServerTest{{Instance: at("a"), Databases: strings.Fields(ofPrimary)},
			{Instance: at("b"), Databases: []string{"mysql"}}, {Instance: at("c"), Databases: []string{"mysql", "shop"}}}
		if in := Examine(b.assessed()).Decision.Intent; in == nil || in.To != at(want) {
			t.Errorf("the primary had %q: %+v", ofPrimary, in)
		}
	}
}

func TestTheStatusNamesAReplicaWithTheDatabaseThatClientsMiss(t *testing.T) {
	b := three()
	b.c.ServerTests = []failover.ServerTest{{Instance: at("a"), At: noon, Databases: []string{"mysql"}},
		{Instance: at("c"), At: noon, Databases: []string{"mysql", "shop"}}}
	b.c.Snapshot.Proxies[0].Failures = []topology.ServerFailure{{Server: at("a"), Writer: true, Errno: 1146}}
	if w := Examine(b.assessed()).Writes; commands(w.Actions) != "remora switchover main --to c:3306" {
		t.Errorf("%#v", w)
	}
	source(b.inst("c")).Filters = "replicate_do_db=shop"
	if w := Examine(b.assessed()).Writes; commands(w.Actions) != "" ||
		!strings.Contains(w.Cause, `c:3306 has database "shop"`) {
		t.Errorf("a filtered replica: %#v", w)
	}
}

func TestEnablingSemiSyncDoesNotReconnectAReplicaWithADuplicateID(t *testing.T) {
	for id, wanted := range map[uint32]bool{2: false, 7: true} {
		b := primary("a").replica("b").replica("c").semiSync(1).change("c", func(st *topology.State) {
			st.ServerID, st.SemiSync = id, topology.SemiSync{}
		})
		if got := failover.Stage(repair.Repairs(b.assessed())).String(); strings.Contains(got, "c:3306") != wanted {
			t.Errorf("with server_id %d, the repairs are %q", id, got)
		}
	}
}
