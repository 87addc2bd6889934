package diagnosis_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func halfway() scene.Option {
	return func(_ *scene.Builder, i *topology.Server) { scene.Source(i).PartialTransaction = true }
}

// promoted returns a failover from a to b before the commit of the new route.
func promoted() *scene.Builder {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin()
	b.Inst("b").State.Sources, b.Inst("b").State.ReadOnly = nil, false
	scene.Source(b.Inst("c")).Addr, scene.Source(b.Inst("c")).IO = scene.At("b"), topology.ThreadYes
	for _, node := range []string{"s1", "s2", "s3"} {
		b.Proxy(node, func(p *topology.Proxy) { p.Epoch = b.Case.Intent.Epoch })
	}
	return b
}

// relaxed returns a cluster in which Remora has tried to restore the relaxed syncing of b.
func relaxed(failure string) *scene.Builder {
	b := scene.Three().Ledger(scene.At("b"), func(r *model.Record) {
		r.Undo = append(r.Undo, model.Undo{Kind: model.RelaxedSyncing})
	})
	b.Case.Attempts = model.Attempts{{Step: model.Step{Kind: model.RestoreSyncing, Target: scene.At("b")}.Key(),
		Owner: model.OwnerRepair, Count: 1, First: scene.Noon, Last: scene.Noon, Error: failure}}
	return b
}

