package leader

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// MaxParallelRequests limits the simultaneous requests to other nodes.
const MaxParallelRequests = 32

// survey combines what all sidecars reported about the clusters.
type survey struct {
	cfg      *config.Config
	ledger   Consensus
	observer *monitor.Monitor
	evidence *reporting.Evidence
	activity *activity
	clock    lease.Clock
	peer     func(name string) Peer
	tests    *preflight.Tests
	troubles func() []string // of this node
	// publications returns the state of a cluster's data in each store.
	publications func(cluster string) []topology.Publication
	asking       async.Limit // simultaneous requests to other nodes
	log          *slog.Logger
}

// inputOf returns all data on which a decision about the cluster depends. The data of the servers
// in rejoining are being changed at an operator's request. For the servers in waited, the
// decision no longer waits for more views.
func (s *survey) inputOf(cluster string, request *model.Request, rejoining []topology.Addr,
	waited map[topology.Addr]bool) model.Input {
	now := time.Now()
	state := s.ledger.State()
	cl := state.Clusters[cluster]
	spec, observers := state.Spec(cluster), state.Voters()

	route := cl.Route
	route.Cluster, route.Servers = cluster, cl.Servers
	c := model.Input{
		Version: model.InputVersion,
		Snapshot: topology.Snapshot{
			Cluster: cluster, TakenAt: now, Observers: observers, Route: route,
			Servers:      s.servers(state, cluster, observers, now, rejoining, waited),
			Proxies:      s.evidence.Proxies(cluster, state, s.clock().Boot),
			Publications: s.publications(cluster), Files: s.evidence.Files(now),
			Sidecars: s.sidecars(observers, now),
		},
		Policy: spec.Policy.WithProperties(cl.Properties, now).Excluding(spec.Upstream), Request: request,
		Committed: model.Committed{Operations: cl.Operations.Notable(now), Records: cl.Records,
			Properties: cl.Properties, Intent: cl.Intent, Site: cl.Site,
			Downtime: s.evidence.Downtimes(cl.Downtimes, now), Rescued: cl.Rescued,
			Paused: s.evidence.Paused(state.PauseOf(cluster), now), Observed: state.Observes(cluster),
			Promotable: cl.Promotable, EverListed: cl.EverListed},
		Installation: model.Installation{NeedsProxy: spec.UsesProxy(),
			HasAllowList: len(s.cfg.Current().Discovery.Allow) > 0,
			LeaseTime:    topology.Duration(s.evidence.Leases.LeaseTime())},
		PastRecoveries: model.PastRecoveries{Last: cl.Last(), ChainStart: model.ChainStart(cl.Recoveries),
			Stopped: cl.Stopped(), NextID: cl.NextID()},
		Samples: model.Samples{Upstream: model.Upstream{Upstream: spec.Upstream}},
	}
	for _, r := range cl.Recoveries {
		if r.NeedsReview() {
			c.Losses = append(c.Losses, r.WithoutDetails())
		}
	}
	separateConsumers(&c, &cl, spec.Seeds)
	resolveNames(&c)
	return c
}

// servers merges all views of a cluster's servers.
func (s *survey) servers(state *ledger.State, cluster string, observers []string, now time.Time,
	rejoining []topology.Addr, waited map[topology.Addr]bool) []topology.Server {
	known, detection := s.observer.Servers(cluster), state.Spec(cluster).Policy.Detection
	views := append(s.evidence.All(s.cfg.Node, known), s.observer.Views(known)...)
	views = slices.DeleteFunc(views, func(v topology.View) bool { return !slices.Contains(observers, v.Observer) })
	cl := state.Clusters[cluster]
	members := members(&cl)
	for _, a := range rejoining {
		delete(members.Identities, a) // a rejoin may change the identity
	}
	return topology.Merge(now, known, observers, views, topology.MergeOptions{
		Fresh: detection.MaxAge, Timeouts: detection.FailureThreshold, Members: members,
		Observers: s.evidence.SharingNodes(now, detection.MaxAge.D()), TimedOut: waited,
	})
}

// sidecars returns this sidecar and the ones that sent a report within lease.ttl.
func (s *survey) sidecars(voters []string, now time.Time) []topology.Sidecar {
	list := make([]topology.Sidecar, 0, len(voters))
	for _, name := range voters {
		leads := name == s.cfg.Node
		said, ok := s.evidence.Node(name)
		if leads {
			said.Trouble, said.LoginFailures = s.troubles(), s.tests.LoginFailures()
		}
		if leads || (ok && now.Sub(said.LastReport) < s.cfg.Lease.TTL.D()) {
			list = append(list, topology.Sidecar{Node: name, Leads: leads, ProbeGroup: said.Shares, Problems: said.Trouble,
				LoginFailures: said.LoginFailures, Started: said.Started})
		}
	}
	return list
}

// shared reports whether any sidecar watches only a share of the servers. In a large fleet all do
// so, but their configurations may be changed one after the other.
func (s *survey) shared() bool { return s.observer.Sharing.Load() || s.evidence.AnyShares() }

// ask makes all sidecars, including this one, read servers now.
func (s *survey) ask(ctx context.Context, cluster string, addrs []topology.Addr, bound time.Duration) {
	of := map[string][]topology.Addr{}
	for _, name := range s.ledger.State().Voters() {
		of[name] = addrs
	}
	s.askEach(ctx, cluster, of, false, bound)
}

// askEach makes each sidecar read its own list of servers now. It waits only for the readings of
// this node; the returned function waits for the others. Each answer is stored as soon as it
// arrives. If a sidecar does not answer, the reply to its next report repeats the request,
// unless again is true because the servers only need a newer reading.
func (s *survey) askEach(ctx context.Context, cluster string, of map[string][]topology.Addr, again bool,
	bound time.Duration) (wait func()) {
	var others sync.WaitGroup
	for name, addrs := range of {
		if name == s.cfg.Node || len(addrs) == 0 {
			continue
		}
		asked := time.Now()
		if !again {
			s.evidence.NoteRequest(name, addrs, asked)
			if s.activity.suspected.Load() > suspectsAtOnce {
				continue // one reply to a report carries the requests of all clusters
			}
		}
		others.Go(func() {
			bounded, cancel := context.WithTimeout(ctx, bound)
			defer cancel()
			end, ok := s.asking.Take(bounded)
			if !ok {
				return // a later cycle repeats the request
			}
			defer end()
			reply, err := s.peer(name).Probe(bounded,
				peer.ProbeRequest{Cluster: cluster, Servers: addrs, RefreshOnly: again})
			if err != nil {
				s.log.Debug("sidecar did not answer", "node", name, "error", err)
				return
			}
			s.evidence.Answered(name, addrs, asked)
			s.evidence.Views(cluster, reporting.CheckReply(name, addrs, reply), time.Now())
		})
	}
	bounded, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	s.observer.ProbeNow(bounded, of[s.cfg.Node], again)
	return others.Wait
}
