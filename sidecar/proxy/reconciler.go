package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// CheckInterval is the interval at which Remora checks ProxySQL for changes by other tools. All
	// clusters are checked at the same time, so that one read serves them all.
	CheckInterval = time.Second
	// LedgerCheckInterval is the interval at which Remora checks whether an outdated ledger has
	// caught up.
	LedgerCheckInterval = 20 * time.Millisecond
	// closedCheckDelay is the shortest time between pausing or fencing a writer and the next check.
	closedCheckDelay = 250 * time.Millisecond
	// driftShown is how long a reverted change is reported. It spans several reports and cycles of
	// the leader, so that the change always becomes a finding and an event.
	driftShown = 5 * time.Second
	// retryProxy is the delay before Remora repeats a failed request to ProxySQL.
	retryProxy = 100 * time.Millisecond
	// SaveDelay is how long a route must be unchanged before Remora saves it to ProxySQL's disk,
	// because saving must not delay a failover. Only the first copy is saved at once: it prevents a
	// restarted ProxySQL from sending writes.
	SaveDelay = 3 * time.Second
	// SaveInterval is the longest time between two saves, because other tools can write there too.
	SaveInterval = time.Minute
)

// States contains the last known state of this node's ProxySQL for each cluster.
type States struct {
	Changed async.Signal

	mu       sync.Mutex
	of       map[string]topology.Proxy
	closed   map[string]bool // the clusters that need nothing more before the node can leave
	unrouted sync.Map        // the clusters whose writer nobody fences, because it never had a route
	foreign  sync.Map        // the same, because their hostgroups serve other servers

	pausing  atomic.Int32  // clusters whose pause is being applied for the first time
	fencings atomic.Uint64 // of clusters that this process had opened
}

// NewStates returns a States without entries.
func NewStates() *States { return &States{of: map[string]topology.Proxy{}, closed: map[string]bool{}} }

func (p *States) set(cluster string, now topology.Proxy) {
	p.mu.Lock()
	before := p.of[cluster]
	p.of[cluster] = now
	p.mu.Unlock()
	sameEpochs := before.Epoch == now.Epoch && before.LedgerEpoch == now.LedgerEpoch &&
		before.LastReadEpoch == now.LastReadEpoch && before.NewestEpoch == now.NewestEpoch
	sameRouting := before.Mode == now.Mode && (before.Override == nil) == (now.Override == nil)
	sameHealth := before.RoutesNothing() == now.RoutesNothing() && before.Hung == now.Hung && before.Error == now.Error
	if !sameEpochs || !sameRouting || !sameHealth {
		p.Changed.Notify()
	}
}

func (p *States) setClosed(cluster string, isClosed bool) {
	p.mu.Lock()
	isChanged := p.closed[cluster] != isClosed
	p.closed[cluster] = isClosed
	p.mu.Unlock()
	if isChanged {
		p.Changed.Notify()
	}
}

func (p *States) setUnrouted(cluster string, is bool) {
	if is {
		p.unrouted.Store(cluster, true)
	} else {
		p.unrouted.Delete(cluster)
	}
}

// IsUnrouted reports whether Remora has never routed a cluster on this node.
func (p *States) IsUnrouted(cluster string) bool {
	_, is := p.unrouted.Load(cluster)
	return is || p.IsForeign(cluster)
}

// AreClosed reports whether the proxy routes no writes of the clusters that Remora manages, and
// only a leader can open it again.
func (p *States) AreClosed(specs *ledger.Specs) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for cluster := range specs.Clusters {
		if !p.closed[cluster] {
			return false
		}
	}
	return true
}

func (p *States) remove(cluster string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.of, cluster)
	delete(p.closed, cluster)
	p.unrouted.Delete(cluster)
	p.foreign.Delete(cluster)
}

// IsPausing reports whether the proxy will soon report that it has paused a writer.
func (p *States) IsPausing() bool { return p.pausing.Load() > 0 }

// Of returns the state of one cluster.
func (p *States) Of(cluster string) topology.Proxy {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.of[cluster]
}

// All returns the states by cluster.
func (p *States) All() map[string]topology.Proxy {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.of)
}

