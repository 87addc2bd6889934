package lease

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/ledger"
)

type writablePrimary struct{}

func (writablePrimary) Close() {}

func (writablePrimary) Probe(context.Context) topology.View {
	return topology.View{Reach: topology.Answered, State: &topology.State{}}
}

// An operator may raise lease.ttl on an isolated node. The leader would not wait for that long.
func TestAConfirmationLastsOnlyAsLongAsTheLeaderWaits(t *testing.T) {
	for _, c := range []struct{ stored, registered, want time.Duration }{
		{2 * time.Second, 0, 2 * time.Second},
		{0, 3 * time.Second, 3 * time.Second},
		{time.Minute, 0, 10 * time.Second},
		{0, 0, 0}, // no leader knows this node
	} {
		synctest.Test(t, func(t *testing.T) {
			state := ledger.NewState()
			state.Nodes["n1"] = ledger.Node{TTL: topology.Duration(c.registered)}
			k := &Keeper{Lease: NewHolder(GoClock()), Node: "n1", TTL: 10 * time.Second, Specs: func() *ledger.Specs {
				return &ledger.Specs{Clusters: map[string]policy.Cluster{"main": {}}}
			},
				Confirmer: NewConfirmer(func(string, topology.Addr) Prober { return writablePrimary{} }),
				State:     func() *ledger.State { return state }, Log: slog.New(slog.DiscardHandler),
				Stored: func(string) topology.Route {
					return topology.Route{Cluster: "main", Epoch: 5, Writer: "a:1", Mode: topology.Open,
						Replication: []topology.Link{{Addr: "a:1"}}, LeaseTTL: topology.Duration(c.stored)}
				}}
			go k.Run(t.Context())
			synctest.Wait()
			if _, left := k.Lease.Confirmed("main"); max(left, 0) != c.want {
				t.Errorf("%+v: %s", c, left)
			}
		})
	}
}
