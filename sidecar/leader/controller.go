package leader

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/errant"
	"github.com/remora-ha/remora/sidecar/leader/discovery"
	"github.com/remora-ha/remora/sidecar/leader/heartbeat"
	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

const (
	// restFactor limits the share of the time that the reports about one cluster can cost: after an
	// examination, they wait this many times as long as it took. It applies in a large fleet, and
	// with more than manyProxies. Elsewhere it would only delay each stage of a recovery.
	restFactor, manyProxies = 4, 16
	// longestProxyWait limits how long a slow proxy can postpone the next cycle of a recovery.
	longestProxyWait = 400 * time.Millisecond
	// settleReaders is how long the read replicas must differ from the route before the leader
	// changes the route. So a replica that is being repointed does not cause a change.
	settleReaders = 2 * time.Second
)

// Controller makes the decisions for one cluster while this node is the leader, and its components
// execute them.
type Controller struct {
	Dependencies
	termState
	cluster string
	// turn prevents two recoveries at once. The cycle and each request of an operator take it.
	turn           async.Turn
	background     *sync.WaitGroup // goroutines that run in parallel to the cycle
	memory         *survey.Memory
	catchUp        catchUp
	job            async.Job
	adapters       Adapters
	lastPreflight  preflightInputs
	calmedFindings int // see withoutPages
	// passwordTestedAt is when a new replication password was last tested.
	passwordTestedAt time.Time
	// replicatesSince is since when replicas with a manual state have been seen replicating.
	replicatesSince map[topology.Addr]time.Time
	// unstoredShutdown replaces that of the ledger until `remora fleet upgrade`.
	unstoredShutdown atomic.Pointer[model.Shutdown]
	// testedAt is when the tests for the present request of a switchover have ended.
	testedAt atomic.Pointer[time.Time]
	// failedChecks are the reasons against the last attempt of manageWhenReady.
	failedChecks atomic.Pointer[[]model.Refusal]

	mu            sync.Mutex
	examination   model.Examination // of the last cycle, for the status
	examinationAt time.Time
	Examined      async.Signal // notifies after each cycle

	sentence       string         // describes the last decision
	loggedSentence string         // the last logged sentence, without durations
	pending        topology.Route // the wanted route, if it is not committed yet
	readersAt      time.Time      // since when; zero if the route is correct
	hasRecorded    bool           // the last cycle recorded an override
	lastOverridden string         // the node whose override was recorded last
	// restUntil is the earliest time at which a report may start the next cycle.
	restUntil    time.Time
	awaitedEpoch uint64 // see awaitsProxies; 0: each report starts a cycle
	// testedRecovery is the ID of the last failover whose new primary was tested.
	testedRecovery string
	answeredEpoch  uint64 // the last awaitedEpoch for which no proxy was behind

	refresher  *survey.Refresher
	executor   *runner.Executor
	sessions   *runner.Sessions
	repairs    *repairs
	runner     *runner.Runner
	recovery   *recovery.Recovery
	hooks      *hookrun.Runner
	outages    *history.Outages
	discovery  *discovery.Discovery
	preparer   *recovery.Preparer
	heartbeats *heartbeat.Heartbeats
	names      *proxyNames
	tables     *tableNames
	operations *operations
	errant     *errant.Steps
	site       *site
	queries    *discovery.Queries
}

