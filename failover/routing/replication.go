package routing

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// AllStored reports whether every sidecar has stored the route with this epoch, so that none can
// return to an older one.
func AllStored(c *assess.Cluster, epoch uint64) bool {
	return c.Observed ||
		!slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return p.StoredEpoch < epoch })
}

// ReplicationOf returns the servers that confirm a route to a writer, see [topology.Route]: the
// writer and the replicas that a failover may change, with the replicas between them. A dead
// replica is left out, because it would count against every confirmation and every failover.
//
// While a sidecar is behind, no server is left out that the current route lists. The leader does
// not know which routes that sidecar gets, so the move of such a server would no longer count.
func ReplicationOf(c *assess.Cluster, writer topology.Addr) (list []topology.ListedServer) {
	isBehind := !AllStored(c, c.Snapshot.Route.Epoch) || slices.ContainsFunc(c.Snapshot.Proxies,
		func(p topology.Proxy) bool { return p.Silent })
	before := c.Snapshot.Route.Listed()
	for _, s := range c.Servers {
		link := topology.ListedServer{Addr: s.Addr, ID: s.ID(), Source: writer}
		switch {
		case s.Addr == writer:
			link.Source = sourceOf(s)
		case follows(c, s, writer) && (s.MayBeMoved() || len(c.Under(s.Addr)) > 0):
			link.Source = sourceOf(s)
			if link.Source != c.SourceOf(s.Addr) {
				link.Parent = c.SourceOf(s.Addr)
			}
		case !slices.Contains(before, s.Addr) && !willFollow(c, s):
			continue
		case !isBehind && s.Reach != topology.Unclear && !isBeingMoved(c, s):
			continue
		}
		list = append(list, link)
	}
	return list
}

func sourceOf(s *assess.Server) topology.Addr {
	if src := s.Channel(); src != nil {
		return src.Addr
	}
	return ""
}

// follows reports whether a chain of living, read-only replicas leads from a server to the writer.
func follows(c *assess.Cluster, s *assess.Server, writer topology.Addr) bool {
	for range c.Servers { // a ring has no end
		if s == nil || s.Reach == topology.Down || !s.IsReplica() || s.IsWritableOrTop() {
			return false
		}
		s = c.Server(c.SourceOf(s.Addr))
		if s != nil && s.Addr == writer {
			return true
		}
	}
	return false
}

// isBeingMoved reports whether the open recovery will make a server a replica of the new primary.
func isBeingMoved(c *assess.Cluster, s *assess.Server) bool {
	in := c.Intent
	return in != nil && s.Fresh() && (s.Addr != in.From || in.Kind == model.KindSwitchover)
}

// willFollow reports whether a server is a replica of the primary that the open recovery replaces.
// It may have joined so recently that no route lists it.
func willFollow(c *assess.Cluster, s *assess.Server) bool {
	return isBeingMoved(c, s) && follows(c, s, c.Intent.From) && s.MayBeMoved()
}
