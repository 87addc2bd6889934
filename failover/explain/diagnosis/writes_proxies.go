package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// proxiesInService leaves out proxies that start or leave, and silent agents, unless no others
// exist. Agents come and go with their applications, and silent ones have their own finding. Those
// whose proxies are probably closed remain, unless the proxy ends with its agent.
func proxiesInService(c *assess.Cluster) []topology.Proxy {
	list := xslices.Filter(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		isOnlySilent := p.Agent && p.LeaseExpired && c.WhyFenced(p) == nil
		return !p.IsStartingAgent() && !p.IsLeaving && !isOnlySilent && !p.AwaitsRemoval()
	})
	if len(list) == 0 {
		return c.Snapshot.Proxies
	}
	return list
}

// writesThroughProxies is the answer for a primary that commits.
func writesThroughProxies(c *assess.Cluster) model.Writes {
	inService := proxiesInService(c)
	if len(inService) == 0 && c.NeedsProxy {
		return impossible("Clients of this cluster need ProxySQL, but no ProxySQL is in service.",
			read(emergencyPage+"#no-sidecar-is-running").Using("remora node list").
				Saying("check whether the nodes are stopped or drained"))
	}
	missesPrimary := func(p topology.Proxy) bool { return p.Writer != c.PrimaryAddr }
	if why := whyNotManaged(c); why != "" && slices.ContainsFunc(inService, missesPrimary) {
		return unknown("Clients of these proxies, if there are any yet", why+".", readChecks(c))
	}
	if c.Observed && (areAllUnused(inService) || areAllUnaware(c, inService)) {
		return unknown("Clients of these proxies, if there are any yet", "The proxies have no writer of this cluster, because "+
			"Remora only observes it. It cannot see clients that connect in another way.", advice.Manage.Now())
	}
	w := model.Writes{Possible: model.WritesPossible, Certainty: model.CertaintyPossible}
	var paths model.ProxyPaths
	var sentences []string
	passesSome := false
	for _, p := range inService {
		cause, actions := WhyProxyBlocks(c, p)
		if cause == nil {
			cause, actions = writerFailure(c, p)
			passesSome = passesSome || (cause != nil && !p.AlwaysFails(c.PrimaryAddr, true))
		}
		isProbablyClosed := !p.Agent && p.LeaseExpired && c.WhyFenced(p) != nil // an agent may have no clients
		switch {
		case cause == nil:
			paths.Open = append(paths.Open, p.Node)
			continue
		case isShownClosed(c, p):
			paths.Blocked, w.Certainty = append(paths.Blocked, p.Node), model.CertaintyKnown
		case isProbablyClosed:
			paths.Blocked = append(paths.Blocked, p.Node)
		default:
			paths.Unknown = append(paths.Unknown, p.Node)
		}
		sentences, w.Actions = append(sentences, cause.String()), append(w.Actions, actions...)
		w = w.Because(proxyCauses(c, p)...)
	}
	w.Cause = strings.Join(sentences, " ")
	if w = w.Through(paths); passesSome {
		w.Possible, w.Affected = model.WritesPartly, "Clients that need a new connection from ProxySQL to the primary"
	}
	if w.Possible == model.WritesPossible {
		return writesOfMissingUsers(inService)
	}
	isOnlyUnread := w.Possible == model.WritesUnknown && len(paths.Open) > 0
	if isOnlyUnread && writesBeforeMeasurement(c).Possible == model.WritesPossible {
		w.Cause += fmt.Sprintf(" Clients can write through ProxySQL on %s.", others(len(paths.Open)))
	}
	return w
}

// areAllUnused reports whether there are only new proxies of agents, which have no writer yet.
func areAllUnused(proxies []topology.Proxy) bool {
	isUsed := func(p topology.Proxy) bool { return !p.IsStartingAgent() || p.Writer != "" }
	return len(proxies) > 0 && !slices.ContainsFunc(proxies, isUsed)
}

