package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestPurgedErrantTransactionsLeaveAWayForward(t *testing.T) {
	for _, b := range []*scene.Builder{
		scene.Three().MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1", "c": "a:1-100"}).Purge("b", "b:1"),
		scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).With(scene.LogsStartAt("b", "0-2-101")),
	} {
		b.Policy(func(p *policy.Policy) { p.Clone.Command = "copy {donor}" })
		b.Change("b", func(st *topology.State) { st.SuperReadOnly = true })
		if x := explain.Examine(b.Assessed()).Findings[0]; scene.Actions(x.Actions) != "force_clone b:3306" {
			t.Errorf("%+v", x)
		}
		for _, r := range []model.RejoinRequest{{Discard: true}, {Clone: true}, {Clone: true, AllowDataLoss: true}} {
			r.Server = scene.At("b")
			if _, no := repair.PlanRejoin(b.Assessed(), r); (no == nil) != r.AllowDataLoss {
				t.Errorf("%+v: %v", r, no)
			}
		}
	}
}

func TestAFindingHasNoCloneCommandThatWouldBeRefused(t *testing.T) {
	for command, want := range map[string]string{"": "remora explain clone_command",
		"copy {donor}": "remora server rejoin main b:3306 --clone"} {
		b := scene.Three().Measured("b", 0, 3).Policy(func(p *policy.Policy) { p.Clone.Command = command })
		if x := explain.Examine(b.Assessed()).Findings[0]; scene.Commands(x.Actions) != want {
			t.Errorf("clone.command %q: %+v", command, x)
		}
	}
}

func TestTheStatusSaysHowToGetACandidateIfNotEvenForceHelps(t *testing.T) {
	for name, b := range map[string]*scene.Builder{
		"no other problem":    scene.Primary("a").Replica("b"),
		"errant transactions": scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")),
		"a downtime":          scene.Primary("a").Replica("b").Downtime("b"),
	} {
		b.Change("b", func(st *topology.State) { st.ServerID = 1 }).Kill("a")
		w := explain.Examine(b.Assessed()).Writes
		if scene.Actions(w.Actions) != "start_server a:3306, change_server_id b:3306" {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestASwitchoverToTheOnlyUpgradedReplicaAsksForAnotherUpgrade(t *testing.T) {
	b := scene.Three().SemiSync(1).Change("b", func(st *topology.State) { st.Version = "11.4.2-MariaDB" }).
		Ask(model.Request{Kind: model.KindSwitchover, To: scene.At("b")})
	refusals := explain.Examine(b.Assessed()).Decision.Refusals
	if !slices.ContainsFunc(refusals, func(r model.Refusal) bool {
		return r.Rule == "too_few_replicas" && strings.HasPrefix(r.Remedy, "upgrade c:3306")
	}) {
		t.Errorf("%+v", refusals)
	}
}

func TestNoFindingAdvisesToDeleteTheLastCopyInARelayLog(t *testing.T) {
	for _, errno := range []int{0, 1062} {
		stopped := func(received string) *scene.Builder {
			b := scene.Primary("a").Replica("b", scene.Has(received, "0-1-90"),
				scene.Threads(topology.ThreadNo, topology.ThreadNo))
			scene.Source(b.Inst("b")).SQLErrno = errno
			return b
		}
		for b, isLastCopy := range map[*scene.Builder]bool{
			stopped("0-1-100"): false, stopped("0-1-90").Kill("a"): false, stopped("0-1-100").Kill("a"): true,
			stopped("0-1-100").Change("a", func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
			}): true,
			stopped("0-1-105"): true, stopped("").Kill("a"): true,
		} {
			found := explain.Examine(b.Assessed()).Findings
			if slices.ContainsFunc(found, func(x model.Finding) bool {
				return strings.HasPrefix(scene.ActionText(x.Actions), "Do not start replication")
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
		b := scene.DrawCase(t)
		b.Case.Request, b.Inst("a").State.ReadOnly = nil, scene.OneOf(t, "read-only", false, false, true)
		v := explain.Examine(b.Assessed())
		if strings.Contains(v.Writes.Cause, "Remora is failing over") && len(v.Decision.Refusals) > 0 &&
			v.Decision.Refusals[0].Rule == "durability" {
			t.Fatalf("the status hides a refusal: %s", v.Decision.Message)
		}
		if v.Writes.Possible != model.WritesImpossible || v.Decision.Intent != nil || v.Decision.Wait {
			return
		}
		if len(v.Writes.Actions) == 0 && len(v.Repairs) == 0 {
			t.Fatalf("no remedy: %+v", v.Writes)
		}
		if v.State == model.StateWriterDown && strings.Contains(scene.Commands(v.Writes.Actions), "remora server rejoin") {
			t.Fatalf("a rejoin needs the primary: %+v", v.Writes)
		}
		for _, command := range strings.Split(scene.Commands(v.Writes.Actions), "; ") {
			if to, ok := strings.CutPrefix(command, "remora failover main --to "); ok {
				b.Ask(model.Request{Kind: model.KindFailover, Force: true, To: topology.Addr(to)})
				if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
					t.Fatalf("%s is refused: %s", command, d.Message)
				}
			}
		}
	})
}

func TestADivergedServerIsNotSimplyMadeAReplica(t *testing.T) {
	b := scene.Three().Orphan("d").Change("d", func(st *topology.State) {
		st.Executed = gtid.MustParse("0-1-100,0-4-101")
	}).
		Ask(model.Request{Kind: model.KindSwitchover, To: scene.At("d")})
	if list := explain.Examine(b.Assessed()).Decision.Refusals; !slices.ContainsFunc(list, func(r model.Refusal) bool {
		return r.Rule == "no_replica" && strings.Contains(r.Remedy, "remora server rejoin main d:3306 --discard --dry-run")
	}) {
		t.Error(list)
	}
}

func TestARefusedSwitchoverDoesNotAdviseToOpenAPrimaryThatLacksData(t *testing.T) {
	b := scene.Three().Change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
	}).Ask(model.Request{Kind: model.KindSwitchover})
	refusals := explain.Examine(b.Assessed()).Decision.Refusals
	if len(refusals) == 0 || strings.Contains(refusals[0].Remedy, "read_only=0") {
		t.Error(refusals)
	}
}

func TestALaggingReplicaDoesNotHideWhyThereIsNoFailover(t *testing.T) {
	b := scene.Three().Replica("d", scene.Has("0-1-100", "0-1-50"), scene.Lag(time.Hour)).SemiSync(1).
		Change("a", func(st *topology.State) { st.SemiSync.Unlisted = 1 }).Kill("a")
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(w.Cause, "will not fail over") ||
		scene.Commands(w.Actions) == "" {
		t.Errorf("%+v", w)
	}
}

func TestTheAdviceForAServerIDKeepsTheRelayLog(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-90")).Kill("a").Change("b", func(st *topology.State) {
		st.ServerID, st.Sources[0].IO, st.Sources[0].SQL = 1, topology.ThreadNo, topology.ThreadNo
	})
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(scene.Commands(w.Actions), "server_id=") ||
		strings.Contains(scene.Commands(w.Actions), "START") {
		t.Errorf("%+v", w)
	}
}

