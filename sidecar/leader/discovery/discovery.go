// Package discovery finds the servers of a cluster, and records their identities and properties.
package discovery

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

// MaxNotAllowed limits how many servers that discovery.allow rejects are remembered and logged. A
// client that may register as a replica can report any number of addresses.
const MaxNotAllowed = 100

// Discovery finds the servers of a cluster and records their identities.
type Discovery struct {
	Cluster  string
	Config   *config.Config
	Log      *slog.Logger
	Observer *monitor.Monitor
	Proposer consensus.Proposer
	Evidence *reporting.Evidence
	Raft     Consensus

	mu         sync.Mutex
	foreign    []topology.Addr // servers of other clusters in the last result; written under mu
	notAllowed []topology.Addr // servers that discovery.allow rejects; guarded by mu
	full       bool            // more servers were found than a cluster can have
}

// NoteDisallowed records servers that discovery.allow rejects, and logs each once.
func (s *Discovery) NoteDisallowed(found []topology.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range topology.SortAddrs(found) {
		if len(s.notAllowed) >= MaxNotAllowed || slices.Contains(s.notAllowed, a) {
			continue
		}
		s.notAllowed = append(s.notAllowed, a)
		s.Log.Warn("discovered server is not allowed", "server", a,
			"action", "add the address to discovery.allow, or prevent the server from registering as a replica")
	}
}

// KeptAway returns the servers that discovery.allow rejects.
func (s *Discovery) KeptAway() []topology.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.notAllowed)
}

// ForeignFound returns the servers of other clusters that the last cycle found.
func (s *Discovery) ForeignFound() []topology.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.foreign
}

// Discover records new servers that known ones report as their source or replica. It returns
// whether there were any, and whether they were recorded.
//
// The leader later sets each recorded server read-only, except the primary. So discover must not
// record a server that does not belong to the cluster. It follows sources only until the primary is
// known, and only for servers with one source. It ignores servers of other clusters, and other
// names of servers that can be read. A replica that it does not admit is a stranger, see
// [assess.Cluster.StrangersOf].
func (s *Discovery) Discover(ctx context.Context, c *assess.Cluster) (some, recorded bool) {
	known := s.Raft.State().Clusters[s.Cluster].Servers
	rules, seeds := s.Config.Current().Discovery, s.Raft.State().Spec(s.Cluster).Seeds
	isManaged := c.Snapshot.Route.Epoch > 0 && !c.Observed
	var found, foreign, notAllowed []topology.Addr
	add := func(a topology.Addr) {
		of := s.Observer.ClusterOf(a)
		if a == "" || slices.Contains(known, a) || c.Policy.Server(a).Ignore {
			return
		}
		switch {
		case of != "" && of != s.Cluster:
			foreign = append(foreign, a)
		case rules.Admits(a, isManaged) || slices.Contains(seeds, a):
			found = append(found, a)
		case !rules.Allows(a):
			notAllowed = append(notAllowed, a)
		}
	}
	for _, a := range addressesIn(c) {
		add(a)
	}
	s.NoteDisallowed(notAllowed)
	c.Foreign = topology.SortAddrs(foreign)
	if !slices.Equal(c.Foreign, s.foreign) {
		s.mu.Lock()
		s.foreign = c.Foreign
		s.mu.Unlock()
		s.Log.Info("servers belong to another cluster", "servers", topology.JoinAddrs(c.Foreign))
	}
	found = s.limit(topology.SortAddrs(found), len(known))
	if len(found) == 0 {
		return false, false
	}
	cmd := &ledger.Discover{Cluster: s.Cluster, Addrs: found}
	if _, exists := s.Raft.State().Clusters[s.Cluster]; !exists {
		if !s.knowsAllProxies() {
			return true, false
		}
		// If a sidecar or a proxy has a route, Remora controlled the cluster with a former ledger,
		// unless it has released the cluster since.
		cmd.Observe = s.Evidence.NewestEpoch(s.Cluster) == 0 || s.isReleased()
		cmd.AwaitsChecks = cmd.Observe && !s.Raft.State().Observes(s.Cluster)
	}
	_, err := s.Proposer.Commit(ctx, ledger.Command{Discover: cmd})
	if err != nil {
		s.Log.Warn("discovered servers not recorded", "servers", topology.JoinAddrs(found), "error", err)
		return true, false
	}
	s.Log.Info("servers discovered", "servers", topology.JoinAddrs(found))
	return true, true
}

// knowsAllProxies reports whether the voters have reported, and the ledger has their proxies.
func (s *Discovery) knowsAllProxies() bool {
	state, now := s.Raft.State(), time.Now()
	return s.Evidence.AllReported(state.Voters(), now) && !s.Evidence.IsRegistering(state, now)
}

// isReleased reports whether all registered sidecars with a proxy only observe the cluster.
func (s *Discovery) isReleased() bool {
	for _, n := range s.Raft.State().Nodes {
		if s.Raft.State().MayRoute(&n, s.Cluster) && !slices.Contains(n.Holds, s.Cluster) {
			return false
		}
	}
	return true
}

// addressesIn returns the addresses of the replicas that the servers of a cluster report. While
// the cluster has no primary, it adds the addresses of the servers themselves and of their
// sources.
func addressesIn(c *assess.Cluster) (named []topology.Addr) {
	for _, s := range c.Snapshot.Servers {
		if s.State == nil || c.Server(s.Addr) == nil || c.MayBeForeignPrimary(c.Server(s.Addr)) {
			continue
		}
		if c.Snapshot.Route.Epoch == 0 {
			named = append(named, c.Snapshot.NameOf(&s))
			if !s.State.MultiSource() {
				named = append(named, c.Snapshot.SourceOf(s.Addr))
			}
		}
		for _, a := range s.State.Replicas {
			if !c.Snapshot.Server(c.Snapshot.Resolve(a)).Fresh() {
				named = append(named, a)
			}
		}
	}
	return named
}

// ForgetConsumers removes the consumers that have disconnected from the ledger, and the servers of
// the upstream that were discovered before it was configured.
func (s *Discovery) ForgetConsumers(ctx context.Context, c *assess.Cluster) {
	for _, a := range append(disconnectedConsumers(c), xslices.Filter(c.Snapshot.Route.Servers,
		c.Upstream.Has)...) {
		if _, err := s.Proposer.Commit(ctx, ledger.Command{Forget: &ledger.Forget{Cluster: s.Cluster, Addr: a}}); err != nil {
			s.Log.Debug("consumer not forgotten", "server", a, "error", err)
		}
	}
}

// MaxServers is how many servers a cluster can have. Every client that may replicate from a
// server can report more addresses.
const MaxServers = 1000

// limit shortens the list of new servers so that the cluster stays below MaxServers.
func (s *Discovery) limit(found []topology.Addr, known int) []topology.Addr {
	room := max(0, MaxServers-known)
	full := len(found) > room
	if full && !s.full {
		s.Log.Warn("too many servers discovered", "known", known, "found", len(found), "limit", MaxServers)
	}
	s.full = full
	return found[:min(len(found), room)]
}

// disconnectedConsumers returns the consumers that no server lists any more.
func disconnectedConsumers(c *assess.Cluster) []topology.Addr {
	if c.Intent != nil || len(c.Consumers) == 0 || !c.Server(c.Snapshot.Route.Writer).Fresh() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Consumers), func(a topology.Addr) bool {
		return slices.ContainsFunc(c.Servers, func(s *assess.Server) bool { return s.Lists(a) })
	})
}
