package leader

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/decision"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/ledger"
)

const (
	// IdleCycle is the interval between two cycles when nothing happens.
	IdleCycle = 100 * time.Millisecond
	// restFactor limits the share of the time that the reports about one cluster can cost: after an
	// examination, they wait this many times as long as it took. It applies in a large fleet, and
	// with more than manyProxies. Elsewhere it would only delay each stage of a recovery.
	restFactor, manyProxies = 4, 16
	// askEvery is the minimum interval between two requests to all sidecars to read a cluster whose
	// primary is in doubt.
	askEvery = 50 * time.Millisecond
	// settleReaders is how long the read replicas must differ from the route before the leader
	// changes the route. So a replica that is being repointed does not cause a change.
	settleReaders = 2 * time.Second
)

// Controller makes the decisions for one cluster while this node is the leader, and its components
// execute them.
type Controller struct {
	Dependencies
	termState
	cluster    string
	turn       turn
	background *sync.WaitGroup // goroutines that run in parallel to the cycle
	memory     *memory
	job        async.Job
	adapters   Adapters
	// passwordTestedAt is when a new replication password was last tested.
	passwordTestedAt time.Time
	// replicatesSince is since when replicas with a manual state have been seen replicating.
	replicatesSince map[topology.Addr]time.Time

	mu       sync.Mutex
	verdict  failover.Verdict // of the last cycle, for the status
	Examined async.Signal     // notifies after each cycle

	sentence       string         // describes the last decision
	loggedSentence string         // the last logged sentence, without durations
	pending        topology.Route // the wanted route, if it is not committed yet
	readersAt      time.Time      // since when; zero if the route is correct
	hasRecorded    bool           // the last cycle recorded an override
	lastOverridden string         // the node whose override was recorded last
	// restUntil is the earliest time at which a report may start the next cycle.
	restUntil time.Time

	refresher  *refresher
	executor   *executor
	repairs    *repairs
	recovery   *recovery
	hooks      *hookRunner
	outages    *outages
	discovery  *discovery
	preparer   *preparer
	rejoiner   *rejoiner
	heartbeats *heartbeats
	names      *proxyNames
	mover      *mover
	queries    *propertyQueries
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
	if ctl.heartbeats.servers != nil {
		running.Go(func() { ctl.heartbeats.run(ctx) })
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
		ctl.job.End(ctl.background.Wait)
	}
}

// work repeats the cycle until there is nothing more to do, and schedules the next one.
func (ctl *Controller) work(ctx context.Context, why async.Reason) {
	if !why.Asked && ctl.refresher.isUnchanged(time.Now()) {
		ctl.job.RunAfter(ctl.refresher.nextCycle())
		return
	}
	if rest := time.Until(ctl.restUntil); rest > time.Millisecond {
		async.Sleep(ctx, rest)
	}
	defer ctl.refresher.takeTurn(ctx)()
	for isUrgent := why.Asked; ctx.Err() == nil && ctl.cycle(ctx, isUrgent); {
		isUrgent = true
	}
	ctl.job.RunAfter(ctl.refresher.nextCycle())
}

// cycle collects the data, decides what to do, and does it. It returns whether the next cycle must
// follow at once.
func (ctl *Controller) cycle(ctx context.Context, isUrgent bool) bool {
	if !ctl.turn.take(ctx) {
		return false
	}
	defer ctl.turn.end()
	c, v, ok := ctl.examine(ctx, isUrgent)
	if !ok {
		return false
	}
	found, recorded := ctl.discovery.discover(ctx, &c)
	if found && recorded || ctl.recordOverride(ctx, &c) {
		return true
	}
	transfer := ctl.handoverReason()
	if transfer != "" {
		v.Decision.Message += "; " + transfer
	}
	ctl.publish(v, &c)
	ctl.outages.note(ctx, &c, &v)
	ctl.hooks.detect(ctx, &c, v.Findings)
	ctl.hooks.attachHookResults(ctx)
	ctl.hooks.startDue(ctx, &c)
	ctl.mover.startDue(ctx)
	ctl.refresher.checkDoubts(ctx, &c, &v, !ctl.readersAt.IsZero())
	return ctl.act(ctx, ctl.stateOf(ctx, &c, &v, found, transfer != ""), &c, &v)
}

