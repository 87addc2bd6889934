package lease

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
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
						Replication: []topology.ListedServer{{Addr: "a:1"}}, LeaseTTL: topology.Duration(c.stored)}
				}}
			go k.Run(t.Context())
			synctest.Wait()
			if _, left := k.Lease.Confirmed("main"); max(left, 0) != c.want {
				t.Errorf("%+v: %s", c, left)
			}
		})
	}
}

// servers answer probes. Those without a state hang.
type servers map[topology.Addr]*topology.State

type probed struct{ state *topology.State }

func (probed) Close() {}

func (p probed) Probe(ctx context.Context) topology.View {
	if p.state == nil {
		<-ctx.Done()
		return topology.View{Reach: topology.TimedOut}
	}
	return topology.View{Reach: topology.Answered, State: p.state}
}

func TestAConfirmationDoesNotWaitForAMinority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := servers{"a:1": {}, "b:1": {ReadOnly: true, Sources: []topology.Source{{Addr: "a:1"}}}}
		c := NewConfirmer(func(_ string, a topology.Addr) Prober { return probed{states[a]} })
		defer c.Disconnect()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		err := c.Confirm(ctx, topology.Route{Writer: "a:1", Mode: topology.Open,
			Replication: []topology.ListedServer{{Addr: "a:1"}, {Addr: "b:1"}, {Addr: "c:1"}}})
		if err != nil || time.Since(began) > 0 {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestAfterALongStallThereIsNoTimeToAsk(t *testing.T) {
	const ttl, fence = 2 * time.Second, 500 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		l := NewHolder(GoClock())
		l.stallTime = fence
		if l.HardFenceGrace(ttl, time.Hour) != ttl/2 {
			t.Error("a process that has just started may not ask the servers")
		}
		<-time.After(time.Minute)
		if short, long := l.HardFenceGrace(ttl, fence-1), l.HardFenceGrace(ttl, fence); short != ttl/2 || long != 0 {
			t.Errorf("within the fence time: %s; after it: %s", short, long)
		}
	})
}

func TestARouteIsNeverConfirmedAfterItsWriterWasAReplica(t *testing.T) {
	primary := &topology.State{ReadOnly: true, Sources: []topology.Source{{Addr: "b:1"}}}
	c := NewConfirmer(func(string, topology.Addr) Prober { return probed{primary} })
	defer c.Disconnect()
	route := topology.Route{Epoch: 5, Writer: "a:1", Mode: topology.Open, Replication: []topology.ListedServer{{Addr: "a:1"}}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	asReplica := c.Confirm(ctx, route)
	*primary = topology.State{}
	promotedAgain := c.Confirm(ctx, route)
	route.Epoch++
	if err := c.Confirm(ctx, route); asReplica == nil || promotedAgain == nil || err != nil {
		t.Errorf("as a replica: %v; after its promotion: %v", asReplica, promotedAgain)
	}
}