// reconciler applies the routes of one cluster to this node's ProxySQL.
type reconciler struct {
	Dependencies
	cluster string
	// phase defines when within each second ProxySQL is checked. It is the same for all clusters.
	phase time.Time
	// groups and gracePeriod are the hostgroups and switchover.grace_period of the cluster.
	groups      proxysql.Hostgroups
	gracePeriod time.Duration

	route     topology.Route // last applied
	lastFence topology.Period
	hold      hold
	// isRouteApplied is true if route is in ProxySQL and on disk. Whatever may have changed ProxySQL
	// clears it, so that the route is applied again.
	isRouteApplied bool
	ledgerEpoch    uint64       // epoch of the ledger, which only increases
	verifiedEpoch  uint64       // epoch at the last check of this ProxySQL process; 0: unknown
	fenced         fence        // how the writer was fenced without a lease
	cut            CutoffResult // how ProxySQL was cut off because its admin interface failed
	// fencedAt is when the current fence first succeeded. It has no meaning without a fence.
	fencedAt               time.Time
	softUntil              time.Time          // no hard fence before this time
	nextLook               time.Time          // when a confirmed route is next compared with ProxySQL
	override               *topology.Override // in effect; nil: none
	rows                   []topology.Row     // as last read
	newestEpoch            uint64             // as last read
	leased                 bool               // this process has had a lease and applied a route
	pausedEpoch            uint64             // of the last pause that was tried
	watchdogCutoffReleased bool               // cutoffs by the watchdog are released
	// the cluster was observed, and no route has been saved to ProxySQL's disk since
	isTakingOver    bool
	isOwn           bool            // the hostgroups were seen to serve no other servers
	others          []topology.Addr // those that they have served instead
	unexamined      error           // why neither is known yet
	lastCheckFailed bool            // the last check of ProxySQL failed
	hung            bool            // ProxySQL did not answer in time, and has not answered since
	saved           uint64          // epoch of the copy on ProxySQL's disk
	savedAt         time.Time       // zero before the first copy
	since           time.Time       // when route was applied
	prepared        *bool           // whether ProxySQL is prepared for a switchover; nil: unknown
	isDiskFenced    bool            // despite unsaved, the disk has no writer
	unsaved         string          // why the copy on disk could not be written; "": it could
	reverted        []string        // the last change by another tool
	revertedAt      time.Time
	logged          string
}

// reconcile applies the routes of the ledger until ctx ends. It reacts to changes of the ledger, of
// the lease and of the connection to ProxySQL.
func (p *Local) reconcile(ctx context.Context, cluster string) {
	k := &reconciler{Dependencies: p.Dependencies, cluster: cluster, phase: p.Started, hold: hold{requests: &p.holds}}
	k.Log = p.Log.With("cluster", cluster)
	defer p.States.remove(cluster)
	agreed, stopAgreed := p.LedgerChanged.Watch(cluster)
	defer stopAgreed()
	leased, stopLeased := p.Lease.Changed.Watch()
	defer stopLeased()
	broke, stopBroke := p.ConnectionLost.Watch()
	defer stopBroke()
	confirmed, stopConfirmed := p.Lease.Reconfirmed.Watch(cluster)
	defer stopConfirmed()
	overridden, stopOverridden := p.Overrides.changed.Watch(cluster)
	defer stopOverridden()
	held, stopHeld := p.holds.changed.Watch(cluster)
	defer stopHeld()
	for {
		wait := k.step(ctx)
		k.noteHold()
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			k.endHoldBeforeStop(ctx)
			return
		case <-timer.C:
		case <-agreed:
		case <-leased:
		case <-confirmed:
		case <-overridden:
		case <-held:
		case <-broke:
			k.isRouteApplied, k.fenced, k.verifiedEpoch, k.prepared = false, notFenced, 0, nil // ProxySQL may have restarted
		}
		timer.Stop()
	}
}