func TestARecoveryRecordsWhyItChoseItsTarget(t *testing.T) {
	b := scene.Three().Downtime("b").Kill("a")
	got := strings.Join(explain.Examine(b.Assessed()).Decision.Intent.Evidence, "\n")
	if !strings.Contains(got, "candidate 1 was c:3306: ") || !strings.Contains(got, "candidate 2 was b:3306: refused") {
		t.Error(got)
	}
}

func TestTheStatusNamesTheStepThatBlocksARecovery(t *testing.T) {
	b := scene.Three().Kill("a").Begin()
	step := plan.Remaining(b.Assessed())[0][0]
	b.Case.Attempts = model.Attempts{{Step: step.Key(), Owner: model.OwnerRepair, Count: 2,
		Last: b.Case.Snapshot.TakenAt, Error: "access denied"}}
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(w.Cause, "keeps failing: access denied") {
		t.Errorf("%+v", w)
	}
}

func TestAVoterOfTheReplacedFleetMustNotSimplyBeStarted(t *testing.T) {
	b := scene.Three()
	p := b.ProxyOf("s2")
	p.Absent, p.Silent, p.LeaseExpired = true, true, true
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(scene.ActionText(w.Actions), "Do not start") ||
		scene.Commands(w.Actions) != "" {
		t.Errorf("%+v", w)
	}
	p.Epoch, p.Seen = 0, time.Time{}
	if got := scene.ToJSON(explain.Examine(b.Assessed()).Findings); !strings.Contains(got, "#recover-a-fleet") ||
		strings.Contains(got, "start_sidecar") {
		t.Error(got)
	}
}

func TestALossCanBeAcceptedIfNoReplicaCanApplyTheTransactions(t *testing.T) {
	for errno, isOffered := range map[int]bool{0: false, topology.OutOfOrderGTID: false, 1146: true, 1062: true} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-90"),
			scene.Threads(topology.ThreadNo, topology.ThreadNo)).
			Change("a", func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-95")
			})
		if src := scene.Source(b.Inst("b")); errno != 0 {
			src.SQLErrno, src.SQLError = errno, "it failed"
		}
		w := explain.Examine(b.Assessed()).Writes
		if (isOffered && !strings.HasSuffix(scene.Actions(w.Actions), ", force_writable a:3306")) ||
			w.Actions[0].Kind == advice.ForceWritable {
			t.Errorf("error %d: %+v", errno, w)
		}
	}
}

