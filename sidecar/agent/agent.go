// Package agent runs a node that only manages its ProxySQL. It gets its routes and its lease from
// the leader.
package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/reporting"
	"github.com/remora-ha/remora/sidecar/router"
)

// Voters are the voters of a fleet as an agent reaches them. addr is the host:port of an API.
type Voters func(addr string) Voter

// Voter answers the requests of agents.
type Voter interface {
	SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error)
	AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error)
}

// SupervisionTime is the longest time that a supervisor needs to end a ProxySQL that it cannot
// fence.
const SupervisionTime = topology.Duration(15 * time.Second)

// agentFile is the file in data_dir with the identity of an agent.
const agentFile = "agent.json"

// agentIdentity is the content of agentFile.
type agentIdentity struct {
	Secret string `json:"secret"`
	// Retired are the IDs that its fleet has retired. The agent follows no fleet with one of them.
	Retired []string `json:"retired,omitempty"`
	// Clusters is agent.clusters as the agent registered it. It can change only if HasLeft is true:
	// otherwise a cluster could stay open in the proxy although no failover waits for it.
	Clusters []string `json:"clusters,omitempty"`
	HasLeft  bool     `json:"has_left,omitempty"`
}

// Agent manages a ProxySQL. Create it with New and run it with Run.
type Agent struct {
	*router.Router
	// IsSupervised is true if the proxy cannot outlive this process, so that the leader may remove
	// the agent when it is silent. Set it before Run.
	IsSupervised bool
	// Notices returns what the process adds to each report, and Alive is called for each. Set them
	// before Run.
	Notices func() []string
	Alive   func()

	cfg           config.Config
	ports         external.Ports
	voters        Voters
	log           *slog.Logger
	version       string
	mirror        *mirror
	quietUntil    atomic.Pointer[time.Time] // see [peer.Routes.Quiet]
	isNextInReply atomic.Bool               // see [peer.Routes.NextInReply]; until the next report has ended
	hasLeft       chan struct{}
	closesWithin  atomic.Pointer[topology.Duration] // the longest time from Leave to the fence; nil before

	mu       sync.Mutex
	identity agentIdentity
	// addrs are the voters that the leader named, and `next` selects the one to ask.
	addrs []string
	next  int
	// received and prepared are the IDs of requests to prepare a switchover, by cluster.
	received, prepared map[string]string
	held               map[string]string // the IDs of the last holds
	// isLed is notified after each successful report.
	isLed async.Signal
}

// New returns an Agent. It creates its identity if the disk has none. Run closes the ports.
func New(cfg config.Config, ports external.Ports, voters Voters, log *slog.Logger, version string) (*Agent, error) {
	a := &Agent{cfg: cfg, ports: ports, voters: voters, log: log, version: version, hasLeft: make(chan struct{}),
		received: map[string]string{}, prepared: map[string]string{}, held: map[string]string{}}
	if ports.Disk == nil || ports.Disk.Load(agentFile, &a.identity) != nil || a.identity.Secret == "" {
		a.identity = agentIdentity{Secret: rand.Text(), HasLeft: true}
	}
	if a.identity.HasLeft {
		a.identity.Clusters, a.identity.HasLeft = cfg.Agent.Clusters, false
		if ports.Disk != nil {
			if err := ports.Disk.Save(agentFile, a.identity); err != nil {
				return nil, fmt.Errorf("cannot save the agent's identity: %w", err)
			}
		}
	}
	if a.ports.Clock == nil {
		a.ports.Clock = lease.GoClock()
	}
	a.cfg.Node = peer.AgentName(cfg.Node, a.identity.Secret)
	a.mirror = newMirror(a.cfg.Node)
	a.Router = router.New(&a.cfg, &a.ports, a.mirror,
		func(cluster string) []topology.Addr { return a.mirror.State().Clusters[cluster].Servers }, log)
	return a, nil
}

// Name returns the name of the agent in the fleet.
func (a *Agent) Name() string { return a.cfg.Node }

// Run runs all loops until ctx ends, then closes the ports. ProxySQL continues to route writes
// after that, unless Leave was called.
func (a *Agent) Run(ctx context.Context) {
	var loops sync.WaitGroup
	a.Start(ctx, &loops, &a.ports, func(_, _ *ledger.State, _ []string) {})
	sender := &reporting.Sender{
		Config: &a.cfg, Started: a.Local.Started, Lease: a.Lease, Proxies: &a.Local.States.Changed, Log: a.log,
		Leader: func() (string, bool) { return a.target(), true }, Alive: a.Alive,
		QuietUntil: a.quietUntil.Load,
		Describe: func() peer.Report {
			h := a.Describe()
			h.Version, h.Notices = a.version, a.Notices()
			if trouble := a.DiskHealth.Trouble(time.Now()); trouble != "" {
				h.Problems = []string{trouble}
			}
			for cluster, p := range h.Proxies {
				p.Node, p.Rows = "", nil // the leader would ignore them
				h.Proxies[cluster] = p
			}
			if !slices.Equal(a.identity.Clusters, a.cfg.Agent.Clusters) {
				h.Notices = append(h.Notices, "the change to agent.clusters takes effect only after the agent leaves "+
					"the fleet and joins again; make sure that the agent is running with "+
					"`agent.leave_on_stop: true`, then restart it")
			}
			return h
		},
		Send: func(beat context.Context, addr string, h peer.Report) (peer.ReportReply, error) {
			reply, err := a.send(beat, addr, h)
			if err == nil && reply.Lease > 0 {
				err = a.take(ctx, &loops, reply.Routes)
				a.isLed.Notify()
			}
			return reply.ReportReply, err
		},
	}
	loops.Go(func() { sender.Run(ctx) })
	loops.Go(func() { a.awaitRoutes(ctx, &loops) })
	if a.ports.SetupClient != nil {
		loops.Go(func() { a.sendSetups(ctx) })
	}
	loops.Wait()
	a.ports.Proxy.Close()
}

