package leader

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/sidecar/errant"
	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// node stands in for the sidecar of a leader.
type node struct {
	cfg      config.Config
	ports    nodePorts
	observer *monitor.Monitor
	agreed   async.Signals
	tests    *preflight.Tests
	endings  history.RecoveryEnds
	handover time.Time // earliest time of the next leadership transfer
	log      *slog.Logger
	follow   func(*config.Config) // gives the ledger the configuration

	tables ownTables

	mu   sync.Mutex
	term *Term
}

// ownTables is the result of every comparison of tables. The function may be nil.
type ownTables struct{ names func() []string }

func (*ownTables) FindMissingTables(context.Context, *model.TableQuestion) model.TableNames {
	return model.TableNames{}
}

func (x *ownTables) CompareTables(_ context.Context, a, primary topology.Addr) model.OwnTables {
	found := model.OwnTables{Server: a, Primary: primary}
	if x.names != nil {
		found.Names = x.names()
	}
	return found
}

type nodePorts struct {
	Ports
	Provisioner Provisioner
	// These are by cluster.
	Servers   map[string]runner.Servers
	Testers   map[string]Tester
	Reverters map[string]errant.Servers
	Prober    func(cluster string, addr topology.Addr, onBreak func()) monitor.Prober
}

type withSpecs struct{ Consensus }

func (w withSpecs) Specs() *ledger.Specs { return w.State().Specs }

// build creates the components. Call it again after a change of the ports.
func (n *node) build() {
	n.follow(&n.cfg)
	n.ports.Adapters = func(cluster string) Adapters {
		return Adapters{Servers: n.ports.Servers[cluster], Tester: n.ports.Testers[cluster],
			Reverter: n.ports.Reverters[cluster], Provisioner: n.ports.Provisioner, Tables: &n.tables}
	}
	n.observer = monitor.New(&n.cfg, withSpecs{n.ports.Consensus}, n.ports.Prober, nil, &n.agreed, n.log)
	n.tests = preflight.New(preflight.Dependencies{
		Tester: func(cluster string) preflight.Tester { return n.ports.Testers[cluster] }, Observer: n.observer,
		Ledger:   n.ports.Consensus,
		IsLeader: func() bool { return n.leading() != nil },
		Changed: func(cluster string) {
			if t := n.leading(); t != nil {
				t.Evidence.Changed.Notify(cluster)
			}
		},
	})
}

func (n *node) newTerm(number uint64) *Term {
	n.cfg.Commands = map[string]string{} // each command line is its own name
	for _, c := range n.cfg.Clusters {
		c.Policy.WithCommands(func(_, name string) string {
			n.cfg.Commands[name] = name
			return name
		})
	}
	n.follow(&n.cfg)
	return New(Dependencies{
		Config: &n.cfg, Version: "test", Ports: n.ports.Ports, Observer: n.observer, LedgerChanged: &n.agreed, Tests: n.tests,
		RecoveryEnds: &n.endings,
		Problems:     func() []string { return nil }, NextHandover: &n.handover, Log: n.log,
	}, number)
}

func (n *node) setTerm(t *Term) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if t != nil {
		t.Evidence.Leases.Begin(n.ports.Clock().Boot, n.ports.Consensus.State().Nodes)
	}
	n.term = t
}

func (n *node) leading() *Term {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.term
}

// followLedger notifies the components of each cluster whose ledger entry changed.
func (n *node) followLedger(ctx context.Context) {
	state, changed := n.ports.Consensus.Watch()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			before := state
			state, changed = n.ports.Consensus.Watch()
			clusters, all := state.Changed(before)
			if n.endings.Note(before, state, clusters); all {
				clusters = nil
			} else if len(clusters) == 0 {
				continue
			}
			n.agreed.Notify(clusters...)
		}
	}
}

// Recover starts a switchover or a forced failover.
func (n *node) Recover(ctx context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	return n.leading().Controller(cluster).Recover(ctx, r)
}

// SubmitReport receives the heartbeat of a sidecar.
func (n *node) SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error) {
	return n.leading().Receiver.Receive(ctx, h)
}

// silentColleague is a sidecar without a proxy.
type silentColleague struct{ NodeClient }

func (silentColleague) PinnedSessions(context.Context) ([]diagnostics.PinnedSessions, error) {
	return nil, nil
}

func (silentColleague) PrepareProxy(context.Context, peer.PrepareRequest) error { return nil }

func (silentColleague) AttemptPause(context.Context, peer.AttemptRequest) (peer.AttemptReply, error) {
	return peer.AttemptReply{}, nil
}

// fixture is node n1 with fakes for everything outside of it.
type fixture struct {
	*node
	raft *fake.Raft
	peer *fake.Peer
}

func newFixture() fixture {
	cfg := config.Default()
	cfg.Node = "n1"
	cfg.Nodes = []config.Node{{Name: "n1", API: "n1:1"}, {Name: "n2", API: "n2:1"}, {Name: "n3", API: "n3:1"}}
	cfg.Policy.Durability = policy.Async // the servers of these tests have no semi-sync
	cfg.Clusters = map[string]config.Cluster{"main": {
		Seeds: []topology.Addr{fake.A}, Hostgroups: proxysql.Hostgroups{Writer: 10, Reader: 20}, Policy: cfg.Policy,
	}}
	f := fixture{raft: fake.NewRaft("n2"), peer: &fake.Peer{GrantsLease: true}}
	f.peer.Index = func() uint64 { return f.raft.State().Index }
	f.node = &node{cfg: cfg, follow: f.raft.Follow, log: slog.New(slog.DiscardHandler), ports: nodePorts{
		Servers: map[string]runner.Servers{}, Ports: Ports{
			Consensus: f.raft, Clock: lease.GoClock(),
			Peer: func(string) Peer { return f.peer }, NodeClient: func(string) NodeClient { return silentColleague{} },
		},
		Prober: func(_ string, addr topology.Addr, _ func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View {
				return topology.View{Observer: "n1", Server: addr, At: time.Now(), Reach: topology.Answered,
					State: &topology.State{}, StateAt: time.Now()}
			})
		},
	}}
	f.build()
	return f
}

// routed commits the first route of the cluster: a is the primary, b is a read replica.
func (f fixture) routed(t *testing.T) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{fake.A, fake.B}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
		Readers: []topology.Reader{{Addr: fake.B, Weight: 1}}}})
}

// begin commits an intent to replace a by b.
func (f fixture) begin(t *testing.T, kind model.Kind) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{
		Intent: model.Intent{ID: "i1", Cluster: "main", Kind: kind, From: fake.A, To: fake.B,
			Deadline: time.Now().Add(time.Minute)},
		Expect: f.raft.State().Clusters["main"].Route.Epoch,
	}})
}

func (f fixture) watched() (list []topology.Addr) {
	for _, r := range f.observer.All(nil) {
		list = append(list, r.Server)
	}
	return topology.SortAddrs(list)
}
