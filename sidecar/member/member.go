package member

import (
	"cmp"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/greeter"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/router"
)

// Member is this voter in its fleet. The parts of a sidecar that answer requests share it.
type Member struct {
	*router.Router
	Settings config.Config
	Ports    external.Ports
	Log      *slog.Logger
	Version  string
	Observer *monitor.Monitor
	Greeter  *greeter.Greeter

	mu   sync.Mutex
	term *leader.Term // nil on a follower
}

// Name returns the name of this node.
func (s *Member) Name() string { return s.Settings.Node }

// Leader returns the URL of the leader's API and whether this node is the leader.
func (s *Member) Leader() (base string, local bool) {
	if s.Leading() != nil {
		return s.Ports.Fleet.URL(s.Settings.Self().API), true
	}
	name, ok := s.Ports.Consensus.Leader()
	if !ok || name == s.Settings.Node { // this node was elected, but its term has not begun
		return "", false
	}
	addr := s.Greeter.APIOf(name)
	if addr == "" { // the ledger is not loaded yet
		return "", false
	}
	return s.Ports.Fleet.URL(addr), false
}

// Voters returns the nodes that are not agents. Before the ledger is loaded, they come from the
// file.
func (s *Member) Voters() []ledger.Node {
	if state := s.Ports.Consensus.LastKnown(); state.Fleet != "" {
		return state.NodesWith(ledger.Voter, ledger.Joining, ledger.Absent)
	}
	return xslices.Map(s.Settings.Nodes, func(n config.Node) ledger.Node {
		return ledger.Node{Name: n.Name, Raft: n.Raft, API: n.API, Proxy: !n.Witness, Role: ledger.Voter}
	})
}

// Troubles returns the problems that prevent this node from leading.
func (s *Member) Troubles() []string {
	if words := cmp.Or(s.DiskHealth.Trouble(time.Now()), s.Ports.Consensus.Stats().Halted); words != "" {
		return []string{words}
	}
	return nil
}

// FleetTime returns the system time of most sidecars, as far as this node knows it.
func (s *Member) FleetTime() time.Time {
	now := time.Now()
	if t := s.Leading(); t != nil {
		return now.Add(-t.Evidence.ClockError(now))
	}
	return now
}

// Observes reports whether another tool controls a cluster.
func (s *Member) Observes(cluster string) bool {
	return s.Specs().Observes(s.Ports.Consensus.State(), cluster)
}

// ClusterOf returns the cluster of a server; empty if it is unknown.
func (s *Member) ClusterOf(a topology.Addr) string { return s.Observer.ClusterOf(a) }

// RouteOf returns the route of a server's cluster, for the health checks of load balancers. It
// returns an error unless the leader or the servers have just confirmed the route.
func (s *Member) RouteOf(a topology.Addr) (topology.Route, error) {
	cluster, state := s.ClusterOf(a), s.Ports.Consensus.State()
	route := state.Clusters[cluster].Desired()
	if _, isCurrent := s.Lease.LedgerIsCurrent(state.Index); isCurrent && s.Lease.Left() > 0 {
		return route, nil
	}
	if confirmed, left := s.Lease.Confirmed(cluster); left > 0 && confirmed.Epoch >= route.Epoch {
		return confirmed, nil
	}
	return topology.Route{}, errors.New("neither a leader nor the database servers have confirmed the route")
}
