package ledger

import (
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Changed returns the sorted names of the clusters that differ from an older state. If all is true,
// the configuration, the registered nodes, Base or the pause of the fleet have changed,
// which concerns every cluster.
// Commands replace lists and never change their elements. So it is enough to compare the addresses
// of lists, which is fast for thousands of clusters.
func (s *State) Changed(old *State) (clusters []string, all bool) {
	if s == old {
		return nil, false
	}
	removed := len(old.Clusters)
	for name, c := range s.Clusters {
		was, ok := old.Clusters[name]
		if ok {
			removed--
		}
		if !ok || !c.sameAs(&was) {
			clusters = append(clusters, name)
		}
	}
	for name := range old.Clusters {
		if removed == 0 {
			break
		}
		if _, ok := s.Clusters[name]; !ok {
			clusters = append(clusters, name)
		}
	}
	slices.Sort(clusters)
	return clusters, s.Base != old.Base || s.Specs != old.Specs ||
		s.Paused != old.Paused || !maps.EqualFunc(s.Nodes, old.Nodes, sameNode)
}

func sameNode(a, b Node) bool {
	sameMembership := a.ID == b.ID && a.Role == b.Role && a.Phase == b.Phase
	sameAddresses := a.Raft == b.Raft && a.API == b.API
	sameProxy := a.Proxy == b.Proxy && a.TTL == b.TTL && a.FenceTime == b.FenceTime && sameList(a.Holds, b.Holds)
	return sameMembership && sameAddresses && sameProxy
}

// sameAs reports whether a cluster has not changed between two states.
func (c *Cluster) sameAs(o *Cluster) bool {
	return sameRoute(&c.Route, &o.Route) &&
		c.Intent == o.Intent &&
		c.Recovery == o.Recovery &&
		c.Paused == o.Paused &&
		c.Observed == o.Observed &&
		c.AwaitsChecks == o.AwaitsChecks &&
		c.KeepsSettings == o.KeepsSettings &&
		c.Site == o.Site &&
		sameList(c.Servers, o.Servers) &&
		sameList(c.Recoveries, o.Recoveries) &&
		sameList(c.Downtimes, o.Downtimes) &&
		sameList(c.Rescued, o.Rescued) &&
		sameList(c.Records, o.Records) &&
		sameList(c.HookRuns, o.HookRuns) &&
		sameList(c.Promotable, o.Promotable) &&
		sameList(c.EverListed, o.EverListed) &&
		sameList(c.Overrides, o.Overrides) &&
		sameList(c.Operations, o.Operations) &&
		sameList(c.Properties, o.Properties)
}

func sameRoute(a, b *topology.Route) bool {
	sameVersion := a.Epoch == b.Epoch && a.At.Equal(b.At)
	return sameVersion && a.Writer == b.Writer && a.Mode == b.Mode && sameList(a.Readers, b.Readers)
}

// sameList reports whether two lists are the same one in memory.
func sameList[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