// step does what is necessary now. It returns after how long it must be called again at the latest.
func (k *reconciler) step(ctx context.Context) time.Duration {
	state := k.Ledger.State()
	cl := state.Clusters[k.cluster]
	want := cl.Desired()
	k.ledgerEpoch = want.Epoch
	spec, ok := k.Specs().Clusters[k.cluster]
	if !ok { // this loop is about to end
		return CheckInterval
	}
	k.groups, k.gracePeriod = spec.Hostgroups, spec.Policy.Switchover.GracePeriod.D()
	mustClose, isObserved := k.MustClose(state), k.IsObserved(state, k.cluster)
	isLeftAlone := isObserved || k.States.IsForeign(k.cluster)
	if mustClose && !isLeftAlone && want.Mode != topology.Observed {
		if k.examine(ctx, want); k.States.IsForeign(k.cluster) {
			return 0
		}
		return k.close(ctx)
	}
	k.States.setClosed(k.cluster, mustClose && isLeftAlone)
	k.override = k.Overrides.Of(k.cluster)
	if k.override != nil && !cl.HasRecorded(k.override) {
		return k.followOperator(ctx, k.override, want)
	}
	k.override = nil
	if isObserved {
		return k.observe(ctx, want)
	}
	isUnrouted := k.isUnrouted(ctx, state, want)
	if k.States.setUnrouted(k.cluster, isUnrouted); isUnrouted {
		return k.readUnmanaged(ctx)
	}
	if wait, isLeft := k.leaveForeignProxy(ctx, want); isLeft {
		return wait
	}
	if wait, done := k.notPermitted(ctx, state.Index, want); done {
		return wait
	}
	if k.unexamined != nil {
		return k.awaitExamination(want)
	}
	if want.Mode == topology.Observed {
		return k.releaseProxy(ctx, want)
	}
	bounded, cancel := context.WithCancelCause(ctx)
	go func() {
		// The fence time starts at the end of the lease, so do not wait for a ProxySQL that hangs.
		k.Lease.Ended(bounded)
		cancel(errLeaseEnds)
	}()
	want.IsHeld = k.holdTime(bounded, want) > 0
	wait := k.keep(bounded, want)
	if want.IsHeld {
		wait = min(wait, time.Until(k.hold.until))
	} else {
		k.prepare(bounded, cl.Intent)
	}
	cancel(nil)
	return max(0, min(k.Lease.Left(), wait))
}

// isUnrouted reports whether nothing shows that Remora has ever routed the cluster: not the ledger,
// not the disk and not ProxySQL. Remora may be unable to manage it, so its writer stays open. A
// failover does not rely on the lease of such a proxy, see [ledger.Cluster.Promotable].
//
// A node that joins belongs to a running fleet, like each agent. Another node without a ledger may
// have lost its disk, so it fences a proxy that Remora has configured before.
func (k *reconciler) isUnrouted(ctx context.Context, state *ledger.State, want topology.Route) bool {
	if want.Epoch+k.Acknowledged.Route(k.cluster).Epoch+k.newestEpoch > 0 || k.Config.IsAgent() {
		return false
	}
	if state.Fleet == "" && len(k.Config.Join) > 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Observe(ctx, topology.Route{Cluster: k.cluster}, k.hostgroups())
	k.newestEpoch = p.NewestEpoch
	if k.newestEpoch > 0 { // a new ledger must continue above it
		k.setState(k.States.Of(k.cluster))
	}
	if p.NewestEpoch > 0 || (state.Fleet == "" && p.WasManaged) {
		return false
	}
	return err == nil || isRefused(err) || errors.Is(err, proxysql.ErrBusy)
}

// differs reports whether ProxySQL does not have a route yet.
func (k *reconciler) differs(want topology.Route) bool {
	return !k.isRouteApplied || want.Epoch != k.route.Epoch || !want.SameAssignment(k.route)
}

// keep applies a route, or checks that ProxySQL still has it.
func (k *reconciler) keep(ctx context.Context, want topology.Route) time.Duration {
	k.fenced = notFenced
	switch {
	case want.Epoch == 0: // no route was agreed yet, so ProxySQL is not changed
		return k.readUnmanaged(ctx)
	case k.differs(want), want.IsHeld != k.route.IsHeld:
		return k.apply(ctx, want)
	case want.IsHeld: // a check could delay the end of the hold
		return CheckInterval
	}
	return k.verifyAndSaveRoute(ctx)
}

// readUnmanaged reports which servers get reads and writes from rows that no route has written.
func (k *reconciler) readUnmanaged(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	if p, err := k.Admin.Observe(ctx, topology.Route{Cluster: k.cluster}, k.hostgroups()); err == nil {
		now := k.States.Of(k.cluster)
		now.Readers, now.Writer = p.Readers, ""
		if p.Mode == topology.Open {
			now.Mode, now.Writer = "", p.Writer // an earlier fence is gone
		}
		k.States.set(k.cluster, now)
	}
	return k.untilLook()
}