// Leave drains and fences the proxy, and removes the agent from the fleet. Run must still be
// running. Without a leader the agent stays registered.
func (a *Agent) Leave(ctx context.Context) error {
	drainTime, timeout := a.cfg.Current().ProxySQL.DrainTime, a.cfg.Agent.LeaveTimeout
	a.closesWithin.Store(new(drainTime + timeout))
	a.IsStopping.Store(true)
	a.Local.States.Changed.Notify() // sends a report, in case this process is killed early
	async.Sleep(ctx, drainTime.D())
	ctx, cancel := context.WithTimeout(ctx, timeout.D())
	defer cancel()
	if a.IsSupervised && a.ports.ProxyClients != nil { // otherwise ProxySQL continues, perhaps for other clusters
		if err := proxy.Disconnect(ctx, a.ports.ProxyClients, timeout.D()*2/3, a.log); err != nil {
			a.log.Warn("clients not disconnected", "effect", "their running statements may fail", "error", err)
		}
	}
	a.Close()
	select {
	case <-a.hasLeft:
		a.mu.Lock()
		identity := a.identity
		a.mu.Unlock()
		identity.HasLeft = true
		return a.Save(ctx, agentFile, identity)
	case <-ctx.Done():
		if a.IsSupervised {
			return errors.New("the agent could not leave the fleet in time; see docs/optional/agents.md#automatic-removal")
		}
		return fmt.Errorf("the agent could not leave the fleet in time; stop its ProxySQL, then run "+
			"`remora node remove %s --force`",
			a.cfg.Node)
	}
}

// target returns the address of the voter to ask. That is the leader, unless it did not answer.
func (a *Agent) target() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := slices.Concat(a.addrs, a.cfg.Current().Join)
	return all[a.next%len(all)]
}

func (a *Agent) position(ids *map[string]string) peer.Position {
	state := a.mirror.State()
	a.mu.Lock()
	defer a.mu.Unlock()
	return peer.Position{Secret: a.identity.Secret, Fleet: state.Fleet, Index: state.Index,
		Prepared: maps.Clone(*ids), Held: maps.Clone(a.held)}
}

// removeAfter returns [ledger.Node.RemoveAfter]. An agent that is leaving fences its proxy soon,
// even if the servers confirm its routes.
func (a *Agent) removeAfter() topology.Duration {
	if !a.IsSupervised {
		return 0
	}
	openFor := a.cfg.Agent.ConfirmFor
	if limit := a.closesWithin.Load(); limit != nil {
		openFor = min(openFor, *limit)
	}
	return openFor + SupervisionTime
}

// send sends a report, and chooses the voter for the next one.
func (a *Agent) send(ctx context.Context, addr string, h peer.Report) (peer.AgentReply, error) {
	select {
	case <-a.hasLeft:
		return peer.AgentReply{}, nil
	default:
	}
	report := peer.AgentReport{Position: a.position(&a.prepared), Report: h, Clusters: a.identity.Clusters,
		Leaves: h.IsDrained && a.IsStopping.Load(), RemoveAfter: a.removeAfter()}
	isNextInReply := a.isNextInReply.Load()
	if isNextInReply { // the reply must still renew the lease in its first half
		report.Wait = topology.Duration(max(0, a.Lease.Left()-a.cfg.Lease.TTL.D()*11/20))
	}
	reply, err := a.voters(addr).SubmitAgentReport(ctx, report)
	if isNextInReply {
		a.isNextInReply.Store(false)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err != nil:
		a.next++
	case report.Leaves:
		close(a.hasLeft)
	case len(reply.Voters) > 0 && !slices.Equal(reply.Voters, a.addrs):
		a.addrs, a.next = reply.Voters, 0
	}
	return reply, err
}

// sendSetups runs until ctx ends.
func (a *Agent) sendSetups(ctx context.Context) {
	a.mu.Lock()
	secret := a.identity.Secret
	a.mu.Unlock()
	checkup.SendSetups(ctx, &a.cfg, a.ports.ProxySetup, func(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error) {
		r.Node, r.Secret = a.cfg.Node, secret
		return a.ports.SetupClient(a.target()).SubmitSetup(ctx, r)
	})
}
