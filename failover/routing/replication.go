package routing

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// AllStored says that every sidecar has stored the route with this epoch, so that none can return
// to an older one.
func AllStored(c *failover.Case, epoch uint64) bool {
	return c.Observed ||
		!slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return p.StoredEpoch < epoch })
}

// ReplicationOf returns the servers that confirm a route to a writer, see [topology.Route]: the
// writer and its promotable replicas, with the replicas between them. A dead replica is left out,
// because it would prevent every confirmation.
//
// While a sidecar is behind, no server is left out that the current route lists. The leader does
// not know which routes that sidecar gets, and could never promote such a server again.
func ReplicationOf(c *failover.Case, writer topology.Addr) (list []topology.Link) {
	f := facts.FactsOf(c)
	isBehind := !AllStored(c, c.Snapshot.Route.Epoch) || slices.ContainsFunc(c.Snapshot.Proxies,
		func(p topology.Proxy) bool { return p.Silent })
	before := c.Snapshot.Route.Listed()
	for _, i := range f.Members() {
		link := topology.Link{Addr: i.Addr, ID: i.Identity.ID(), Source: writer}
		if i.State != nil {
			link.ID = i.State.ID()
		}
		switch {
		case i.Addr == writer:
			link.Source = sourceOf(i)
		case follows(f, i, writer) && (f.Policy.Server(i.Addr).Promotion != policy.MustNot || len(f.Under(i.Addr)) > 0):
			link.Source = sourceOf(i)
		case !slices.Contains(before, i.Addr) && !willBePromotable(f, i):
			continue
		case !isBehind && i.Reach != topology.Unclear && !isBeingMoved(f, i):
			continue
		}
		list = append(list, link)
	}
	return list
}

func sourceOf(i *topology.Instance) topology.Addr {
	if src := i.State.Source(); src != nil {
		return src.Addr
	}
	return ""
}

// follows says that a chain of living, read-only replicas leads from an instance to the writer.
func follows(f *facts.Facts, i *topology.Instance, writer topology.Addr) bool {
	for range f.Snapshot.Instances { // a ring has no end
		if i == nil || i.Reach == topology.Down || !i.State.IsReplica() || i.State.Writable() {
			return false
		}
		if i = f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr)); i != nil && i.Addr == writer {
			return true
		}
	}
	return false
}

// isBeingMoved says that the open recovery will make an instance a replica of the new primary.
func isBeingMoved(f *facts.Facts, i *topology.Instance) bool {
	in := f.Case.Intent
	return in != nil && i.Fresh() && (i.Addr != in.From || in.Kind == failover.KindSwitchover)
}

// willBePromotable says that an instance is a promotable replica of the primary that the open
// recovery replaces. It may have joined so recently that no route lists it.
func willBePromotable(f *facts.Facts, i *topology.Instance) bool {
	return isBeingMoved(f, i) && follows(f, i, f.Case.Intent.From) && f.Policy.Server(i.Addr).Promotion != policy.MustNot
}