func TestAnalyze(t *testing.T) {
	yes, no, connecting := topology.ThreadYes, topology.ThreadNo, topology.ThreadConnecting
	three := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c") }
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"all is well", three(), nil},
		{"syncing that is being restored is no problem", relaxed(""), nil},
		{"syncing cannot be restored", relaxed("access denied"), []string{"SyncingNotRestored b"}},
		{"a killed primary is dead", three().Kill("a"), []string{"DeadMaster a"}},
		{"a frozen primary is dead when its replicas' heartbeats stay away", three().Freeze("a", time.Second),
			[]string{"DeadMaster a"}},
		{"before its replicas miss enough heartbeats, a frozen primary is unreachable",
			three().Freeze("a", 900*time.Millisecond), []string{"UnreachableMaster a"}},
		{"no heartbeat is expected while a replica receives a large event", scene.Primary("a").Replica("b", halfway()).
			Freeze("a", 9*time.Second), []string{"UnreachableMaster a"}},
		{"a replica that has received a large event for too long is not reporting", scene.Primary("a").
			Replica("b", halfway()).Freeze("a", 10*time.Second), []string{"DeadMaster a"}},
		{"without readable heartbeats, silence is no evidence", scene.Primary("a").Replica("b", scene.Beats(0)).Replica("c",
			scene.Beats(0)).Freeze("a", time.Hour), []string{"UnreachableMaster a", "PolicyMismatch b", "PolicyMismatch c"}},
		{"silence is no evidence if one replica has no readable heartbeats", scene.Primary("a").Replica("b").
			Replica("c", scene.Beats(0)).Freeze("a", time.Hour), []string{"UnreachableMaster a", "PolicyMismatch c"}},
		{"without heartbeats, the state of the IO thread is evidence", scene.Primary("a").Replica("b", scene.Beats(0)).
			Kill("a"), []string{"DeadMaster a", "PolicyMismatch b"}},
		{"with a long heartbeat period, the primary is unreachable at first", scene.Primary("a").Replica("b",
			scene.Beats(10*time.Second)).Freeze("a", 19*time.Second), []string{"UnreachableMaster a", "PolicyMismatch b"}},
		{"with a long heartbeat period, the primary is dead later", scene.Primary("a").Replica("b",
			scene.Beats(10*time.Second)).Freeze("a", 20*time.Second), []string{"DeadMaster a", "PolicyMismatch b"}},
		{"one replica that receives is enough to keep it alive", scene.Primary("a").Replica("b").
			Replica("c", scene.Silent(time.Minute)).Kill("a").Replica("d"), []string{"UnreachableMaster a"}},
		{"a stopped SQL thread is no evidence", scene.Primary("a").Replica("b", scene.Threads(yes, no)).
			Replica("c", scene.Threads(yes, no)).Freeze("a", 0), []string{"UnreachableMaster a", "ReplicationStopped b",
			"ReplicationStopped c"}},
		{"only SQL threads stopped", scene.Primary("a").Replica("b", scene.Threads(yes, no)).
			Replica("c", scene.Threads(yes, no)), []string{"AllMasterReplicasNotReplicating a", "ReplicationStopped b",
			"ReplicationStopped c"}},
		{"two of three sidecars are a majority", three().Unreachable("a", "s1", "s2").Kill("a"), []string{"DeadMaster a"}},
		{"one sidecar alone is its own problem", three().Unreachable("a", "s1"), []string{"SidecarAlone a"}},
		{"a minority of sidecars calls nothing dead", withPartial(withoutViewsOf(withoutViewsOf(three().Kill("a"), "s2"), "s3"),
			"a"), []string{"UnreachableMaster a", "SidecarSilent", "SidecarSilent"}},
		{"the primary and some replicas are dead", scene.Primary("a").Replica("b").Replica("c").Kill("a", "c"),
			[]string{"DeadMasterAndSomeReplicas a", "ReplicaDead c"}},
		{"a replica that cannot be read is no witness", scene.Primary("a").Replica("b").Replica("c", scene.Gone()).Kill("a"),
			[]string{"DeadMasterAndSomeReplicas a"}},
		{"all are dead", three().Kill("a", "b", "c"), []string{"DeadMasterAndReplicas a", "ReplicaDead b", "ReplicaDead c"}},
		{"only a replica of a dead replica is left", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			Kill("a", "b"), []string{
			"DeadMasterAndSomeReplicas a", "DeadIntermediateMasterWithSingleReplicaFailingToConnect b", "ReplicaDead b",
		}},
		{"only a replica of a dead replica is left, and it still receives", scene.Primary("a").Replica("b").
			Replica("c", scene.Under("b")).Kill("a").Freeze("b", 0),
			[]string{"DeadMasterAndReplicas a", "UnreachableIntermediateMaster b", "ReplicaDead b"}},
		{"during its failover, with the replicas already moved", promoted(), []string{"DeadMaster a"}},
		{"a dead primary without replicas", scene.Primary("a").Kill("a"), []string{"DeadMasterWithoutReplicas a"}},
		{"two primaries in a ring", scene.Ring().Kill("a"), []string{"DeadCoMaster a"}},
		{"two primaries in a ring, a replica dead", scene.Ring().Kill("a", "c"),
			[]string{"DeadCoMasterAndSomeReplicas a", "ReplicaDead c"}},
		{"unreachable, and all lag", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).Freeze("a", 0),
			[]string{"UnreachableMasterWithLaggingReplicas a", "ReplicaLagging b"}},
		{"unreachable, all lag and one is delayed", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).
			Replica("c", scene.Lag(time.Minute), scene.Delay(time.Minute)).Freeze("a", 0),
			[]string{"UnreachableMasterWithLaggingReplicas a", "ReplicaLagging b"}},
		{"unreachable, and all are delayed", scene.Primary("a").Replica("b", scene.Lag(time.Minute),
			scene.Delay(time.Minute)).Freeze("a", 0), []string{"UnreachableMaster a"}},
		{"all connections taken", three().Stuck("a", "Error 1040: Too many connections"),
			[]string{"PrimaryTooManyConnections a"}},
		{"wrong credentials", three().Stuck("a", "Error 1045: Access denied"), []string{"PrimaryStuck a"}},
		{"read-only", scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).Replica("b"),
			[]string{"NoWriteableMaster a"}},
		{"a writable replica", scene.Primary("a").Replica("b", scene.Writable()), []string{"ReplicaIsWritable b"}},
		{"two writers", scene.Primary("a").Replica("b").Orphan("c", scene.Writable()), []string{"TwoWriters c"}},
		{"an old primary with transactions of its own", scene.Primary("b").Replica("c").
			Orphan("a", scene.Has("", "0-1-105")), []string{"OldPrimaryDiverged a"}},
		{"the only replica does not replicate", scene.Primary("a").Replica("b", scene.Threads(no, no)),
			[]string{"MasterSingleReplicaNotReplicating a", "ReplicationStopped b"}},
		{"the only replica is dead", scene.Primary("a").Replica("b").Kill("b"),
			[]string{"MasterSingleReplicaDead a", "ReplicaDead b"}},
		{"none replicates, one is dead", scene.Primary("a").Replica("b", scene.Threads(no, no)).Replica("c").Kill("c"),
			[]string{"AllMasterReplicasNotReplicatingOrDead a", "ReplicaDead c", "ReplicationStopped b"}},
		{"a replica with wrong credentials", scene.Primary("a").Replica("b").Replica("c", scene.Threads(connecting, yes)),
			[]string{"FirstTierReplicaFailingToConnectToMaster c"}},
		{"a replica of a replica with wrong credentials", scene.Primary("a").Replica("b").Replica("c", scene.Under("b"),
			scene.Threads(connecting, yes)).Replica("d", scene.Under("b")), []string{"ReplicaFailingToConnect c"}},
		{"a reader that is far behind, where more lag is allowed", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).
			Replica("c").Policy(func(p *policy.Policy) { p.Lag.Max = policy.Duration(time.Hour) }),
			[]string{"ReplicaLagging b"}},
		{"a replica that lost the primary long ago", scene.Primary("a").Replica("b", scene.Threads(connecting, yes),
			scene.LastLag(0, time.Minute)).Replica("c"), []string{"FirstTierReplicaFailingToConnectToMaster b",
			"ReplicaLagging b"}},
		{"an unreachable intermediate", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Replica("d").
			Freeze("b", 0), []string{"UnreachableIntermediateMaster b", "ReplicaDead b"}},
		{"an unreachable intermediate, and all of its replicas lag", scene.Primary("a").Replica("b").
			Replica("c", scene.Under("b"), scene.Lag(time.Minute)).Replica("d").Freeze("b", 0),
			[]string{"UnreachableIntermediateMasterWithLaggingReplicas b", "ReplicaDead b", "ReplicaLagging c"}},
		{"semi-sync has fallen back, whatever the policy says", three().Change("a", func(st *topology.State) {
			st.SemiSync = topology.SemiSync{SourceEnabled: true, WaitCount: 2, Clients: 1}
		}), []string{"NotEnoughValidSemiSyncReplicasStructureWarning a"}},
		{"a replica that is not acknowledging", three().SemiSync(1).Policy(func(p *policy.Policy) {
			p.Durability = policy.Async
		}).Change("b", func(st *topology.State) { st.SemiSync.ReplicaActive = false }),
			[]string{"ReplicaNotAcknowledging b"}},
		{"a replica that waits for replicas of its own", three().Change("b", func(st *topology.State) {
			st.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitCount: 1, Waiting: 1}
		}), []string{"ReplicaWaitsForAcknowledgement b"}},
		{"an errant transaction", scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).Replica("c"),
			[]string{"ErrantGTIDStructureWarning b"}},
		{"received before the primary was read is not errant", scene.Primary("a").
			Replica("b", scene.Has("0-1-103", "0-1-103")), nil},
		{"a dead intermediate", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Replica("d", scene.Under("b")).
			Kill("b"), []string{"MasterSingleReplicaDead a", "DeadIntermediateMaster b", "ReplicaDead b"}},
		{"a dead intermediate with one replica", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			Replica("d").Kill("b"), []string{"DeadIntermediateMasterWithSingleReplicaFailingToConnect b", "ReplicaDead b"}},
		{"a dead intermediate and its replica", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			Replica("d").Kill("b", "c"), []string{"DeadIntermediateMasterAndReplicas b", "ReplicaDead b", "ReplicaDead c"}},
		{"an intermediate whose replica is not applying transactions", scene.Primary("a").Replica("b").
			Replica("c", scene.Under("b"), scene.Threads(yes, no)).Replica("d"),
			[]string{"AllIntermediateMasterReplicasNotReplicating b", "ReplicationStopped c"}},
		{"a replica of an unknown server", scene.Primary("a").Replica("b").Replica("c", scene.Under("x")),
			[]string{"ConnectedToWrongPrimary c"}},
		{"semi-sync: the next commit hangs", three().SemiSync(1).Change("a", func(st *topology.State) {
			st.SemiSync.Clients = 0
		}), []string{"LockedSemiSyncMasterHypothesis a"}},
		{"semi-sync: commits hang", three().SemiSync(1).Change("a", func(st *topology.State) {
			st.SemiSync.Clients, st.SemiSync.Waiting = 0, 4
		}), []string{"LockedSemiSyncMaster a"}},
		{"semi-sync: attached and not received", scene.Primary("a").Replica("b", scene.Silent(time.Minute)).SemiSync(1).
			Change("a", func(st *topology.State) { st.SemiSync.Waiting = 4 }), []string{"PrimarySemiSyncBlocked a"}},
		{"semi-sync: attached, received and not acknowledged", three().SemiSync(1).Change("a", func(st *topology.State) {
			st.SemiSync.Waiting, st.SemiSync.Stalled = 4, topology.Duration(time.Minute)
		}), []string{"PrimarySemiSyncStalled a"}},
		{"semi-sync: off", three().Policy(func(p *policy.Policy) { p.Durability = policy.SemiSync }),
			[]string{"NotEnoughValidSemiSyncReplicasStructureWarning a", "PolicyMismatch a", "PolicyMismatch b",
				"PolicyMismatch c"}},
		{"different versions", scene.Primary("a").Replica("b").Replica("c", scene.Version("11.4.2-MariaDB")),
			[]string{"MultipleMajorVersionsLoggingReplicasStructureWarning a"}},
		{"different formats", scene.Primary("a").Replica("b").
			Replica("c", scene.With(func(st *topology.State) { st.BinlogFormat = "STATEMENT" })),
			[]string{"StatementAndRowLoggingReplicasStructureWarning a"}},
		{"no binary logs", scene.Primary("a").Replica("b", scene.With(func(st *topology.State) {
			st.LogReplicaUpdates = false
		})), []string{"NoLoggingReplicasStructureWarning b"}},
		{"a silent sidecar", withoutViewsOf(three(), "s3"), []string{"SidecarSilent"}},
		{"a silent agent", three().Proxy("s2", func(p *topology.Proxy) { p.Agent, p.LeaseExpired = true, true }),
			[]string{"SidecarSilent"}},
		{"a killed pod with an old route", three().Proxy("s2", func(p *topology.Proxy) {
			p.Agent, p.LeaseExpired, p.Epoch, p.RemoveAfter = true, true, 11, topology.Duration(time.Hour)
		}), []string{"AgentAwaitsRemoval"}},
		{"a proxy behind", three().Proxy("s2", func(p *topology.Proxy) { p.Epoch = 11 }), []string{"ProxyBehind"}},
		{"a proxy that ends connections under semi-sync", three().SemiSync(1).
			Proxy("s2", func(p *topology.Proxy) { p.KillsOnDisconnect = true }), []string{"ProxyKills"}},
		{"a proxy that ends connections without semi-sync",
			three().Proxy("s2", func(p *topology.Proxy) { p.KillsOnDisconnect = true }), nil},
		{"a proxy that someone else changed", three().Proxy("s2", func(p *topology.Proxy) {
			p.Drift = []string{"a:3306 in hostgroup 1"}
		}), []string{"ProxyDrift"}},
		{"a proxy that lacks a user", three().Proxy("s2", func(p *topology.Proxy) {
			p.MissingUsers = []string{"billing"}
		}), []string{"ProxyLacksUser"}},
		{"a proxy that someone else manages", three().Proxy("s2", func(p *topology.Proxy) {
			p.Conflict = "mysql_replication_hostgroups (1,2)"
		}), []string{"ProxyConflict"}},
		{"a store that is missing the newest route", withStore(three(), topology.Publication{Store: "eu1", Epoch: 11,
			Error: "consul did not respond"}), []string{"KVBehind"}},
		{"a store that someone else changed", withStore(three(), topology.Publication{Store: "eu1", Epoch: 12,
			Drift: []string{"a is missing"}, DriftAt: scene.Noon}), []string{"KVDrift"}},
		{"a store that was corrected long ago", withStore(three(), topology.Publication{Store: "eu1", Epoch: 12,
			Drift: []string{"a is missing"}, DriftAt: scene.Noon.Add(-2 * time.Minute)}), nil},
		{"a file that cannot be rendered", withFile(three(), topology.File{Node: "s1", Destination: "/f",
			Message: "the check refused it"}), []string{"RenderFailed"}},
		{"a file as it should be", withFile(three(), topology.File{Node: "s1", Destination: "/f", Valid: true}), nil},
		{"a leader that cannot reach what others reach", three().Unreachable("a", "s1").Leads("s1"),
			[]string{"SidecarAlone a"}},
		{"a sidecar other than the leader cannot reach the primary", three().Unreachable("a", "s2").Leads("s1"),
			[]string{"SidecarAlone a"}},
		{"a probe that failed before the server started", three().Unreachable("a", "s1").Leads("s1").Started("a", 0), nil},
		{"a probe that failed after that", three().Unreachable("a", "s1").Started("a", time.Second),
			[]string{"SidecarAlone a"}},
		{"a leader that reaches all", three().Leads("s1"), nil},
		{"a disk that hangs", three().Leads("s1", "its disk has not responded for 3s"), []string{"SidecarDiskHung"}},
		{"an ignored server has no findings", three().Replica("d", scene.Writable()).
			Rule("d", policy.ServerRule{Ignore: true}), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := scene.Codes(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("found %q\n want %q", got, tt.want)
				for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
					t.Log(x.Message)
				}
			}
		})
	}
}

