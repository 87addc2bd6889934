package leader

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/leader/discovery"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// A server reports every address that a client registers as a replica.
func TestTheNumberOfDiscoveredServersIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.cfg.Discovery.Allow = []string{"*"}
		defer f.background.Wait()
		f.beat(fake.A, fake.B, fake.C)
		for round := range 3 {
			c := f.refresher.InputOf(nil)
			for i := range discovery.MaxServers {
				st := c.Snapshot.Server(fake.B).State
				st.Replicas = append(st.Replicas, topology.Addr(fmt.Sprintf("x%d-%d:3306", round, i)))
			}
			f.discovery.Discover(context.Background(), assess.Of(&c))
		}
		if n := len(f.raft.State().Clusters["main"].Servers); n != discovery.MaxServers {
			t.Errorf("%d servers are known", n)
		}
	})
}

// The leader sets each discovered server read-only, except the primary. So it must not discover
// servers that do not belong to the cluster.
func TestWhoIsDiscovered(t *testing.T) {
	const x = topology.Addr("x:3306")
	from := func(sources ...topology.Addr) func(*topology.State) {
		return func(s *topology.State) {
			s.Sources = nil
			for _, a := range sources {
				s.Sources = append(s.Sources, topology.Source{Channel: string(a), Addr: a, IO: topology.ThreadYes,
					SQL: topology.ThreadYes})
			}
		}
	}
	serving := func(s *topology.State) { s.Replicas = append(s.Replicas, x) }
	for name, tc := range map[string]struct {
		at        topology.Addr
		change    func(*topology.State)
		routed    bool
		of        string // the cluster to which x already belongs
		discovers bool
	}{
		"the source of a replica, while no primary is known":        {at: fake.C, change: from(x), discovers: true},
		"the source of a replica that was pointed elsewhere":        {at: fake.C, change: from(x), routed: true},
		"what the primary replicates from":                          {at: fake.A, change: from(x), routed: true},
		"the second source of a replica":                            {at: fake.C, change: from(fake.A, x), routed: true},
		"the second source of a replica, while no primary is known": {at: fake.C, change: from(fake.A, x)},
		"a new replica":                       {at: fake.B, change: serving, routed: true, discovers: true},
		"a replica that is another cluster's": {at: fake.B, change: serving, routed: true, of: "billing"},
		"a source that is another cluster's, while no primary is known": {at: fake.C, change: from(x), of: "billing"},
		"a server that is on its way to be watched for this cluster":    {at: fake.B, change: serving, routed: true, of: "main", discovers: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFixture(t, unchanged)
				f.cfg.Discovery.Allow = []string{"*"}
				defer f.background.Wait()
				f.beat(fake.A, fake.B, fake.C)
				c := f.refresher.InputOf(nil)
				tc.change(c.Snapshot.Server(tc.at).State)
				if !tc.routed {
					c.Snapshot.Route = topology.Route{Cluster: "main"}
				}
				if tc.of != "" {
					f.observer.Targets = map[topology.Addr]monitor.Target{x: {Cluster: tc.of}}
				}
				f.discovery.Discover(context.Background(), assess.Of(&c))
				if got := slices.Contains(f.raft.State().Clusters["main"].Servers, x); got != tc.discovers {
					t.Errorf("discovered: %t", got)
				}
			})
		})
	}
}
