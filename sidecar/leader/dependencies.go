package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/heartbeat"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/overview"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Dependencies is what a leader needs in every term.
type Dependencies struct {
	Config        *config.Config
	Version       string
	Ports         Ports
	Observer      *monitor.Monitor
	LedgerChanged *async.Signals // notifies about each cluster whose ledger entry changed
	Tests         *Accounts
	RecoveryEnds  *RecoveryEnds
	Counters      *Counters
	Problems      func() []string  // problems that prevent this node from leading
	Webhooks      *events.Webhooks // nil: none
	// NextHandover is the earliest time at which this node may transfer the leadership on its own
	// again.
	NextHandover *time.Time
	Log          *slog.Logger
}

// Ports connect a leader with servers, proxies and other sidecars. The keys of maps are clusters.
type Ports struct {
	Servers      map[string]Servers
	Testers      map[string]Tester      // nil: no tests
	Heartbeaters map[string]Heartbeater // nil: nothing is measured
	Rescuers     map[string]Rescuer     // nil: binary logs cannot be read
	Locators     map[string]Locator     // nil if all servers have GTIDs
	Examiners    map[string]Examiner    // nil: servers cannot be examined

	NodeClient func(name string) NodeClient // accepts every node, including this one
	Peer       func(name string) Peer
	Commands   Commands
	Consensus  Consensus
	Clock      lease.Clock
	Stores     []publish.Store
}

// termState is what the controllers of a term share.
type termState struct {
	Proposer    consensus.Proposer
	Evidence    *heartbeat.Evidence
	Overview    *overview.Overview
	Recorder    *events.Recorder
	survey      *survey
	activity    *activity
	unreachable *unreachableInstances
	// handover explains the leadership transfer in progress; nil if there is none.
	handover *atomic.Pointer[string]
	ended    chan struct{} // closed when the term is over
}

// turn is a semaphore. With one slot it prevents two recoveries of a cluster at the same time: the
// controller's cycle and each request of an operator take it. It is a channel and not a mutex
// because waiting for a channel can be cancelled and works in the virtual time of tests.
type turn chan struct{}

// take waits for the lock. It returns false if ctx ended first.
func (t turn) take(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (t turn) end() { <-t }

// wake starts a cycle now.
func (ctl *Controller) wake() { ctl.job.Ask() }

// observes says that another tool controls the cluster, so that Remora must change nothing.
func (ctl *Controller) observes() bool {
	return ctl.Ports.Consensus.State().Observes(ctl.cluster, ctl.Config.Observes(ctl.cluster))
}

// handoverReason explains the leadership transfer in progress; empty if there is none.
func (t *termState) handoverReason() string {
	if why := t.handover.Load(); why != nil {
		return *why
	}
	return ""
}

// untilTermEnds returns a context that ends with the term and not with ctx. So a client's request
// continues after the client has disconnected.
func (t *termState) untilTermEnds(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		select {
		case <-t.ended:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// hasRoute says whether the ledger contains a route of the cluster.
func (ctl *Controller) hasRoute() bool {
	return ctl.Ports.Consensus.State().Clusters[ctl.cluster].Route.Epoch != 0
}

// newController gives each component what it needs.
func newController(deps Dependencies, t termState, cluster string) *Controller {
	deps.Log = deps.Log.With("cluster", cluster)
	ctl := &Controller{
		Dependencies: deps, termState: t, cluster: cluster, turn: make(turn, 1), background: &sync.WaitGroup{},
		verdict: overview.Unexamined, memory: &memory{watch: failover.ObservedWriter{Since: time.Now()}},
	}
	ctl.refresher = &refresher{cluster: cluster, cfg: deps.Config, observer: deps.Observer, evidence: t.Evidence,
		survey: t.survey, activity: t.activity, wake: ctl.wake, background: ctl.background, memory: ctl.memory,
		hasRoute: ctl.hasRoute, clock: deps.Ports.Clock, suspected: countedFlag{counter: &t.activity.suspected},
		active: countedFlag{counter: &t.activity.active}}
	ctl.preparer = &preparer{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer,
		raft: deps.Ports.Consensus, nodeClient: deps.Ports.NodeClient, tester: deps.Ports.Testers[cluster],
		refresher: ctl.refresher}
	ctl.discovery = &discovery{cluster: cluster, cfg: deps.Config, log: deps.Log, observer: deps.Observer,
		proposer: t.Proposer, evidence: t.Evidence, activity: t.activity, raft: deps.Ports.Consensus}
	ctl.heartbeats = &heartbeats{cluster: cluster, cfg: deps.Config, log: deps.Log, survey: t.survey, wake: ctl.wake,
		raft: deps.Ports.Consensus, servers: deps.Ports.Heartbeaters[cluster]}
	ctl.hooks = &hookRunner{cluster: cluster, cfg: deps.Config, log: deps.Log, counters: deps.Counters,
		proposer: t.Proposer, evidence: t.Evidence, background: ctl.background, raft: deps.Ports.Consensus,
		commands: deps.Ports.Commands, detected: map[topology.Addr]time.Time{}, detections: map[topology.Addr]detection{}}
	ctl.names = &proxyNames{cluster: cluster, cfg: deps.Config, observer: deps.Observer, background: ctl.background,
		wake: ctl.wake}
	ctl.outages = &outages{cluster: cluster, log: deps.Log, proposer: t.Proposer, raft: deps.Ports.Consensus}
	cloner := &dataCloner{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer,
		raft: deps.Ports.Consensus, commands: deps.Ports.Commands, servers: deps.Ports.Servers[cluster],
		refresher: ctl.refresher}
	extra := &extraTransactions{cluster: cluster, cfg: deps.Config, log: deps.Log, version: deps.Version,
		proposer: t.Proposer, raft: deps.Ports.Consensus, rescuer: deps.Ports.Rescuers[cluster]}
	ctl.executor = &executor{cluster: cluster, cfg: deps.Config, log: deps.Log, observer: deps.Observer,
		proposer: t.Proposer, observes: ctl.observes, raft: deps.Ports.Consensus, servers: deps.Ports.Servers[cluster],
		locator: deps.Ports.Locators[cluster], endedAt: map[start]time.Time{},
		leaderActs: map[failover.Act]leaderAct{failover.SaveErrant: extra.rescue, failover.Discard: extra.discard,
			failover.Clone: cloner.clone}}
	ctl.executor.leaderActs[failover.Locate] = ctl.executor.locate
	ctl.repairs = &repairs{cluster: cluster, log: deps.Log, evidence: t.Evidence, recorder: t.Recorder, turn: ctl.turn,
		background: ctl.background, memory: ctl.memory, handoverReason: t.handoverReason, raft: deps.Ports.Consensus,
		executor: ctl.executor}
	ctl.recovery = &recovery{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer, evidence: t.Evidence,
		background: ctl.background, memory: ctl.memory, executor: ctl.executor, repairs: ctl.repairs, preparer: ctl.preparer,
		inFlight: map[topology.Addr]optional{}}
	ctl.rejoiner = &rejoiner{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer, evidence: t.Evidence,
		recorder: t.Recorder, turn: ctl.turn, background: ctl.background, memory: ctl.memory, untilTermEnds: t.untilTermEnds,
		raft: deps.Ports.Consensus, examiner: deps.Ports.Examiners[cluster], rescuer: deps.Ports.Rescuers[cluster],
		executor: ctl.executor, repairs: ctl.repairs, cloner: cloner, readAll: ctl.readAll,
		forgetDropped: deps.Tests.forgetDropped}
	return ctl
}