func withStore(b *scene.Builder, p topology.Publication) *scene.Builder {
	b.Case.Snapshot.Publications = append(b.Case.Snapshot.Publications, p)
	return b
}

func withFile(b *scene.Builder, x topology.File) *scene.Builder {
	b.Case.Snapshot.Files = append(b.Case.Snapshot.Files, x)
	return b
}

func withPartial(b *scene.Builder, name string) *scene.Builder {
	b.Inst(name).Reach = topology.Partial
	return b
}

func withoutViewsOf(b *scene.Builder, observer string) *scene.Builder {
	for n := range b.Case.Snapshot.Servers {
		views := b.Case.Snapshot.Servers[n].Views
		b.Case.Snapshot.Servers[n].Views = slices.DeleteFunc(views, func(v topology.View) bool {
			return v.Observer == observer
		})
	}
	return b
}

func TestAFindingContainsTheViewsOfTheSidecars(t *testing.T) {
	found := diagnosis.Analyze(assess.Of(&scene.Primary("a").Replica("b").Replica("c", scene.Gone()).Kill("a").Case))[0]
	for _, want := range []string{
		"s1: a:3306 refused the connection 100 ms ago: connection refused",
		"b:3306: Replica_IO_Running=connecting",
		"c:3306: unavailable (no sidecar has read its status recently), last seen 1m0s ago",
	} {
		if !slices.Contains(found.Evidence, want) {
			t.Errorf("no evidence %q in %q", want, found.Evidence)
		}
	}
	unreachable := diagnosis.Analyze(assess.Of(&scene.Primary("a").Replica("b", scene.Silent(0)).Freeze("a",
		400*time.Millisecond).Case))[0]
	want := "b:3306 last received data 400 ms ago and will count as disconnected if no data arrives for another " +
		"600 ms"
	if !strings.Contains(unreachable.Message, want) {
		t.Errorf("%q does not say %q", unreachable.Message, want)
	}
}

