package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// incomparable says why the binary log position of an instance cannot be compared; empty if it can,
// or if that does not matter any more.
func incomparable(s *selection, x *Candidate) string {
	if s.UsesGTID || !x.Inst.Fresh() {
		return ""
	}
	if !x.St.IsReplica() {
		return phrase.When(mayBeTarget(s.Facts, x.Addr()) && x.received.Log.IsZero(),
			"%s no longer has a replication source, and its position in the binary log of %s is unknown", x.Addr(), s.PrimaryAddr)
	}
	src := facts.ChannelByPosition(s.Facts, x.Inst, s.PrimaryAddr)
	switch {
	case src == nil:
		return fmt.Sprintf("%s replicates from %s instead of primary %s, so its position cannot be compared without GTID",
			x.Addr(), s.Snapshot.SourceOf(x.Addr()), s.PrimaryAddr)
	case !facts.SameSource(s.Facts, src, s.PrimaryAddr):
		return fmt.Sprintf("%s last replicated from server ID %s, but primary %s has server ID %s. Without GTID, "+
			"the positions cannot be compared", x.Addr(), src.SourceID, s.PrimaryAddr, s.Primary.State.ID())
	case src.ReceivedPosition().Compare(src.ReceivedPosition()) != gtid.Equal:
		return fmt.Sprintf("%s does not use GTID and does not report its position in the binary log of %s", x.Addr(),
			s.PrimaryAddr)
	}
	return ""
}

// ErrWorkersStopped is the error that MySQL reports if a SQL thread with parallel workers was
// killed. After a start, replication continues at the same position.
const ErrWorkersStopped = 1756

// stoppedInTransaction says that the SQL thread of an instance reports an error only because it was
// stopped within an incomplete transaction. That is no error of the data.
func stoppedInTransaction(f *facts.Facts, i *topology.Instance) bool {
	src, in := facts.ChannelByPosition(f, i, f.PrimaryAddr), f.Case.Intent
	if src == nil {
		return false
	}
	located := in != nil && in.Anchor != nil && in.Anchor.Target == i.Addr && src.AppliedTo == in.Anchor.Source
	return located || src.SQLErrno == ErrWorkersStopped
}

// lossWithoutGTID says which transactions the new primary lacks, as far as is known, and which
// replicas cannot follow it.
func lossWithoutGTID(f *facts.Facts, in *failover.Intent) (lost []failover.LostPart) {
	for _, message := range replicasLeftOut(f, in) {
		lost = append(lost, failover.LostPart{Message: message, Certainty: failover.LossPossible})
	}
	if unknown := unknownLoss(f, in); unknown.Message != "" && (in.Anchor == nil || !in.Anchor.Complete) {
		lost = append(lost, unknown)
	}
	return lost
}

// replicasLeftOut describes each replica that cannot follow the target from its position.
func replicasLeftOut(f *facts.Facts, in *failover.Intent) []string {
	an := in.Anchor
	if an == nil {
		return nil
	}
	var list []string
	for _, i := range f.Members() {
		src := f.Snapshot.ChannelTo(i, in.From)
		if src == nil || src.GTID || i.Addr == an.Target {
			continue
		}
		held := src.ReceivedPosition()
		switch {
		case held.Compare(an.Source) == gtid.Ahead:
			list = append(list, fmt.Sprintf("%s is missing transactions that %s (last seen %s) received: positions %s "+
				"to %s in the binary log of %s", an.Target, i.Addr, f.Ago(i.ReadAt), an.Source, held, in.From))
		case src.AppliedTo != an.Source:
			list = append(list, fmt.Sprintf("%s cannot follow %s: %s", i.Addr, an.Target,
				facts.DescribeMissedAnchor(in.From, src.AppliedTo, in.Anchor.Source)))
		}
	}
	return list
}

// behind says that `o` certainly lacks transactions that `x` has executed, so that it could not
// follow `x` without GTID. In a switchover, all replicas catch up.
func (s *selection) behind(o *Candidate, x *Candidate) string {
	if s.Request.Kind == failover.KindSwitchover || !x.Inst.Fresh() {
		return ""
	}
	src := facts.ChannelByPosition(s.Facts, x.Inst, s.PrimaryAddr)
	if src == nil || o.received.Log.Compare(src.AppliedTo) != gtid.Behind {
		return ""
	}
	return fmt.Sprintf("%s has received events only up to %s, but %s has applied them up to %s. Without GTID, the "+
		"missing events cannot be fetched", o.Addr(), o.received, x.Addr(), src.AppliedTo)
}

// toleratesErrant says that errant transactions do not forbid a promotion.
func toleratesErrant(f *facts.Facts, q Criteria) bool {
	return q.Forced || f.Policy.ToleratesErrant()
}