// prepare prepares ProxySQL for a switchover and reverts this afterwards, see [Local.Prepare]. If
// that fails, the switchover disconnects more sessions, but it is still safe.
func (k *reconciler) prepare(ctx context.Context, in *model.Intent) {
	isSwitching := in != nil && in.Kind == model.KindSwitchover
	if isSwitching {
		k.Preparing.noteStart(k.cluster)
	}
	on := k.Preparing.IsPreparing(k.cluster) || (isSwitching && k.prepared != nil && *k.prepared)
	isDone := k.prepared != nil && *k.prepared == on
	proxyAnswers := k.isRouteApplied && !k.lastCheckFailed
	if isDone || !proxyAnswers || ctx.Err() != nil {
		return
	}
	if _, err := k.Admin.AllowSessionMoves(ctx, k.cluster, on); err != nil {
		k.Log.Warn("cannot change ProxySQL's switchover setting", "prepare", on, "error", err)
		return
	}
	k.prepared = &on
}

// errLeaseEnds is the cause when the end of the lease cancels a request to ProxySQL.
var errLeaseEnds = errors.New("the lease expired during the request to ProxySQL")

// endedByLease reports whether a request was cancelled because the lease ended. Such a request
// proves no problem of ProxySQL.
func endedByLease(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errLeaseEnds) }

// hostgroups permits the removal of conflicts for the first route after the observe mode, because
// the operator has requested that with `remora cluster manage`. Nobody has done so for a cluster
// that Remora manages by itself after the checks.
func (k *reconciler) hostgroups() proxysql.Hostgroups {
	hg := k.groups
	hg.RemoveConflicts = hg.RemoveConflicts || k.isTakingOver
	return hg
}

// apply configures ProxySQL for the wanted route.
func (k *reconciler) apply(ctx context.Context, want topology.Route) time.Duration {
	hg := k.hostgroups()
	began, whole := time.Now(), ctx
	ctx, cancel := context.WithTimeout(ctx, 2*k.Config.ProxySQL.Timeout.D())
	defer cancel()
	if _, granted := k.Lease.Expiry(); granted > 0 {
		want.LeaseTTL = topology.Duration(granted)
	}
	stored := want
	stored.IsHeld = false
	k.Acknowledged.Note(stored) // written while ProxySQL applies the route
	defer k.preparePauseAttempt(&want)()
	p, err := k.Admin.Apply(ctx, want, hg)
	if err == nil {
		err = k.release(ctx)
	}
	if want.IsHeld && p.Mode == topology.Paused { // the route is open, and writes continue in a moment
		p.Mode = topology.Open
	}
	if err != nil {
		k.isRouteApplied = k.isRouteApplied && !want.IsHeld // the hold may have begun nevertheless
		return k.handleApplyFailure(ctx, p, want, err)
	}
	if err := k.Acknowledged.wait(ctx, k.cluster, want.Epoch); err != nil {
		k.failed(p, fmt.Errorf("ProxySQL has applied epoch %d, but the sidecar cannot acknowledge the route "+
			"without saving it to disk: %w", want.Epoch, err))
		k.logOnce("epoch applied but not acknowledged", "epoch", want.Epoch, "error", err)
		return retryProxy
	}
	if k.Config.IsAgent() && want.Mode == topology.Paused { // the leader asks only voters to do this
		_ = k.AwaitTransactions(whole, k.cluster, k.gracePeriod) // the old primary waits for them as well
	}
	if k.isRouteApplied && want.Epoch == k.route.Epoch {
		p.Drift = nil // not a change by another tool: a hold, or servers were discovered and have no rows yet
	}
	k.route, k.isRouteApplied, k.verifiedEpoch, k.leased, k.since = want, true, p.Epoch, true, began
	k.report(p)
	k.logged = ""
	if k.saved == 0 {
		k.save(ctx)
	}
	if want.Mode != topology.Open { // clients wait for the next route, and a check would delay it
		return max(k.untilLook(), closedCheckDelay)
	}
	return k.untilLook()
}

