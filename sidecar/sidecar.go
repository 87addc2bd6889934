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
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/greeter"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/member"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/preflight"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/sidecar/reporting"
	"github.com/remora-ha/remora/sidecar/requests"
	"github.com/remora-ha/remora/sidecar/router"
	"github.com/remora-ha/remora/sidecar/status"
)

// Sidecar is the process of one node. Create it with New and run it with Run.
type Sidecar struct {
	*member.Member
	*status.Reporter
	*checkup.Checkup
	*requests.Handlers

	started time.Time
	sender  *reporting.Sender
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

	reloader   *reloader
	leaderless leaderless
}

var _ server.Node = (*Sidecar)(nil)

// New returns a Sidecar. Run closes the ports.
func New(cfg config.Config, ports external.Ports, log *slog.Logger, version string) *Sidecar {
	cfg.EnableReload()
	s := &Sidecar{Member: &member.Member{Settings: cfg, Ports: ports, Log: log, Version: version}, started: time.Now(),
		counters: history.NewCounters(time.Now())}
	s.leaderless.started = s.started
	s.build()
	return s
}

func (s *Sidecar) build() {
	if s.Ports.Clock == nil {
		s.Ports.Clock = lease.GoClock()
	}
	if s.Ports.Adapters == nil {
		s.Ports.Adapters = func(string) leader.Adapters { return leader.Adapters{} }
	}
	s.Router = router.New(&s.Settings, &s.Ports, s.Ports.Consensus,
		func(cluster string) []topology.Addr { return s.Observer.Servers(cluster) }, s.Log)
	s.ID = s.Ports.Consensus.ID()
	s.reloader = &reloader{cfg: &s.Settings, specs: s.Specs, log: s.Log}
	s.Greeter = &greeter.Greeter{Config: &s.Settings, Raft: s.Ports.Consensus, Greet: s.Ports.Greet, Leading: s.Leading, Log: s.Log,
		IsLed: func() bool { return s.Lease.Left() > s.Settings.Lease.TTL.D()/2 }, Changed: s.updateMembers, Retire: s.Close}
	s.Observer = monitor.New(&s.Settings, s.Router, s.Ports.Prober, s.Ports.Disk, &s.Agreed, s.Log)
	s.Local.RoundTrip = func(a topology.Addr) time.Duration {
		return (&topology.Server{Views: s.Observer.Views([]topology.Addr{a})}).RoundTrip().D()
	}
	s.tests = preflight.New(preflight.Dependencies{
		Tester:   func(cluster string) preflight.Tester { return s.Ports.Adapters(cluster).Tester },
		Examiner: s.Ports.ProxyExaminer, Observer: s.Observer,
		Ledger: s.Ports.Consensus, IsLeader: func() bool { return s.Leading() != nil },
		Changed: func(cluster string) {
			if t := s.Leading(); t != nil {
				t.Evidence.Changed.Notify(cluster)
			}
		},
	})
	s.Reporter = &status.Reporter{Member: s.Member, Notices: s.notices}
	s.Checkup = checkup.New(s.Member, s.tests, s.nodeClient)
	s.Handlers = &requests.Handlers{Member: s.Member, Checkup: s.Checkup, Webhooks: &events.Webhooks{},
		ReloadFile: s.reloader.reload}
	s.rendering = &publish.Renderers{Config: &s.Settings, Ledger: s.Ports.Consensus, Lease: s.Lease, LedgerChanged: &s.Agreed,
		Specs: s.StoredSpecs, List: s.Ports.Renderers, Log: s.Log}
	s.sender = &reporting.Sender{
		Config: &s.Settings, Started: s.started, Lease: s.Lease, Monitor: s.Observer, Proxies: &s.Local.States.Changed,
		Leader: s.Ports.Consensus.Leader, Describe: s.describeNode, Send: s.sendReport, Log: s.Log,
		Alive: func() { noteAlive(&s.alive) }, IsPausing: s.Local.States.IsPausing,
	}
}

// newTerm creates the components that work while this node is the leader.
func (s *Sidecar) newTerm(number uint64) *leader.Term {
	p := &s.Ports
	return leader.New(leader.Dependencies{
		MissingUsers: s.BeginTerm(),
		Config:       &s.Settings, Version: s.Version, Observer: s.Observer, LedgerChanged: &s.Agreed, Tests: s.tests,
		RecoveryEnds: &s.endings, Counters: s.counters, Webhooks: s.Webhooks, Problems: s.Troubles,
		NextHandover: &s.nextHandover, Log: s.Log, Ports: leader.Ports{
			Adapters: p.Adapters, Passwords: p.Passwords, ReadSeed: p.ReadSeed, Manage: s.Manage,
			IsUntrusted: func(_ string, a topology.Addr) bool {
				return !s.Settings.Current().Lists(a)
			},
			NodeClient: s.nodeClient, Peer: s.peer,
			Commands: p.Commands, Consensus: p.Consensus, Clock: p.Clock,
			Stores: p.Stores, AskSite: p.AskSite, LacksDNS: p.LacksDNS,
		},
	}, number)
}

