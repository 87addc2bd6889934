package facts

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
func ProxiesKeepingRoute(f *Facts) (nodes []string) {
	if f.Primary.Fresh() && IsFullyReadOnly(f.Primary.State) {
		return nil
	}
	epoch, to := f.Snapshot.Route.Epoch+1, topology.Addr("")
	if in := f.Case.Intent; in != nil {
		epoch, to = in.Epoch, in.To
	}
	for _, p := range f.Snapshot.Proxies {
		if p.MayKeepOlderRoute(epoch) && (p.Silent || p.Satisfies(epoch)) && !p.IsOpenedTo(to) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// DescribeUnlisted says that a silent proxy would not notice the promotion of an instance, because
// its route may not list that instance; empty if there is no such proxy.
func DescribeUnlisted(f *Facts, a topology.Addr) string {
	nodes := ProxiesKeepingRoute(f)
	if len(nodes) == 0 || slices.Contains(f.Case.Promotable, a) {
		return ""
	}
	return fmt.Sprintf("no sidecar is reporting from %s, so %s may be missing from ProxySQL's server list there. "+
		"If this replica is promoted, ProxySQL could keep sending writes to %s",
		phrase.List(nodes), a, f.PrimaryAddr)
}

// ConfirmFencedCommand returns the command with which an operator confirms that all proxies that
// may keep the old route are stopped; empty if there are none.
func ConfirmFencedCommand(f *Facts) string {
	return strings.Join(xslices.Map(ProxiesKeepingRoute(f), func(node string) string {
		return "remora node confirm-fenced " + node
	}), " && ")
}

// OnlyWritable returns the one instance that accepts writes as a primary. It is empty if there are
// none or several, or if the primary of the route is neither readable nor down.
func OnlyWritable(f *Facts) (primary topology.Addr) {
	if f.Primary == nil || !f.Primary.Fresh() && f.Primary.Reach != topology.Down {
		return ""
	}
	for _, i := range f.Members() {
		if !i.Fresh() || !i.State.Writable() || i.State.IsReplica() && !ReplicatesFromOutside(f, i.Addr) {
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
func OperatorsChoice(f *Facts) *topology.Override {
	for _, p := range f.Snapshot.Proxies {
		if o := p.Override; o != nil && !p.Agent && o.Mode == topology.Open && !f.Case.Observed && o.Primary != "" &&
			f.Snapshot.Resolve(o.Primary) == OnlyWritable(f) {
			choice := *o
			choice.Primary = f.Snapshot.Resolve(o.Primary)
			return &choice
		}
	}
	return nil
}
