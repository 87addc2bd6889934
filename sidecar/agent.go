package sidecar

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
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

// Agent is the process of a node that only manages its ProxySQL. It gets its routes and its lease
// from the leader. Create it with NewAgent and run it with Run.
type Agent struct {
	*router.Router
	// IsSupervised is true if the proxy cannot outlive this process, so that the leader may remove
	// the agent when it is silent. Set it before Run.
	IsSupervised bool

	cfg           config.Config
	ports         external.Ports
	voters        Voters
	log           *slog.Logger
	version       string
	mirror        *mirror
	reloader      *reloader
	alive         atomic.Pointer[time.Time]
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

// NewAgent returns an Agent. It creates its identity if the disk has none. Run closes the ports.
func NewAgent(cfg config.Config, ports external.Ports, voters Voters, log *slog.Logger, version string) (*Agent, error) {
	cfg.EnableReload()
	a := &Agent{cfg: cfg, ports: ports, voters: voters, log: log, version: version, hasLeft: make(chan struct{})}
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
	a.reloader = &reloader{cfg: &cfg, log: log}
	a.cfg.Node = peer.AgentName(cfg.Node, a.identity.Secret)
	a.mirror = newMirror(a.cfg.Node)
	a.Router = router.New(&a.cfg, &a.ports, a.mirror,
		func(cluster string) []topology.Addr { return a.mirror.State().Clusters[cluster].Servers }, log)
	a.reloader.specs = a.Specs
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
		Leader: func() (string, bool) { return a.target(), true }, Alive: func() { noteAlive(&a.alive) },
		QuietUntil: a.quietUntil.Load,
		Describe: func() peer.Report {
			h := a.Describe()
			h.Version, h.Notices = a.version, a.reloader.notices()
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

// Health is like [Sidecar.Health].
func (a *Agent) Health() (alive, ready error) { return hung(&a.alive), a.Unready() }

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

// awaitRoutes gets urgent routes at once, until ctx ends.
func (a *Agent) awaitRoutes(ctx context.Context, loops *sync.WaitGroup) {
	led, stop := a.isLed.Watch()
	defer stop()
	interval := lease.AgentInterval(a.cfg.Lease)
	var failedAt, unreachableAt time.Time
	for needsReply, isCalm := true, true; ctx.Err() == nil; {
		for needsReply {
			select {
			case <-led:
				needsReply = a.isNextInReply.Load()
			case <-ctx.Done():
				return
			}
		}
		if until := a.quietUntil.Load(); until != nil {
			async.Sleep(ctx, time.Until(*until))
		}
		if isCalm && time.Since(unreachableAt) > leaderRetry && !a.returnToLeader(ctx) {
			unreachableAt = time.Now()
		}
		routes, err := a.askForRoutes(ctx, led)
		if err == nil {
			err = a.take(ctx, loops, routes)
		} else if time.Since(failedAt) > interval && async.Sleep(ctx, interval/10) {
			failedAt = time.Now()
			a.Local.States.Changed.Notify() // the report tells the leader that this agent still runs
		}
		needsReply, isCalm = err != nil || a.isNextInReply.Load(), !concernsRecovery(routes)
	}
}

// concernsRecovery reports whether more routes will follow soon.
func concernsRecovery(r peer.Routes) bool {
	for _, c := range r.Clusters {
		if c.Intent != nil {
			return true
		}
	}
	return len(r.Prepare) > 0
}

// leaderRetry is how long an agent uses another voter at least if it cannot reach the leader.
const leaderRetry = 20 * time.Second

// returnToLeader sends the next requests directly to the leader again, because forwarding doubles
// their cost. It returns false if the leader does not answer. No report is used for this test:
// its timeout would cost the lease.
func (a *Agent) returnToLeader(ctx context.Context) bool {
	a.mu.Lock()
	addrs := a.addrs
	a.mu.Unlock()
	if len(addrs) == 0 || a.target() == addrs[0] {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Lease.TTL.D())
	defer cancel()
	request := peer.RoutesRequest{Position: a.position(&a.received), Node: a.cfg.Node, NoWait: true}
	if _, err := a.voters(addrs[0]).AwaitRoutes(ctx, request); err != nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.next = 0
	return true
}

// askForRoutes sends one request. It gives up when the reports go to another voter, because the
// old one may never answer.
func (a *Agent) askForRoutes(ctx context.Context, led <-chan struct{}) (peer.Routes, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addr := a.target()
	go func() {
		for ctx.Err() == nil && a.target() == addr {
			select {
			case <-led:
			case <-ctx.Done():
			}
		}
		cancel()
	}()
	return a.voters(addr).AwaitRoutes(ctx, peer.RoutesRequest{Position: a.position(&a.received), Node: a.cfg.Node})
}

// take stores new routes, and starts the preparations that the leader requests.
func (a *Agent) take(ctx context.Context, loops *sync.WaitGroup, routes peer.Routes) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.identity.Retired, routes.Fleet) {
		return fmt.Errorf("a sidecar of the old fleet %s is still running, although a recovered fleet has replaced "+
			"that fleet; stop the old sidecars", routes.Fleet)
	}
	if known := a.mirror.State().Fleet; known != routes.Fleet && routes.Specs != nil {
		if known != "" {
			a.Lease.Reset()
		}
		if len(routes.Retired) > 0 {
			a.identity.Retired = routes.Retired
			identity := a.identity
			loops.Go(func() { _ = a.Save(ctx, agentFile, identity) }) // repeated at the next start
		}
	}
	if routes.Quiet > 0 {
		a.quietUntil.Store(new(time.Now().Add(min(routes.Quiet.D(), lease.AgentInterval(a.cfg.Lease)))))
	}
	for name, c := range routes.Clusters { // an epoch that it already has may be acknowledged already
		want, has := c.Desired(), a.mirror.State().Clusters[name].Desired()
		if routes.NextInReply && want.Mode == topology.Paused && want.Epoch > has.Epoch {
			a.isNextInReply.Store(true)
		}
	}
	a.mirror.update(routes)
	for cluster, id := range routes.Prepare {
		if a.received[cluster] != id {
			a.received = withEntry(a.received, cluster, id)
			loops.Go(func() { a.prepare(ctx, cluster, id) })
		}
	}
	for cluster, h := range routes.HoldWrites {
		if a.held[cluster] != h.ID {
			a.held = withEntry(a.held, cluster, h.ID)
			loops.Go(func() { a.Local.Hold(ctx, cluster, h.Epoch, h.For.D()) })
		}
	}
	return nil
}

func (a *Agent) prepare(ctx context.Context, cluster, id string) {
	if err := a.Local.Prepare(ctx, cluster); err != nil {
		a.log.Warn("cannot prepare proxy for switchover", "cluster", cluster, "error", err)
	}
	a.mu.Lock()
	a.prepared = withEntry(a.prepared, cluster, id)
	a.mu.Unlock()
	a.Local.States.Changed.Notify() // sends a report
}

func withEntry(m map[string]string, key, value string) map[string]string {
	if m == nil {
		m = map[string]string{}
	}
	m[key] = value
	return m
}

// mirror is the part of the ledger that an agent has. It is safe for concurrent use.
type mirror struct {
	node string

	mu      sync.Mutex
	state   *ledger.State
	changed chan struct{}
}

func newMirror(node string) *mirror {
	return &mirror{node: node, state: ledger.NewState(), changed: make(chan struct{})}
}

// State implements [ledgerCopy].
func (m *mirror) State() *ledger.State {
	state, _ := m.Watch()
	return state
}

// Watch implements [ledgerCopy].
func (m *mirror) Watch() (*ledger.State, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state, m.changed
}

// update applies a message unless it is outdated.
func (m *mirror) update(r peer.Routes) {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := ledger.Node{Name: m.node, Role: ledger.Agent, Proxy: true, Phase: r.Phase, PhaseIndex: r.PhaseIndex,
		Holds: r.Holds}
	isSameFleet, next := r.Fleet == m.state.Fleet, *m.state
	if (isSameFleet && r.Index <= next.Index) || (!isSameFleet && r.Specs == nil) {
		return
	}
	next.Fleet, next.Index = r.Fleet, r.Index
	if r.Specs == nil && len(r.Clusters) == 0 && reflect.DeepEqual(self, next.Nodes[m.node]) {
		m.state = &next // nothing that anybody waits for
		return
	}
	next.Nodes, next.Clusters = map[string]ledger.Node{m.node: self}, maps.Clone(next.Clusters)
	if r.Specs != nil {
		next.Specs, next.Clusters = r.Specs, map[string]ledger.Cluster{}
	}
	maps.Copy(next.Clusters, r.Clusters)
	close(m.changed)
	m.state, m.changed = &next, make(chan struct{})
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
