// Package sidecar is one Remora process. It connects the components and runs their loops:
//
//   - Package monitor probes the instances, and package heartbeat reports the results to the
//     leader.
//   - Package proxy configures this node's ProxySQL as the ledger says.
//   - Package leader makes and executes the decisions while this node is the leader.
//
// The package keeps these safety rules:
//
//   - A proxy routes writes only while its sidecar has a lease, and only when the local ledger has
//     reached the index that came with the lease. Otherwise the servers must confirm its route. A
//     sidecar starts without a lease.
//   - Before each change of a server, a quorum confirms that this node is the leader.
//   - After each stage of a recovery, the leader decides again what remains to be done.
package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/heartbeat"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Sidecar is the process of one node. Create it with New and run it with Run.
type Sidecar struct {
	cfg      config.Config
	ports    Ports
	log      *slog.Logger
	version  string
	started  time.Time
	observer *monitor.Monitor
	sender   *heartbeat.Sender
	local    *proxy.Local
	// rendering writes the files of this node that are made from templates.
	rendering *publish.Renderers
	lease     *lease.Holder
	// leaseFile is nil if the lease is not written to a file.
	leaseFile *lease.File
	disk      diskHealth
	tests     *leader.Accounts
	// nextHandover is the earliest time at which this node may transfer the leadership on its own
	// again. Only the loop of the leader uses it.
	nextHandover time.Time
	// agreed notifies about each cluster whose ledger entry changed.
	agreed  async.Signals
	endings leader.RecoveryEnds
	// counters count what happens until this process ends.
	counters *leader.Counters
	alive    atomic.Pointer[time.Time] // end of the last heartbeat; nil before the first

	webhooks   *events.Webhooks
	access     *accessReload
	examiner   *examiner
	keeper     *lease.Keeper
	leaderless leaderless
	views      clusterViews

	mu   sync.Mutex
	term *leader.Term // nil on a follower
}

// New returns a Sidecar. Run closes the ports.
func New(cfg config.Config, ports Ports, log *slog.Logger, version string) *Sidecar {
	s := &Sidecar{cfg: cfg, ports: ports, log: log, version: version, started: time.Now(),
		counters: leader.NewCounters(time.Now()), webhooks: &events.Webhooks{}}
	s.leaderless.started = s.started
	s.build()
	return s
}

func (s *Sidecar) build() {
	if s.ports.Clock == nil {
		s.ports.Clock = lease.GoClock()
	}
	s.lease = lease.NewHolder(s.ports.Clock)
	s.access = &accessReload{cfg: &s.cfg, ports: &s.ports, log: s.log}
	s.observer = monitor.New(&s.cfg, s.ports.Consensus, s.ports.Prober, s.ports.Disk, &s.agreed, s.log)
	s.examiner = &examiner{
		cfg: &s.cfg, ports: &s.ports, observer: s.observer, leading: s.leading, snapshot: s.Snapshot,
		examineNode: s.ExamineNode, reports: make(chan struct{}, maxReports),
	}
	s.tests = &leader.Accounts{
		Cfg: &s.cfg, Testers: s.ports.Testers, Examiner: s.ports.ProxyExaminer, Observer: s.observer,
		Ledger: s.ports.Consensus, IsLeader: func() bool { return s.leading() != nil },
		Changed: func(cluster string) {
			if t := s.leading(); t != nil {
				t.Evidence.Changed.Notify(cluster)
			}
		},
	}
	s.rendering = &publish.Renderers{Config: &s.cfg, Ledger: s.ports.Consensus, Lease: s.lease, LedgerChanged: &s.agreed,
		List: s.ports.Renderers, Log: s.log}
	s.local = &proxy.Local{Started: s.started, Dependencies: proxy.Dependencies{
		Config: &s.cfg, Admin: s.ports.Proxy, Cutoff: s.ports.Cutoff, Ledger: s.ports.Consensus, Lease: s.lease,
		LedgerChanged: &s.agreed,
		Servers:       s.instances, Log: s.log,
		States: proxy.NewStates(), Acknowledged: cmp.Or(s.ports.Routes, proxy.NewAcknowledged(nil)),
		Overrides: &proxy.Overrides{},
		Reached:   &proxy.Reached{Admin: s.cfg.ProxySQL.Admin}, Preparing: &proxy.Preparations{},
	}}
	s.keeper = &lease.Keeper{
		Lease: s.lease, Node: s.cfg.Node, TTL: s.cfg.Lease.TTL.D(), Log: s.log,
		Clusters: slices.Sorted(maps.Keys(s.cfg.Clusters)),
		State:    func() *ledger.State { return s.ports.Consensus.State() },
		Stored:   func(cluster string) topology.Route { return s.local.Acknowledged.Route(cluster) },
		Confirmer: lease.NewConfirmer(func(cluster string, a topology.Addr) lease.Prober {
			return s.ports.Prober(cluster, a, func() {})
		}),
	}
	if s.ports.SaveLease != nil && s.ports.Proxy != nil {
		s.leaseFile = s.newLeaseFile(s.ports.SaveLease)
	}
	s.sender = &heartbeat.Sender{
		Config: &s.cfg, Started: s.started, Lease: s.lease, Monitor: s.observer, Proxies: &s.local.States.Changed,
		Leader: s.ports.Consensus.Leader, Describe: s.describe, Send: s.sendHeartbeat, Log: s.log,
		// systemd restarts a sidecar whose loop hangs. An error is harmless because the next
		// notification follows soon.
		Alive: func() {
			now := time.Now()
			s.alive.Store(&now)
			_ = notify("WATCHDOG=1")
		},
	}
}