func TestAFindingNamesTheDowntimeThatCoversIt(t *testing.T) {
	for _, tt := range []struct {
		b    *scene.Builder
		want string
	}{
		{scene.Primary("a").Replica("b").Replica("c").Kill("b").Downtime("b"),
			"ReplicaDead: b:3306 is in downtime for another 1h0m0s, set by ann: disk"},
		{scene.Primary("a").Replica("b").Kill("b").Downtime("b"),
			"MasterSingleReplicaDead: all replicas of a:3306 are in downtime"},
		{scene.Primary("a").Replica("b").Replica("c").Kill("b").Downtime("c"), "ReplicaDead: last seen 300 ms ago"},
	} {
		code, words, _ := strings.Cut(tt.want, ": ")
		for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
			if string(x.Code) == code && !strings.HasSuffix(x.Message, words) {
				t.Errorf("%s says %q, want %q at its end", code, x.Message, words)
			}
		}
	}
}

func TestCatalogueIsComplete(t *testing.T) {
	seen := map[model.Code]bool{}
	for _, p := range diagnosis.Catalogue() {
		switch {
		case seen[p.Code]:
			t.Errorf("%s is listed twice", p.Code)
		case !strings.HasSuffix(p.Subject().Meaning, ".") || !strings.HasSuffix(p.Subject().Remedy, "."):
			t.Errorf("%s needs a meaning and an action, in sentences", p.Code)
		case diagnosis.PriorityMeaning(p.Priority) == "":
			t.Errorf("%s has priority %d", p.Code, p.Priority)
		}
		seen[p.Code] = true
	}
	if p, ok := diagnosis.Explain("DeadMaster"); !ok || p.Recovery != model.KindFailover {
		t.Error("DeadMaster is not acted upon")
	}
}

