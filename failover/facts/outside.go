package facts

import "github.com/remora-ha/remora/failover/topology"

// OutsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func OutsideSources(f *Facts) (list []topology.Addr) {
	if f.Primary == nil || f.Primary.State == nil {
		return nil
	}
	for _, src := range f.Primary.State.Sources {
		if f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil {
			list = append(list, src.Addr)
		}
	}
	return list
}
