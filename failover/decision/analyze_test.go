package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func halfway() option {
	return func(_ *build, i *topology.Instance) { source(i).PartialTransaction = true }
}

func codes(b *build) []string {
	var list []string
	for _, x := range diagnosis.Analyze(b.assessed()) {
		code := string(x.Code)
		if x.Instance != "" {
			code += " " + x.Instance.Host()
		}
		list = append(list, code)
	}
	return list
}

// promoted returns a failover from a to b before the commit of the new route.
func promoted() *build {
	b := primary("a").replica("b").replica("c").kill("a").begin()
	b.inst("b").State.Sources, b.inst("b").State.ReadOnly = nil, false
	source(b.inst("c")).Addr, source(b.inst("c")).IO = at("b"), topology.ThreadYes
	for _, node := range []string{"s1", "s2", "s3"} {
		b.proxy(node, func(p *topology.Proxy) { p.Epoch = b.c.Intent.Epoch })
	}
	return b
}

func TestAnalyze(t *testing.T) {
	yes, no, connecting := topology.ThreadYes, topology.ThreadNo, topology.ThreadConnecting
	three := func() *build { return primary("a").replica("b").replica("c") }
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"all is well", three(), nil},
		{"a killed primary is dead", three().kill("a"), []string{"DeadMaster a"}},
		{"a frozen primary is dead when its replicas' heartbeats stay away", three().freeze("a", time.Second), []string{"DeadMaster a"}},
		{"before its replicas miss enough heartbeats, a frozen primary is unreachable", three().freeze("a", 900*time.Millisecond), []string{"UnreachableMaster a"}},
		{"no heartbeat is expected while a replica receives a large event", primary("a").replica("b", halfway()).freeze("a", 9*time.Second), []string{"UnreachableMaster a"}},
		{"a replica that has received a large event for too long is not reporting", primary("a").replica("b", halfway()).freeze("a", 10*time.Second), []string{"DeadMaster a"}},
		{"without readable heartbeats, silence is no evidence", primary("a").replica("b", beats(0)).replica("c", beats(0)).freeze("a", time.Hour), []string{"UnreachableMaster a", "PolicyMismatch b", "PolicyMismatch c"}},
		{"silence is no evidence if one replica has no readable heartbeats", primary("a").replica("b").replica("c", beats(0)).freeze("a", time.Hour), []string{"UnreachableMaster a", "PolicyMismatch c"}},
		{"without heartbeats, the state of the IO thread is evidence", primary("a").replica("b", beats(0)).kill("a"), []string{"DeadMaster a", "PolicyMismatch b"}},
		{"with a long heartbeat period, the primary is unreachable at first", primary("a").replica("b", beats(10*time.Second)).freeze("a", 19*time.Second), []string{"UnreachableMaster a", "PolicyMismatch b"}},
		{"with a long heartbeat period, the primary is dead later", primary("a").replica("b", beats(10*time.Second)).freeze("a", 20*time.Second), []string{"DeadMaster a", "PolicyMismatch b"}},
		{"one replica that receives is enough to keep it alive", primary("a").replica("b").replica("c", silent(time.Minute)).kill("a").replica("d"), []string{"UnreachableMaster a"}},
		{"a stopped SQL thread is no evidence", primary("a").replica("b", threads(yes, no)).replica("c", threads(yes, no)).freeze("a", 0), []string{"UnreachableMaster a", "ReplicationStopped b", "ReplicationStopped c"}},
		{"only SQL threads stopped", primary("a").replica("b", threads(yes, no)).replica("c", threads(yes, no)), []string{"AllMasterReplicasNotReplicating a", "ReplicationStopped b", "ReplicationStopped c"}},
		{"two of three sidecars are a majority", three().unreachable("a", "s1", "s2").kill("a"), []string{"DeadMaster a"}},
		{"one sidecar alone is its own problem", three().unreachable("a", "s1"), []string{"SidecarAlone a"}},
		{"a minority of sidecars calls nothing dead", three().kill("a").silence("s2").silence("s3").partial("a"), []string{"UnreachableMaster a", "SidecarSilent", "SidecarSilent"}},
		{"the primary and some replicas are dead", primary("a").replica("b").replica("c").kill("a", "c"), []string{"DeadMasterAndSomeReplicas a", "ReplicaDead c"}},
		{"a replica that cannot be read is no witness", primary("a").replica("b").replica("c", gone()).kill("a"), []string{"DeadMasterAndSomeReplicas a"}},
		{"all are dead", three().kill("a", "b", "c"), []string{"DeadMasterAndReplicas a", "ReplicaDead b", "ReplicaDead c"}},
		{"only a replica of a dead replica is left", primary("a").replica("b").replica("c", under("b")).kill("a", "b"), []string{
			"DeadMasterAndSomeReplicas a", "DeadIntermediateMasterWithSingleReplicaFailingToConnect b", "ReplicaDead b",
		}},
		{"only a replica of a dead replica is left, and it still receives", primary("a").replica("b").replica("c", under("b")).kill("a").freeze("b", 0), []string{"DeadMasterAndReplicas a", "UnreachableIntermediateMaster b", "ReplicaDead b"}},
		{"during its failover, with the replicas already moved", promoted(), []string{"DeadMaster a"}},
		{"a dead primary without replicas", primary("a").kill("a"), []string{"DeadMasterWithoutReplicas a"}},
		{"two primaries in a ring", ring().kill("a"), []string{"DeadCoMaster a"}},
		{"two primaries in a ring, a replica dead", ring().kill("a", "c"), []string{"DeadCoMasterAndSomeReplicas a", "ReplicaDead c"}},
		{"unreachable, and all lag", primary("a").replica("b", lag(time.Minute)).freeze("a", 0), []string{"UnreachableMasterWithLaggingReplicas a", "ReplicaLagging b"}},
		{"unreachable, all lag and one is delayed", primary("a").replica("b", lag(time.Minute)).replica("c", lag(time.Minute), delay(time.Minute)).freeze("a", 0), []string{"UnreachableMasterWithLaggingReplicas a", "ReplicaLagging b"}},
		{"unreachable, and all are delayed", primary("a").replica("b", lag(time.Minute), delay(time.Minute)).freeze("a", 0), []string{"UnreachableMaster a"}},
		{"all connections taken", three().stuck("a", "Error 1040: Too many connections"), []string{"PrimaryTooManyConnections a"}},
		{"wrong credentials", three().stuck("a", "Error 1045: Access denied"), []string{"PrimaryStuck a"}},
		{"read-only", primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"), []string{"NoWriteableMaster a"}},
		{"a writable replica", primary("a").replica("b", writable()), []string{"ReplicaIsWritable b"}},
		{"two writers", primary("a").replica("b").orphan("c", writable()), []string{"TwoWriters c"}},
		{"an old primary with transactions of its own", primary("b").replica("c").orphan("a", has("", "0-1-105")), []string{"OldPrimaryDiverged a"}},
		{"the only replica does not replicate", primary("a").replica("b", threads(no, no)), []string{"MasterSingleReplicaNotReplicating a", "ReplicationStopped b"}},
		{"the only replica is dead", primary("a").replica("b").kill("b"), []string{"MasterSingleReplicaDead a", "ReplicaDead b"}},
		{"none replicates, one is dead", primary("a").replica("b", threads(no, no)).replica("c").kill("c"), []string{"AllMasterReplicasNotReplicatingOrDead a", "ReplicaDead c", "ReplicationStopped b"}},
		{"a replica with wrong credentials", primary("a").replica("b").replica("c", threads(connecting, yes)), []string{"FirstTierReplicaFailingToConnectToMaster c"}},
		{"a replica of a replica with wrong credentials", primary("a").replica("b").replica("c", under("b"), threads(connecting, yes)).replica("d", under("b")), []string{"ReplicaFailingToConnect c"}},
		{"a reader that is far behind, where more lag is allowed", primary("a").replica("b", lag(time.Minute)).replica("c").policy(func(p *policy.Policy) { p.Lag.Max = policy.Duration(time.Hour) }), []string{"ReplicaLagging b"}},
		{"a replica that lost the primary long ago", primary("a").replica("b", threads(connecting, yes), lastLag(0, time.Minute)).replica("c"), []string{"FirstTierReplicaFailingToConnectToMaster b", "ReplicaLagging b"}},
		{"an unreachable intermediate", primary("a").replica("b").replica("c", under("b")).replica("d").freeze("b", 0), []string{"UnreachableIntermediateMaster b", "ReplicaDead b"}},
		{"an unreachable intermediate, and all of its replicas lag", primary("a").replica("b").replica("c", under("b"), lag(time.Minute)).replica("d").freeze("b", 0), []string{"UnreachableIntermediateMasterWithLaggingReplicas b", "ReplicaDead b", "ReplicaLagging c"}},
		{"semi-sync has fallen back, whatever the policy says", three().change("a", func(st *topology.State) {
			st.SemiSync = topology.SemiSync{SourceEnabled: true, WaitCount: 2, Clients: 1}
		}), []string{"NotEnoughValidSemiSyncReplicasStructureWarning a"}},
		{"a replica that is not acknowledging", three().semiSync(1).policy(func(p *policy.Policy) { p.Durability = policy.Async }).change("b", func(st *topology.State) { st.SemiSync.ReplicaActive = false }), []string{"ReplicaNotAcknowledging b"}},
		{"a replica that waits for replicas of its own", three().change("b", func(st *topology.State) {
			st.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitCount: 1, Waiting: 1}
		}), []string{"ReplicaWaitsForAcknowledgement b"}},
		{"an errant transaction", primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).replica("c"), []string{"ErrantGTIDStructureWarning b"}},
		{"received before the primary was read is not errant", primary("a").replica("b", has("0-1-103", "0-1-103")), nil},
		{"a dead intermediate", primary("a").replica("b").replica("c", under("b")).replica("d", under("b")).kill("b"), []string{"MasterSingleReplicaDead a", "DeadIntermediateMaster b", "ReplicaDead b"}},
		{"a dead intermediate with one replica", primary("a").replica("b").replica("c", under("b")).replica("d").kill("b"), []string{"DeadIntermediateMasterWithSingleReplicaFailingToConnect b", "ReplicaDead b"}},
		{"a dead intermediate and its replica", primary("a").replica("b").replica("c", under("b")).replica("d").kill("b", "c"), []string{"DeadIntermediateMasterAndReplicas b", "ReplicaDead b", "ReplicaDead c"}},
		{"an intermediate whose replica is not applying transactions", primary("a").replica("b").replica("c", under("b"), threads(yes, no)).replica("d"), []string{"AllIntermediateMasterReplicasNotReplicating b", "ReplicationStopped c"}},
		{"a replica of an unknown server", primary("a").replica("b").replica("c", under("x")), []string{"ConnectedToWrongPrimary c"}},
		{"semi-sync: the next commit hangs", three().semiSync(1).change("a", func(st *topology.State) { st.SemiSync.Clients = 0 }), []string{"LockedSemiSyncMasterHypothesis a"}},
		{"semi-sync: commits hang", three().semiSync(1).change("a", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Waiting = 0, 4 }), []string{"LockedSemiSyncMaster a"}},
		{"semi-sync: attached and not received", primary("a").replica("b", silent(time.Minute)).semiSync(1).change("a", func(st *topology.State) { st.SemiSync.Waiting = 4 }), []string{"PrimarySemiSyncBlocked a"}},
		{"semi-sync: attached, received and not acknowledged", three().semiSync(1).change("a", func(st *topology.State) { st.SemiSync.Waiting, st.SemiSync.Stalled = 4, topology.Duration(time.Minute) }), []string{"PrimarySemiSyncStalled a"}},
		{"semi-sync: off", three().policy(func(p *policy.Policy) { p.Durability = policy.SemiSync }), []string{"NotEnoughValidSemiSyncReplicasStructureWarning a", "PolicyMismatch a", "PolicyMismatch b", "PolicyMismatch c"}},
		{"different versions", primary("a").replica("b").replica("c", version("11.4.2-MariaDB")), []string{"MultipleMajorVersionsLoggingReplicasStructureWarning a"}},
		{"different formats", primary("a").replica("b").replica("c", with(func(st *topology.State) { st.BinlogFormat = "STATEMENT" })), []string{"StatementAndRowLoggingReplicasStructureWarning a"}},
		{"no binary logs", primary("a").replica("b", with(func(st *topology.State) { st.LogReplicaUpdates = false })), []string{"NoLoggingReplicasStructureWarning a"}},
		{"a silent sidecar", three().silence("s3"), []string{"SidecarSilent"}},
		{"a proxy behind", three().proxy("s2", func(p *topology.Proxy) { p.Epoch = 11 }), []string{"ProxyBehind"}},
		{"a proxy that ends connections under semi-sync", three().semiSync(1).proxy("s2", func(p *topology.Proxy) { p.KillsOnDisconnect = true }), []string{"ProxyKills"}},
		{"a proxy that ends connections without semi-sync", three().proxy("s2", func(p *topology.Proxy) { p.KillsOnDisconnect = true }), nil},
		{"a proxy that someone else changed", three().proxy("s2", func(p *topology.Proxy) { p.Drift = []string{"a:3306 in hostgroup 1"} }), []string{"ProxyDrift"}},
		{"a proxy that someone else manages", three().proxy("s2", func(p *topology.Proxy) { p.Conflict = "mysql_replication_hostgroups (1,2)" }), []string{"ProxyConflict"}},
		{"a store that is missing the newest route", three().store(topology.Publication{Store: "eu1", Epoch: 11, Error: "consul did not respond"}), []string{"KVBehind"}},
		{"a store that someone else changed", three().store(topology.Publication{Store: "eu1", Epoch: 12, Drift: []string{"a is missing"}, DriftAt: noon}), []string{"KVDrift"}},
		{"a store that was corrected long ago", three().store(topology.Publication{Store: "eu1", Epoch: 12, Drift: []string{"a is missing"}, DriftAt: noon.Add(-2 * time.Minute)}), nil},
		{"a file that cannot be rendered", three().file(topology.File{Node: "s1", Destination: "/f", Message: "the check refused it"}), []string{"RenderFailed"}},
		{"a file as it should be", three().file(topology.File{Node: "s1", Destination: "/f", Valid: true}), nil},
		{"a leader that cannot reach what others reach", three().unreachable("a", "s1").leads("s1"), []string{"LeaderCannotSee a", "SidecarAlone a"}},
		{"a sidecar other than the leader cannot reach the primary", three().unreachable("a", "s2").leads("s1"), []string{"SidecarAlone a"}},
		{"a probe that failed before the server started", three().unreachable("a", "s1").leads("s1").started("a", 0), nil},
		{"a probe that failed after that", three().unreachable("a", "s1").started("a", time.Second), []string{"SidecarAlone a"}},
		{"a leader that reaches all", three().leads("s1"), nil},
		{"a disk that hangs", three().leads("s1", "its disk has not responded for 3s"), []string{"SidecarDiskHung"}},
		{"an ignored server has no findings", three().replica("d", writable()).rule("d", policy.ServerRule{Ignore: true}), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := codes(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("found %q\n want %q", got, tt.want)
				for _, x := range diagnosis.Analyze(tt.b.assessed()) {
					t.Log(x.Message)
				}
			}
		})
	}
}

