package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ProxiesKeepingRoute names the nodes that will not acknowledge a failover, and whose proxies may
// keep the old route while the servers confirm it. A read-only old primary makes that harmless.
func (c *Cluster) ProxiesKeepingRoute() (nodes []string) {
	if c.Primary.Fresh() && c.Primary.IsFullyReadOnly() {
		return nil
	}
	epoch, to := c.Snapshot.Route.Epoch+1, topology.Addr("")
	if in := c.Intent; in != nil {
		epoch, to = in.Epoch, in.To
	}
	for _, p := range c.Snapshot.Proxies {
		if p.MayKeepOlderRoute(epoch) && (p.Silent || p.Satisfies(epoch)) && !p.IsOpenedTo(to) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// DescribeUnlisted says that a silent proxy would not notice the promotion of an instance, because
// its route may not list that instance; empty if there is no such proxy.
func (c *Cluster) DescribeUnlisted(a topology.Addr) string {
	nodes := c.ProxiesKeepingRoute()
	if len(nodes) == 0 || slices.Contains(c.Promotable, a) {
		return ""
	}
	return fmt.Sprintf("no sidecar is reporting from %s, so %s may be missing from ProxySQL's server list there. "+
		"If this replica is promoted, ProxySQL could keep sending writes to %s",
		phrase.List(nodes), a, c.PrimaryAddr)
}

// ConfirmFencedCommand returns the command with which an operator confirms that all proxies that
// may keep the old route are stopped; empty if there are none.
func (c *Cluster) ConfirmFencedCommand() string {
	return strings.Join(xslices.Map(c.ProxiesKeepingRoute(), func(node string) string {
		return "remora node confirm-fenced " + node
	}), " && ")
}

// OnlyWritable returns the one instance that accepts writes as a primary. It is empty if there are
// none or several, or if the primary of the route is neither readable nor down.
func (c *Cluster) OnlyWritable() (primary topology.Addr) {
	if c.Primary == nil || !c.Primary.Fresh() && c.Primary.Reach != topology.Down {
		return ""
	}
	for _, i := range c.Servers {
		if !i.Fresh() || !i.Writable() || i.IsReplica() && !c.ReplicatesFromOutside(i.Addr) {
			continue
		}
		if primary != "" {
			return ""
		}
		primary = i.Addr
	}
	return primary
}

// OperatorsChoice returns the override with which an operator has opened a proxy for the only
// writable instance; nil if there is none. Clients may have written there for hours, so that
// instance stays or becomes the primary.
func (c *Cluster) OperatorsChoice() *topology.Override {
	for _, p := range c.Snapshot.Proxies {
		if o := p.Override; o != nil && !p.Agent && o.Mode == topology.Open && !c.Observed && o.Primary != "" &&
			c.Resolve(o.Primary) == c.OnlyWritable() {
			choice := *o
			choice.Primary = c.Resolve(o.Primary)
			return &choice
		}
	}
	return nil
}