// A finding keeps its identity while its variant changes, and each variant can be explained.
func TestVariantsBelongToOneProblem(t *testing.T) {
	b := scene.Three().Kill("a")
	first := diagnosis.Analyze(b.Assessed())[0]
	second := diagnosis.Analyze(b.Kill("c").Assessed())[0]
	if first.Code != "DeadMaster" || second.Code != "DeadMasterAndSomeReplicas" || first.Problem() != second.Problem() {
		t.Errorf("first %s (%s), then %s (%s)", first.Code, first.Problem(), second.Code, second.Problem())
	}
	if p, ok := diagnosis.Explain(second.Code); !ok || p.Code != first.Code {
		t.Errorf("%s is explained as %q", second.Code, p.Code)
	}
}

func TestReportsCompareInFullUnderEachLevel(t *testing.T) {
	for _, level := range []policy.GTIDControl{policy.GTIDStrict, policy.GTIDLastExecuted, policy.GTIDDeclarative} {
		b := scene.Primary("a").Replica("b").MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-3"}).
			GTIDControl(level)
		found := false
		for _, x := range diagnosis.Analyze(b.Assessed()) {
			found = found || (x.Code == "ErrantGTIDStructureWarning" && x.Server == topology.Addr("b:3306"))
		}
		if !found {
			t.Errorf("%s: errant transactions are not told", level)
		}
	}
}

