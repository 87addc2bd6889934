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
	p, err := k.Admin.Observe(ctx, topology.Route{Cluster: k.cluster, Servers: want.Servers, Rows: want.Rows}, k.groups)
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
	others := foreignServers(p, func(a topology.Addr) bool {
		return slices.Contains(members, a) || spec.Policy.Server(a).Ignore
	})
	k.States.setForeign(k.cluster, len(others) > 0)
	if len(others) == 0 {
		k.isOwn = true
		return 0, false
	}
	p.Conflict = fmt.Sprintf("the hostgroups %d and %d serve only %s, outside of cluster %s. Move these servers and their "+
		"users to other hostgroups. If their clients must use %[4]s from now on, delete the rows from mysql_servers. "+
		"Then run `LOAD MYSQL SERVERS TO RUNTIME`", k.groups.Writer, k.groups.Reader, topology.JoinAddrs(others), k.cluster)
	k.report(p) // the leader finds out whether a row is another name of a member
	k.logOnce("proxy not changed", "conflict", p.Conflict)
	return k.untilLook(), true
}

// foreignServers returns the servers that a proxy uses, if Remora has never routed there and none
// of them is a member. One member is enough, because a copy of the configuration can be old.
func foreignServers(p topology.Proxy, isMember func(topology.Addr) bool) []topology.Addr {
	used := topology.SortAddrs(append(slices.Clone(p.Readers), p.Writer))
	if p.WasManaged || slices.ContainsFunc(used, isMember) {
		return nil
	}
	return used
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
