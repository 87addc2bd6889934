package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
)

// IsObserved reports whether another tool controls the writers of a cluster in ProxySQL, so the
// sidecar must neither apply a route nor fence the writer.
//
// After a restart, an old ledger may not know whether Remora manages the cluster. So the stored
// route decides until the ledger has a newer one.
func (d *Dependencies) IsObserved(state *ledger.State, cluster string) bool {
	stored := d.Acknowledged.Route(cluster)
	switch {
	case stored.Epoch == 0:
		return d.Specs().Observes(state, cluster)
	case state.Clusters[cluster].Desired().Epoch > stored.Epoch:
		return stored.Mode == topology.Observed && state.Clusters[cluster].Observed
	}
	return stored.Mode == topology.Observed
}

// ObservedClusters returns the clusters, sorted, that this node would not fence without a
// lease. The
// ledger contains them, because a failover must wait for such a proxy. So a sidecar that does not
// know of `remora cluster manage` can leave its proxy alone.
//
// After `remora cluster manage`, a cluster stays in the list until its route is on disk. Before
// that, the sidecar could restart with an older ledger and observe again.
func (p *Local) ObservedClusters() (names []string) {
	if p.Admin == nil {
		return nil
	}
	state := p.Ledger.State()
	registered := state.Nodes[p.Config.Node].Holds
	specs := p.Specs()
	for name := range specs.Clusters {
		saved := p.Acknowledged.savedRoute(name)
		isUnmanaged := saved.Epoch == 0 && (specs.Observes(state, name) || slices.Contains(registered, name))
		if saved.Mode == topology.Observed || isUnmanaged || p.States.IsForeign(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// awaitsFirstRoute reports whether the proxy still has the routing that it had in observe mode, and
// the leader knows that. A failover then waits for this proxy, so it needs no fence while its
// ledger catches up.
func (k *reconciler) awaitsFirstRoute() bool {
	stored := k.Acknowledged.Route(k.cluster)
	return (stored.Epoch == 0 || stored.Mode == topology.Observed) &&
		slices.Contains(k.Ledger.State().Nodes[k.Config.Node].Holds, k.cluster)
}

// observe reports what ProxySQL does, and what `remora cluster manage` would change there.
func (k *reconciler) observe(ctx context.Context, want topology.Route) time.Duration {
	want.Mode = topology.Open
	k.isTakingOver = !k.Ledger.State().Clusters[k.cluster].AwaitsChecks
	hg := k.hostgroups()
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Observe(ctx, want, hg)
	if errors.Is(err, proxysql.ErrBusy) { // it answers other requests, such as those of the doctor
		return k.untilLook()
	}
	if err != nil {
		k.failed(p, err)
		k.logOnce("cannot read ProxySQL configuration", "error", err)
		return CheckInterval
	}
	if want.Writer != "" {
		p.Drift = append(p.Drift, "set the primary to OFFLINE_HARD on disk only, so that a restarted ProxySQL "+
			"blocks writes until its sidecar restores the route")
	}
	k.logged = ""
	k.report(p)
	return k.untilLook()
}

// releaseProxy removes Remora's changes from ProxySQL after `remora cluster release`. Then it
// stores the route, so that the sidecar and the watchdog leave the cluster alone.
func (k *reconciler) releaseProxy(ctx context.Context, want topology.Route) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, 2*k.Config.ProxySQL.Timeout.D())
	defer cancel()
	k.isRouteApplied, k.saved, k.savedAt, k.unsaved = false, 0, time.Time{}, ""
	_, err := k.Admin.Release(ctx, want, k.hostgroups(), false)
	if err == nil {
		k.Acknowledged.Note(want)
		err = k.Acknowledged.wait(ctx, k.cluster, want.Epoch)
	}
	if err != nil {
		k.failed(topology.Proxy{}, err)
		k.logOnce("proxy not released", "error", err)
		return CheckInterval
	}
	k.Log.Info("proxy released")
	return 0
}