// cycleState names what a cluster needs from its controller.
type cycleState int

const (
	stateOutdated    cycleState = iota // a change is due, but the readings are too old for it
	stateRecovering                    // a recovery is open
	stateDiscovering                   // there is no route, and found instances must be recorded first
	stateUnadopted                     // there is no route
	stateUninformed                    // another instance is writable, and a sidecar may still report why
	stateHandingOver                   // a recovery is due, and the next leader starts it
	stateFailed                        // a recovery is due
	stateInDoubt                       // some sidecars cannot reach the primary
	stateRunning                       // at most repairs and changes of the read replicas are due
)

// stateOf determines the state of the cluster. If readings are too old, it requests new ones.
func (ctl *Controller) stateOf(ctx context.Context, c *failover.Case, v *failover.Verdict, hasNewInstances,
	isHandingOver bool) cycleState {
	switch {
	case willChange(c, v) && !ctl.refresher.isCurrent(ctx, c):
		return stateOutdated
	case c.Intent != nil:
		return stateRecovering
	case c.Snapshot.Route.Epoch == 0 && hasNewInstances:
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
	case ctl.refresher.inDoubt(c):
		return stateInDoubt
	}
	return stateRunning
}

// act does what a state requires. It returns whether the next cycle must follow at once.
func (ctl *Controller) act(ctx context.Context, state cycleState, c *failover.Case, v *failover.Verdict) bool {
	// With a route and no open recovery, the ledger gets the facts first that decisions depend on.
	if state > stateUnadopted && (ctl.recordIncomplete(ctx, c) || ctl.expireRescues(ctx, c) || ctl.follow(ctx, c)) {
		return true
	}
	switch state {
	case stateOutdated:
		ctl.refresher.expectAnswer()
		return ctl.refresher.readAgain(ctx, c) // otherwise the answers start the next cycle
	case stateRecovering:
		return ctl.recovery.advance(ctx, c)
	case stateDiscovering, stateUninformed:
		ctl.refresher.expectAnswer()
	case stateUnadopted:
		return ctl.adopt(ctx, c)
	case stateHandingOver:
	case stateFailed:
		_, err := ctl.launch(ctx, c, v.Decision)
		return err == nil
	case stateInDoubt:
		ctl.refresher.askAll(ctx, c)
	case stateRunning:
		ctl.discovery.identify(ctx, c)
		ctl.discovery.forgetConsumers(ctx, c)
		ctl.recordPassword(ctx, c)
		ctl.queries.startDue(ctx, c)
		repairs := ctl.hooks.gateRepairs(ctx, c, v)
		ctl.repairs.startAll(ctx, c, repairs)
		return ctl.route(ctx, c, repairs) || ctl.settle(ctx, c) || ctl.endManualStates(ctx, c)
	}
	return false
}

// examine collects the case and examines it; ok is false if ctx or the cluster ended first. In a
// large fleet only a few clusters are examined at the same time. Those without a route have their
// own limit, see [refresher.takeTurn].
func (ctl *Controller) examine(ctx context.Context, isUrgent bool) (c failover.Case, v failover.Verdict, ok bool) {
	do := func() {
		began := time.Now()
		c = ctl.WithLeaderState(ctl.refresher.caseOf(nil))
		if ok = c.Policy.Detection.Interval != 0; ok { // otherwise the cluster has just been removed
			v = decision.Examine(&c)
		}
		if len(c.Snapshot.Proxies) > manyProxies || ctl.survey.shared() {
			ctl.restUntil = time.Now().Add(min(IdleCycle/2, restFactor*time.Since(began)))
		}
	}
	if ctl.survey.shared() {
		ctl.activity.examine(ctx, isUrgent, do)
	} else {
		do()
	}
	return c, v, ok
}

