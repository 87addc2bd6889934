package checkup

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/member"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/preflight"
)

const (
	// ServerTimeout and examineNode limit the examination of one server or one node.
	ServerTimeout = 3 * time.Second
	examineNode   = 4 * time.Second
	// examineAll limits the whole examination. The report lists what was not examined in time.
	examineAll = 9 * time.Second
	// MaxExaminations is how many servers are examined at the same time.
	MaxExaminations = 32
	// MaxReports is how many users can examine the fleet at the same time, because that takes much
	// CPU time and many connections. Others wait for startTime.
	MaxReports = 2
	startTime  = 2 * time.Second
)

// Checkup collects what the doctor judges, on this node and from the others.
type Checkup struct {
	*member.Member
	Examiner *examiner
	tests    *preflight.Tests
	setups   atomic.Pointer[setups] // nil on a follower
}

// New returns a checkup. nodeClient returns the client of a sidecar.
func New(m *member.Member, tests *preflight.Tests, nodeClient func(name string) leader.NodeClient) *Checkup {
	s := &Checkup{Member: m, tests: tests}
	s.Examiner = &examiner{
		cfg: &m.Settings, ports: &m.Ports, observer: m.Observer, leading: m.Leading,
		specs: m.Specs, nodes: m.Voters, nodeClient: nodeClient,
		examineNode: s.ExamineNode, setups: s.examineSetups, Reports: make(chan struct{}, MaxReports),
		shared: newSharedNodeFacts(),
	}
	return s
}

// Facts returns what the doctor judges about a cluster, or about all if the name is empty.
func (s *Checkup) Facts(ctx context.Context, cluster string) (*doctor.Facts, error) {
	return s.Examiner.facts(ctx, cluster, s.Examiner.askNodes)
}

// Examine collects facts from all nodes and servers and reports configuration problems. It changes
// nothing and works without a leader.
func (s *Checkup) Examine(ctx context.Context, cluster string) (diagnostics.Report, error) {
	facts, err := s.FactsForUser(ctx, cluster)
	if err != nil {
		return diagnostics.Report{}, err
	}
	return doctor.Examine(facts), nil
}

// FactsForUser is Facts within the limit of [MaxReports].
func (s *Checkup) FactsForUser(ctx context.Context, cluster string) (*doctor.Facts, error) {
	select {
	case s.Examiner.Reports <- struct{}{}:
		defer func() { <-s.Examiner.Reports }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(startTime):
		return nil, &api.RefusedError{Message: "too many checks are already running; try again"}
	}
	return s.Facts(ctx, cluster)
}

// Examiner collects the facts for an examination.
type examiner struct {
	cfg         *config.Config
	ports       *external.Ports
	observer    *monitor.Monitor
	specs       func() *ledger.Specs
	nodes       func() []ledger.Node // without agents
	nodeClient  func(name string) leader.NodeClient
	leading     func() *leader.Term                        // returns nil on a follower
	examineNode func(context.Context) (doctor.Node, error) // examines this node
	setups      func(context.Context) []doctor.NodeSetup
	shared      sharedNodeFacts
	Reports     chan struct{} // has a value for each examination of a user
}

// WithoutSidecar returns an examiner that can only ask the servers. The adapters are by cluster.
func WithoutSidecar(cfg *config.Config, specs *ledger.Specs, adapters map[string]leader.Adapters) *examiner {
	return &examiner{cfg: cfg, ports: &external.Ports{Adapters: func(cluster string) leader.Adapters { return adapters[cluster] }},
		specs: func() *ledger.Specs { return specs },
		nodes: func() []ledger.Node { return make([]ledger.Node, len(cfg.Nodes)) }}
}

// facts asks all nodes and servers in parallel.
func (e *examiner) facts(ctx context.Context, cluster string, askNodes func(context.Context) nodeFacts) (*doctor.Facts, error) {
	specs := e.specs()
	if !specs.Has(cluster) && cluster != "" {
		return nil, member.NoClusterError(specs, cluster)
	}
	ctx, cancel := context.WithTimeout(ctx, examineAll)
	defer cancel()
	leader, _ := e.ports.Consensus.Leader()
	f := &doctor.Facts{TakenAt: time.Now(), Node: e.cfg.Node, Leader: leader}
	if cluster == "" {
		f.Clusters = xslices.Map(specs.Names(), e.clusterFacts)
	} else {
		f.Clusters = []doctor.Cluster{e.clusterFacts(cluster)}
	}
	var asking sync.WaitGroup
	asking.Go(func() {
		shared := askNodes(ctx)
		f.Nodes, f.Setups, f.Hostgroups = shared.nodes, shared.setups, shared.hostgroups
	})
	for i := range f.Clusters {
		if c, ctl := &f.Clusters[i], member.ControllerOf(e.leading(), f.Clusters[i].Name); ctl != nil {
			c.Readiness, c.LowWeights = ctl.LastExamination().Readiness, ctl.LowWeights("")
			if len(f.Clusters) <= MaxExaminations { // not thousands at once
				asking.Go(func() { c.Readiness = ctl.RunPreflight(ctx) })
			}
		}
	}
	e.AskServers(ctx, f)
	asking.Wait()
	return f, nil
}