// newLeaseFile returns a file with the lease of this sidecar.
func (s *Sidecar) newLeaseFile(save func(lease.Record) error) *lease.File {
	f := lease.NewFile(&s.cfg, s.lease, s.instances, s.ports.BootID)
	f.Save, f.Observes = save, func(cluster string) bool {
		state, o := s.ports.Consensus.State(), s.local.Overrides.Of(cluster)
		return s.local.IsObserved(state, cluster) || o.DisablesFencing() && !state.Clusters[cluster].HasRecorded(o)
	}
	return f
}

// instances returns the instances of a cluster, including those that only the stored route names.
func (s *Sidecar) instances(cluster string) []topology.Addr {
	return topology.SortAddrs(append(s.observer.Instances(cluster), s.local.Acknowledged.Route(cluster).Instances...))
}

// newTerm creates the components that work while this node is the leader.
func (s *Sidecar) newTerm(number uint64) *leader.Term {
	p := &s.ports
	return leader.New(leader.Dependencies{
		Config: &s.cfg, Version: s.version, Observer: s.observer, LedgerChanged: &s.agreed, Tests: s.tests,
		RecoveryEnds: &s.endings, Counters: s.counters, Webhooks: s.webhooks, Problems: s.troubles,
		NextHandover: &s.nextHandover, Log: s.log, Ports: leader.Ports{
			Servers: p.Servers, Testers: p.Testers, Rescuers: p.Rescuers, Locators: p.Locators, Examiners: p.Examiners,
			NodeClient: s.nodeClient, Peer: p.Peer, Commands: p.Commands, Consensus: p.Consensus, Clock: p.Clock,
			Stores: p.Stores, Heartbeaters: p.Heartbeaters,
		},
	}, number)
}

// nodeClient returns the client of another sidecar, or this sidecar itself.
func (s *Sidecar) nodeClient(name string) leader.NodeClient {
	if name == s.cfg.Node || s.ports.NodeClient == nil {
		return s
	}
	return s.ports.NodeClient(name)
}

// describe returns what this node reports about itself in a heartbeat.
func (s *Sidecar) describe() peer.Heartbeat {
	return peer.Heartbeat{
		Version: s.version, Proxies: s.local.States.All(), Files: s.rendering.Files(), Problems: s.troubles(),
		LoginFailures: s.tests.LoginFailures(), Notices: append(s.access.notices(), s.webhooks.Notices()...),
		Acknowledged: s.local.Acknowledged.All(), Index: s.ports.Consensus.State().Index,
		LedgerVersion: ledger.Version,
		Proxy:         s.ports.Proxy != nil, Holds: s.local.ObservedClusters(),
		WithoutLeader: topology.Duration(s.leaderless.duration(s.lease)),
	}
}

// sendHeartbeat sends a heartbeat to the leader, which may be this node.
func (s *Sidecar) sendHeartbeat(ctx context.Context, leader string, h peer.Heartbeat) (peer.HeartbeatReply, error) {
	if leader == s.cfg.Node {
		return s.Heartbeat(ctx, h)
	}
	return s.ports.Peer(leader).Heartbeat(ctx, h)
}

