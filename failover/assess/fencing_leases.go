package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// ProxiesKeepingRoute names the nodes that will not acknowledge a failover, and whose proxies may
// keep the old route while the servers confirm it. A read-only old primary makes that harmless,
// unless a late statement of an abandoned reopening can still make it writable.
func (c *Cluster) ProxiesKeepingRoute() (nodes []string) {
	mayOpenLate := c.IsChangingPrimary() && c.Intent.Reopening == model.ReopeningAbandoned
	if c.Primary.Fresh() && c.Primary.IsFullyReadOnly() && !mayOpenLate {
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

// Confirmers returns the servers that could still be a majority for a route to the primary, if the
// replicas for which hasLeft is true no longer confirm it; nil if no majority is possible. A silent
// proxy may hold any list between [model.Input.Promotable] and [model.Input.EverListed]. The
// worst one has all servers that may confirm, and as few others as possible.
func (c *Cluster) Confirmers(hasLeft func(*Server) bool) []topology.Addr {
	may, left := []topology.Addr{c.PrimaryAddr}, 0
	for _, a := range c.EverListed {
		s := c.Server(c.Resolve(a))
		if a == c.PrimaryAddr {
			continue
		}
		switch {
		case s == nil || s == c.Primary || !hasLeft(s):
			may = append(may, a)
		case slices.Contains(c.Promotable, a):
			left++
		}
	}
	if left >= len(may) {
		return nil
	}
	return may
}

// DescribeConfirmers returns a reason if a silent proxy could keep its route to the primary after
// the replicas for which hasLeft is true have left; nil if there is no such proxy.
func (c *Cluster) DescribeConfirmers(hasLeft func(*Server) bool) *reason.Reason {
	nodes, may := c.ProxiesKeepingRoute(), c.Confirmers(hasLeft)
	if len(nodes) == 0 || may == nil {
		return nil
	}
	why := "its server list may lack the replicas that Remora can change"
	if len(may) > 1 {
		why = fmt.Sprintf("Remora cannot read or change %s, which may still confirm that route", topology.JoinAddrs(may[1:]))
	}
	return reason.Newf("%s, and ProxySQL there could keep sending writes to %s, because %s",
		c.DescribeSilence(nodes), c.PrimaryAddr, why)
}

// DescribeSilence returns the reason why some nodes acknowledge no route.
func (c *Cluster) DescribeSilence(nodes []string) string {
	for _, p := range c.Snapshot.Proxies {
		if p.SidecarProblem != "" && slices.Contains(nodes, p.Node) {
			return fmt.Sprintf("no sidecar can store the new route on %s", phrase.List(nodes))
		}
	}
	return fmt.Sprintf("no sidecar is reporting from %s", phrase.List(nodes))
}

// HaveConfirmationsEnded reports whether no proxy has a lease from the servers for the old primary
// of the open failover: for the lease time, the new primary has had no source, and no majority was
// possible.
func (c *Cluster) HaveConfirmationsEnded() bool {
	hasLeft := func(s *Server) bool {
		since := c.LeftSince(s)
		return !since.IsZero() && c.Snapshot.TakenAt.Sub(since) >= c.LeaseTime.D()
	}
	to := c.Server(c.Intent.To)
	return hasLeft(to) && !to.IsReplica() && c.Confirmers(hasLeft) == nil
}

// LeftSince returns since when the readings during the open recovery show that a server does not
// replicate from the old primary, not even through others; zero if it may.
func (c *Cluster) LeftSince(s *Server) (since time.Time) {
	for range c.Servers { // a ring has no end
		if s == nil || s == c.Primary || c.FirstSeen.Sources[s.Addr].IsZero() || c.HasPendingStatement(s) {
			break
		}
		if at := c.FirstSeen.Sources[s.Addr]; at.After(since) {
			since = at
		}
		if !s.IsReplica() {
			return since
		}
		s = c.Server(c.SourceOf(s.Addr))
	}
	return time.Time{}
}

// votes returns the votes of the listed servers by their current readings.
func (c *Cluster) votes() map[topology.Addr]topology.Vote {
	votes := map[topology.Addr]topology.Vote{}
	for _, l := range c.Snapshot.Route.Replication {
		var v topology.View
		if s := c.Server(l.Addr); s.Fresh() {
			v = topology.View{Reach: topology.Answered, State: s.state}
		} else if s != nil && len(s.Views) > 0 {
			v.Error = s.Views[0].Error
		}
		votes[l.Addr] = c.Snapshot.Route.VoteOf(l, v)
	}
	return votes
}

// Contradiction returns the reason why the current readings do not confirm the route; nil if they
// do, or if the route lists no servers.
func (c *Cluster) Contradiction() *reason.Reason {
	if len(c.Snapshot.Route.Replication) == 0 {
		return nil
	}
	return c.Snapshot.Route.Contradiction(c.votes())
}

// WhyFenced returns the reason why the servers probably do not confirm the route of a proxy whose
// sidecar is silent; nil if they probably do.
func (c *Cluster) WhyFenced(p topology.Proxy) *reason.Reason {
	if p.Writer != "" && c.Resolve(p.Writer) != c.PrimaryAddr {
		return reason.Newf("it does not know that %s has replaced %s", c.PrimaryAddr, p.Writer)
	}
	return c.Contradiction()
}

// ProxiesFencedBy names the nodes whose proxies depend on the servers now, and would close if a
// server got another source, or none, or became the primary.
func (c *Cluster) ProxiesFencedBy(s *Server, source topology.Addr, isPromoted bool) (nodes []string) {
	for _, p := range c.Snapshot.Proxies {
		dependsOnServers := p.Silent && p.CanConfirm && !p.RoutesNothing()
		if dependsOnServers && (isPromoted || c.WhyFenced(p) == nil) {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 || isPromoted {
		return nodes
	}
	votes := c.votes()
	votes[s.Addr] = topology.Vote{Source: c.Resolve(source)}
	if c.Snapshot.Route.Contradiction(votes) == nil {
		return nil
	}
	return nodes
}
