package repair

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/topology"
)

// moveChannel lets the one channel of a multi-source replica that belongs to the cluster replicate
// from the primary, if its source is dead or wrong. The other channels are not changed.
func moveChannel(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	inside := slices.DeleteFunc(slices.Clone(i.State.Sources), func(src topology.Source) bool {
		return f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil
	})
	if len(inside) != 1 || !inside[0].GTID || inside[0].SQL != topology.ThreadYes || !f.Primary.Fresh() ||
		f.Downtime(i.Addr) != nil || facts.WhyCannotFollow(f, f.Primary, i) != "" {
		return failover.Step{}, false
	}
	old, extra := f.Snapshot.Instance(f.Snapshot.Resolve(inside[0].Addr)), facts.ExtraBeyond(f.Primary.State, i.State)
	if old == f.Primary || old.State == nil || slices.ContainsFunc(f.Members(), func(o *topology.Instance) bool {
		return o != i && o.State != nil && !facts.KeepOrigin(extra, o.State).Empty()
	}) {
		return failover.Step{}, false
	}
	isOrphan := f.Dead(old.Addr) && f.Policy.Repair.Orphans && f.Downtime(old.Addr) == nil
	return failover.Step{
		Act: failover.Repoint, Target: i.Addr, Source: f.PrimaryAddr, Replaces: inside[0].Addr,
		Reason: fmt.Sprintf("one channel of %s replicates from %s, and %s is the primary", i.Addr, old.Addr, f.PrimaryAddr),
	}, isOrphan || f.Policy.Repair.WrongSource && wrongSource(f, i, old) != ""
}
