package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
)

// A node can join with a ProxySQL that uses the hostgroups of a cluster for other servers. A route
// would send the writes of their applications to this cluster, and a fence would stop them.

// examine reads a proxy before Remora changes it for the first time. While that fails, k.unexamined
// has the cause, and the admin interface gets no change. A cutoff is still possible, because a node
// that has lost its disk may be routing to the primary.
func (k *reconciler) examine(ctx context.Context, want topology.Route) topology.Proxy {
	k.unexamined = nil
	if k.isOwn || k.Acknowledged.Route(k.cluster).Epoch > 0 {
		k.States.setForeign(k.cluster, false)
		return topology.Proxy{}
	}
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Observe(ctx, topology.Route{Cluster: k.cluster, Writer: want.Writer, Servers: want.Servers,
		Rows: want.Rows}, k.groups)
	if err != nil {
		k.unexamined = err
		return topology.Proxy{}
	}
	spec := k.Specs().Clusters[k.cluster]
	members := slices.Concat(want.Servers, want.Forward, k.Servers(k.cluster), spec.Seeds)
	for _, r := range want.Rows {
		members = append(members, r.Name)
	}
	isMember := func(a topology.Addr) bool { return slices.Contains(members, a) || spec.Policy.Server(a).Ignore }
	// Sessions keep their default hostgroup, so the removal of the rows proves nothing.
	k.others = foreignServers(p, k.others, isMember)
	k.isOwn = len(k.others) == 0
	k.States.setForeign(k.cluster, !k.isOwn)
	return p
}

// leaveForeignProxy reports a proxy that Remora does not change. isLeft is false for all others.
func (k *reconciler) leaveForeignProxy(ctx context.Context, want topology.Route) (wait time.Duration, isLeft bool) {
	p := k.examine(ctx, want)
	isClosed := isRefused(k.unexamined) || errors.Is(k.unexamined, proxysql.ErrLoginRefused)
	isForeign := k.States.IsForeign(k.cluster)
	if (isClosed && !k.Reached.WasReached()) || (isForeign && k.unexamined != nil) {
		k.failed(p, k.unexamined)
		return retryProxy, true
	}
	if !isForeign {
		return 0, false
	}
	if err := k.release(ctx); err != nil {
		k.Log.Warn("proxy cutoff not released", "error", err)
	}
	p.Drift = nil // these are the changes that a route would make
	p.Conflict = fmt.Sprintf("the hostgroups %d and %d have served %s, outside of cluster %s. Move these servers, their "+
		"users and their rules to other hostgroups, and load all three to runtime. Let their clients reconnect, because "+
		"open sessions keep their hostgroup. Then restart this sidecar", k.groups.Writer, k.groups.Reader,
		topology.JoinAddrs(k.others), k.cluster)
	k.report(p) // the leader finds out whether a row is another name of a member
	k.logOnce("proxy not changed", "conflict", p.Conflict)
	return k.untilLook(), true
}

// awaitExamination takes the place of a route that cannot be applied before [reconciler.examine]
// has succeeded. It stores no route, which would pass for a proof that the hostgroups are Remora's.
func (k *reconciler) awaitExamination(want topology.Route) time.Duration {
	err := k.unexamined
	if want.Mode == topology.Fenced {
		err = k.cutOff(err)
	}
	k.failed(topology.Proxy{}, err)
	k.logOnce("cannot read ProxySQL configuration", "error", err)
	return retryProxy
}

// foreignServers returns the servers of each hostgroup that serves no member of the cluster, and
// those that were found earlier. One member is enough among the readers, because an old copy of the
// configuration can have readers that are gone.
func foreignServers(p topology.Proxy, earlier []topology.Addr, isMember func(topology.Addr) bool) []topology.Addr {
	var used []topology.Addr
	if !p.WasManaged {
		used = append(used, p.Writer)
		if !slices.ContainsFunc(p.Readers, isMember) {
			used = append(used, p.Readers...)
		}
	}
	return slices.DeleteFunc(topology.SortAddrs(slices.Concat(earlier, used)), isMember)
}

func (p *States) setForeign(cluster string, is bool) {
	if is {
		p.foreign.Store(cluster, true)
	} else {
		p.foreign.Delete(cluster)
	}
}

// IsForeign reports whether the hostgroups of a cluster serve other servers on this node.
func (p *States) IsForeign(cluster string) bool {
	_, is := p.foreign.Load(cluster)
	return is
}