// AskServers examines the servers of all clusters.
func (e *examiner) AskServers(ctx context.Context, f *doctor.Facts) {
	var asking sync.WaitGroup
	defer asking.Wait()
	slots := make(chan struct{}, MaxExaminations)
	for i := range f.Clusters {
		c := &f.Clusters[i]
		for j := range c.Servers {
			asking.Go(func() { c.Servers[j] = e.askServer(ctx, c.Name, c.Servers[j].Addr, slots) })
		}
	}
}

// Expected returns what the configuration requires of the cluster of a route.
func (e *examiner) Expected(route topology.Route) doctor.Cluster {
	cfg := e.specs().Clusters[route.Cluster]
	own := e.cfg.Current().MySQL.For(cfg.Account)
	return doctor.Cluster{
		Name: route.Cluster, Writer: route.Writer, Epoch: route.Epoch, WriterGroup: cfg.Hostgroups.Writer,
		ReaderGroup: cfg.Hostgroups.Reader, Policy: cfg.Policy, Want: doctor.Want{
			ConnectRetry: session.DefaultConfig().ConnectRetry, ReplicationUser: own.ReplicationUser,
			ReplicationTLS: own.ReplicationTLS != session.TLSOff, Verify: own.ReplicationTLS == session.TLSVerify,
			Files: doctor.ChannelFiles(own.ReplicationTLSFiles), TLS: own.TLS.Mode, Sidecars: len(e.nodes()),
			Events: own.EnableEvents,
		},
	}
}

// clusterFacts returns what this node itself knows about a cluster.
func (e *examiner) clusterFacts(name string) doctor.Cluster {
	state := e.ports.Consensus.State()
	route := state.Clusters[name].Desired()
	route.Cluster = name
	c := e.Expected(route)
	c.Paused, c.Observed = state.PauseOf(name).Current(time.Now()), e.specs().Observes(state, name)
	c.KeepsSettings, c.AwaitsConsent = state.Keeping(name)
	c.Starts = xslices.Map(state.Clusters[name].Records, func(r model.Record) model.Record {
		return model.Record{Addr: r.Addr, Names: r.Names, UnsafeStart: r.UnsafeStart, Undo: r.Undo}
	})
	c.OldPassword, c.AllowsAll = state.Clusters[name].OldPassword(), len(e.cfg.Current().Discovery.Allow) == 0
	if recorded := state.Clusters[name].PasswordDigest; recorded != "" && e.ports.Passwords != nil && !c.Observed {
		if own, _ := e.ports.Passwords(name); own != recorded { // the change has not begun yet
			c.OldPassword = xslices.Filter(route.Servers, func(a topology.Addr) bool { return a != route.Writer })
		}
	}
	c.Untrusted = xslices.Filter(c.OldPassword, func(a topology.Addr) bool { return !e.cfg.Current().Lists(a) })
	for _, a := range e.observer.Servers(name) {
		// A server with several names is examined once.
		if server, ok := state.Clusters[name].Server(a); !ok || (server.Addr == a && !slices.Contains(server.Names,
			route.Writer)) ||
			a == route.Writer {
			c.Servers = append(c.Servers, doctor.Server{Addr: a})
		}
	}
	if ctl := member.ControllerOf(e.leading(), name); ctl != nil {
		c.NotAllowed = slices.DeleteFunc(ctl.DisallowedServers(), e.cfg.Current().Lists)
	}
	return c
}

func (e *examiner) askServer(ctx context.Context, cluster string, addr topology.Addr,
	slots chan struct{}) doctor.Server {
	examiner := e.ports.Adapters(cluster).Examiner
	if examiner == nil {
		return doctor.Server{Addr: addr, Error: "this sidecar cannot check servers"}
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return doctor.Server{Addr: addr, Error: fmt.Sprintf("this server was not checked within %s, because other servers "+
			"responded slowly", examineAll)}
	}
	ctx, cancel := context.WithTimeout(ctx, ServerTimeout)
	defer cancel()
	return examiner.Examine(ctx, addr)
}

// askNode examines a node, which may be this one. It also compares the clock of another node with
// its own.
func (e *examiner) askNode(ctx context.Context, name string) doctor.Node {
	ctx, cancel := context.WithTimeout(ctx, examineNode)
	defer cancel()
	if name == e.cfg.Node {
		n, _ := e.examineNode(ctx)
		return n
	}
	if e.ports.NodeClient == nil {
		return doctor.Node{Name: name, Error: "this sidecar cannot contact other sidecars"}
	}
	began := time.Now()
	n, err := e.nodeClient(name).ExamineNode(ctx)
	took := time.Since(began)
	if err != nil {
		return doctor.Node{Name: name, Error: topology.ErrorText(err)}
	}
	// The other node reads its clock at the end of its examination. So only the time that request and
	// answer travelled is uncertain.
	travelTime := max(0, took-n.Took.D())
	n.Name, n.Clock = name, &doctor.Clock{Ahead: n.Now.Sub(began.Add(took - travelTime/2)), Uncertainty: travelTime / 2}
	return n
}
