package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/sidecar/preflight"
	"github.com/remora-ha/remora/sidecar/rescue"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/overview"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Dependencies is what a leader needs in every term.
type Dependencies struct {
	Config        *config.Config
	Version       string
	Ports         Ports
	Observer      *monitor.Monitor
	LedgerChanged *async.Signals // notifies about each cluster whose ledger entry changed
	Tests         *preflight.Tests
	RecoveryEnds  *RecoveryEnds
	Counters      *Counters
	Problems      func() []string  // problems that prevent this node from leading
	Webhooks      *events.Webhooks // nil: none
	// NextHandover is the earliest time at which this node may transfer the leadership on its own
	// again.
	NextHandover *time.Time
	Log          *slog.Logger
}

// Adapters read and change the servers of one cluster.
type Adapters struct {
	Servers     Servers
	Tester      Tester         // nil: no tests
	Heartbeater Heartbeater    // nil: nothing is measured
	Rescuer     rescue.Servers // nil: binary logs cannot be read
	Locator     Locator        // nil if all servers have GTIDs
	Examiner    Examiner       // nil: servers cannot be examined
	Provisioner Provisioner    // nil: no server can be added
	Upstream    UpstreamReader // nil: no cluster follows an upstream
	Querier     Querier        // nil: the queries of policies do not run
}

// Ports connect a leader with servers, proxies and other sidecars.
type Ports struct {
	// Adapters returns the same adapters for a cluster each time.
	Adapters func(cluster string) Adapters
	// Passwords returns digests of a cluster's replication account and of all of them; nil: they never
	// change.
	Passwords func(cluster string) (own, all string)
	// IsUntrusted reports whether a server must not receive passwords; nil: all may.
	IsUntrusted func(cluster string, a topology.Addr) bool
	// LacksDNS reports whether lookups of a server's name fail or are slow; nil: they never do.
	LacksDNS func(topology.Addr) bool
	// ReadSeed reads a server with the account of a cluster that does not exist yet; nil: it is not
	// read.
	ReadSeed func(ctx context.Context, spec policy.Cluster, a topology.Addr) topology.View

	// AskSite returns the report of the fleet of another site; nil: none.
	AskSite func(ctx context.Context, site, cluster string, hasNews bool) (model.SiteReport, error)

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
	Evidence    *reporting.Evidence
	Receiver    *reporting.Receiver
	Overview    *overview.Overview
	Recorder    *events.Recorder
	survey      *survey
	activity    *activity
	unreachable *unreachableServers
	// handover explains the leadership transfer in progress; nil if there is none.
	handover *atomic.Pointer[string]
	ended    chan struct{} // closed when the term is over
}

func (t *termState) hasEnded() bool {
	select {
	case <-t.ended:
		return true
	default:
		return false
	}
}

