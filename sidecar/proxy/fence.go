package proxy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
)

// fence is how the reconciler has fenced the writer because it may not route writes.
type fence int

const (
	notFenced fence = iota
	softFenced
	hardFenced
)

// fence prevents writes because this node may not route them. At first the fence is soft, so that
// transactions can finish. It becomes hard after half of the fence time, or after a quarter if a
// cutoff is configured, which needs the second half. `over` is how long ago the permission ended.
// `why` is the reason for the log.
func (k *reconciler) fence(ctx context.Context, over time.Duration, why string) time.Duration {
	if k.isRouteApplied {
		k.States.fencings.Add(1)
	}
	k.isRouteApplied = false
	if stored := k.Acknowledged.Route(k.cluster); k.fenced == notFenced && (stored.IsConfirmable() || stored.Epoch == 0) {
		// The soft fence holds new statements meanwhile, and clients get no errors.
		k.softUntil = time.Now().Add(k.Lease.HardFenceGrace(k.Config.Lease.TTL.D(), over))
	}
	if k.fenced != notFenced { // an outdated ledger has no time at which the permission ended
		over = max(over, time.Since(k.fencedAt))
	}
	isDeferred := time.Now().Before(k.softUntil)
	if isDeferred {
		over = 0
	}
	hardAfter, bound := k.Config.Lease.FenceTime.D()/2, k.Config.ProxySQL.Timeout.D()
	if k.Cutoff != nil {
		// Leave the second half of the fence time to the cutoff. A call that comes later still tries
		// the admin interface first.
		half := hardAfter
		hardAfter /= 2
		bound = min(bound, half, max(half-over, hardAfter))
	}
	want := softFenced
	if over >= hardAfter {
		want = hardFenced
	}
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	if k.fenced >= want {
		return k.stayFenced(ctx, max(time.Millisecond, min(CheckInterval, hardAfter-over)))
	}
	k.watchdogCutoffReleased = false
	if err := k.fenceWriter(ctx, want == hardFenced); err != nil {
		if !isDeferred {
			err = k.cutOff(err)
		}
		k.failed(topology.Proxy{Mode: topology.Fenced}, err)
		k.logOnce("proxy not fenced", "reason", why, "error", err)
		return retryProxy
	}
	if k.fenced == notFenced {
		k.fencedAt = time.Now()
	}
	if k.route.Mode == topology.Open {
		k.lastFence = topology.Period{From: k.fencedAt}
	}
	k.fenced = want
	if want == softFenced {
		k.report(topology.Proxy{Mode: topology.Fenced})
		return max(time.Millisecond, hardAfter-over)
	}
	if err := k.release(ctx); err != nil {
		k.Log.Warn("proxy cutoff not released", "error", err)
	}
	k.report(topology.Proxy{Mode: topology.Fenced})
	k.logOnce("proxy fenced", "reason", why)
	return k.stayFenced(ctx, 0)
}

// close fences the writer of a node that leaves. It first stores that the servers cannot confirm
// the route any more, because the leader no longer waits for this proxy afterwards.
func (k *reconciler) close(ctx context.Context) time.Duration {
	bounded, cancel := context.WithTimeout(ctx, k.Config.Lease.FenceTime.D()/4)
	defer cancel()
	k.override = nil
	err := k.Acknowledged.requireLeader(bounded, k.cluster)
	wait := k.fence(ctx, 0, "the node is drained or removed")
	k.States.setClosed(k.cluster, err == nil && (k.fenced == hardFenced || k.States.Of(k.cluster).RoutesNothing()))
	return wait
}

// fenceWriter fences the writer through the admin interface. A hard fence also ends the sessions
// that could still commit there.
func (k *reconciler) fenceWriter(ctx context.Context, hard bool) error {
	if k.unexamined != nil {
		return k.unexamined
	}
	if err := k.Admin.Fence(ctx, k.cluster, k.hostgroups(), hard); err != nil || !hard {
		return err
	}
	_, err := k.Admin.EndSessions(ctx, k.hostgroups(), "")
	return err
}

// stayFenced checks that a hard fence is still in place. Another tool can remove it, and a
// restarted ProxySQL uses the rows on its disk.
func (k *reconciler) stayFenced(ctx context.Context, wait time.Duration) time.Duration {
	if k.fenced != hardFenced {
		return wait
	}
	p, err := k.Admin.Status(ctx, topology.Route{Cluster: k.cluster, Servers: k.Servers(k.cluster)}, k.hostgroups())
	if err != nil {
		k.fenced = notFenced
		return retryProxy
	}
	if p.Mode != topology.Fenced {
		k.fenced = notFenced
		return 0
	}
	k.report(topology.Proxy{Mode: topology.Fenced, Version: p.Version, Rows: p.Rows, NewestEpoch: p.NewestEpoch})
	return k.untilLook()
}