// start runs a cycle after each change that concerns the cluster, and at regular intervals. The
// caller must call end when ctx has ended, and then wait for running.
func (ctl *Controller) start(ctx context.Context, running *sync.WaitGroup) (end func()) {
	ctl.job.Do = func(why async.Reason) { ctl.work(ctx, why) }
	ctl.job.Start(running)
	stops := []func(){
		ctl.Observer.Changed.Listen(ctl.cluster, ctl.job.Ask), ctl.Evidence.Changed.Listen(ctl.cluster, ctl.job.Ask),
		ctl.LedgerChanged.Listen(ctl.cluster, ctl.job.Ask),
	}
	ctl.wake()
	if ctl.Ports.Manage != nil {
		running.Go(func() { ctl.manageWhenReady(ctx) })
	}
	if ctl.heartbeats.Servers != nil {
		running.Go(func() { ctl.heartbeats.Run(ctx) })
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
		ctl.job.End(func() {
			ctl.refresher.Unsettled.Set(false)
			ctl.background.Wait()
			ctl.queries.Samples.Wait()
			ctl.names.samples.Wait()
			ctl.tables.samples.Wait()
			ctl.sessions.Release()
		})
	}
}

// work repeats the cycle until there is nothing more to do, and schedules the next one.
func (ctl *Controller) work(ctx context.Context, why async.Reason) {
	if !why.Asked && ctl.refresher.IsUnchanged(time.Now()) {
		ctl.job.RunAfter(ctl.refresher.NextCycle())
		return
	}
	if !why.Due && ctl.awaitsProxies() {
		return // the next cycle is still scheduled
	}
	if !why.Due && ctl.awaitedEpoch > ctl.answeredEpoch { // clients are waiting for this cycle
		ctl.answeredEpoch = ctl.awaitedEpoch
	} else if rest := time.Until(ctl.restUntil); rest > time.Millisecond {
		async.Sleep(ctx, rest)
	}
	defer ctl.refresher.AcquireAdoptionSlot(ctx)()
	for isUrgent := why.Asked; ctx.Err() == nil && ctl.cycle(ctx, isUrgent); {
		isUrgent = true
	}
	next := ctl.refresher.NextCycle()
	if ctl.awaitedEpoch > 0 && (next > longestProxyWait || ctl.awaitsProxies()) {
		next = longestProxyWait
	}
	ctl.job.RunAfter(next)
}

// awaitsProxies reports whether the last cycle only waited for proxies, and one of them is still
// behind. Otherwise the report of each proxy would cost an examination.
func (ctl *Controller) awaitsProxies() bool {
	if ctl.awaitedEpoch == 0 {
		return false
	}
	state := ctl.Ports.Consensus.State()
	return state.Clusters[ctl.cluster].Desired().Epoch == ctl.awaitedEpoch &&
		ctl.Evidence.IsApplying(ctl.cluster, ctl.awaitedEpoch, state, ctl.Ports.Clock().Boot)
}

// cycle collects the data, decides what to do, and does it. It returns whether the next cycle must
// follow at once.
func (ctl *Controller) cycle(ctx context.Context, isUrgent bool) bool {
	if !ctl.turn.Take(ctx) {
		return false
	}
	defer ctl.turn.End()
	ctl.awaitedEpoch = 0
	c, v, ok := ctl.examine(ctx, isUrgent)
	if !ok {
		return false
	}
	if ctl.recordShutdown(ctx, c) {
		return true
	}
	found, recorded := ctl.discovery.Discover(ctx, c)
	if (found && recorded) || ctl.recordOverride(ctx, c) {
		return true
	}
	transfer := ctl.handoverReason()
	if transfer != nil {
		v.Decision.Message += "; " + transfer.String()
	}
	ctl.recordExamination(v, c)
	ctl.outages.Note(ctx, c, &v)
	ctl.hooks.Detect(ctx, c, v.Findings)
	ctl.hooks.AttachHookResults(ctx)
	ctl.hooks.StartDue(ctx, c)
	ctl.operations.startDue(ctx)
	ctl.site.startIfNeeded(ctx, c)
	ctl.refresher.CheckSuspects(ctx, c.Input, &v, !ctl.readersAt.IsZero())
	if standby.MayHaveMissedTakeover(c) {
		return false
	}
	state := ctl.stateOf(ctx, c, &v, found, transfer != nil)
	return state == stateLockingServers || ctl.act(ctx, state, c, &v)
}