// nodeClient returns the client of another sidecar, or this sidecar itself.
func (s *Sidecar) nodeClient(name string) leader.NodeClient {
	if name == s.Settings.Node || s.Ports.NodeClient == nil {
		return s
	}
	return s.Ports.NodeClient(s.Greeter.APIOf(name))
}

func (s *Sidecar) peer(name string) leader.Peer { return s.Ports.Peer(s.Greeter.APIOf(name)) }

// updateMembers tells the listeners which certificates belong to voters.
func (s *Sidecar) updateMembers() {
	if s.Ports.Fleet != nil {
		s.Ports.Fleet.SetMembers(s.Greeter.Members())
	}
}

// notices returns what an operator must correct on this node.
func (s *Sidecar) notices() []string {
	list := slices.Concat(s.Greeter.Notices(), s.reloader.notices())
	if cfg := s.Settings.Current(); len(cfg.Nodes) == 1 && len(cfg.Join) == 0 && len(s.Ports.Consensus.Peers()) > 1 {
		list = append(list, "this node could start a second fleet if its data_dir is ever emptied; add the other "+
			"voters to `join` in this node's configuration file and run `remora config reload`")
	}
	if s.Ports.Fleet != nil {
		list = append(list, s.Ports.Fleet.Notices()...)
	}
	return list
}

// sendReport sends a report to the leader, which may be this node.
func (s *Sidecar) sendReport(ctx context.Context, leader string, h peer.Report) (peer.ReportReply, error) {
	if leader == s.Settings.Node {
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
	s.Start(ctx, &loops, &s.Ports, s.noteChange)
	loops.Go(func() { s.Observer.Run(ctx) })
	loops.Go(func() { s.sender.Run(ctx) })
	loops.Go(func() { s.tests.Run(ctx) })
	loops.Go(func() { s.reloader.compareAlways(ctx, &s.Agreed) })
	loops.Go(func() { fail(s.lead(ctx)) })
	if s.Ports.Greet != nil {
		loops.Go(func() { s.Greeter.Run(ctx) })
	}
	if s.Ports.Disk != nil {
		loops.Go(func() { s.Observer.KeepReadings(ctx) })
		loops.Go(func() { s.leaderless.keep(ctx, s.Lease, s.Ports.Disk) })
		loops.Go(func() { s.WatchCommits(ctx) })
	}
	loops.Go(func() { s.rendering.Run(ctx) })
	loops.Wait()
	ended := context.Cause(ctx)
	if !errors.Is(ended, ErrLeftFleet) {
		ended = nil
	}

	bounded, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := s.Ports.Consensus.Close(bounded)
	if s.Ports.Proxy != nil {
		s.Ports.Proxy.Close()
	}
	for _, agent := range s.Ports.AllAgents() {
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
		case raftTerm, ok := <-s.Ports.Consensus.Terms():
			if !ok {
				return s.awaitDisk(ctx)
			}
			run, cancel := context.WithCancel(raftTerm.Ctx)
			stop := context.AfterFunc(ctx, cancel) // Raft stops after the loops, so its context ends later
			s.FoundFleet(run)
			t := s.newTerm(raftTerm.Number)
			s.SetTerm(t)
			s.Log.Info("leadership acquired", "term", raftTerm.Number)
			var comparing sync.WaitGroup
			if s.Ports.SetupClient != nil {
				comparing.Go(func() { s.CompareProxies(run) })
			}
			t.Run(run)
			stop()
			cancel()
			comparing.Wait()
			s.EndTerm()
			s.SetTerm(nil)
			s.Log.Info("leadership lost", "term", raftTerm.Number)
		}
	}
}

// awaitDisk waits until the disk answers. Meanwhile this node has no Raft and no lease from a
// leader.
func (s *Sidecar) awaitDisk(ctx context.Context) error {
	for ctx.Err() == nil && len(s.Troubles()) > 0 {
		async.Sleep(ctx, disk.TestInterval)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return ErrLeftFleet
}

// describeNode returns what this node reports about itself in a report.
func (s *Sidecar) describeNode() peer.Report {
	h, self := s.Describe(), s.Settings.Self()
	h.ID, h.Raft, h.API, h.Version = s.Ports.Consensus.ID(), self.Raft, self.API, s.Version
	h.Files, h.Problems, h.LoginFailures = s.rendering.Files(), s.Troubles(), s.tests.LoginFailures()
	h.Notices, h.Undefined = append(s.notices(), s.Webhooks.Notices()...), len(s.reloader.last().undefined)
	h.WithoutLeader = topology.Duration(s.leaderless.duration(s.Lease))
	if s.Ports.Passwords != nil {
		_, h.PasswordDigest = s.Ports.Passwords("")
	}
	return h
}

// noteChange counts and records what a change of the ledger means for this node.
func (s *Sidecar) noteChange(before, after *ledger.State, clusters []string) {
	s.counters.Note(before, after, clusters)
	if _, current := s.Lease.LedgerIsCurrent(before.Index); current && s.Lease.Left() > 0 {
		s.endings.Note(before, after, clusters)
	}
	s.updateMembers()
}
