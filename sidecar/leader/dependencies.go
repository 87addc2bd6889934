package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/sidecar/errant"
	"github.com/remora-ha/remora/sidecar/leader/cloning"
	"github.com/remora-ha/remora/sidecar/leader/discovery"
	"github.com/remora-ha/remora/sidecar/leader/heartbeat"
	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/api"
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
	// MissingUsers is that of [survey.Survey].
	MissingUsers func(cluster string) (all, expected map[string][]string)

	Config        *config.Config
	Version       string
	Ports         Ports
	Observer      *monitor.Monitor
	LedgerChanged *async.Signals // notifies about each cluster whose ledger entry changed
	Tests         *preflight.Tests
	RecoveryEnds  *history.RecoveryEnds
	Counters      *history.Counters
	Problems      func() []string  // problems that prevent this node from leading
	Webhooks      *events.Webhooks // nil: none
	// NextHandover is the earliest time at which this node may transfer the leadership on its own
	// again.
	NextHandover *time.Time
	Log          *slog.Logger
}

// Adapters read and change the servers of one cluster.
type Adapters struct {
	Servers     runner.Servers
	Tester      Tester                // nil: no tests
	Heartbeater heartbeat.Heartbeater // nil: nothing is measured
	Reverter    errant.Servers        // nil: binary logs cannot be read
	Locator     runner.Locator        // nil if all servers have GTIDs
	Examiner    Examiner              // nil: servers cannot be examined
	Provisioner Provisioner           // nil: no server can be added
	Tables      TableComparer         // nil: a clone of a member needs --allow-data-loss
	Upstream    UpstreamReader        // nil: no cluster follows an upstream
	Querier     discovery.Querier     // nil: the queries of policies do not run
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

	// Manage is `remora cluster manage` with all its checks; nil: only a person ends the observe mode.
	Manage func(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error)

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
	survey      *survey.Survey
	activity    *survey.Activity
	unreachable *unreachableServers
	comparing   async.Turn  // limits the comparisons of table names in a large fleet
	checking    async.Limit // the clusters that are checked for management at the same time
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
		Dependencies: deps, termState: t, cluster: cluster, turn: make(async.Turn, 1), background: &sync.WaitGroup{},
		adapters:    deps.Ports.Adapters(cluster),
		examination: overview.Unexamined, memory: &survey.Memory{Watch: model.ObservedWriter{Since: time.Now()}},
	}
	ctl.refresher = &survey.Refresher{Cluster: cluster, Config: deps.Config, Observer: deps.Observer, Evidence: t.Evidence,
		Survey: t.survey, Activity: t.activity, Wake: ctl.wake, Background: ctl.background, Memory: ctl.memory,
		HasRoute: ctl.hasRoute, Clock: deps.Ports.Clock, Suspected: survey.CountedFlag{Counter: &t.activity.Suspected},
		Active: survey.CountedFlag{Counter: &t.activity.Active}, Unsettled: survey.CountedFlag{Counter: &ctl.Evidence.Unsettled}}
	ctl.preparer = &recovery.Preparer{Cluster: cluster, Config: deps.Config, Log: deps.Log, Proposer: t.Proposer,
		Raft: deps.Ports.Consensus, NodeClient: func(name string) recovery.NodeClient { return deps.Ports.NodeClient(name) },
		Tester: ctl.adapters.Tester, Refresher: ctl.refresher, PrepareAgents: t.Receiver.PrepareAgents,
		HoldAgents: t.Receiver.HoldAgents, Background: ctl.background}
	ctl.discovery = &discovery.Discovery{Cluster: cluster, Config: deps.Config, Log: deps.Log, Observer: deps.Observer,
		Proposer: t.Proposer, Evidence: t.Evidence, Raft: deps.Ports.Consensus}
	ctl.heartbeats = heartbeat.New(heartbeat.Dependencies{Cluster: cluster, Log: deps.Log,
		Survey: t.survey, Wake: ctl.wake,
		Raft: deps.Ports.Consensus, Servers: ctl.adapters.Heartbeater})
	ctl.hooks = hookrun.New(hookrun.Dependencies{Cluster: cluster, Config: deps.Config, Log: deps.Log, Count: deps.Counters.HookRan,
		Proposer: t.Proposer, Evidence: t.Evidence, Background: ctl.background, Raft: deps.Ports.Consensus,
		Commands: deps.Ports.Commands, Recorder: t.Recorder})
	ctl.queries = discovery.NewQueries(cluster, deps.Log, t.Proposer, deps.Ports.Consensus, ctl.adapters.Querier)
	ctl.names, ctl.tables = newProxyNames(ctl), newTableNames(ctl)
	ctl.outages = &history.Outages{Cluster: cluster, Log: deps.Log, Proposer: t.Proposer, Raft: deps.Ports.Consensus}
	ctl.operations = &operations{Controller: ctl, deciding: make(async.Turn, 1), progress: map[string]model.Progress{}}
	ctl.site = newSite(ctl)
	cloner := &cloning.Cloner{Cluster: cluster, Config: deps.Config, Log: deps.Log, Proposer: t.Proposer,
		Raft: deps.Ports.Consensus, Commands: deps.Ports.Commands, Servers: ctl.adapters.Servers,
		Refresher: ctl.refresher, ForgetDropped: ctl.forgetData, Provisioner: ctl.adapters.Provisioner,
		NoteCopy: ctl.operations.noteCopy}
	ctl.errant = &errant.Steps{Cluster: cluster, Config: deps.Config, Log: deps.Log, Version: deps.Version,
		Proposer: t.Proposer, Ledger: deps.Ports.Consensus, Servers: ctl.adapters.Reverter}
	ctl.executor = &runner.Executor{Cluster: cluster, Config: deps.Config, Log: deps.Log, Observer: deps.Observer,
		Proposer: t.Proposer, Observes: ctl.observes, Raft: deps.Ports.Consensus, Servers: ctl.adapters.Servers,
		Locator: ctl.adapters.Locator,
		LeaderSteps: map[model.StepKind]runner.LeaderStep{model.SaveErrant: ctl.errant.Save, model.Revert: ctl.errant.Revert,
			model.Clone: cloner.Clone}}
	ctl.sessions = &runner.Sessions{Servers: ctl.adapters.Servers, Log: deps.Log, Began: time.Now(), Background: ctl.background,
		Read: ctl.executor.Read}
	ctl.executor.SetPassword = ctl.setPassword
	ctl.executor.LeaderSteps[model.Locate] = ctl.executor.Locate
	ctl.executor.LeaderSteps[model.ProveWait] = ctl.executor.ProveWait
	ctl.runner = &runner.Runner{Executor: ctl.executor, Turn: ctl.turn, Wake: func() { t.Evidence.Changed.Notify(cluster) },
		IsRecovering: func() bool { return deps.Ports.Consensus.State().Clusters[cluster].Intent != nil }}
	ctl.repairs = &repairs{cluster: cluster, log: deps.Log, recorder: t.Recorder, background: ctl.background,
		handoverReason: t.handoverReason, runner: ctl.runner, beginClone: ctl.operations.beginClone, overrides: overrides{}}
	ctl.recovery = &recovery.Recovery{Cluster: cluster, Config: deps.Config, Log: deps.Log, Proposer: t.Proposer,
		Evidence: t.Evidence, Background: ctl.background, Memory: ctl.memory,
		Runner: ctl.runner, Preparer: ctl.preparer}
	return ctl
}
