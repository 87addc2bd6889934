// Package sidecar is one Remora process. It connects the components and runs their loops:
//
//   - Package monitor probes the servers, and package reporting sends the results to the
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
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Sidecar is the process of one node. Create it with New and run it with Run.
type Sidecar struct {
	*router
	cfg      config.Config
	ports    Ports
	log      *slog.Logger
	version  string
	started  time.Time
	observer *monitor.Monitor
	sender   *reporting.Sender
	// rendering writes the files of this node that are made from templates.
	rendering *publish.Renderers
	tests     *preflight.Tests
	// nextHandover is the earliest time at which this node may transfer the leadership on its own
	// again. Only the loop of the leader uses it.
	nextHandover time.Time
	endings      history.RecoveryEnds
	// counters count what happens until this process ends.
	counters *history.Counters
	alive    atomic.Pointer[time.Time] // end of the last report; nil before the first

	webhooks   *events.Webhooks
	reloader   *reloader
	greeter    *greeter
	examiner   *examiner
	leaderless leaderless
	commits    commitWatch
	views      clusterViews
	setups     atomic.Pointer[setups] // nil on a follower

	mu   sync.Mutex
	term *leader.Term // nil on a follower
}

// New returns a Sidecar. Run closes the ports.
func New(cfg config.Config, ports Ports, log *slog.Logger, version string) *Sidecar {
	cfg.EnableReload()
	s := &Sidecar{cfg: cfg, ports: ports, log: log, version: version, started: time.Now(),
		counters: history.NewCounters(time.Now()), webhooks: &events.Webhooks{}}
	s.leaderless.started = s.started
	s.build()
	return s
}

func (s *Sidecar) build() {
	if s.ports.Clock == nil {
		s.ports.Clock = lease.GoClock()
	}
	if s.ports.Adapters == nil {
		s.ports.Adapters = func(string) leader.Adapters { return leader.Adapters{} }
	}
	s.router = newRouter(&s.cfg, &s.ports, s.ports.Consensus,
		func(cluster string) []topology.Addr { return s.observer.Servers(cluster) }, s.log)
	s.id = s.ports.Consensus.ID()
	s.reloader = &reloader{cfg: &s.cfg, specs: s.Specs, log: s.log}
	s.greeter = &greeter{cfg: &s.cfg, raft: s.ports.Consensus, greet: s.ports.Greet, leading: s.leading, log: s.log,
		isLed: func() bool { return s.lease.Left() > s.cfg.Lease.TTL.D()/2 }, changed: s.updateMembers, retire: s.close}
	s.observer = monitor.New(&s.cfg, s.router, s.ports.Prober, s.ports.Disk, &s.agreed, s.log)
	s.local.RoundTrip = func(a topology.Addr) time.Duration {
		return (&topology.Server{Views: s.observer.Views([]topology.Addr{a})}).RoundTrip().D()
	}
	s.examiner = &examiner{
		cfg: &s.cfg, ports: &s.ports, observer: s.observer, leading: s.leading,
		specs: s.Specs, nodes: s.voters, nodeClient: s.nodeClient,
		examineNode: s.ExamineNode, setups: s.examineSetups, reports: make(chan struct{}, maxReports),
	}
	s.tests = preflight.New(preflight.Dependencies{
		Tester:   func(cluster string) preflight.Tester { return s.ports.Adapters(cluster).Tester },
		Examiner: s.ports.ProxyExaminer, Observer: s.observer,
		Ledger: s.ports.Consensus, IsLeader: func() bool { return s.leading() != nil },
		Changed: func(cluster string) {
			if t := s.leading(); t != nil {
				t.Evidence.Changed.Notify(cluster)
			}
		},
	})
	s.rendering = &publish.Renderers{Config: &s.cfg, Ledger: s.ports.Consensus, Lease: s.lease, LedgerChanged: &s.agreed,
		Specs: s.storedSpecs, List: s.ports.Renderers, Log: s.log}
	s.sender = &reporting.Sender{
		Config: &s.cfg, Started: s.started, Lease: s.lease, Monitor: s.observer, Proxies: &s.local.States.Changed,
		Leader: s.ports.Consensus.Leader, Describe: s.describeNode, Send: s.sendReport, Log: s.log,
		Alive: func() { noteAlive(&s.alive) }, IsPausing: s.local.States.IsPausing,
	}
}

// newTerm creates the components that work while this node is the leader.
func (s *Sidecar) newTerm(number uint64) *leader.Term {
	p, known := &s.ports, newSetups()
	s.setups.Store(known)
	return leader.New(leader.Dependencies{
		MissingUsers: known.missingUsers,
		Config:       &s.cfg, Version: s.version, Observer: s.observer, LedgerChanged: &s.agreed, Tests: s.tests,
		RecoveryEnds: &s.endings, Counters: s.counters, Webhooks: s.webhooks, Problems: s.troubles,
		NextHandover: &s.nextHandover, Log: s.log, Ports: leader.Ports{
			Adapters: p.Adapters, Passwords: p.Passwords, ReadSeed: p.ReadSeed, Manage: s.Manage,
			IsUntrusted: func(_ string, a topology.Addr) bool {
				return !s.cfg.Current().Lists(a)
			},
			NodeClient: s.nodeClient, Peer: s.peer,
			Commands: p.Commands, Consensus: p.Consensus, Clock: p.Clock,
			Stores: p.Stores, AskSite: p.AskSite, LacksDNS: p.LacksDNS,
		},
	}, number)
}

