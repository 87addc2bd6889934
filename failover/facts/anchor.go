package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// WithoutGTIDPositioning says that no replica of the cluster uses GTID positioning. For an open
// recovery, the intent says what was true at its start.
func WithoutGTIDPositioning(f *Facts) bool {
	if f.Case.Intent != nil {
		return f.Case.Intent.Positions
	}
	replicas := 0
	for _, i := range f.Members() {
		if src := i.State.Source(); src != nil && !mayBeDrained(f, i, src) {
			if src.GTID {
				return false
			}
			replicas++
		}
	}
	switch h := f.Record(f.PrimaryAddr).Handover; {
	case replicas > 0:
		return true
	case h != nil && h.Positions:
		return true
	default:
		return f.Primary != nil && f.Primary.State != nil && f.Primary.State.GTIDMode == "OFF"
	}
}

// mayBeDrained says that a channel may lack GTID positioning only because a recovery drained it: on
// MariaDB that disables GTID until the next repoint.
func mayBeDrained(f *Facts, i *topology.Instance, src *topology.Source) bool {
	h := f.Record(i.Addr).Handover
	return h != nil && !h.Positions && i.State.Flavor == "mariadb" && !src.GTID && src.IO == topology.ThreadNo
}

// ChannelByPosition is the channel by which an instance replicates directly from another one
// without GTID; nil without one.
func ChannelByPosition(f *Facts, i *topology.Instance, source topology.Addr) *topology.Source {
	if src := f.Snapshot.ChannelTo(i, source); src != nil && !src.GTID && !f.LacksGTID(src) {
		return src
	}
	return nil
}

// HeldLog is how much of the primary's binary log an instance has received; zero if that is
// unknown. A target whose promotion was interrupted has no source any more. Its position is that of
// the anchor.
func HeldLog(f *Facts, i *topology.Instance) topology.Coordinates {
	in := f.Case.Intent
	isTarget := in != nil && in.Anchor != nil && in.From == f.PrimaryAddr && in.Anchor.Target == i.Addr
	if isTarget && i.State != nil && !i.State.IsReplica() {
		return in.Anchor.Source
	}
	if src := ChannelByPosition(f, i, f.PrimaryAddr); src != nil && SameSource(f, src, f.PrimaryAddr) {
		return src.ReceivedPosition()
	}
	return topology.Coordinates{}
}

// SameSource says that a replica has received from this server, as far as is known. Another server
// may have taken over the address.
func SameSource(f *Facts, src *topology.Source, source topology.Addr) bool {
	st := f.Snapshot.State(source)
	return src.SourceID == "" || st == nil || src.SourceID == st.ID()
}

// RepointAt is a repoint without GTID to position `at` in the log of the source. The target must be
// at position `stands`.
func RepointAt(f *Facts, a, source topology.Addr, at, stands topology.Coordinates) failover.Step {
	return failover.Step{
		Act: failover.Repoint, Target: a, Source: source, Position: at, CurrentPosition: stands, SemiSync: ReplicaSemiSync(f,
			f.Snapshot.Instance(a)), Optional: true,
		Reason: fmt.Sprintf("the replication position of %s corresponds to %[3]s in the binary log of %[2]s", a, source, at),
	}
}

// DescribeMissedAnchor says why a replica that is at a position in the binary log of its source
// cannot follow another server. It would have to be at the position `required`.
func DescribeMissedAnchor(source topology.Addr, position, required topology.Coordinates) string {
	return fmt.Sprintf("the replica is at position %s in the binary log of %s. Without GTID, a replica can be "+
		"repointed only if it has stopped exactly at position %s. Rebuild the replica from a backup of the primary",
		position, source, required)
}

// Received is everything that has arrived at an instance, executed or not.
func (f *Facts) Received(i *topology.Instance) Position {
	p := f.Position(i.State, i.State.Received())
	if p.Log != nil {
		held := HeldLog(f, i)
		p.Log = &held
	}
	return p
}