// willChange says whether the cycle is about to change something.
func willChange(c *failover.Case, v *failover.Verdict) bool {
	return c.Intent != nil || c.Snapshot.Route.Epoch == 0 || v.Decision.Intent != nil || len(v.Repairs) > 0
}

// adopt commits the first route of a cluster.
func (ctl *Controller) adopt(ctx context.Context, c *failover.Case) bool {
	route, refusal := routing.Adopt(c)
	if refusal != nil {
		return false // the sentence of the decision explains it
	}
	if ctl.awaitsRegistrations() {
		ctl.refresher.expectAnswer()
		return false
	}
	ctl.testReaders(ctx, c, route)
	ctl.names.find(ctx, c)
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Writer: route.Writer, Readers: routing.RouteTo(c, route.Writer).Readers,
		Replication: route.Replication, Rows: ctl.names.rows(c),
	}})
	if err != nil {
		ctl.Log.Warn("primary not adopted", "primary", route.Writer, "error", err)
		return false
	}
	ctl.Log.Info("primary adopted", "primary", route.Writer, "epoch", res.Epoch)
	return true
}

// testReaders adds missing tests of a route's servers to the case. So no server gets its first read
// before the leader knows which accounts can log in there.
func (ctl *Controller) testReaders(ctx context.Context, c *failover.Case, route topology.Route) {
	servers := []topology.Addr{route.Writer}
	for _, r := range route.Readers {
		if r.Addr != route.Writer && !c.Snapshot.Route.Reads(r.Addr) {
			servers = append(servers, r.Addr)
		}
	}
	if len(servers) > 1 {
		ctl.Tests.testUntested(ctx, ctl.cluster, servers)
		c.ServerTests = ctl.Tests.of(&c.Snapshot)
	}
}

// recordIncomplete commits which instances may lack rows, if that has changed.
func (ctl *Controller) recordIncomplete(ctx context.Context, c *failover.Case) bool {
	list, changed := facts.IncompleteInstances(c)
	return changed && ctl.commit(ctx, "cannot record possibly incomplete instances",
		ledger.Command{RecordIncomplete: &ledger.RecordIncomplete{Cluster: ctl.cluster, Incomplete: list}})
}

// commit returns whether a command was committed. Otherwise it logs the failure with a warning.
func (ctl *Controller) commit(ctx context.Context, warning string, cmd ledger.Command) bool {
	_, err := ctl.Proposer.Commit(ctx, cmd)
	if err != nil {
		ctl.Log.Warn(warning, "error", err)
	}
	return err == nil
}

// begin commits the intent of a recovery after a quorum round. The results are those of the hooks
// that ran before it.
func (ctl *Controller) begin(ctx context.Context, c *failover.Case, dec failover.Decision,
	results []failover.HookResult) error {
	epoch := c.Snapshot.Route.Epoch
	if dec.Intent.Regroups() { // a later step pauses the writes
		epoch = ctl.preparer.withdrawReads(ctx, c, dec.Intent)
	} else {
		ctl.preparer.awaitShortTransactions(ctx, dec.Intent)
	}
	if err := ctl.Ports.Consensus.Verify(ctx); err != nil {
		return fmt.Errorf("%s: the %s was not started, because this node may no longer be the leader: %w", ctl.cluster,
			dec.Intent.Kind, err)
	}
	ctl.repairs.cancelAll()
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{Begin: &ledger.Begin{Intent: *dec.Intent,
		Expect: epoch, Hooks: results, Appeared: ctl.Recorder.Unannounced(ctl.cluster, dec.Intent.Code)}})
	if err != nil {
		ctl.Log.Warn("recovery not committed", "intent", dec.Intent.ID, "error", err)
		return fmt.Errorf("%s: commit the %s: %w", ctl.cluster, dec.Intent.Kind, err)
	}
	ctl.Log.Info("recovery started", "kind", dec.Intent.Kind, "from", dec.Intent.From,
		"to", dec.Intent.To, "epoch", res.Epoch, "reason", dec.Intent.Reason, "evidence", dec.Intent.Evidence)
	return nil
}