// untilEnd returns a context that also ends with the term.
func (t *termState) untilEnd(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-t.ended:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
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

// observes reports whether another tool controls the cluster, so that Remora must change nothing.
func (ctl *Controller) observes() bool {
	return ctl.Ports.Consensus.State().Observes(ctl.cluster)
}

// handoverReason explains the leadership transfer in progress; nil if there is none.
func (t *termState) handoverReason() *reason.Reason {
	if why := t.handover.Load(); why != nil {
		return reason.New(*why)
	}
	return nil
}

// detachUntilTermEnds returns a context that ends with the term and not with ctx. So a client's
// request continues after the client has disconnected.
func (t *termState) detachUntilTermEnds(ctx context.Context) (context.Context, context.CancelFunc) {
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

// hasRoute reports whether the ledger contains a route of the cluster.
func (ctl *Controller) hasRoute() bool {
	return ctl.Ports.Consensus.State().Clusters[ctl.cluster].Route.Epoch != 0
}

// newController gives each component what it needs.
func newController(deps Dependencies, t termState, cluster string) *Controller {
	deps.Log = deps.Log.With("cluster", cluster)
	ctl := &Controller{
		Dependencies: deps, termState: t, cluster: cluster, turn: make(turn, 1), background: &sync.WaitGroup{},
		adapters:    deps.Ports.Adapters(cluster),
		examination: overview.Unexamined, memory: &memory{watch: model.ObservedWriter{Since: time.Now()}},
	}
	ctl.refresher = &refresher{cluster: cluster, cfg: deps.Config, observer: deps.Observer, evidence: t.Evidence,
		survey: t.survey, activity: t.activity, wake: ctl.wake, background: ctl.background, memory: ctl.memory,
		hasRoute: ctl.hasRoute, clock: deps.Ports.Clock, suspected: countedFlag{counter: &t.activity.suspected},
		active: countedFlag{counter: &t.activity.active}, unsettled: countedFlag{counter: &ctl.Evidence.Unsettled}}
	ctl.preparer = &preparer{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer,
		raft: deps.Ports.Consensus, nodeClient: deps.Ports.NodeClient, tester: ctl.adapters.Tester,
		refresher: ctl.refresher, prepareAgents: t.Receiver.PrepareAgents}
	ctl.discovery = &discovery{cluster: cluster, cfg: deps.Config, log: deps.Log, observer: deps.Observer,
		proposer: t.Proposer, evidence: t.Evidence, raft: deps.Ports.Consensus}
	ctl.heartbeats = &heartbeats{cluster: cluster, cfg: deps.Config, log: deps.Log, survey: t.survey, wake: ctl.wake,
		raft: deps.Ports.Consensus, servers: ctl.adapters.Heartbeater, asked: make(chan struct{}, 1)}
	ctl.hooks = &hookRunner{cluster: cluster, cfg: deps.Config, log: deps.Log, counters: deps.Counters,
		proposer: t.Proposer, evidence: t.Evidence, background: ctl.background, raft: deps.Ports.Consensus,
		commands: deps.Ports.Commands, detected: map[topology.Addr]time.Time{}, detections: map[topology.Addr]detection{},
		recorder: t.Recorder, intermediates: map[topology.Addr]*intermediateRecovery{}}
	ctl.queries, ctl.names = newPropertyQueries(ctl), newProxyNames(ctl)
	ctl.outages = &outages{cluster: cluster, log: deps.Log, proposer: t.Proposer, raft: deps.Ports.Consensus}
	ctl.operations = &operations{Controller: ctl, deciding: make(turn, 1), progress: map[string]model.Progress{}}
	ctl.site = newSite(ctl)
	cloner := &dataCloner{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer,
		raft: deps.Ports.Consensus, commands: deps.Ports.Commands, servers: ctl.adapters.Servers,
		refresher: ctl.refresher, forgetDropped: deps.Tests.ForgetDropped, provisioner: ctl.adapters.Provisioner,
		noteCopy: ctl.operations.noteCopy}
	extra := &rescue.Steps{Cluster: cluster, Config: deps.Config, Log: deps.Log, Version: deps.Version,
		Proposer: t.Proposer, Ledger: deps.Ports.Consensus, Servers: ctl.adapters.Rescuer}
	ctl.executor = &executor{cluster: cluster, cfg: deps.Config, log: deps.Log, observer: deps.Observer,
		proposer: t.Proposer, observes: ctl.observes, raft: deps.Ports.Consensus, servers: ctl.adapters.Servers,
		locator: ctl.adapters.Locator, endedAt: map[start]time.Time{}, resetAt: map[topology.Addr]time.Time{},
		leaderSteps: map[model.StepKind]leaderStep{model.SaveErrant: extra.Save, model.Discard: extra.Revert,
			model.Clone: cloner.clone}}
	ctl.sessions = &sessions{servers: ctl.adapters.Servers, log: deps.Log, began: time.Now(), background: ctl.background,
		read: ctl.executor.read, locks: map[topology.Addr]lockAttempt{}}
	ctl.executor.setPassword = ctl.setPassword
	ctl.executor.leaderSteps[model.Locate] = ctl.executor.locate
	ctl.runner = &runner{executor: ctl.executor, turn: ctl.turn, wake: func() { t.Evidence.Changed.Notify(cluster) },
		isRecovering: func() bool { return deps.Ports.Consensus.State().Clusters[cluster].Intent != nil }}
	ctl.repairs = &repairs{cluster: cluster, log: deps.Log, recorder: t.Recorder, background: ctl.background,
		handoverReason: t.handoverReason, runner: ctl.runner, beginClone: ctl.operations.beginClone}
	ctl.recovery = &recovery{cluster: cluster, cfg: deps.Config, log: deps.Log, proposer: t.Proposer, evidence: t.Evidence,
		background: ctl.background, memory: ctl.memory, runner: ctl.runner, preparer: ctl.preparer, raft: deps.Ports.Consensus}
	return ctl
}
