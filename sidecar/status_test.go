package sidecar

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// In a large fleet the status says which sidecars have just probed a server, and how old the
// reading is that decisions use. A probe that only confirms the reading does not make it newer.
func TestTheStatusOfSharedServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.raft.LeaderName = "n1"
		f.Settings.Nodes = []config.Node{{Name: "n1", API: "n1:1", Witness: true}, {Name: "n2", API: "n2:1", Witness: true},
			{Name: "n3", API: "n3:1", Witness: true}}
		f.Settings.Sharding = config.Sharding{MinServers: 1, PrimaryObservers: 2, ReplicaObservers: 1}
		f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
			Addrs: []topology.Addr{fake.A, fake.B, fake.C}}})
		f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
			Readers: []topology.Reader{{Addr: fake.B, Weight: 1}, {Addr: fake.C, Weight: 1}}}})
		f.Observer.Sharing.Store(true)
		evidence := f.lead().Evidence
		for _, node := range []string{"n2", "n3"} {
			h := peer.Report{Node: node, ID: node, Proxy: true, Seq: 1, Started: f.started, ProbeGroup: "all"}
			for _, a := range []topology.Addr{fake.A, fake.B} {
				h.Views = append(h.Views, peer.Age(fake.HealthyView(node, a, fake.A, time.Now()), time.Now()))
			}
			evidence.Add(h, time.Now())
		}
		fake.AdvanceTime(300 * time.Millisecond)
		then := time.Now()
		fake.AdvanceTime(200 * time.Millisecond)
		evidence.Add(peer.Report{
			Node: "n3", ID: "n3", Proxy: true, Seq: 2, Since: 1, Started: f.started, ProbeGroup: "all",
			Unchanged: []peer.UnchangedView{{Server: fake.A, Age: time.Since(then)}},
		}, time.Now())

		st := f.Status()
		if n := st.Nodes[1]; n.Name != "n2" || !n.Sharded {
			t.Errorf("n2 watches a share, the status says %+v", n)
		}
		half, tick := topology.Duration(500*time.Millisecond), topology.Duration(200*time.Millisecond)
		type seen struct {
			Read     *topology.Duration
			Watchers []api.Observer
		}
		want := []seen{
			{&half, []api.Observer{{Node: "n2", Age: half, Reach: topology.Answered}, {Node: "n3", Age: tick, Reach: topology.Answered}}},
			{&half, []api.Observer{{Node: "n2", Age: half, Reach: topology.Answered}, {Node: "n3", Age: half, Reach: topology.Answered}}},
			{nil, []api.Observer{}},
		}
		for n, i := range st.Clusters[0].Servers {
			if diff := cmp.Diff(want[n], seen{i.ReadingAge, i.Observers}); diff != "" {
				t.Errorf("%s is watched otherwise (-want +got):\n%s", i.Addr, diff)
			}
		}

		fake.AdvanceTime(f.Settings.Clusters["main"].Policy.Detection.MaxAge.D())
		if i := f.Status().Clusters[0].Servers[0]; len(i.Observers) > 0 || i.ReadingAge == nil {
			t.Errorf("nobody has looked at %s for long, the status says %+v, read %v ago", i.Addr, i.Observers, i.ReadingAge)
		}
	})
}

// A follower knows the data centers too, because they are in the configuration.
func TestTheStatusNamesDataCenters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		cluster := f.Settings.Clusters["main"]
		cluster.Policy.Servers = []policy.ServerRule{{Match: string(fake.A), DataCenter: "east"}}
		f.Settings.Clusters["main"] = cluster
		f.raft.Follow(&f.Settings)
		f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
		f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}})
		if got := f.Status().Clusters[0].Servers[0].DataCenter; got != "east" {
			t.Errorf("the status names data center %q", got)
		}
		if got := f.Fleet(t.Context()).Clusters[0].DataCenter; got != "east" {
			t.Errorf("the overview names data center %q", got)
		}
	})
}

func TestTheStatusHasOnlyTheNamedClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		for name, want := range map[string]int{"main": 1, "other": 0} {
			if s := f.Status(name); len(s.Clusters) != want || len(s.Nodes) == 0 {
				t.Errorf("%s: %d clusters and %d nodes", name, len(s.Clusters), len(s.Nodes))
			}
		}
	})
}
