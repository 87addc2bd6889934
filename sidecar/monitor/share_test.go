package monitor

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// Exactly one of the sidecars that probe a server reads it. The others only send pings.
func TestOneSidecarReadsAServer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes, n := manyNodes(t), rapid.IntRange(1, 4).Draw(t, "n")
		for _, a := range fake.Addrs(40) {
			var readers []string
			for _, node := range nodes {
				s := Share{Node: node}
				s.SetNodes(nodes)
				if place, ok := s.Position(a, n); ok && place == 0 {
					readers = append(readers, node)
				}
			}
			if len(readers) != 1 || !slices.Contains(watchers(nodes, a, n), readers[0]) {
				t.Fatalf("%s is read by %v of %v", a, readers, nodes)
			}
		}
	})
}

func manyNodes(t *rapid.T) []string {
	return rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{1,3}[0-9]{1,2}`), 2, 9, rapid.ID).Draw(t, "nodes")
}

// Each server is probed by the configured number of nodes, or by all if there are fewer. All
// nodes compute the same result. If a node leaves, only its servers move.
func TestOnlyTheShareOfALostNodeMoves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := manyNodes(t)
		n := rapid.IntRange(1, 4).Draw(t, "n")
		lost := rapid.SampledFrom(nodes).Draw(t, "gone")
		others := slices.DeleteFunc(slices.Clone(nodes), func(x string) bool { return x == lost })
		for _, a := range fake.Addrs(40) {
			before, after := watchers(nodes, a, n), watchers(others, a, n)
			if len(before) != min(n, len(nodes)) || len(after) != min(n, len(others)) {
				t.Fatalf("%s is watched by %v of %v, and without %s by %v; want %d", a, before, nodes, lost, after, n)
			}
			for _, x := range before {
				if x != lost && !slices.Contains(after, x) {
					t.Fatalf("%s was watched by %v and without %s by %v: %s should have kept it", a, before, lost, after, x)
				}
			}
			if !slices.Contains(before, lost) && !slices.Equal(before, after) {
				t.Fatalf("%s was watched by %v and is by %v, though %s did not watch it", a, before, after, lost)
			}
		}
	})
}

func TestSharesAreBalanced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := manyNodes(t)
		addrs := fake.Addrs(2000)
		fair := len(addrs) / len(nodes)
		for _, node := range nodes {
			s, own := Share{Node: node}, 0
			s.SetNodes(nodes)
			for _, a := range addrs {
				if _, ok := s.Position(a, 1); ok {
					own++
				}
			}
			if own < fair*3/5 || own > fair*7/5 {
				t.Errorf("%s of %v watches %d of %d servers, a fair share is %d", node, nodes, own, len(addrs), fair)
			}
		}
	})
}

// watchers returns the nodes that probe a server, where n is the wanted number.
func watchers(nodes []string, a topology.Addr, n int) (list []string) {
	for _, node := range nodes {
		s := Share{Node: node}
		s.SetNodes(nodes)
		if _, ok := s.Position(a, n); ok {
			list = append(list, node)
		}
	}
	return list
}

// newTestMonitor returns a monitor of one of three nodes. Its cluster has the seeds a and b.
func newTestMonitor(t *testing.T) (*Monitor, *fake.Raft) {
	t.Helper()
	cfg, raft := config.Default(), fake.NewRaft("n1")
	cfg.Node = "n1"
	cfg.Nodes = []config.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	cfg.Clusters = map[string]config.Cluster{"main": {Seeds: []topology.Addr{fake.A, fake.B}, Policy: policy.Default()}}
	raft.Follow(&cfg)
	return New(&cfg, raft, nil, nil, nil, nil), raft
}

// If two clusters contain a server, all nodes must always assign it to the same one. Otherwise
// discovery would depend on chance.
func TestAServerBelongsToOneCluster(t *testing.T) {
	o, raft := newTestMonitor(t)
	o.cfg.Clusters["billing"], o.cfg.Clusters["web"] = o.cfg.Clusters["main"], o.cfg.Clusters["main"]
	raft.Follow(o.cfg)
	for range 20 {
		if of := o.assign(&Share{Node: "n1"})[fake.A].Cluster; of != "billing" {
			t.Fatalf("the server belongs to %s, want billing", of)
		}
	}
}

// During a recovery, all sidecars that probe a server of the cluster read it at each interval,
// as in a small fleet.
func TestAllSidecarsReadDuringARecovery(t *testing.T) {
	o, raft := newTestMonitor(t)
	o.cfg.Sharding = config.Sharding{MinServers: 1, PrimaryObservers: 3, ReplicaObservers: 2,
		ReadInterval: topology.Duration(5 * time.Second)}
	raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A, fake.B}}})
	raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
		Readers: []topology.Reader{{Addr: fake.B, Weight: 1}}}})
	// check compares how many nodes probe the server, read it, and read it at each interval.
	check := func(what string, a topology.Addr, wantWatched, wantReads, wantAlways int) {
		t.Helper()
		watched, reads, always := 0, 0, 0
		for _, node := range o.cfg.NodeNames() {
			if at := o.assign(&Share{Node: node})[a]; at.isOwn {
				watched++
				if at.maxReadingAge < forever {
					reads++
				}
				if at.maxReadingAge == 0 {
					always++
				}
			}
		}
		if watched != wantWatched || reads != wantReads || always != wantAlways {
			t.Errorf("%s: %s is watched by %d, read by %d and by %d at each interval, want %d, %d and %d", what, a, watched,
				reads, always, wantWatched, wantReads, wantAlways)
		}
	}
	check("at rest", fake.A, 3, 1, 0)
	check("at rest", fake.B, 2, 1, 0)
	raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{
		Intent: model.Intent{ID: "main-2", Cluster: "main", Kind: model.KindFailover, From: fake.A, To: fake.B},
		Expect: raft.State().Clusters["main"].Route.Epoch,
	}})
	check("in a failover", fake.A, 3, 3, 3)
	check("in a failover", fake.B, 2, 2, 2)
}