// preparePauseAttempt prepares the first attempt at a route that pauses writes. A running statement
// needs two round trips with semi-sync. If the proxy waits for that before it reports, the leader
// need not ask.
func (k *reconciler) preparePauseAttempt(want *topology.Route) (end func()) {
	if want.Mode != topology.Paused || want.Epoch == k.pausedEpoch || k.RoundTrip == nil {
		return func() {}
	}
	k.pausedEpoch = want.Epoch
	want.IdleWait = topology.Duration(min(3*k.RoundTrip(want.Writer), k.Config.ProxySQL.Timeout.D()))
	k.States.pausing.Add(1)
	return func() {
		k.States.pausing.Add(-1)
		k.States.Changed.Notify()
	}
}

// handleApplyFailure reports why a route could not be applied. If the route fences the writer,
// handleApplyFailure cuts ProxySQL off. Other routes can wait, and a switchover that cannot pause
// writes is rolled back.
func (k *reconciler) handleApplyFailure(ctx context.Context, p topology.Proxy, want topology.Route, err error) time.Duration {
	if endedByLease(ctx) {
		return 0 // step either fences the writer or tries again with a new lease
	}
	// A higher epoch in ProxySQL can be from a lost ledger. So it proves nothing about this route.
	isStale := max(p.Epoch, p.NewestEpoch) > want.Epoch
	if isStale {
		p.Epoch = 0
		if p.Mode != topology.Fenced {
			k.verifiedEpoch = 0
		}
	}
	// A proxy that refuses the route must not keep a writer that is being replaced.
	refusesRoute := isStale || errors.Is(err, proxysql.ErrConflict)
	hasOtherWriter := p.Writer != want.Writer && p.Writer != ""
	hasFormerWriter := hasOtherWriter && (isStale || p.Writer == k.route.Writer)
	isReplaced := want.Mode == topology.Fenced || hasFormerWriter
	isFenced := p.Mode == topology.Fenced && k.verifiedEpoch == want.Epoch
	if refusesRoute && isReplaced && !isFenced {
		if fenceErr := errors.Join(k.fenceWriter(ctx, true),
			k.Acknowledged.wait(ctx, k.cluster, want.Epoch)); fenceErr != nil {
			err, k.verifiedEpoch = fenceErr, 0
		} else {
			k.Log.Warn("proxy fenced", "reason", err, "writer", p.Writer, "epoch", want.Epoch)
			p.Writer, p.Mode, k.verifiedEpoch = "", topology.Fenced, want.Epoch
		}
	}
	if want.Mode == topology.Fenced {
		err = k.cutOff(err)
	}
	if isRefused(err) || k.cut.Method != "" {
		_ = k.Acknowledged.wait(ctx, k.cluster, want.Epoch) // then the leader need not wait for this proxy
	}
	k.failed(p, err)
	k.logOnce("epoch not applied", "epoch", want.Epoch, "error", err)
	return retryProxy
}

// verifyAndSaveRoute compares ProxySQL with the applied route.
func (k *reconciler) verifyAndSaveRoute(ctx context.Context) time.Duration {
	hg := k.hostgroups()
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Status(ctx, k.route, hg)
	if err != nil && endedByLease(ctx) {
		return 0
	}
	if errors.Is(err, proxysql.ErrBusy) { // the changes of other clusters come first
		return k.untilLook()
	}
	if err != nil {
		k.failed(p, err)
		k.lastCheckFailed = true
		k.isRouteApplied = !isRefused(err) // a refused connection means that ProxySQL has ended and must be configured again
		k.logOnce("proxy not readable", "error", err)
		return retryProxy
	}
	k.verifiedEpoch = p.Epoch
	if p.Conflict != "" { // the other tool can change it at any time
		k.verifiedEpoch = 0
	}
	if p.Epoch != k.route.Epoch || p.Mode != k.route.Mode || len(p.Drift) > 0 {
		k.logOnce("reverting an external route change", "epoch", p.Epoch, "mode", p.Mode, "wanted_epoch",
			k.route.Epoch, "wanted_mode", k.route.Mode, "rows", p.Drift)
		// The change can come from the watchdog, which can also have cut ProxySQL off.
		k.isRouteApplied, k.watchdogCutoffReleased = false, false
		if len(p.Drift) > 0 {
			k.reverted, k.revertedAt = p.Drift, time.Now()
		}
		return 0
	}
	if k.lastCheckFailed {
		k.lastCheckFailed, k.watchdogCutoffReleased = false, false // the watchdog can have cut ProxySQL off too
	}
	if err := k.release(ctx); err != nil {
		k.logOnce("external fencing not removed", "error", err)
	}
	k.report(p)
	k.save(ctx)
	return k.untilLook()
}

