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
	for _, i := range c.Servers {
		link := topology.ListedServer{Addr: i.Addr, ID: i.ID(), Source: writer}
		switch {
		case i.Addr == writer:
			link.Source = sourceOf(i)
		case follows(c, i, writer) && (i.MayBeMoved() || len(c.Under(i.Addr)) > 0):
			link.Source = sourceOf(i)
			if link.Source != c.SourceOf(i.Addr) {
				link.Parent = c.SourceOf(i.Addr)
			}
		case !slices.Contains(before, i.Addr) && !willFollow(c, i):
			continue
		case !isBehind && i.Reach != topology.Unclear && !isBeingMoved(c, i):
			continue
		}
		list = append(list, link)
	}
	return list
}

func sourceOf(i *assess.Server) topology.Addr {
	if src := i.Channel(); src != nil {
		return src.Addr
	}
	return ""
}

// follows reports whether a chain of living, read-only replicas leads from a server to the writer.
func follows(c *assess.Cluster, i *assess.Server, writer topology.Addr) bool {
	for range c.Servers { // a ring has no end
		if i == nil || i.Reach == topology.Down || !i.IsReplica() || i.TakesChanges() {
			return false
		}
		i = c.Server(c.SourceOf(i.Addr))
		if i != nil && i.Addr == writer {
			return true
		}
	}
	return false
}

// isBeingMoved reports whether the open recovery will make a server a replica of the new primary.
func isBeingMoved(c *assess.Cluster, i *assess.Server) bool {
	in := c.Intent
	return in != nil && i.Fresh() && (i.Addr != in.From || in.Kind == model.KindSwitchover)
}

// willFollow reports whether a server is a replica of the primary that the open recovery replaces.
// It may have joined so recently that no route lists it.
func willFollow(c *assess.Cluster, i *assess.Server) bool {
	return isBeingMoved(c, i) && follows(c, i, c.Intent.From) && i.MayBeMoved()
}
