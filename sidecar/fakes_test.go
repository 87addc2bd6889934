package sidecar

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

// follower is sidecar n1 with fakes for everything outside of it. Its leader is n2.
type follower struct {
	*Sidecar
	raft  *fake.Raft
	proxy *fake.Proxy
	peer  *fake.Peer
	broke chan struct{}
}

func newFollower() follower { return newFollowerIn(policy.Manage) }

func newFollowerIn(mode policy.Mode) follower {
	cfg := config.Default()
	cfg.Node = "n1"
	cfg.Nodes = []config.Node{{Name: "n1", API: "n1:1"}, {Name: "n2", API: "n2:1"}, {Name: "n3", API: "n3:1"}}
	cfg.Policy.Durability = policy.Async // the servers of these tests have no semi-sync
	cfg.Clusters = map[string]config.Cluster{"main": {
		Seeds: []topology.Addr{fake.A}, Hostgroups: proxysql.Hostgroups{Writer: 10, Reader: 20}, Policy: cfg.Policy,
		Mode: mode,
	}}
	f := follower{raft: fake.NewRaft("n2"), proxy: &fake.Proxy{}, peer: &fake.Peer{GrantsLease: true},
		broke: make(chan struct{}, 1)}
	f.peer.Index = func() uint64 { return f.raft.State().Index }
	f.raft.Follow(&cfg)
	f.Sidecar = New(cfg, external.Ports{
		Prober: func(_ string, addr topology.Addr, _ func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View {
				return topology.View{Observer: "n1", Server: addr, At: time.Now(), Reach: topology.Answered,
					State: &topology.State{}, StateAt: time.Now()}
			})
		},
		Proxy: f.proxy, Consensus: f.raft, ProxyConnectionLost: f.broke,
		Peer: func(string) leader.Peer { return f.peer },
	}, slog.New(slog.DiscardHandler), "test")
	return f
}

// routed commits the first route of the cluster: a is the primary, b is a read replica.
func (f follower) routed(t *testing.T) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{fake.A, fake.B}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
		Readers: []topology.Reader{{Addr: fake.B, Weight: 1}}}})
}

// start runs the loops in a synctest bubble until the test ends. The returned function lets virtual
// time pass.
func (f follower) start(t *testing.T) (after func(time.Duration)) {
	t.Helper()
	f.raft.Follow(&f.Settings)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return func(d time.Duration) {
		<-time.After(d)
		synctest.Wait()
	}
}

// opened commits a route and checks that the proxy applies it.
func (f follower) opened(t *testing.T, after func(time.Duration)) {
	t.Helper()
	f.routed(t)
	after(time.Second)
	if f.proxy.Routes() != topology.Open {
		t.Fatalf("the proxy is %s: %v", f.proxy.Routes(), f.proxy.Calls)
	}
}

// behind makes the leader report entries that the ledger of this node does not have yet.
func (f follower) behind(entries uint64) {
	ahead := f.raft.State().Index + entries
	f.peer.Mu.Lock()
	defer f.peer.Mu.Unlock()
	f.peer.Index = func() uint64 { return ahead }
}

// catchesUp adds the last missing entry, which does not concern the cluster, and waits until the
// node has noticed it.
func (f follower) catchesUp(t *testing.T, after func(time.Duration)) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n9"}}})
	after(2 * proxy.LedgerCheckInterval)
}

// begin commits an intent to replace a by b.
func (f follower) begin(t *testing.T, kind model.Kind) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{
		Intent: model.Intent{ID: "i1", Cluster: "main", Kind: kind, From: fake.A, To: fake.B,
			Deadline: time.Now().Add(time.Minute)},
		Expect: f.raft.State().Clusters["main"].Route.Epoch,
	}})
}