// cycleState names what a cluster needs from its controller.
type cycleState int

const (
	stateOutdated       cycleState = iota // a change is due, but the readings are too old for it
	stateLockingServers                   // a change is due, but the readings are older than the takeover of a server
	stateRecovering                       // a recovery is open
	stateDiscovering                      // there is no route, and found servers must be recorded first
	stateUnadopted                        // there is no route
	stateUninformed                       // another server is writable, and a sidecar may still report why
	stateHandingOver                      // a recovery is due, and the next leader starts it
	stateFailed                           // a recovery is due
	statePrimarySuspect                   // some sidecars cannot reach the primary
	stateRunning                          // at most repairs and changes of the read replicas are due
)

// stateOf determines the state of the cluster. If readings are too old, it requests new ones.
// Before a change, it waits for the locks that keep former leaders off the servers.
func (ctl *Controller) stateOf(ctx context.Context, c *assess.Cluster, v *model.Examination, hasNewServers,
	isHandingOver bool) cycleState {
	switch {
	case survey.WillChange(c.Input, v) && !ctl.refresher.CheckOrRequestReadings(ctx, c.Input):
		return stateOutdated
	case !ctl.lockServers(ctx, c, v):
		return stateLockingServers
	case c.Intent != nil:
		return stateRecovering
	case c.Snapshot.Route.Epoch == 0 && hasNewServers:
		return stateDiscovering
	case c.Snapshot.Route.Epoch == 0:
		return stateUnadopted
	case !c.Observed && !ctl.Evidence.AllReported(ctl.Ports.Consensus.State().Voters(), time.Now()) &&
		decision.NewPrimary(c) != "":
		return stateUninformed
	case v.Decision.Intent != nil && isHandingOver:
		return stateHandingOver
	case v.Decision.Intent != nil:
		return stateFailed
	case ctl.refresher.IsPrimarySuspect(c.Input):
		return statePrimarySuspect
	}
	return stateRunning
}

// act does what a state requires. It returns whether the next cycle must follow at once.
func (ctl *Controller) act(ctx context.Context, state cycleState, c *assess.Cluster, v *model.Examination) bool {
	// With a route and no open recovery, the ledger gets the facts first that decisions depend on.
	if state > stateUnadopted && (ctl.recordFacts(ctx, c) || ctl.follow(ctx, c)) {
		return true
	}
	switch state {
	case stateOutdated:
		ctl.refresher.ExpectAnswer()
		return ctl.refresher.ReadAgain(ctx, c.Input) // otherwise the answers start the next cycle
	case stateRecovering:
		ctl.updateRecords(ctx, c) // only doubts change now
		if c.IsNewRouteCommitted() {
			ctl.heartbeats.Follow(c.PrimaryAddr)
		}
		if ctl.isCostly(c.Input) && onlyAwaitsProxies(c, v.Plan) {
			ctl.awaitedEpoch = max(c.Intent.Epoch, c.Snapshot.Route.Epoch)
		}
		return ctl.recovery.Advance(ctx, ctl.testNewPrimary(ctx, c, v.Plan), v.Plan)
	case stateDiscovering, stateUninformed:
		ctl.refresher.ExpectAnswer()
	case stateUnadopted:
		return ctl.adopt(ctx, c)
	case stateHandingOver, stateLockingServers:
	case stateFailed:
		_, err := ctl.launch(ctx, c, v.Decision)
		return err == nil
	case statePrimarySuspect:
		ctl.refresher.AskAll(ctx, c.Input)
		ctl.repairs.startAll(ctx, c, repair.WhilePrimaryIsSuspect(c, v.Repairs))
		if ctl.replaceDeadReader(ctx, c) {
			return true
		}
		return hasAnsweredSinceFailures(c.Snapshot.Server(c.Snapshot.Route.Writer)) && ctl.maintain(ctx, c, v)
	case stateRunning:
		return ctl.maintain(ctx, c, v)
	}
	return false
}

