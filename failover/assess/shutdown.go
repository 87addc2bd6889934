package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// MySQL closes its port when a shutdown begins, but keeps its replicas for up to 8 s. If they leave
// earlier, it confirms the commits that wait for them. So a failover may begin in that time only if
// it can first keep such an answer from every client.

// IsShuttingDown reports whether the primary has told a sidecar that it shuts down, and has refused
// all connections since. A firewall cannot cause that.
func (c *Cluster) IsShuttingDown() bool {
	return c.Primary != nil && c.Primary.Reach == topology.Down && c.Traits.ConfirmsOnShutdown &&
		slices.ContainsFunc(c.Primary.Views, func(v topology.View) bool { return v.IsShuttingDown })
}

// mayLeaveDuringShutdown reports whether a primary that shuts down counts as dead, although its
// replicas are still connected.
func (c *Cluster) mayLeaveDuringShutdown() bool {
	if !c.IsShuttingDown() || c.Policy.Durability != policy.SemiSync || !c.canFenceAllClients() {
		return false
	}
	// Otherwise the old primary could keep transactions that only a person may revert.
	return !slices.ContainsFunc(c.Receivers(c.PrimaryAddr), func(r *Server) bool { return !c.hasWholeLog(r) })
}

// canFenceAllClients reports whether the primary had only clients of the proxies, and all of these
// take orders.
func (c *Cluster) canFenceAllClients() bool {
	t := c.RecentTest(c.PrimaryAddr)
	if t == nil || t.HasDirectClients == nil || *t.HasDirectClients {
		return false
	}
	return len(c.Snapshot.Proxies) > 0 && !c.Observed && len(c.unresponsiveProxies()) == 0
}

func (c *Cluster) unresponsiveProxies() (nodes []string) {
	for _, p := range c.Snapshot.Proxies {
		if p.Silent || p.CannotBeFenced() {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// hasWholeLog reports whether a replica has received a heartbeat after its last transaction, and
// after the last reading of the primary. A source sends one only when it has nothing else to send.
func (c *Cluster) hasWholeLog(r *Server) bool {
	x := r.ChannelTo(c.PrimaryAddr)
	if x.Silence == nil || x.HeartbeatPeriod == 0 || x.raw.PartialTransaction {
		return false
	}
	// The two times can be of different readings.
	isAfterTransaction := r.state.UnchangedFor-*x.Silence >= x.HeartbeatPeriod/2
	return isAfterTransaction && r.ReadAt.Add(-x.Silence.D()).After(c.Primary.ReadAt)
}

// ProxiesExposedToShutdown names the proxies that could pass on the answer to a waiting commit, if
// the open recovery stopped a replica now.
func (c *Cluster) ProxiesExposedToShutdown() []string {
	in := c.Intent
	// A sidecar that has restarted has forgotten the sign.
	mayBeShuttingDown := c.IsShuttingDown() || (in.WasDead && c.Traits.ConfirmsOnShutdown && c.Primary.HasEnded())
	if !mayBeShuttingDown || len(c.Receivers(in.From)) == 0 {
		return nil
	}
	nodes := c.unresponsiveProxies()
	for _, p := range c.Snapshot.Proxies {
		if in.Mode() != topology.Fenced || !p.Satisfies(in.Epoch) || p.MayKeepOlderRoute(in.Epoch) {
			nodes = append(nodes, p.Node)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}