// ring returns two co-primaries and a replica of a. The routed one is a.
func ring() *build {
	b := primary("a").replica("b").replica("c")
	b.inst("a").State.Sources = []topology.Source{{Addr: at("b"), IO: topology.ThreadYes, SQL: topology.ThreadYes,
		GTID: true, Received: b.inst("b").State.Executed, Lag: ptr(topology.Duration(0))}}
	return b
}

func (b *build) change(name string, change func(*topology.State)) *build {
	change(b.inst(name).State)
	return b
}

func (b *build) proxy(node string, change func(*topology.Proxy)) *build {
	for n := range b.c.Snapshot.Proxies {
		if b.c.Snapshot.Proxies[n].Node == node {
			change(&b.c.Snapshot.Proxies[n])
		}
	}
	return b
}

func (b *build) store(p topology.Publication) *build {
	b.c.Snapshot.Publications = append(b.c.Snapshot.Publications, p)
	return b
}

func (b *build) file(x topology.File) *build {
	b.c.Snapshot.Files = append(b.c.Snapshot.Files, x)
	return b
}

func (b *build) stuck(name, text string) *build {
	i := b.inst(name)
	i.Reach = topology.Stuck
	for n := range i.Views {
		i.Views[n].Reach, i.Views[n].Error = topology.Denied, text
		_, _ = fmt.Sscanf(text, "Error %d", &i.Views[n].Errno)
	}
	return b
}