func TestAClusterWithoutARouteHasNoOutageWhileAProxyUsesAWritableServer(t *testing.T) {
	for writer, want := range map[topology.Addr]model.Possible{
		"": model.WritesImpossible, scene.At("b"): model.WritesImpossible, scene.At("c"): model.WritesImpossible,
		scene.At("a"): model.WritesUnknown, scene.At("undiscovered"): model.WritesUnknown,
	} {
		b := scene.Primary("a").Replica("b").Orphan("c").Kill("b")
		b.Case.Snapshot.Route = topology.Route{Cluster: "main"}
		b.Case.Snapshot.Proxies = []topology.Proxy{{Node: "n1"}, {Node: "n2", Writer: writer}}
		if w := explain.Examine(b.Assessed()).Writes; w.Possible != want || len(w.Actions) == 0 {
			t.Errorf("writer %q: %+v", writer, w)
		}
	}
}

func TestACloneIsTheLastResortIfCommitsWaitAndTheOtherReplicaIsDown(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.SQLError("no table"), scene.Threads(topology.ThreadNo, topology.ThreadNo)).
		Replica("c").
		SemiSync(1).Kill("c").Policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		Change("a", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.WaitsWithoutReplicas = 0, true })
	scene.Source(b.Inst("b")).SQLErrno = 1146
	w := explain.Examine(b.Assessed()).Writes
	if scene.Actions(w.Actions) != "start_server c:3306, read b:3306, clone b:3306" {
		t.Errorf("%#v", w)
	}
}

func TestACloneIsNotAdvisedWhileAnotherReplicaIsOnlyReconnecting(t *testing.T) {
	const clone = "remora server rejoin main b:3306 --clone"
	for stalled, want := range map[time.Duration]string{time.Second: "", 5 * time.Second: clone} {
		b := scene.Primary("a").Replica("b", scene.SQLError("no table"), scene.Threads(topology.ThreadNo, topology.ThreadNo)).
			Replica("c", scene.Threads(topology.ThreadConnecting, topology.ThreadYes)).
			SemiSync(1).Policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
			Change("a", func(st *topology.State) {
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(stalled)
			})
		scene.Source(b.Inst("b")).SQLErrno = 1146
		if w := explain.Examine(b.Assessed()).Writes; scene.Commands(w.Actions) != want || len(w.Actions) == 0 {
			t.Errorf("after %s: %#v", stalled, w)
		}
	}
}

func TestTheCommandForTwoReplicasWithOneIDDoesNotDependOnTheSymptom(t *testing.T) {
	for name, symptom := range map[string]func(*scene.Builder) *scene.Builder{
		"the primary seems dead": func(b *scene.Builder) *scene.Builder { return b.Kill("a") },
		"the primary is unreachable": func(b *scene.Builder) *scene.Builder {
			return b.Unreachable("a", b.Case.Snapshot.Observers...)
		},
		"commits wait": func(b *scene.Builder) *scene.Builder {
			return b.Change("a", func(st *topology.State) { st.SemiSync.Clients = 0 })
		},
	} {
		sameID := scene.With(func(st *topology.State) { st.ServerID = 7 })
		b := symptom(scene.Primary("a").Replica("b", sameID).Replica("c", sameID).SemiSync(1))
		if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(scene.Commands(w.Actions),
			"-h c -P 3306 -e 'SET GLOBAL server_id=") {
			t.Errorf("%s: %#v", name, w)
		}
		scene.Source(b.Inst("c")).SQL = topology.ThreadNo
		if w := explain.Examine(b.Assessed()).Writes; strings.Contains(scene.Commands(w.Actions), "-h c ") {
			t.Errorf("%s: the command starts a stopped replica: %s", name, scene.Commands(w.Actions))
		}
	}
}

func TestTheEndOfAPauseComesBeforeANewServerID(t *testing.T) {
	sameID := scene.With(func(st *topology.State) { st.ServerID = 7 })
	b := scene.Primary("a").Replica("b", sameID).Replica("c", sameID).SemiSync(1).Kill("a")
	b.Case.Paused = &model.Paused{By: "ann"}
	if w := explain.Examine(b.Assessed()).Writes; !strings.HasPrefix(scene.Commands(w.Actions), "remora resume") {
		t.Errorf("%#v", w)
	}
}
