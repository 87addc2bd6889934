package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// These functions judge a case that one host has read without any sidecar. It has at most
// one proxy.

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
	primary, writable := c.Snapshot.Route.Writer, c.WritableServers()
	switch {
	case len(writable) == 1:
		return writable[0], ThroughOwnProxy(c, writable[0])
	case len(writable) > 1:
		return primary, unknown("", "Several servers are writable: "+topology.JoinAddrs(writable)+".",
			advice.ChoosePrimary.On(writable...).Saying("run `SET GLOBAL read_only=1` on all of these servers except the "+
				"primary"))
	}
	w := impossible("This host cannot reach any writable server.", startFleet, advice.PromoteByHand.On(primary).
		Saying("if the primary is down, promote a replica manually as described in docs/on-call/by-hand.md"))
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