// route commits a changed route to the same writer when it has stayed the same for
// settleReaders. It
// does so at once if a repair waits for that, or if the ledger has lost epochs.
func (ctl *Controller) route(ctx context.Context, c *failover.Case, repairs []failover.Step) bool {
	cl := ctl.Ports.Consensus.State().Clusters[ctl.cluster]
	if !c.Snapshot.Instance(cl.Route.Writer).Fresh() {
		return false
	}
	ctl.names.findSoon(ctx, c)
	want := ctl.wantedRoute(c, repairs)
	// Sidecars acknowledged a newer epoch than the ledger has, so the ledger lost some. They ignore a
	// route unless its epoch is higher.
	// The registration of such a sidecar first raises the epochs of the ledger.
	state, newest := ctl.Ports.Consensus.State(), ctl.Evidence.NewestEpoch(ctl.cluster)
	lost := newest > cl.Route.Epoch && newest <= state.Base+state.Index
	if want.SameServers(cl.Route) && !lost {
		ctl.readersAt = time.Time{}
		return false
	}
	if ctl.readersAt.IsZero() || !want.SameServers(ctl.pending) {
		ctl.pending, ctl.readersAt = want, time.Now()
	}
	isUrgent := lost || c.Moves.Current() != nil ||
		slices.ContainsFunc(repairs, func(s failover.Step) bool { return routing.MustWithdrawReads(c, s) })
	if time.Since(ctl.readersAt) < settleReaders && !isUrgent || !ctl.refresher.isCurrent(ctx, c) {
		return false
	}
	ctl.readersAt = time.Time{}
	ctl.testReaders(ctx, c, topology.Route{Writer: cl.Route.Writer, Readers: want.Readers})
	if !slices.Equal(want.Readers, routing.ReadersOf(c, repairs...)) {
		return true
	}
	if !ctl.commit(ctx, "read replica list not saved", ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Expect: cl.Route.Epoch, Writer: cl.Route.Writer, Readers: want.Readers,
		Replication: want.Replication, Rows: want.Rows,
	}}) {
		return false
	}
	if !slices.Equal(want.Readers, cl.Route.Readers) {
		ctl.Log.Info("read replicas changed", "readers", want.Readers)
	}
	return true
}

// wantedRoute returns the servers that the route should have now.
func (ctl *Controller) wantedRoute(c *failover.Case, repairs []failover.Step) topology.Route {
	return topology.Route{Readers: routing.ReadersOf(c, repairs...), Rows: ctl.names.rows(c),
		Replication: routing.ReplicationOf(c, c.Snapshot.Route.Writer)}
}

// settle commits that every sidecar has stored the route, if that makes more servers promotable.
func (ctl *Controller) settle(ctx context.Context, c *failover.Case) bool {
	route := c.Snapshot.Route
	return len(c.Promotable) < len(route.Replication) && routing.AllStored(c, route.Epoch) &&
		ctl.commit(ctx, "stored routes not recorded",
			ledger.Command{Settle: &ledger.Settle{Cluster: ctl.cluster, Epoch: route.Epoch}})
}

// recordOverride commits an operator's change of a proxy when that proxy can get the route again.
// It skips every second cycle, so that a stream of changes cannot prevent a failover.
func (ctl *Controller) recordOverride(ctx context.Context, c *failover.Case) bool {
	o := decision.OverrideToRecord(c, ctl.lastOverridden, ctl.Ports.Consensus.State().Clusters[ctl.cluster].HasRecorded)
	ctl.hasRecorded = !ctl.hasRecorded && o != nil && ctl.commit(ctx, "cannot record manual proxy override",
		ledger.Command{RecordOverride: &ledger.RecordOverride{Cluster: ctl.cluster, Override: *o}})
	if ctl.hasRecorded {
		ctl.lastOverridden = o.Node
	}
	return ctl.hasRecorded
}

