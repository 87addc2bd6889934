package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
)

// lastAnchor is the last recovery in which the primary took part, if that has an anchor in its log;
// otherwise nil.
func lastAnchor(f *facts.Facts) *failover.Handover {
	h := f.Record(f.PrimaryAddr).Handover
	if h == nil || h.Anchor == nil || f.PrimaryAddr != h.Anchor.Target && f.PrimaryAddr != h.From {
		return nil
	}
	return h
}

// JoinAtAnchor repoints an instance that is at the anchor of the last recovery. Otherwise it says
// why that is impossible. Both are empty if the instance is where it belongs. For an instance
// without a source, the executor checks the position in the binary log.
func JoinAtAnchor(f *facts.Facts, i *topology.Instance) (step failover.Step, why string) {
	if f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && !LeftBehind(f, i.Addr, f.Snapshot.SourceOf(i.Addr)) {
		return failover.Step{}, ""
	}
	in := lastAnchor(f)
	if in == nil {
		return failover.Step{}, "the replica does not use GTID positioning, and Remora does not know the binary log " +
			"position from which to resume replication"
	}
	an := in.Anchor
	other, at, stands := in.From, an.At, an.Source
	if f.PrimaryAddr == in.From {
		other, at, stands = an.Target, an.Source, an.At
	}
	src := i.State.Source()
	switch {
	case src == nil && i.Addr != other || src != nil && f.Snapshot.SourceOf(i.Addr) != other:
		return failover.Step{}, fmt.Sprintf(
			"the replica does not use GTID and is not at position %s in the binary log of %s, so the matching "+
				"position on primary %s is unknown",
			stands, other, f.PrimaryAddr)
	case src != nil && src.AppliedTo != stands:
		return failover.Step{}, facts.DescribeMissedAnchor(other, src.AppliedTo, stands)
	case !f.Covers(f.Primary.State, i.State):
		return failover.Step{}, fmt.Sprintf("the replica has transactions that primary %s does not have", f.PrimaryAddr)
	}
	return facts.RepointAt(f, i.Addr, f.PrimaryAddr, at, stands), ""
}

// mayHaveOwnWrites says that the old primary of the last recovery may have transactions that the
// new one lacks. They were a ring, so it replicates from the new primary without a repoint, which
// would have checked its binary log.
func mayHaveOwnWrites(f *facts.Facts, i *topology.Instance) bool {
	in := lastAnchor(f)
	if in == nil || i.Addr != in.From || f.PrimaryAddr != in.Anchor.Target || in.Anchor.Complete {
		return false
	}
	src := facts.ChannelByPosition(f, i, f.PrimaryAddr)
	return src != nil && src.AppliedTo.Compare(in.Anchor.At) != gtid.Ahead
}