// report publishes the state of a ProxySQL that has answered.
func (k *reconciler) report(p topology.Proxy) {
	k.Reached.Note()
	k.hung = false
	if len(p.Drift) > 0 && k.isRouteApplied {
		k.reverted, k.revertedAt = p.Drift, time.Now()
	} else if k.isRouteApplied && time.Since(k.revertedAt) < driftShown {
		p.Drift = k.reverted
	}
	if before := k.States.Of(k.cluster); p.Mode == topology.Paused && p.Epoch == before.Epoch && p.Attached == nil {
		p.Attached = before.Attached // only the pause itself reads them
	}
	if p.Version != "" { // only a complete reading has it
		k.rows, k.newestEpoch = p.Rows, p.NewestEpoch
	}
	k.setState(p)
}

// setState publishes the state of ProxySQL, which the sidecar then reports to the leader.
func (k *reconciler) setState(p topology.Proxy) {
	p.Node, p.LedgerEpoch, p.CutoffMethod = k.Config.Node, k.ledgerEpoch, k.cut.Method
	p.IsErrorHarmless = p.Error == "" && k.unsaved != "" && k.isDiskFenced
	p.Error, p.Override, p.Rows = cmp.Or(p.Error, k.unsaved), k.override, k.rows
	p.Epoch, p.NewestEpoch = min(p.Epoch, k.Acknowledged.epoch(k.cluster)), max(p.NewestEpoch, k.newestEpoch)
	isFenceNoted := !k.lastFence.From.IsZero() && k.lastFence.To.IsZero()
	if isFenceNoted && p.Mode == topology.Open { // by a route, or by an operator
		k.lastFence.To = time.Now()
	}
	p.LastFence = k.lastFence
	k.States.set(k.cluster, p)
}

// failed publishes an error and what it means for the state of ProxySQL.
func (k *reconciler) failed(p topology.Proxy, err error) {
	if isRefused(err) {
		k.verifiedEpoch = 0
		p.ProcessEnded = k.Reached.WasReached()
		if !p.ProcessEnded {
			err = k.Reached.errNeverReached(err)
		}
	}
	p.Error, p.LastReadEpoch, p.NeverReached = topology.ErrorText(err), k.verifiedEpoch, isRefused(err) && !p.ProcessEnded
	// A connection that breaks later does not prove that a hung ProxySQL answers again.
	k.hung = !isRefused(err) && errors.Is(err, proxysql.ErrUnreachable) &&
		(k.hung || errors.Is(err, context.DeadlineExceeded))
	p.Hung, p.LoginRefused = p.NeverReached || k.hung, errors.Is(err, proxysql.ErrLoginRefused)
	k.setState(p)
}

// isRefused reports whether the host refused the connection because no process listens on the port.
// ProxySQL has then ended, if it was ever reached at this address.
func isRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// untilLook returns the time until the next check, which is the same for all clusters.
func (k *reconciler) untilLook() time.Duration {
	return CheckInterval - time.Since(k.phase)%CheckInterval
}

// save writes the copy on ProxySQL's disk if that is due.
func (k *reconciler) save(ctx context.Context) {
	now := time.Now()
	changed := k.saved != k.route.Epoch && now.Sub(k.since) >= SaveDelay
	if k.route.Mode != topology.Open || (!changed && now.Sub(k.savedAt) < SaveInterval) {
		return
	}
	if err := k.Admin.Save(ctx, k.hostgroups()); errors.Is(err, proxysql.ErrBusy) {
		return
	} else if err != nil {
		k.isDiskFenced = errors.Is(err, proxysql.ErrOnlyOutdated)
		k.unsaved = fmt.Sprintf("the proxy's configuration could not be saved to disk: %v", err)
		if !k.isDiskFenced {
			k.unsaved += "; after a restart, ProxySQL may route writes to an old primary"
		}
		k.logOnce("proxy configuration not saved", "error", k.unsaved)
		return
	}
	k.unsaved, k.isTakingOver = "", false
	k.saved, k.savedAt = k.route.Epoch, now
}

// logOnce logs a warning unless it equals the last one.
func (k *reconciler) logOnce(message string, fields ...any) {
	if now := fmt.Sprint(message, fields); now != k.logged {
		k.logged = now
		k.Log.Warn(message, fields...)
	}
}