// CLONE shuts mysqld down at its end. An operator may have to start it.
func TestTheFindingAsksToStartAServerAfterItsClone(t *testing.T) {
	down := scene.Primary("a").Replica("b").Replica("c").Rejoins("b", "").Kill("b")
	for _, began := range []bool{false, true} {
		if began {
			down.Ledger(scene.At("b"), func(r *model.Record) {
				r.Cloning = &model.Cloning{Donor: scene.At("c"), Since: scene.Noon}
			})
		}
		said := ""
		for _, x := range diagnosis.Analyze(assess.Of(&down.Case)) {
			if x.Code == "RejoinUnderWay" {
				said = x.Message
			}
		}
		if said == "" || strings.Contains(said, "start it") != began {
			t.Errorf("a clone has begun: %t: %q", began, said)
		}
	}
}

// The leader logs a sentence again only if more than its measurements has changed.
func TestTheRatesOfALaggingReplicaAreMeasurements(t *testing.T) {
	atRate := func(perSecond float64) string {
		message := scene.Decide(scene.Primary("a").Replica("b", scene.Applies(90, perSecond), scene.Lag(time.Hour))).Message
		if !strings.Contains(message, "a second") {
			t.Fatalf("no rate is in %q", message)
		}
		return phrase.WithoutMeasurements(message)
	}
	if slow, fast := atRate(2), atRate(3); slow != fast {
		t.Errorf("%q differs from %q", slow, fast)
	}
}