func (b *build) partial(name string) *build {
	b.inst(name).Reach = topology.Partial
	return b
}

func (b *build) silence(observer string) *build {
	for n := range b.c.Snapshot.Instances {
		views := b.c.Snapshot.Instances[n].Views
		b.c.Snapshot.Instances[n].Views = slices.DeleteFunc(views, func(v topology.View) bool {
			return v.Observer == observer
		})
	}
	return b
}

func TestAFindingContainsTheViewsOfTheSidecars(t *testing.T) {
	found := diagnosis.Analyze(assess.Of(&primary("a").replica("b").replica("c", gone()).kill("a").c))[0]
	for _, want := range []string{
		"s1: a:3306 refused the connection 100 ms ago: connection refused",
		"b:3306: Replica_IO_Running=connecting",
		"c:3306: unavailable (no sidecar has read its status recently), last seen 1m0s ago",
	} {
		if !slices.Contains(found.Evidence, want) {
			t.Errorf("no evidence %q in %q", want, found.Evidence)
		}
	}
	unreachable := diagnosis.Analyze(assess.Of(&primary("a").replica("b", silent(0)).freeze("a",
		400*time.Millisecond).c))[0]
	want := "b:3306 last received data 400 ms ago and will count as disconnected if no data arrives for another " +
		"600 ms"
	if !strings.Contains(unreachable.Message, want) {
		t.Errorf("%q does not say %q", unreachable.Message, want)
	}
}

