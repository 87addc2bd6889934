package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
)

// These functions judge a case that one host has read without any sidecar. It has at most
// one proxy.

// WritableServers returns the servers that accept writes.
func WritableServers(c *assess.Cluster) (list []topology.Addr) {
	for _, s := range c.Servers {
		if s.IsOpen() {
			list = append(list, s.Addr)
		}
	}
	return list
}

// LocalWrites returns whether the primary commits, as far as the readings of one host show that.
// Only a leader writes heartbeats, so a primary without commits may just be idle.
func LocalWrites(c *assess.Cluster) (w model.Writes) {
	const usualPause = 4 * time.Second
	seen := c.SeenCommits()
	idleSince := cmp.Or(seen.Last, seen.Since, c.Snapshot.TakenAt)
	switch {
	case c.Snapshot.Route.IsStandby && !c.Primary.IsOpen():
		return model.Writes{Possible: model.WritesElsewhere,
			Cause: "This site was a standby when it last had a leader."}
	case c.PrimaryAddr == "":
		return model.Writes{Possible: model.WritesUnknown}
	case !c.Primary.Fresh():
		return unknown("", fmt.Sprintf("Primary %s cannot be read.", c.PrimaryAddr)).Because(c.ProbeFailures(c.Primary)...)
	case !c.Primary.IsWritableOrTop(): // a leader elsewhere may have replaced it
		return unknown("", fmt.Sprintf("The last known primary %s accepts no writes.", c.PrimaryAddr))
	}
	w = writesOnServer(c)
	if v := c.Primary.CanCommit(); v.Answer == assess.No { // no repair and no command runs without a leader
		w.Cause = fmt.Sprintf("Commits on %s are waiting for a semi-sync acknowledgement.", c.PrimaryAddr)
		w.Actions = []advice.Action{read(stallPage).Saying("find out why no replica acknowledges")}
	}
	if idle := c.Snapshot.TakenAt.Sub(idleSince); w.Possible == model.WritesPossible && idle >= usualPause {
		w = unknown("Perhaps all clients", fmt.Sprintf("Remora has seen no commit on primary %s for %s. If applications "+
			"are writing, check its process list.", c.PrimaryAddr, phrase.Duration(idle)))
	}
	w.CommittedAt = seen.Last
	return w
}

var startFleet = read(emergencyPage + "#no-leader").Saying("find out why the sidecars have no majority")

// DirectWrites returns the primary, and whether the clients of this host's proxy can write to it.
// The primary is the only writable server, or else that of the stored route.
func DirectWrites(c *assess.Cluster) (topology.Addr, model.Writes) {
	primary, writable := c.Snapshot.Route.Writer, WritableServers(c)
	switch {
	case len(writable) == 1:
		return writable[0], ThroughOwnProxy(c, writable[0])
	case len(writable) > 1:
		return primary, unknown("", "Several servers are writable: "+topology.JoinAddrs(writable)+".",
			advice.ChoosePrimary.On(writable...).Saying("run `SET GLOBAL read_only=1` on all of these servers except the "+
				"primary"))
	}
	w := impossible("This host cannot reach any writable server.", startFleet, advice.PromoteByHand.On(primary).
		Saying("if the primary is down, promote a replica manually as described in docs/on-call/emergency.md"))
	w.Affected = "Clients that use the proxy on this host"
	return primary, w.Because(c.ProbeFailures(c.Primary)...)
}

// ThroughOwnProxy returns whether the clients of this host's proxy can write to a server.
func ThroughOwnProxy(c *assess.Cluster, primary topology.Addr) model.Writes {
	w := LocalWrites(c.With(func(x *model.Input) { x.Snapshot.Route.Writer = primary }))
	p := topology.Proxy{Node: "this host"}
	if len(c.Snapshot.Proxies) > 0 {
		p = c.Snapshot.Proxies[0]
	}
	switch {
	case w.Possible == model.WritesImpossible:
		return w
	case p.Mode == "":
		w.Cause = fmt.Sprintf("%s accepts writes, but Remora cannot query ProxySQL on this host%s.", primary,
			phrase.Colon(p.Error))
		return w.Through(model.ProxyPaths{Unknown: []string{p.Node}})
	case p.Mode == topology.Open && c.Resolve(p.Writer) == primary:
		return w.Through(model.ProxyPaths{Open: []string{p.Node}})
	}
	w.Cause = fmt.Sprintf("%s accepts writes, but ProxySQL on %s does not send writes to that server.", primary, p.Node)
	if why := c.Contradiction(); why != nil && p.Override == nil {
		w.Cause += " Remora cannot confirm that the last known topology is still valid, because " + why.String() + "."
	}
	w.Actions = []advice.Action{startFleet, advice.OpenProxy.On(primary)}
	return w.Through(model.ProxyPaths{Blocked: []string{p.Node}, Unknown: []string{"the other nodes"}})
}

// DirectRoute returns a route for a proxy whose sidecar has stored none.
func DirectRoute(c *assess.Cluster, primary topology.Addr) topology.Route {
	route := routing.RouteTo(c.With(func(x *model.Input) { x.Snapshot.Route.Writer = primary }), primary)
	route.Rows = routing.RowsOf(&c.Snapshot, nil)
	return route
}

// CheckPrimary returns the reason why a proxy must not be opened for a server, and what else an
// operator should know. Without a leader, only what this host can read is checked.
func CheckPrimary(c *assess.Cluster, primary topology.Addr) (refusal *reason.Reason, warnings []string) {
	s := &c.Snapshot
	server, writable := c.Server(primary), WritableServers(c)
	switch {
	case server == nil:
		return reason.Newf("%s is not a server of cluster %s (servers: %s)", primary, s.Cluster,
			topology.JoinAddrs(assess.Addrs(c.Servers))), nil
	case !server.Fresh():
		return reason.Newf("%s cannot be queried from this host", primary), nil
	case !server.IsOpen():
		return reason.Newf("%s is read-only; to promote a replica manually, see docs/on-call/emergency.md", primary), nil
	case len(writable) > 1:
		return reason.Newf("more than one server is writable (%s); first run `SET GLOBAL read_only=1` on all of "+
			"them except %s",
			topology.JoinAddrs(writable), primary), nil
	case c.Server(c.SourceOf(primary)) != nil && !c.ReplicatesFrom(c.SourceOf(primary), primary):
		return reason.Newf("%s still replicates from %s; first run `STOP REPLICA; RESET REPLICA ALL` on %s",
			primary, c.SourceOf(primary), primary), nil
	}
	if last := s.Route.Writer; last != "" && last != primary {
		warnings = append(warnings, fmt.Sprintf("The last primary known to this node is %s.", last))
	}
	for _, other := range c.Servers {
		if words := describeRisk(c, other, server); words != nil {
			warnings = append(warnings, words.String())
		}
	}
	return nil, warnings
}

// describeRisk returns the reason why another server may have, or may get, writes that the primary
// lacks.
func describeRisk(c *assess.Cluster, other, primary *assess.Server) *reason.Reason {
	switch {
	case other == primary:
		return nil
	case !other.Fresh():
		return reason.Newf("%s cannot be queried from this host. Make sure that the server is stopped or "+
			"read-only.", other.Addr)
	case c.ReplicatesFrom(other.Addr, primary.Addr):
		return nil
	case !other.Below(primary).IsContained():
		return reason.Newf("%s has transactions that %s lacks: %s.", other.Addr, primary.Addr,
			assess.ClipSet(other.Below(primary).Extra()))
	}
	return reason.Newf("%s does not replicate from %s.", other.Addr, primary.Addr)
}
