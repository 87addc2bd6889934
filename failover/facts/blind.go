package facts

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// UnreachableBySidecar returns for each sidecar the instances that it cannot reach although other
// sidecars reach them. Sidecars without such instances are not in the map.
func UnreachableBySidecar(c *failover.Case) map[string][]topology.Addr {
	f := FactsOf(c)
	blind := map[string][]topology.Addr{}
	for _, i := range f.Members() {
		for _, name := range SidecarsCutOff(f, i) {
			blind[name] = append(blind[name], i.Addr)
		}
	}
	return blind
}

// SidecarsCutOff names the sidecars that cannot reach an instance which others reach.
func SidecarsCutOff(f *Facts, i *topology.Instance) []string {
	if i.Reach != topology.Up && i.Reach != topology.Stuck {
		return nil
	}
	return ObserversOfFailure(f, i)
}

// LeaderSidecar returns the name of the leader; empty if the case does not contain it.
func LeaderSidecar(f *Facts) string {
	for _, s := range f.Snapshot.Sidecars {
		if s.Leads {
			return s.Node
		}
	}
	return ""
}
