package facts

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// ReplicatesFromOutside says that an instance replicates only from sources that the configuration
// excludes from this cluster.
func ReplicatesFromOutside(f *Facts, a topology.Addr) bool {
	return !slices.ContainsFunc(f.Snapshot.State(a).Sources, func(src topology.Source) bool {
		return !f.Policy.Server(src.Addr).Ignore && !slices.Contains(f.Case.Foreign, src.Addr)
	})
}

// IsForeignPrimary says that an instance is probably the primary of a cluster that Remora does not
// know.
func IsForeignPrimary(c *failover.Case, a topology.Addr) bool {
	if i := c.Snapshot.Instance(a); i == nil || i.State == nil || !i.State.Writable() || !i.State.IsReplica() {
		return false // a fast answer for most instances, because this is called for each one in every cycle
	}
	f := FactsOf(c)
	return MayBeForeignPrimary(f, f.Snapshot.Instance(a))
}

// MayBeForeignPrimary says that a replica is probably the primary of another cluster, though no
// configuration says so: it is writable, has transactions of its own, and has replicas that are
// unknown here. Setting it read-only could end all writes there.
func MayBeForeignPrimary(f *Facts, i *topology.Instance) bool {
	if !i.Fresh() || !i.State.Writable() || !i.State.IsReplica() || i.Addr == f.PrimaryAddr || f.Snapshot.Route.Reads(i.Addr) {
		return false
	}
	if last := f.Case.Last; last != nil && (last.Intent.From == i.Addr || last.Intent.To == i.Addr) {
		return false
	}
	stranger := func(a topology.Addr) bool { return f.Snapshot.Instance(f.Snapshot.Resolve(a)) == nil }
	return slices.ContainsFunc(i.State.Replicas, stranger) && !KeepOrigin(f.Errant(i), i.State).Empty()
}