// cutOff cuts ProxySQL off after its admin interface failed to fence the writer. It returns the
// cause together with the result of the cutoff.
func (k *reconciler) cutOff(cause error) error {
	needed := errors.Is(cause, proxysql.ErrUnreachable) || errors.Is(cause, proxysql.ErrRefused) ||
		errors.Is(cause, proxysql.ErrNotReadBack)
	switch {
	case isRefused(cause) || k.cut.UntilReleased:
		return cause
	case k.Cutoff == nil || !needed:
		k.cut = CutoffResult{}
		return cause
	}
	// Each cutoff method has its own timeout. The rest of ctx could be too short for it.
	cut, err := k.Cutoff.Disconnect(context.Background(), k.cluster, k.Servers(k.cluster))
	k.cut, k.watchdogCutoffReleased = cut, false // a method that has failed may have done a part
	if err != nil {
		return fmt.Errorf("%w; the methods in proxysql.fencing also failed: %w", cause, err)
	}
	return fmt.Errorf("%w; Remora fenced ProxySQL with the %s method instead", cause, cut.Method)
}

// release reverts all cutoffs after the admin interface has applied a route or fenced the writer.
// They can come from this process, from an earlier one or from the watchdog.
func (k *reconciler) release(ctx context.Context) error {
	if k.Cutoff == nil || (k.watchdogCutoffReleased && k.cut.Method == "") {
		return nil
	}
	if err := k.Cutoff.Release(ctx, k.cluster); err != nil {
		return fmt.Errorf("release the cutoff: %w", err)
	}
	k.cut, k.watchdogCutoffReleased = CutoffResult{}, true
	return nil
}

// notPermitted handles the cases in which the leader does not permit this node to apply the route
// of its ledger: without a lease, or with a ledger that is older than the lease requires or than
// the stored route. done is false if the node may apply the route.
func (k *reconciler) notPermitted(ctx context.Context, index uint64, want topology.Route) (wait time.Duration,
	done bool) {
	left, former := k.Lease.Left(), k.Lease.PreviousLeaseLeft()
	newest, enough := k.Lease.LedgerIsCurrent(index)
	hasCurrentRoute := left > 0 && newest && enough && want.Epoch != 0
	switch {
	case former > 0 && !k.leased && !hasCurrentRoute:
		return min(LedgerCheckInterval, former), true // the lease of the former process is still valid, so keep its route
	case left <= 0:
		return k.withoutLeader(ctx, want, min(-left, -former), "no lease"), true
	case !enough, !newest && !k.isRouteApplied && !k.awaitsFirstRoute():
		// No signal announces entries of other clusters, so check the ledger again soon.
		return min(LedgerCheckInterval, k.withoutLeader(ctx, want, 0, "this node's Raft log is behind the leader's "+
			"log")), true
	case !newest && want.Mode == topology.Open && k.differs(want):
		return LedgerCheckInterval, true // an outdated ledger must not open a writer
	}
	if stored := k.Acknowledged.Route(k.cluster).Epoch; want.Epoch < stored {
		return k.withoutLeader(ctx, want, k.Config.Lease.FenceTime.D(),
			fmt.Sprintf("this node has already acknowledged epoch %d, but its ledger is only at epoch %d",
				stored, want.Epoch)), true
	}
	return 0, false
}

// withoutLeader keeps the route that the servers confirm, or fences the writer. `want` is the route
// in the ledger. `over` and `why` are those of [reconciler.fence].
func (k *reconciler) withoutLeader(ctx context.Context, want topology.Route, over time.Duration,
	why string) time.Duration {
	route, left := k.Lease.Confirmed(k.cluster)
	isReplaced := route.Epoch < k.Acknowledged.Route(k.cluster).Epoch || (route.Epoch < want.Epoch &&
		want.Mode != topology.Open)
	if left <= 0 || isReplaced {
		if left := k.guardedByWatchdog(want); left > 0 {
			return min(left, LedgerCheckInterval)
		} else if left < 0 {
			over = min(over, -left)
		}
		return k.fence(ctx, max(0, min(over, -left)), why)
	}
	if k.differs(route) || k.route.IsHeld || !time.Now().Before(k.nextLook) {
		bounded, cancel := context.WithTimeoutCause(ctx, left, errLeaseEnds)
		defer cancel()
		wait := k.keep(bounded, route)
		k.nextLook = time.Now().Add(wait)
	}
	_, left = k.Lease.Confirmed(k.cluster)
	return max(0, min(left, time.Until(k.nextLook)))
}

// guardedByWatchdog returns for how long this process may leave the proxy as it is, because the
// servers have confirmed the route to the watchdog. That happens while the process starts or hangs.
// The result is negative if that time is over, and 0 if there was none.
func (k *reconciler) guardedByWatchdog(want topology.Route) time.Duration {
	isReplaced := want.Epoch > k.Acknowledged.Route(k.cluster).Epoch && want.Mode != topology.Open
	if k.fenced != notFenced || isReplaced {
		return 0
	}
	return k.WatchdogLeft(k.cluster)
}
