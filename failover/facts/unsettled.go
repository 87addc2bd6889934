package facts

import "github.com/remora-ha/remora/failover/topology"

// IsUnsettled says that the last reading of an instance proves nothing about its replication for
// that reason.
func IsUnsettled(f *Facts, i *topology.Instance) bool {
	for _, u := range f.Case.PendingStatements {
		if u.Instance == i.Addr && (u.Until.IsZero() || !i.ReadAt.After(u.Until)) {
			return true
		}
	}
	return false
}