// hasAnsweredSinceFailures reports whether a sidecar has read a server after the failed probes of
// all others. The fault is then on their way to it, and can last for hours without a failover.
func hasAnsweredSinceFailures(server *topology.Server) bool {
	var answered, failed time.Time
	for _, v := range server.Views {
		if v.StateAt.After(answered) {
			answered = v.StateAt
		}
		if v.Failures > 0 && v.At.After(failed) {
			failed = v.At
		}
	}
	return server.Reach == topology.Up && answered.After(failed)
}

// maintain starts repairs and updates the read replicas of a cluster whose primary is running. It
// returns whether the next cycle must follow at once.
func (ctl *Controller) maintain(ctx context.Context, c *assess.Cluster, v *model.Examination) bool {
	ctl.discovery.Identify(ctx, c.Input)
	ctl.discovery.ForgetConsumers(ctx, c)
	ctl.recordPassword(ctx, c.Input)
	ctl.queries.Refresh(ctx, c.Input)
	ctl.tables.compareSoon(ctx, c)
	ctl.keepSessions(ctx, c.Input, v)
	repairs := ctl.hooks.GateRepairs(ctx, c, v)
	ctl.repairs.startAll(ctx, c, repairs)
	ctl.startThrottling(ctx, c.Preparation)
	return ctl.updateReadRoute(ctx, c, repairs) || ctl.recordRouteStored(ctx, c) || ctl.endManualStates(ctx, c)
}

// lockServers returns false if the readings of servers that will change are older than their
// takeover. True does not mean that it has got every lock.
func (ctl *Controller) lockServers(ctx context.Context, c *assess.Cluster, v *model.Examination) bool {
	if c.Intent != nil || v.Decision.Intent != nil {
		return ctl.sessions.LockServers(ctx, c.Input)
	}
	targets := xslices.Map(v.Repairs, func(s model.Step) topology.Addr { return s.Target })
	if c.IsDead(c.PrimaryAddr) { // a failover does not count on an old primary that a former leader may still change
		targets = append(targets, assess.Addrs(xslices.Filter(c.Servers, c.IsReturnedPrimary))...)
	}
	return len(targets) == 0 || ctl.sessions.LockServers(ctx, c.Input, targets...)
}

// keepSessions keeps the sessions for steps. The leader of a large fleet cannot have one on each
// server, so it opens them before a change.
func (ctl *Controller) keepSessions(ctx context.Context, c *model.Input, v *model.Examination) {
	if !c.Observed && !ctl.survey.Shared() {
		ctl.sessions.Keep(ctx, c)
	} else if len(v.Repairs) == 0 {
		ctl.sessions.Release()
	}
}

// examine collects the input and examines it; ok is false if ctx or the cluster ended first. In a
// large fleet only a few clusters are examined at the same time. Those without a route have their
// own limit, see [survey.Refresher.AcquireAdoptionSlot].
func (ctl *Controller) examine(ctx context.Context, isUrgent bool) (c *assess.Cluster, v model.Examination, ok bool) {
	do := func() {
		began := time.Now()
		c = ctl.assessed()
		if ok = c.Policy.Detection.Interval != 0; ok { // otherwise the cluster has just been removed
			c = ctl.withNextSymptoms(c)
			v = explain.Examine(c)
		}
		if ctl.isCostly(c.Input) {
			ctl.restUntil = time.Now().Add(min(survey.IdleCycle/2, restFactor*time.Since(began)))
		}
	}
	if ctl.survey.Shared() {
		ctl.activity.Examine(ctx, isUrgent, do)
	} else {
		do()
	}
	return c, v, ok
}

// isCostly reports whether the leader cannot examine the cluster after each report.
func (ctl *Controller) isCostly(c *model.Input) bool {
	return len(c.Snapshot.Proxies) > manyProxies || ctl.survey.Shared()
}