// nodeClient returns the client of another sidecar, or this sidecar itself.
func (s *Sidecar) nodeClient(name string) leader.NodeClient {
	if name == s.cfg.Node || s.ports.NodeClient == nil {
		return s
	}
	return s.ports.NodeClient(s.greeter.apiOf(name))
}

func (s *Sidecar) peer(name string) leader.Peer { return s.ports.Peer(s.greeter.apiOf(name)) }

// voters returns the nodes that are not agents. Before the ledger is loaded, they come from the
// file.
func (s *Sidecar) voters() []ledger.Node {
	if state := s.ports.Consensus.LastKnown(); state.Fleet != "" {
		return state.NodesWith(ledger.Voter, ledger.Joining, ledger.Absent)
	}
	return xslices.Map(s.cfg.Nodes, func(n config.Node) ledger.Node {
		return ledger.Node{Name: n.Name, Raft: n.Raft, API: n.API, Proxy: !n.Witness, Role: ledger.Voter}
	})
}

// updateMembers tells the listeners which certificates belong to voters.
func (s *Sidecar) updateMembers() {
	if s.ports.Fleet != nil {
		s.ports.Fleet.SetMembers(s.greeter.members())
	}
}

// notices returns what an operator must correct on this node.
func (s *Sidecar) notices() []string {
	list := slices.Concat(s.greeter.notices(), s.reloader.notices())
	if cfg := s.cfg.Current(); len(cfg.Nodes) == 1 && len(cfg.Join) == 0 && len(s.ports.Consensus.Peers()) > 1 {
		list = append(list, "this node could start a second fleet if its data_dir is ever emptied; add the other "+
			"voters to `join` in this node's configuration file and run `remora config reload`")
	}
	if s.ports.Fleet != nil {
		list = append(list, s.ports.Fleet.Notices()...)
	}
	return list
}

// sendReport sends a report to the leader, which may be this node.
func (s *Sidecar) sendReport(ctx context.Context, leader string, h peer.Report) (peer.ReportReply, error) {
	if leader == s.cfg.Node {
		return s.SubmitReport(ctx, h)
	}
	return s.peer(leader).SubmitReport(ctx, h)
}

// Run runs all loops until ctx ends, then closes the ports. ProxySQL continues to route writes
// after that, because stopping a sidecar must not stop the writes. The next leader waits until this
// node's lease has ended before it sets another primary writable.
func (s *Sidecar) Run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var loops sync.WaitGroup
	s.start(ctx, &loops, &s.ports, s.noteChange)
	loops.Go(func() { s.observer.Run(ctx) })
	loops.Go(func() { s.sender.Run(ctx) })
	loops.Go(func() { s.tests.Run(ctx) })
	loops.Go(func() { s.reloader.compareAlways(ctx, &s.agreed) })
	loops.Go(func() { fail(s.lead(ctx)) })
	if s.ports.Greet != nil {
		loops.Go(func() { s.greeter.run(ctx) })
	}
	if s.ports.Disk != nil {
		loops.Go(func() { s.observer.KeepReadings(ctx) })
		loops.Go(func() { s.leaderless.keep(ctx, s.lease, s.ports.Disk) })
		loops.Go(func() { s.watchCommits(ctx) })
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

// ErrLeftFleet reports that this node left the fleet because its disk hung while it was the leader.
// The disk answers again, so the process must be restarted.
var ErrLeftFleet = errors.New("this node stopped Raft because its disk was hung. The disk has recovered; restart " +
	"the sidecar")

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
			run, cancel := context.WithCancel(raftTerm.Ctx)
			stop := context.AfterFunc(ctx, cancel) // Raft stops after the loops, so its context ends later
			s.foundFleet(run)
			t := s.newTerm(raftTerm.Number)
			s.setTerm(t)
			s.log.Info("leadership acquired", "term", raftTerm.Number)
			var comparing sync.WaitGroup
			if s.ports.SetupClient != nil {
				comparing.Go(func() { s.compareProxies(run, s.setups.Load()) })
			}
			t.Run(run)
			stop()
			cancel()
			comparing.Wait()
			s.setups.Store(nil)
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
	return fmt.Errorf("cannot %s: %s is %w (leader: %s)", what, s.cfg.Node, api.ErrNotLeader,
		cmp.Or(leader, "unknown"))
}

// describeNode returns what this node reports about itself in a report.
func (s *Sidecar) describeNode() peer.Report {
	h, self := s.describe(), s.cfg.Self()
	h.ID, h.Raft, h.API, h.Version = s.ports.Consensus.ID(), self.Raft, self.API, s.version
	h.Files, h.Problems, h.LoginFailures = s.rendering.Files(), s.troubles(), s.tests.LoginFailures()
	h.Notices, h.Undefined = append(s.notices(), s.webhooks.Notices()...), len(s.reloader.last().undefined)
	h.WithoutLeader = topology.Duration(s.leaderless.duration(s.lease))
	if s.ports.Passwords != nil {
		_, h.PasswordDigest = s.ports.Passwords("")
	}
	return h
}

// noteChange counts and records what a change of the ledger means for this node.
func (s *Sidecar) noteChange(before, after *ledger.State, clusters []string) {
	s.counters.Note(before, after, clusters)
	if _, current := s.lease.LedgerIsCurrent(before.Index); current && s.lease.Left() > 0 {
		s.endings.Note(before, after, clusters)
	}
	s.updateMembers()
}
