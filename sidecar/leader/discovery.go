package leader

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// maxNotAllowed limits how many servers that discovery.allow rejects are remembered and logged. A
// client that may register as a replica can report any number of addresses.
const maxNotAllowed = 100

// discovery finds the servers of a cluster and records their identities.
type discovery struct {
	cluster  string
	cfg      *config.Config
	log      *slog.Logger
	observer *monitor.Monitor
	proposer consensus.Proposer
	evidence *reporting.Evidence
	raft     Consensus

	mu         sync.Mutex
	foreign    []topology.Addr // servers of other clusters in the last result; written under mu
	notAllowed []topology.Addr // servers that discovery.allow rejects; guarded by mu
	full       bool            // more servers were found than a cluster can have
}

// noteDisallowed records servers that discovery.allow rejects, and logs each once.
func (s *discovery) noteDisallowed(found []topology.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range topology.SortAddrs(found) {
		if len(s.notAllowed) >= maxNotAllowed || slices.Contains(s.notAllowed, a) {
			continue
		}
		s.notAllowed = append(s.notAllowed, a)
		s.log.Warn("discovered server is not allowed", "server", a,
			"action", "add the address to discovery.allow, or prevent the server from registering as a replica")
	}
}

// keptAway returns the servers that discovery.allow rejects.
func (s *discovery) keptAway() []topology.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.notAllowed)
}

// foreignFound returns the servers of other clusters that the last cycle found.
func (s *discovery) foreignFound() []topology.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.foreign
}

// discover records new servers that known ones report as their source or replica. It returns
// whether there were any, and whether they were recorded.
//
// The leader later sets each recorded server read-only, except the primary. So discover must not
// record a server that does not belong to the cluster. It follows sources only until the primary is
// known, and only for servers with one source. It ignores servers of other clusters, and other
// names of servers that can be read. A replica that it does not admit is a stranger, see
// [assess.Cluster.StrangersOf].
func (s *discovery) discover(ctx context.Context, c *assess.Cluster) (some, recorded bool) {
	known := s.raft.State().Clusters[s.cluster].Servers
	rules, seeds := s.cfg.Current().Discovery, s.raft.State().Spec(s.cluster).Seeds
	isManaged := c.Snapshot.Route.Epoch > 0 && !c.Observed
	var found, foreign, notAllowed []topology.Addr
	add := func(a topology.Addr) {
		of := s.observer.ClusterOf(a)
		if a == "" || slices.Contains(known, a) || c.Policy.Server(a).Ignore {
			return
		}
		switch {
		case of != "" && of != s.cluster:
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
	s.noteDisallowed(notAllowed)
	c.Foreign = topology.SortAddrs(foreign)
	if !slices.Equal(c.Foreign, s.foreign) {
		s.mu.Lock()
		s.foreign = c.Foreign
		s.mu.Unlock()
		s.log.Info("servers belong to another cluster", "servers", topology.JoinAddrs(c.Foreign))
	}
	found = s.limit(topology.SortAddrs(found), len(known))
	if len(found) == 0 {
		return false, false
	}
	cmd := &ledger.Discover{Cluster: s.cluster, Addrs: found}
	if _, exists := s.raft.State().Clusters[s.cluster]; !exists && s.raft.State().Observes(s.cluster) {
		if !s.knowsAllProxies() {
			return true, false
		}
		// If a sidecar or a proxy has a route, Remora controlled the cluster with a former ledger,
		// unless it has released the cluster since.
		cmd.Observe = s.evidence.NewestEpoch(s.cluster) == 0 || s.isReleased()
	}
	_, err := s.proposer.Commit(ctx, ledger.Command{Discover: cmd})
	if err != nil {
		s.log.Warn("discovered servers not recorded", "servers", topology.JoinAddrs(found), "error", err)
		return true, false
	}
	s.log.Info("servers discovered", "servers", topology.JoinAddrs(found))
	return true, true
}

// knowsAllProxies reports whether the voters have reported, and the ledger has their proxies.
func (s *discovery) knowsAllProxies() bool {
	state, now := s.raft.State(), time.Now()
	return s.evidence.AllReported(state.Voters(), now) && !s.evidence.IsRegistering(state, now)
}

// isReleased reports whether all registered sidecars with a proxy only observe the cluster.
func (s *discovery) isReleased() bool {
	for _, n := range s.raft.State().Nodes {
		if s.raft.State().MayRoute(&n, s.cluster) && !slices.Contains(n.Holds, s.cluster) {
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

// separateConsumers moves the addresses at which no server has ever answered from the snapshot to
// the consumers. Programs that read the binary log register like replicas.
func separateConsumers(c *model.Input, cl *ledger.Cluster, seeds []topology.Addr) {
	c.Snapshot.Servers = slices.DeleteFunc(c.Snapshot.Servers, func(s topology.Server) bool {
		if s.State != nil || s.Reach != topology.Down || cl.Route.Epoch == 0 || len(cl.Records) == 0 {
			return false
		}
		_, identified := cl.Server(s.Addr)
		r := cl.Records.Of(s.Addr)
		wasPrimary := r.PrimaryChange != nil && r.PrimaryChange.From == s.Addr
		isRecordedServer := identified || wasPrimary || r.Cloning != nil
		isRouted := s.Addr == cl.Route.Writer || cl.Route.Reads(s.Addr)
		if isRecordedServer || isRouted || slices.Contains(seeds, s.Addr) {
			return false
		}
		c.Consumers = append(c.Consumers, s.Addr)
		return true
	})
}

// forgetConsumers removes the consumers that have disconnected from the ledger, and the servers of
// the upstream that were discovered before it was configured.
func (s *discovery) forgetConsumers(ctx context.Context, c *assess.Cluster) {
	for _, a := range append(diagnosis.DisconnectedConsumers(c), xslices.Filter(c.Snapshot.Route.Servers,
		c.Upstream.Has)...) {
		if _, err := s.proposer.Commit(ctx, ledger.Command{Forget: &ledger.Forget{Cluster: s.cluster, Addr: a}}); err != nil {
			s.log.Debug("consumer not forgotten", "server", a, "error", err)
		}
	}
}

// maxServers is how many servers a cluster can have. Every client that may replicate from a
// server can report more addresses.
const maxServers = 1000

// limit shortens the list of new servers so that the cluster stays below maxServers.
func (s *discovery) limit(found []topology.Addr, known int) []topology.Addr {
	room := max(0, maxServers-known)
	full := len(found) > room
	if full && !s.full {
		s.log.Warn("too many servers discovered", "known", known, "found", len(found), "limit", maxServers)
	}
	s.full = full
	return found[:min(len(found), room)]
}
