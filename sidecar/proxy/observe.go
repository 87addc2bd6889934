package proxy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/ledger"
)

// observes says that another tool controls the writers of this cluster in ProxySQL, so the sidecar
// must neither apply a route nor fence the writer.
//
// After a restart, an old ledger may not know yet that Remora has taken over the cluster. So
// without a lease, this is only true if the node has never applied a route of the cluster.
func (k *reconciler) observes(state *ledger.State, left time.Duration) bool {
	if !state.Observes(k.cluster, k.Config.Observes(k.cluster)) {
		return false
	}
	_, current := k.Lease.LedgerIsCurrent(state.Index)
	return left > 0 && current || k.Acknowledged.epoch(k.cluster) == 0
}

// ClustersWithoutLease returns the clusters, sorted, whose writes this node's proxy routes even
// without a lease: those with `on_lease_loss: hold`, and the observed ones. The ledger contains
// them, because a failover must wait for such a proxy. So a sidecar that does not know of a
// takeover can leave its proxy alone.
//
// After a takeover, a cluster stays in the list until its epoch is on disk. Before that, the
// sidecar could restart with an older ledger and observe again.
func (p *Local) ClustersWithoutLease() (names []string) {
	state := p.Ledger.State()
	registered := state.Nodes[p.Config.Node].Holds
	for name := range p.Config.Clusters {
		observed := p.Admin != nil && p.Acknowledged.epoch(name) == 0 &&
			(state.Observes(name, p.Config.Observes(name)) || slices.Contains(registered, name))
		if observed || p.Config.KeepsRouteWithoutLease(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// observe reports what ProxySQL does, and what a takeover would change there.
func (k *reconciler) observe(ctx context.Context, want topology.Route) time.Duration {
	want.Mode = topology.Open
	hg := k.hostgroups()
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Observe(ctx, want, hg)
	if err != nil {
		k.failed(p, err)
		k.logOnce("cannot read ProxySQL configuration", "error", err)
		return CheckInterval
	}
	if p.Conflict != "" && hg.RemoveConflicts {
		p.Drift = append(p.Drift, fmt.Sprintf("remove the conflicting hostgroup settings: %s", p.Conflict))
		p.Conflict = ""
	}
	k.logged = ""
	k.report(p)
	return k.untilLook()
}
