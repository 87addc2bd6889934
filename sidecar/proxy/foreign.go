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

// leaveForeignProxy examines a proxy before Remora changes it for the first time. isLeft is true
// while it must stay as it is.
func (k *reconciler) leaveForeignProxy(ctx context.Context, want topology.Route) (wait time.Duration, isLeft bool) {
	if k.isOwn || k.Acknowledged.Route(k.cluster).Epoch > 0 {
		k.States.setForeign(k.cluster, false)
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := k.Admin.Observe(ctx, topology.Route{Cluster: k.cluster, Writer: want.Writer, Servers: want.Servers,
		Rows: want.Rows}, k.groups)
	if err != nil {
		// A proxy that hangs may have to be cut off, so it takes the usual way.
		isClosed := isRefused(err) || errors.Is(err, proxysql.ErrLoginRefused)
		if (isClosed && !k.Reached.WasReached()) || k.States.IsForeign(k.cluster) {
			k.failed(topology.Proxy{}, err)
			return retryProxy, true
		}
		return 0, false
	}
	spec := k.Specs().Clusters[k.cluster]
	members := slices.Concat(want.Servers, want.Forward, k.Servers(k.cluster), spec.Seeds)
	for _, r := range want.Rows {
		members = append(members, r.Name)
	}
	isMember := func(a topology.Addr) bool { return slices.Contains(members, a) || spec.Policy.Server(a).Ignore }
	// Sessions keep their default hostgroup, so the removal of the rows proves nothing.
	k.others = foreignServers(p, k.others, isMember)
	k.States.setForeign(k.cluster, len(k.others) > 0)
	if len(k.others) == 0 {
		k.isOwn = true
		return 0, false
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

// foreignServers returns the servers outside of the cluster for which a proxy uses its hostgroups,
// or has used them earlier. The writer decides, because an old copy of the configuration can have
// readers that are gone.
func foreignServers(p topology.Proxy, earlier []topology.Addr, isMember func(topology.Addr) bool) []topology.Addr {
	used := []topology.Addr{p.Writer}
	if p.Writer == "" && !slices.ContainsFunc(p.Readers, isMember) {
		used = p.Readers
	}
	if p.WasManaged {
		used = nil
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
