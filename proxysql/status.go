package proxysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// checkClustering is how often Status checks whether ProxySQL Cluster has been configured.
const checkClustering = 5 * time.Second

// Status reads what ProxySQL does for the cluster of the route. It changes nothing.
//
// Epoch is the epoch that ProxySQL has applied. It is 0 after a restart of ProxySQL and after a
// fence. It is also 0 if ProxySQL sends more to the writer hostgroup than the route allows. Error
// then describes the problem, and the caller must call Fence or Apply.
//
// Drift contains differences that Apply would correct. It is empty if the route has another epoch,
// or contains only the name of the cluster. Differences in rows that Remora does not manage are
// logged once.
//
// Writer and Mode describe runtime: open if a server of the writer hostgroup is ONLINE or SHUNNED,
// paused if one is OFFLINE_SOFT, otherwise fenced.
//
// While many routes are being applied, the check of an open route can return ErrBusy at once.
func (a *Admin) Status(ctx context.Context, route topology.Route, hg Hostgroups) (topology.Proxy, error) {
	if err := hg.Validate(); err != nil {
		return topology.Proxy{}, fmt.Errorf("proxysql %s: %w", a.cfg.Addr, err)
	}
	if route.Mode == topology.Open && a.postponesCheck(route.Cluster) {
		return topology.Proxy{}, fmt.Errorf("proxysql %s: %w", a.cfg.Addr, ErrBusy)
	}
	t := newTask(looking, "read "+route.Cluster, subject{route.Cluster, hg})
	t.given = route
	if !a.ask(ctx, t) {
		err := a.abandoned(ctx, t)
		return topology.Proxy{Error: topology.ErrorText(err)}, err
	}
	if t.err != nil {
		return topology.Proxy{Error: topology.ErrorText(t.err)}, t.err
	}
	return t.status, nil
}

// Observe is like Status for a ProxySQL that another tool controls. It changes nothing at all.
// Drift contains everything that Apply would change for the route, although it was never applied.
func (a *Admin) Observe(ctx context.Context, route topology.Route, hg Hostgroups) (topology.Proxy, error) {
	t := newTask(looking, "observe "+route.Cluster, subject{route.Cluster, hg})
	t.given, t.observes = route, true
	if !a.ask(ctx, t) {
		return topology.Proxy{}, a.abandoned(ctx, t)
	}
	return t.status, t.err
}

// statusOf compares the state that was read with the route.
func (a *Admin) statusOf(t *task) topology.Proxy {
	s, route, hg := t.state, t.route, t.hg
	if t.observes {
		p := a.describe(s, route, hg, nil)
		p.IsEmpty, p.WasManaged = len(s.memory)+len(s.runtime) == 0, s.epoch > 0 || s.hasOwnLimit
		isForwarding := func(r row) bool { return r.Hostgroup == hg.Writer && r.Status.routed() && forwards(route, r) }
		if p.Writer == "" && slices.ContainsFunc(s.runtime, isForwarding) { // a released standby has no epoch
			p.Writer, p.Mode = route.Writer, topology.Open
		}
		p.Readers = withServers(topology.Proxy{Readers: s.readers(hg)}, route.Rows).Readers
		if p.Conflict != "" && a.cluster.canResolve(hg, s.claims) {
			p.Conflict, p.Drift = "", removals(s.claims, a.cluster)
		}
		if route.Writer != "" {
			p.Drift = slices.Concat(p.Drift, a.describeSetUp(), a.plan(s, route, hg).describe(hg))
		}
		return p
	}
	if route.Epoch == 0 || s.applied != route.Epoch || s.epoch != route.Epoch {
		p := a.describe(s, route, hg, nil)
		if !s.hasTable {
			p.Error = "ProxySQL has restarted, or Remora has never configured it"
		}
		return p
	}
	p := a.describe(s, route, hg, a.plan(s, route, hg).drift(s, hg))
	if exposed(s, route, hg) {
		p.Epoch = 0
		p.Error = fmt.Sprintf("writer hostgroup %d allows writes that the route at epoch %d forbids (current "+
			"mode: %s, writer: %s)", hg.Writer, route.Epoch, p.Mode, p.Writer)
	}
	return p
}