// onlyAwaitsProxies reports whether the leader has nothing to do in the next stage.
func onlyAwaitsProxies(c *assess.Cluster, stages []model.Stage) bool {
	isOwn := func(s model.Step) bool { return s.Kind.Info().Executor != model.ByProxies }
	return len(stages) > 0 && (!slices.ContainsFunc(stages[0], isOwn) || recovery.AwaitsWritableProxy(c, stages[0]))
}

// adopt commits the first route of a cluster.
func (ctl *Controller) adopt(ctx context.Context, c *assess.Cluster) bool {
	route, refusal := routing.Adopt(c)
	if refusal != nil {
		return false // the sentence of the decision explains it
	}
	if ctl.awaitsRegistrations() {
		ctl.refresher.ExpectAnswer()
		return false
	}
	if !c.Observed && ctl.keepWaitCount(ctx, c) != nil {
		return false
	}
	site := c.Site
	c = ctl.testReaders(ctx, c, route)
	ctl.names.find(ctx, c.Input)
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Writer: route.Writer, Readers: routing.RouteTo(c, route.Writer).Readers,
		Replication: route.Replication, Rows: ctl.names.rows(c.Input), Site: site,
	}})
	if err != nil {
		ctl.Log.Warn("primary not adopted", "primary", route.Writer, "error", err)
		return false
	}
	ctl.Log.Info("primary adopted", "primary", route.Writer, "epoch", res.Epoch)
	return true
}

// testReaders returns the assessment after the missing tests of a route's servers. So no server
// gets its first read before the leader knows which accounts can log in there.
func (ctl *Controller) testReaders(ctx context.Context, c *assess.Cluster, route topology.Route) *assess.Cluster {
	servers := []topology.Addr{route.Writer}
	for _, r := range route.Readers {
		if r.Addr != route.Writer && !c.Snapshot.Route.Reads(r.Addr) {
			servers = append(servers, r.Addr)
		}
	}
	if len(servers) == 1 {
		return c
	}
	ctl.Tests.TestUntested(ctx, ctl.cluster, servers)
	return ctl.withNewTests(c)
}

func (ctl *Controller) withNewTests(c *assess.Cluster) *assess.Cluster {
	return c.With(func(x *model.Input) { x.ServerTests = ctl.Tests.Of(&c.Snapshot) })
}

// testNewPrimary updates the test of the new primary before a failover is concluded, so that its
// record says whether clients can use that server. Clients do not wait for this.
func (ctl *Controller) testNewPrimary(ctx context.Context, c *assess.Cluster, plan []model.Stage) *assess.Cluster {
	concludesFailover := c.Intent.Kind == model.KindFailover && len(plan) > 0 && plan[0][0].Kind == model.Conclude
	isLargeFleet := ctl.Tests.Observer.Sharing.Load()
	if !concludesFailover || isLargeFleet || ctl.testedRecovery == c.Intent.ID {
		return c
	}
	if !c.Snapshot.Server(c.Intent.To).Fresh() || recovery.AwaitsWritableProxy(c, plan[0]) {
		return c
	}
	ctl.testedRecovery = c.Intent.ID
	ctl.Tests.Test(ctx, ctl.cluster, c.Intent.To, true)
	return ctl.withNewTests(c)
}

// commit returns whether a command was committed. Otherwise it logs the failure with a warning.
func (ctl *Controller) commit(ctx context.Context, warning string, cmd ledger.Command) bool {
	_, err := ctl.Proposer.Commit(ctx, cmd)
	if err != nil {
		ctl.Log.Warn(warning, "error", err)
	}
	return err == nil
}

// AwaitCycle returns when the current cycle and the request of an operator have ended, or when ctx
// ends. Later decisions use the current ledger.
func (ctl *Controller) AwaitCycle(ctx context.Context) {
	if ctl.turn.Take(ctx) {
		ctl.turn.End()
	}
}
