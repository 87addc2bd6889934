// Package survey collects the input of the decisions about a cluster: the ledger, the reports of
// all sidecars, and what the leader remembers. It requests new readings, and schedules the next
// cycle.
package survey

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

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

// Peer is another sidecar.
type Peer interface {
	Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error)
}

// MaxParallelRequests limits the simultaneous requests to other nodes.
const MaxParallelRequests = 32

// Survey combines what all sidecars reported about the clusters.
type Survey struct {
	Config   *config.Config
	Ledger   Consensus
	Observer *monitor.Monitor
	Evidence *reporting.Evidence
	Activity *Activity
	Clock    lease.Clock
	Peer     func(name string) Peer
	Tests    *preflight.Tests
	Troubles func() []string // of this node
	// MissingUsers returns the users that the proxies of a cluster lack, and those that at least
	// half of the proxies have, both by node. It may be nil.
	MissingUsers func(cluster string) (all, expected map[string][]string)
	// Publications returns the state of a cluster's data in each store.
	Publications func(cluster string) []topology.Publication
	Asking       async.Limit // simultaneous requests to other nodes
	Log          *slog.Logger
}

// InputOf returns all data on which a decision about the cluster depends. The data of the servers
// in rejoining are being changed at an operator's request. For the servers in waited, the
// decision no longer waits for more views.
func (s *Survey) InputOf(cluster string, request *model.Request, rejoining []topology.Addr,
	waited map[topology.Addr]bool) model.Input {
	now := time.Now()
	state := s.Ledger.State()
	cl := state.Clusters[cluster]
	spec, observers := state.Spec(cluster), state.Voters()

	route := cl.Route
	route.Cluster, route.Servers = cluster, cl.Servers
	c := model.Input{
		Version: model.InputVersion,
		Snapshot: topology.Snapshot{
			Cluster: cluster, TakenAt: now, Observers: observers, Route: route,
			Servers:      s.servers(state, cluster, observers, now, rejoining, waited),
			Proxies:      s.Evidence.Proxies(cluster, state, s.Clock().Boot),
			Publications: s.Publications(cluster), Files: s.Evidence.Files(now),
			Sidecars: s.sidecars(observers, now),
		},
		Policy: spec.Policy.WithProperties(cl.Properties, now).Excluding(spec.Upstream), Request: request,
		Committed: model.Committed{Operations: cl.Operations.Notable(now), Records: cl.Records,
			Properties: cl.Properties, Intent: cl.Intent, Shutdown: cl.Shutdown, Site: cl.Site,
			Downtime: s.Evidence.Downtimes(cl.Downtimes, now), Rescued: cl.Rescued,
			Paused: s.Evidence.Paused(state.PauseOf(cluster), now), Observed: state.Observes(cluster),
			LacksDoubts: !state.Has(ledger.FeatureDoubts),

			LacksColumnDoubts: !state.Has(ledger.FeatureColumnDoubts),
			LacksLonePrimary:  !state.Has(ledger.FeatureLonePrimary),
			AwaitsChecks:      cl.AwaitsChecks, Promotable: cl.Promotable, EverListed: cl.EverListed},
		Installation: model.Installation{NeedsProxy: spec.UsesProxy(),
			HasAllowList: len(s.Config.Current().Discovery.Allow) > 0,
			LeaseTime:    topology.Duration(s.Evidence.Leases.LeaseTime())},
		PastRecoveries: model.PastRecoveries{Last: cl.Last().WithoutHookTexts(), ChainStart: model.ChainStart(cl.Recoveries),
			Stopped: cl.Stopped().WithoutHookTexts(), NextID: cl.NextID()},
		Samples: model.Samples{Upstream: model.Upstream{Upstream: spec.Upstream}},
	}
	s.addMissingUsers(&c.Snapshot)
	c.KeepsSettings, c.AwaitsConsent = state.Keeping(cluster)
	for _, r := range cl.Recoveries {
		if r.NeedsReview() {
			c.Losses = append(c.Losses, r.WithoutDetails())
		}
	}
	separateConsumers(&c, &cl, spec.Seeds)
	ResolveNames(&c)
	return c
}