// areAllUnaware reports whether no proxy shows a sign that it has ever routed the cluster, and one
// shows that its hostgroups are empty or serve other servers. Any clients then use another way.
func areAllUnaware(c *assess.Cluster, proxies []topology.Proxy) bool {
	isMember := func(a topology.Addr) bool { return a != "" && slices.Contains(c.Addresses(), c.Resolve(a)) }
	knows := func(p topology.Proxy) bool {
		return p.WasManaged || isMember(p.Writer) || slices.ContainsFunc(p.Readers, isMember)
	}
	return !slices.ContainsFunc(proxies, knows) &&
		slices.ContainsFunc(proxies, func(p topology.Proxy) bool { return p.IsEmpty || p.Writer != "" })
}

// isShownClosed reports whether a reading shows the obstacle that was found for a proxy.
func isShownClosed(c *assess.Cluster, p topology.Proxy) bool {
	if p.RoutesNothing() || p.NeverReached {
		return true
	}
	isReporting := !p.LeaseExpired && !p.Seen.IsZero() && !p.Hung
	return isReporting && !isUnread(c, p) && !isReportOutdated(c, p) && !writesToWritableReplica(c, p)
}

// writesToWritableReplica reports whether another tool routes writes to a second writable server.
func writesToWritableReplica(c *assess.Cluster, p topology.Proxy) bool {
	s := c.Server(p.Writer)
	isOther := p.Mode == topology.Open && s != c.Primary
	return c.Observed && isOther && s.Fresh() && s.Writable()
}

// isUnread reports whether a sidecar has not read the writer of its proxy since its start.
func isUnread(c *assess.Cluster, p topology.Proxy) bool {
	hasNoWriter := c.Observed && p.LedgerEpoch > 0 && p.Error == ""
	return p.Mode == "" && p.Conflict == "" && !hasNoWriter
}

// isReportOutdated reports whether a proxy may use the writer although its last report does not
// show it. It may have applied the route since.
func isReportOutdated(c *assess.Cluster, p topology.Proxy) bool {
	route := c.Snapshot.Route
	isFaulty := p.Fault() != "" && p.Fault() != topology.SidecarSilent
	if isFaulty || p.Writer == c.PrimaryAddr {
		return false
	}
	return p.Error == "" && p.Epoch < route.Epoch && p.Seen.Before(route.At)
}

func others(n int) string {
	if n == 1 {
		return "the other node"
	}
	return fmt.Sprintf("the other %d nodes", n)
}

// proxiesWritingUnseen names the proxies which the leader cannot read, and which may still reach a
// primary that it cannot read either, or that a recovery has not closed yet.
func proxiesWritingUnseen(c *assess.Cluster) (nodes []string) {
	if c.Primary == nil || c.Primary.HasEnded() {
		return nil
	}
	mayCommit := !c.Primary.Fresh() || (c.IsChangingPrimary() && c.Primary.IsWritableOrTop())
	for _, p := range c.Snapshot.Proxies {
		isUnread := p.Silent || p.Hung || p.Seen.IsZero()
		if mayCommit && isUnread && p.CanConfirm && !p.RoutesNothing() {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// withUnseenWrites corrects the answer that nobody can write. A proxy without the leader closes
// when its lease ends, unless a majority of the servers confirms its route. Servers that the leader
// cannot read may do that for any time.
func withUnseenWrites(c *assess.Cluster, w model.Writes) model.Writes {
	nodes := proxiesWritingUnseen(c)
	if len(nodes) == 0 {
		return w
	}
	w.Certainty = model.CertaintyPossible
	if !c.Primary.Fresh() && c.Confirmers((*assess.Server).Fresh) != nil {
		w.Possible = model.WritesUnknown
		w.Affected = "All clients, except perhaps those of ProxySQL on " + phrase.List(nodes)
		w.Cause += fmt.Sprintf(" Clients of the other proxies cannot write, but ProxySQL on %s may still reach the primary.",
			phrase.List(nodes))
	}
	return w
}
