package failover

import "github.com/remora-ha/remora/failover/topology"

// UnreachableBySidecar returns for each sidecar the instances that it cannot reach although other
// sidecars reach them. Sidecars without such instances are not in the map.
func UnreachableBySidecar(c *Case) map[string][]topology.Addr {
	f := factsOf(c)
	blind := map[string][]topology.Addr{}
	for _, i := range f.members() {
		for _, name := range sidecarsCutOff(f, i) {
			blind[name] = append(blind[name], i.Addr)
		}
	}
	return blind
}

// sidecarsCutOff names the sidecars that cannot reach an instance which others reach.
func sidecarsCutOff(f *facts, i *topology.Instance) []string {
	if i.Reach != topology.Up && i.Reach != topology.Stuck {
		return nil
	}
	return observersOfFailure(f, i)
}

// leaderSidecar returns the name of the leader; empty if the case does not contain it.
func leaderSidecar(f *facts) string {
	for _, s := range f.Snapshot.Sidecars {
		if s.Leads {
			return s.Node
		}
	}
	return ""
}