func (s *Survey) addMissingUsers(snapshot *topology.Snapshot) {
	const most = 20
	if s.MissingUsers == nil {
		return
	}
	missing, expected := s.MissingUsers(snapshot.Cluster)
	for n := range snapshot.Proxies {
		p := &snapshot.Proxies[n]
		users := missing[p.Node]
		p.MissingUsers = users[:min(len(users), most)]
		p.RefusesUsers = slices.ContainsFunc(users, func(name string) bool {
			return slices.Contains(expected[p.Node], name)
		})
	}
}

// servers merges all views of a cluster's servers.
func (s *Survey) servers(state *ledger.State, cluster string, observers []string, now time.Time,
	rejoining []topology.Addr, waited map[topology.Addr]bool) []topology.Server {
	known, detection := s.Observer.Servers(cluster), state.Spec(cluster).Policy.Detection
	views := append(s.Evidence.All(s.Config.Node, known), s.Observer.Views(known)...)
	views = slices.DeleteFunc(views, func(v topology.View) bool { return !slices.Contains(observers, v.Observer) })
	cl := state.Clusters[cluster]
	members := Members(&cl)
	for _, a := range rejoining {
		delete(members.Identities, a) // a rejoin may change the identity
	}
	return topology.Merge(now, known, observers, views, topology.MergeOptions{
		Fresh: detection.MaxAge, Timeouts: detection.FailureThreshold, Members: members,
		Observers: s.Evidence.SharingNodes(now, detection.MaxAge.D()), TimedOut: waited,
	})
}

// sidecars returns this sidecar and the ones that sent a report within lease.ttl.
func (s *Survey) sidecars(voters []string, now time.Time) []topology.Sidecar {
	list := make([]topology.Sidecar, 0, len(voters))
	for _, name := range voters {
		leads := name == s.Config.Node
		said, ok := s.Evidence.Node(name)
		if leads {
			said.Trouble, said.LoginFailures = s.Troubles(), s.Tests.LoginFailures()
		}
		if leads || (ok && now.Sub(said.LastReport) < s.Config.Lease.TTL.D()) {
			list = append(list, topology.Sidecar{Node: name, Leads: leads, ProbeGroup: said.Shares, Problems: said.Trouble,
				LoginFailures: said.LoginFailures, Started: said.Started})
		}
	}
	return list
}

// Shared reports whether any sidecar watches only a share of the servers. In a large fleet all do
// so, but their configurations may be changed one after the other.
func (s *Survey) Shared() bool { return s.Observer.Sharing.Load() || s.Evidence.AnyShares() }

// Ask makes all sidecars, including this one, read servers now.
func (s *Survey) Ask(ctx context.Context, cluster string, addrs []topology.Addr, bound time.Duration) {
	of := map[string][]topology.Addr{}
	for _, name := range s.Ledger.State().Voters() {
		of[name] = addrs
	}
	s.askEach(ctx, cluster, of, false, bound)
}

// askEach makes each sidecar read its own list of servers now. It waits only for the readings of
// this node; the returned function waits for the others. Each answer is stored as soon as it
// arrives. If a sidecar does not answer, the reply to its next report repeats the request,
// unless again is true because the servers only need a newer reading.
func (s *Survey) askEach(ctx context.Context, cluster string, of map[string][]topology.Addr, again bool,
	bound time.Duration) (wait func()) {
	var others sync.WaitGroup
	for name, addrs := range of {
		if name == s.Config.Node || len(addrs) == 0 {
			continue
		}
		asked := time.Now()
		if !again {
			s.Evidence.NoteRequest(name, addrs, asked)
			if s.Activity.Suspected.Load() > suspectsAtOnce {
				continue // one reply to a report carries the requests of all clusters
			}
		}
		others.Go(func() {
			bounded, cancel := context.WithTimeout(ctx, bound)
			defer cancel()
			end, ok := s.Asking.Take(bounded)
			if !ok {
				return // a later cycle repeats the request
			}
			defer end()
			reply, err := s.Peer(name).Probe(bounded,
				peer.ProbeRequest{Cluster: cluster, Servers: addrs, RefreshOnly: again})
			if err != nil {
				s.Log.Debug("sidecar did not answer", "node", name, "error", err)
				return
			}
			s.Evidence.Answered(name, addrs, asked)
			s.Evidence.Views(cluster, reporting.CheckReply(name, addrs, reply), time.Now())
		})
	}
	bounded, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	s.Observer.ProbeNow(bounded, of[s.Config.Node], again)
	return others.Wait
}