func TestAFindingNamesTheDowntimeThatCoversIt(t *testing.T) {
	for _, tt := range []struct {
		b    *build
		want string
	}{
		{primary("a").replica("b").replica("c").kill("b").downtime("b"), "ReplicaDead: b:3306 is in downtime for another 1h0m0s, set by ann: disk"},
		{primary("a").replica("b").kill("b").downtime("b"), "MasterSingleReplicaDead: all replicas of a:3306 are in downtime"},
		{primary("a").replica("b").replica("c").kill("b").downtime("c"), "ReplicaDead: last seen 300 ms ago"},
	} {
		code, words, _ := strings.Cut(tt.want, ": ")
		for _, x := range diagnosis.Analyze(tt.b.assessed()) {
			if string(x.Code) == code && !strings.HasSuffix(x.Message, words) {
				t.Errorf("%s says %q, want %q at its end", code, x.Message, words)
			}
		}
	}
}

func TestCatalogueIsComplete(t *testing.T) {
	seen := map[failover.Code]bool{}
	for _, p := range diagnosis.Catalogue() {
		switch {
		case seen[p.Code]:
			t.Errorf("%s is listed twice", p.Code)
		case !strings.HasSuffix(p.Meaning, ".") || !strings.HasSuffix(p.Remedy, "."):
			t.Errorf("%s needs a meaning and an action, in sentences", p.Code)
		case diagnosis.PriorityMeaning(p.Priority) == "":
			t.Errorf("%s has priority %d", p.Code, p.Priority)
		}
		seen[p.Code] = true
	}
	if p, ok := diagnosis.Explain("DeadMaster"); !ok || p.Recovery != failover.KindFailover {
		t.Error("DeadMaster is not acted upon")
	}
}

// A finding keeps its identity while its variant changes, and each variant can be explained.
func TestVariantsBelongToOneProblem(t *testing.T) {
	b := three().kill("a")
	first := diagnosis.Analyze(b.assessed())[0]
	second := diagnosis.Analyze(b.kill("c").assessed())[0]
	if first.Code != "DeadMaster" || second.Code != "DeadMasterAndSomeReplicas" || first.Problem() != second.Problem() {
		t.Errorf("first %s (%s), then %s (%s)", first.Code, first.Problem(), second.Code, second.Problem())
	}
	if p, ok := diagnosis.Explain(second.Code); !ok || p.Code != first.Code {
		t.Errorf("%s is explained as %q", second.Code, p.Code)
	}
}
