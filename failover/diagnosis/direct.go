package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// These functions judge a case that one host has read without any sidecar. It has at most
// one proxy.

// WritableInstances returns the instances that accept writes.
func WritableInstances(c *assess.Cluster) (list []topology.Addr) {
	for _, i := range c.Servers {
		if i.IsOpen() {
			list = append(list, i.Addr)
		}
	}
	return list
}

// DirectWrites returns the primary, and whether the clients of this host's proxy can write
// to it. The
// primary is the only writable instance, or else that of the stored route.
func DirectWrites(c *assess.Cluster) (topology.Addr, failover.Writes) {
	s := &c.Snapshot
	primary, writable := s.Route.Writer, WritableInstances(c)
	if len(writable) == 1 {
		primary = writable[0]
	}
	var p topology.Proxy
	if len(s.Proxies) > 0 {
		p = s.Proxies[0]
	}
	startFleet := advice.Fix.Now().Saying("bring a majority of the sidecars back online")
	w := failover.Writes{Possible: failover.WritesImpossible, Affected: "Clients that use the proxy on " + p.Node}
	switch {
	case len(writable) == 0 && s.Route.IsStandby:
		w = failover.Writes{Possible: failover.WritesElsewhere, Cause: "This site was a standby when it last had a leader."}
	case len(writable) == 0:
		w.Cause = "This host cannot reach any writable server."
		w.Actions = []advice.Action{startFleet, advice.PromoteByHand.On(primary).Saying("if the primary is down, promote " +
			"a replica manually as described in docs/how-to/emergency.md")}
	case len(writable) > 1:
		w.Possible, w.Cause = failover.WritesUnknown, "Several servers are writable: "+topology.JoinAddrs(writable)+"."
		w.Actions = []advice.Action{advice.ChoosePrimary.On(writable...).Saying("run `SET GLOBAL read_only=1` on all of " +
			"these servers except the primary")}
	case p.Mode == "":
		w.Possible, w.Affected = failover.WritesUnknown, ""
		w.Cause = fmt.Sprintf("%s accepts writes, but Remora cannot query ProxySQL on this host%s.", primary,
			phrase.Colon(p.Error))
	case p.Mode != topology.Open || p.Writer != primary:
		w.Possible = failover.WritesPartly // the other proxies are unknown
		w.Cause = fmt.Sprintf("%s accepts writes, but ProxySQL on %s does not send writes to that "+
			"server.", primary, p.Node)
		if why := c.Contradiction(); why != "" && p.Override == nil {
			w.Cause += " Remora cannot confirm that the last known topology is still valid, because " + why + "."
		}
		w.Actions = []advice.Action{startFleet, advice.OpenProxy.On(primary)}
	case c.Server(primary).Commits.WaitForever && c.Server(primary).Commits.LackReplicas():
		w.Cause = fmt.Sprintf("Commits on %s are waiting for a semi-sync acknowledgement.", primary)
		w.Actions = []advice.Action{advice.Fix.Now().Saying("start a replica, or fix replication on a running replica")}
	default:
		w = failover.Writes{Possible: failover.WritesPossible}
	}
	w.Actions = advice.Describe(s.Cluster, c.Traits.Client, w.Actions...)
	return primary, w
}

// DirectRoute returns a route for a proxy whose sidecar has stored none.
func DirectRoute(c *assess.Cluster, primary topology.Addr) topology.Route {
	route := routing.RouteTo(c.With(func(x *failover.Case) { x.Snapshot.Route.Writer = primary }), primary)
	route.Rows = routing.RowsOf(&c.Snapshot, nil)
	return route
}

// CheckPrimary says why a proxy must not be opened for an instance, and what else an
// operator should
// know. Without a leader, only what this host can read is checked.
func CheckPrimary(c *assess.Cluster, primary topology.Addr) (refusal string, warnings []string) {
	s := &c.Snapshot
	i, writable := c.Server(primary), WritableInstances(c)
	switch {
	case i == nil:
		return fmt.Sprintf("%s is not an instance of cluster %s (instances: %s)", primary, s.Cluster,
			topology.JoinAddrs(assess.Addrs(c.Servers))), nil
	case !i.Fresh():
		return fmt.Sprintf("%s cannot be queried from this host", primary), nil
	case !i.IsOpen():
		return fmt.Sprintf("%s is read-only; to promote a replica manually, see docs/how-to/emergency.md", primary), nil
	case len(writable) > 1:
		return fmt.Sprintf("more than one server is writable (%s); first run `SET GLOBAL read_only=1` on all of "+
			"them except %s",
			topology.JoinAddrs(writable), primary), nil
	case c.Server(c.SourceOf(primary)) != nil && !c.ReplicatesFrom(c.SourceOf(primary), primary):
		return fmt.Sprintf("%s still replicates from %s; first run `STOP REPLICA; RESET REPLICA ALL` on %s",
			primary, c.SourceOf(primary), primary), nil
	}
	if last := s.Route.Writer; last != "" && last != primary {
		warnings = append(warnings, fmt.Sprintf("The last primary known to this node is %s.", last))
	}
	for _, other := range c.Servers {
		if words := describeRisk(c, other, i); words != "" {
			warnings = append(warnings, words)
		}
	}
	return "", warnings
}

// describeRisk says why another instance may have, or may get, writes that the primary lacks.
func describeRisk(c *assess.Cluster, other, primary *assess.Server) string {
	switch {
	case other == primary:
		return ""
	case !other.Fresh():
		return fmt.Sprintf("%s cannot be queried from this host. Make sure that the server is stopped or "+
			"read-only.", other.Addr)
	case c.ReplicatesFrom(other.Addr, primary.Addr):
		return ""
	case !other.Below(primary).IsContained():
		return fmt.Sprintf("%s has transactions that %s lacks: %s.", other.Addr, primary.Addr,
			assess.ClipSet(other.Below(primary).Extra()))
	}
	return fmt.Sprintf("%s does not replicate from %s.", other.Addr, primary.Addr)
}