// Run runs all loops until ctx ends, then closes the ports. ProxySQL continues to route writes
// after that, because stopping a sidecar must not stop the writes. The next leader waits until this
// node's lease has ended before it sets another primary writable.
func (s *Sidecar) Run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var loops sync.WaitGroup
	loops.Go(func() { s.followLedger(ctx) })
	loops.Go(func() { s.lease.WatchClocks(ctx, s.cfg.Lease.FenceTime.D(), s.log) })
	if s.ports.Proxy != nil || len(s.ports.Renderers) > 0 {
		loops.Go(func() { s.keeper.Run(ctx) })
	}
	loops.Go(func() { s.observer.Run(ctx) })
	loops.Go(func() { s.sender.Run(ctx) })
	loops.Go(func() { s.tests.Run(ctx) })
	if s.leaseFile != nil {
		loops.Go(func() { s.leaseFile.Keep(ctx, s.cfg.Lease.Heartbeat.D(), s.log) })
	}
	loops.Go(func() { fail(s.lead(ctx)) })
	if s.ports.Disk != nil {
		loops.Go(func() { s.disk.test(ctx, s.ports.Disk, s.log) })
		loops.Go(func() { s.observer.KeepReadings(ctx) })
		loops.Go(func() { s.leaderless.keep(ctx, s.lease, s.ports.Disk) })
	}
	if s.ports.Proxy != nil {
		loops.Go(func() { s.local.Run(ctx, s.ports.ProxyConnectionLost) })
	}
	if s.cfg.Join.Service != "" {
		loops.Go(func() { s.announceAll(ctx, s.ports.agents(s.cfg.Join.Consul)) })
	}
	loops.Go(func() { s.rendering.Run(ctx) })
	loops.Wait()
	ended := context.Cause(ctx)
	if !errors.Is(ended, ErrLeftFleet) {
		ended = nil
	}

	bounded, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := s.ports.Consensus.Close(bounded)
	for _, servers := range s.ports.Servers {
		servers.Close()
	}
	if s.ports.Proxy != nil {
		s.ports.Proxy.Close()
	}
	for _, agent := range s.ports.allAgents() {
		agent.Close()
	}
	if err != nil {
		err = fmt.Errorf("stop raft: %w", err)
	}
	return errors.Join(ended, err)
}

// ErrLeftFleet says that this node left the fleet because its disk hung while it was the leader.
// The disk answers again, so the process must be restarted.
var ErrLeftFleet = errors.New("this node left the Raft cluster because its disk was hung. The disk has recovered; " +
	"restart the sidecar")

// lead runs the terms of this node one after the other. It returns when ctx ends, or with
// ErrLeftFleet.
func (s *Sidecar) lead(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case raftTerm, ok := <-s.ports.Consensus.Terms():
			if !ok {
				return s.awaitDisk(ctx)
			}
			t := s.newTerm(raftTerm.Number)
			s.setTerm(t)
			s.log.Info("leadership acquired", "term", raftTerm.Number)
			run, cancel := context.WithCancel(raftTerm.Ctx)
			stop := context.AfterFunc(ctx, cancel) // Raft stops after the loops, so its context ends later
			t.Run(run)
			stop()
			cancel()
			s.setTerm(nil)
			s.log.Info("leadership lost", "term", raftTerm.Number)
		}
	}
}

// awaitDisk waits until the disk answers. Meanwhile this node has no Raft and no lease from a
// leader.
func (s *Sidecar) awaitDisk(ctx context.Context) error {
	for ctx.Err() == nil && len(s.troubles()) > 0 {
		async.Sleep(ctx, diskTestInterval)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return ErrLeftFleet
}

func (s *Sidecar) setTerm(t *leader.Term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t != nil {
		t.Evidence.Leases.Begin(s.ports.Clock().Boot, s.ports.Consensus.State().Nodes)
	}
	s.term = t
}

// leading returns the current term; nil on a follower.
func (s *Sidecar) leading() *leader.Term {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// errFollower is the answer of a follower to a request that only the leader can execute.
func (s *Sidecar) errFollower(what string) error {
	leader, _ := s.ports.Consensus.Leader()
	return fmt.Errorf("%s: %s is %w (leader: %s)", what, s.cfg.Node, api.ErrNotLeader, cmp.Or(leader, "unknown"))
}

// followLedger notifies the loops of each cluster whose ledger entry changed.
func (s *Sidecar) followLedger(ctx context.Context) {
	state, changed := s.ports.Consensus.Watch()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			before := state
			state, changed = s.ports.Consensus.Watch()
			clusters, all := state.Changed(before)
			s.counters.Note(before, state, clusters)
			if _, current := s.lease.LedgerIsCurrent(before.Index); current && s.lease.Left() > 0 {
				s.endings.Note(before, state, clusters)
			}
			switch {
			case all:
				s.agreed.Notify()
			case len(clusters) > 0:
				s.agreed.Notify(clusters...)
			}
		}
	}
}