// awaitsRegistrations says whether a node with an open proxy may still have to register. If the
// ledger replaces a lost one, that node may have acknowledged a higher epoch than those of the new
// ledger. If it received a route with a lower epoch, it would fence its proxy.
func (ctl *Controller) awaitsRegistrations() bool {
	registered := ctl.Ports.Consensus.State().Nodes
	return ctl.Evidence.Leases.MayHaveEarlierLease(ctl.Ports.Clock().Boot) &&
		slices.ContainsFunc(ctl.Ports.Consensus.State().Voters(), func(name string) bool { return registered[name].TTL == 0 })
}

// launch starts the recovery that was decided. If the policy has hooks for this moment, they run
// first, before anything is changed. Afterwards launch decides again, because the situation may
// have changed. If a hook stops the recovery, or it is no longer necessary, the history records
// that.
func (ctl *Controller) launch(ctx context.Context, c *failover.Case, dec failover.Decision) (failover.Decision, error) {
	point := failover.HooksBefore(dec.Intent.Kind)
	if len(c.Policy.Hooks.At(point)) == 0 {
		return dec, ctl.begin(ctx, c, dec, nil)
	}
	ctx, stop := ctl.untilTermEnds(ctx)
	defer stop()
	ctl.setSentence(fmt.Sprintf("%s; running the %s hooks first", dec.Message, point))
	results, err := ctl.hooks.before(ctx, c, point, dec.Intent)
	if err != nil {
		return dec, err
	}
	if n := len(results); n > 0 && stopsRecovery(c, results[n-1]) && !dec.Intent.Forced {
		r := failover.Refusal{
			Rule: "hook", Subject: dec.Intent.From, Message: hookFailed(results[n-1]), Overridable: true,
			Remedy: fmt.Sprintf("fix the hook, or set `may_fail: true` for it. To see the hook's output, run `remora "+
				"recoveries %s`",
				dec.Intent.ID),
		}
		return dec, ctl.decline(ctx, c, dec.Intent, results, r)
	}
	if ctl.hooks.pauseOf(c) != nil || len(results) < len(c.Policy.Hooks.At(point)) {
		r := failover.Refusal{Rule: "paused", Subject: dec.Intent.From,
			Message: "the cluster was paused while the hooks were running",
			Remedy:  "when the maintenance is finished, run the resume command that `remora status` shows"}
		return dec, ctl.decline(ctx, c, dec.Intent, results, r)
	}
	now, unread := ctl.readAll(ctx, c.Request)
	v := decision.Examine(&now)
	if v.Decision.Intent == nil {
		r := failover.Refusal{
			Rule: "hook", Subject: dec.Intent.From,
			Message: "the recovery was cancelled after the hooks ran: " + v.Decision.Message,
			Remedy:  "check `remora status`; repeat the request if it is still needed",
		}
		return v.Decision, ctl.decline(ctx, &now, dec.Intent, results, r)
	}
	if unread != "" {
		return v.Decision, ctl.decline(ctx, &now, dec.Intent, results, notRead(unread))
	}
	return v.Decision, ctl.begin(ctx, &now, v.Decision, results)
}

// decline records in the history that a recovery did not start. Its error is the refusal.
func (ctl *Controller) decline(ctx context.Context, c *failover.Case, in *failover.Intent,
	results []failover.HookResult, r failover.Refusal) error {
	cmd := ledger.Decline{Intent: *in, Error: r.Message, Hooks: results}
	switch {
	case isRepeated(c, in):
		cmd.Replaces = c.Stopped.Intent.ID
	case len(c.Policy.Hooks.OnFailure) > 0:
		cmd.PendingHooks = policy.OnFailure
	}
	_, err := ctl.Proposer.Commit(ctx, ledger.Command{Decline: &cmd})
	if err != nil {
		ctl.Log.Warn("declined recovery not recorded", "recovery", in.ID, "error", err)
		async.Sleep(ctx, recordPause) // otherwise the hooks would run again at once
	}
	sentence := fmt.Sprintf("%s: %s from %s stopped: %s", ctl.cluster, in.Kind, in.From, r)
	ctl.setSentence(sentence)
	return &api.RefusedError{Message: sentence, Refusals: []failover.Refusal{r}}
}
