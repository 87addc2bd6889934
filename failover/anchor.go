package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Without GTID positioning, a replica reports its position in the binary log of its source only.
// Positions in the logs of two servers have no relation. So the replicas of one source can be
// compared, but none of them can tell where to continue in the log of another one.
//
// One position is known in both logs: that of the new primary after it has applied everything and
// before it accepts writes. This is the anchor. A replica that is at the same position in the log
// of the old primary continues at the anchor in the log of the new one. No other replica can
// follow, because Remora cannot find out what it lacks.

// Anchor is one position in the history of a cluster, in the binary logs of the old primary and of
// the new one.
type Anchor struct {
	Target topology.Addr        `json:"target"` // the new primary
	Source topology.Coordinates `json:"source"` // in the log of the old primary: Target had executed everything before it
	At     topology.Coordinates `json:"at"`     // in the log of Target: the old primary never had what follows
	// Complete says that the log of From ended at Source, and that From accepted no more writes.
	Complete bool `json:"complete,omitempty"`
}

// withoutGTIDPositioning says that no replica of the cluster uses GTID positioning. For an open
// recovery, the intent says what was true at its start.
func withoutGTIDPositioning(f *facts) bool {
	if f.Case.Intent != nil {
		return f.Case.Intent.Positions
	}
	replicas := 0
	for _, i := range f.members() {
		if src := i.State.Source(); src != nil && !mayBeDrained(f, i, src) {
			if src.GTID {
				return false
			}
			replicas++
		}
	}
	switch last := f.Case.Last; {
	case replicas > 0:
		return true
	case last != nil && last.Intent.Positions && last.To == f.PrimaryAddr:
		return true
	default:
		return f.Primary != nil && f.Primary.State != nil && f.Primary.State.GTIDMode == "OFF"
	}
}

// mayBeDrained says that a channel may lack GTID positioning only because a recovery drained it: on
// MariaDB that disables GTID until the next repoint.
func mayBeDrained(f *facts, i *topology.Instance, src *topology.Source) bool {
	last := f.Case.Last
	return last != nil && !last.Intent.Positions && i.State.Flavor == "mariadb" && !src.GTID &&
		src.IO == topology.ThreadNo
}

// channelByPosition is the channel by which an instance replicates directly from another one
// without GTID; nil without one.
func channelByPosition(f *facts, i *topology.Instance, source topology.Addr) *topology.Source {
	if src := f.Snapshot.ChannelTo(i, source); src != nil && !src.GTID && !f.lacksGTID(src) {
		return src
	}
	return nil
}

// heldLog is how much of the primary's binary log an instance has received; zero if that is
// unknown. A target whose promotion was interrupted has no source any more. Its position is that of
// the anchor.
func heldLog(f *facts, i *topology.Instance) topology.Coordinates {
	in := f.Case.Intent
	isTarget := in != nil && in.Anchor != nil && in.From == f.PrimaryAddr && in.Anchor.Target == i.Addr
	if isTarget && i.State != nil && !i.State.IsReplica() {
		return in.Anchor.Source
	}
	if src := channelByPosition(f, i, f.PrimaryAddr); src != nil && sameSource(f, src, f.PrimaryAddr) {
		return src.ReceivedPosition()
	}
	return topology.Coordinates{}
}

// received is everything that has arrived at an instance, executed or not.
func (f *facts) received(i *topology.Instance) position {
	p := f.position(i.State, i.State.Received())
	if p.log != nil {
		held := heldLog(f, i)
		p.log = &held
	}
	return p
}

// sameSource says that a replica has received from this server, as far as is known. Another server
// may have taken over the address.
func sameSource(f *facts, src *topology.Source, source topology.Addr) bool {
	st := f.Snapshot.State(source)
	return src.SourceID == "" || st == nil || src.SourceID == st.ID()
}

// incomparable says why the binary log position of an instance cannot be compared; empty if it can,
// or if that does not matter any more.
func incomparable(s *selection, x *candidate) string {
	if s.usesGTID || !x.inst.Fresh() {
		return ""
	}
	if !x.st.IsReplica() {
		return phrase.When(mayBeTarget(s.facts, x.addr()) && x.received.log.IsZero(),
			"%s no longer has a source, and its position in the binary log of %s is unknown", x.addr(), s.PrimaryAddr)
	}
	src := channelByPosition(s.facts, x.inst, s.PrimaryAddr)
	switch {
	case src == nil:
		return fmt.Sprintf("%s replicates from %s, not directly from primary %s: without GTID, "+
			"its position cannot be compared",
			x.addr(), s.Snapshot.SourceOf(x.addr()), s.PrimaryAddr)
	case !sameSource(s.facts, src, s.PrimaryAddr):
		return fmt.Sprintf("%s received from server %s, but primary %s is %s: without GTID its position cannot be compared",
			x.addr(), src.SourceID, s.PrimaryAddr, s.Primary.State.ID())
	case src.ReceivedPosition().Compare(src.ReceivedPosition()) != gtid.Equal:
		return fmt.Sprintf("%s does not report its position in the binary log of %s, and has no GTID", x.addr(), s.PrimaryAddr)
	}
	return ""
}

// behind says that `o` certainly lacks transactions that `x` has executed, so that it could not
// follow `x` without GTID. In a switchover, all replicas catch up.
func (s *selection) behind(o *candidate, x *candidate) string {
	if s.request.kind == KindSwitchover || !x.inst.Fresh() {
		return ""
	}
	src := channelByPosition(s.facts, x.inst, s.PrimaryAddr)
	if src == nil || o.received.log.Compare(src.AppliedTo) != gtid.Behind {
		return ""
	}
	return fmt.Sprintf("%s received up to %s, and %s has executed up to %s: without GTID it cannot fetch the rest there",
		o.addr(), o.received, x.addr(), src.AppliedTo)
}

// locate makes the target apply everything and stop, and records its position in both binary logs.
// This anchor is committed before the target is opened. With a source, that server is closed, and
// the target must have all of its log.
func (p *planner) locate(source topology.Addr, wait policy.Duration) {
	if p.anchored() {
		return
	}
	why := fmt.Sprintf("%s applies all that it received. The others follow it from that position", p.target)
	if source != "" {
		why = fmt.Sprintf("%s must have all that %s wrote. The others follow it from that position", p.target, source)
	}
	p.add(Step{Act: Locate, Target: p.target, Source: source, Wait: wait, BlocksWrites: source == "", Reason: why})
}

// anchored says that the anchor belongs to the target, and that the target has not moved since.
func (p *planner) anchored() bool {
	an, to := p.in.Anchor, p.Snapshot.Instance(p.target)
	if an == nil || an.Target != p.target || to == nil || to.State == nil {
		return false
	}
	src := to.State.Source()
	return src == nil || src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo && src.AppliedTo == an.Source
}

// errWorkersStopped is the error that MySQL reports if a SQL thread with parallel workers was
// killed. After a start, replication continues at the same position.
const errWorkersStopped = 1756

// stoppedInTransaction says that the SQL thread of an instance reports an error only because it was
// stopped within an incomplete transaction. That is no error of the data.
func stoppedInTransaction(f *facts, i *topology.Instance) bool {
	src, in := channelByPosition(f, i, f.PrimaryAddr), f.Case.Intent
	if src == nil {
		return false
	}
	located := in != nil && in.Anchor != nil && in.Anchor.Target == i.Addr && src.AppliedTo == in.Anchor.Source
	return located || src.SQLErrno == errWorkersStopped
}

// joinStep makes a replica, or the old primary, follow the target: a repoint if it is at the
// anchor, otherwise the wait until it gets there. A failover does not wait for the old primary;
// [Repairs] handles it when it returns.
func joinStep(p *planner, i *topology.Instance) (Step, bool) {
	an, from := p.in.Anchor, i.Addr == p.in.From
	src := channelByPosition(p.facts, i, p.in.From)
	if !p.anchored() {
		reaches := src != nil && heldLog(p.facts, i).Compare(appliedLog(p.facts, p.target)) != gtid.Behind
		return p.repoint(i.Addr, p.target), p.planned(Locate, p.target) && (from && !p.takeOver || reaches)
	}
	// It was repointed already. That is not true for a From whose log may continue after the anchor:
	// it replicated from the target before, in a ring.
	if src := p.Snapshot.ChannelTo(i, p.target); src != nil && (!from || an.Complete) {
		step := p.repoint(i.Addr, src.Addr)
		step.Act = StartReplica
		return step, true
	}
	switch {
	case !p.covers(p.Snapshot.State(p.target), i.State):
		return Step{}, false
	case from:
		return repointAt(p.facts, i.Addr, p.target, an.At, an.Source), an.Complete && !i.State.IsReplica()
	case src == nil || !sameSource(p.facts, src, p.in.From):
		return Step{}, false
	case src.AppliedTo == an.Source:
		return repointAt(p.facts, i.Addr, p.target, an.At, an.Source), true
	default:
		return awaitAnchor(p, i, src)
	}
}

// awaitAnchor waits for a replica of the old primary that is before the anchor and may still reach
// it.
func awaitAnchor(p *planner, i *topology.Instance, src *topology.Source) (Step, bool) {
	an := p.in.Anchor
	receives := src.ReceivedPosition().Compare(an.Source) != gtid.Behind || src.IO == topology.ThreadYes && !p.takeOver
	comes := receives && src.AppliedTo.Compare(an.Source) == gtid.Behind && !delayed(i.State) &&
		!p.planned(CatchUp, i.Addr)
	return Step{
		Act: CatchUp, Target: i.Addr, Position: an.Source, Wait: joinWait, Optional: true,
		Reason: fmt.Sprintf("%s can follow %s from position %s of the binary log of %s", i.Addr, p.target, an.Source,
			p.in.From),
	}, comes
}

// appliedLog is how much of the primary's binary log an instance has executed.
func appliedLog(f *facts, a topology.Addr) topology.Coordinates {
	if src := channelByPosition(f, f.Snapshot.Instance(a), f.PrimaryAddr); src != nil {
		return src.AppliedTo
	}
	return topology.Coordinates{}
}

// joinWait limits one attempt to reach the anchor.
const joinWait = policy.Duration(2e9)

// repointAt is a repoint without GTID to position `at` in the log of the source. The target must be
// at position `stands`.
func repointAt(f *facts, a, source topology.Addr, at, stands topology.Coordinates) Step {
	return Step{
		Act: Repoint, Target: a, Source: source, Position: at, CurrentPosition: stands, SemiSync: replicaSemiSync(f,
			f.Snapshot.Instance(a)), Optional: true,
		Reason: fmt.Sprintf("%s is at the position that is %[3]s in the log of %[2]s", a, source, at),
	}
}

// lossWithoutGTID says which transactions the new primary lacks, as far as is known, and which
// replicas cannot follow it.
func lossWithoutGTID(f *facts, in *Intent) (lost []LostPart) {
	for _, message := range replicasLeftOut(f, in) {
		lost = append(lost, LostPart{Message: message})
	}
	if unknown := unknownLoss(f, in); unknown.Message != "" && (in.Anchor == nil || !in.Anchor.Complete) {
		lost = append(lost, unknown)
	}
	return lost
}

// replicasLeftOut describes each replica that cannot follow the target from its position.
func replicasLeftOut(f *facts, in *Intent) []string {
	an := in.Anchor
	if an == nil {
		return nil
	}
	var list []string
	for _, i := range f.members() {
		src := f.Snapshot.ChannelTo(i, in.From)
		if src == nil || src.GTID || i.Addr == an.Target {
			continue
		}
		held := src.ReceivedPosition()
		switch {
		case held.Compare(an.Source) == gtid.Ahead:
			list = append(list, fmt.Sprintf("transactions received by %s (read %s) that %s does not have: "+
				"%s to %s of the binary log of %s",
				i.Addr, f.Ago(i.ReadAt), an.Target, an.Source, held, in.From))
		case src.AppliedTo != an.Source:
			list = append(list, fmt.Sprintf("%s cannot follow %s: %s", i.Addr, an.Target,
				describeMissedAnchor(src.AppliedTo, in)))
		}
	}
	return list
}

// describeMissedAnchor says why a replica cannot follow the new primary of a recovery.
func describeMissedAnchor(stands topology.Coordinates, in *Intent) string {
	return fmt.Sprintf("it is at %s of the binary log of %s, and %s took over at %s; "+
		"without GTID it can follow only from there, so it must be cloned",
		stands, in.From, in.Anchor.Target, in.Anchor.Source)
}

// lastAnchor is the intent of the last recovery, if that has an anchor and concerned the present
// primary; otherwise nil.
func lastAnchor(f *facts) *Intent {
	last := f.Case.Last
	if last == nil || last.Intent.Anchor == nil || f.PrimaryAddr != last.Intent.Anchor.Target &&
		f.PrimaryAddr != last.Intent.From {
		return nil
	}
	return &last.Intent
}

// joinAtAnchor repoints an instance that is at the anchor of the last recovery. Otherwise it says
// why that is impossible. Both are empty if the instance is where it belongs. For an instance
// without a source, the executor checks the position in the binary log.
func joinAtAnchor(f *facts, i *topology.Instance) (step Step, why string) {
	if f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && !leftBehind(f, i.Addr, f.Snapshot.SourceOf(i.Addr)) {
		return Step{}, ""
	}
	in := lastAnchor(f)
	if in == nil {
		return Step{}, "it does not use GTID positioning, and no recovery recorded the position from which it could continue"
	}
	an := in.Anchor
	other, at, stands := in.From, an.At, an.Source
	if f.PrimaryAddr == in.From {
		other, at, stands = an.Target, an.Source, an.At
	}
	src := i.State.Source()
	switch {
	case src == nil && i.Addr != other || src != nil && f.Snapshot.SourceOf(i.Addr) != other:
		return Step{}, fmt.Sprintf("without GTID only an instance at %s of the binary log of %s can follow primary %s",
			stands, other, f.PrimaryAddr)
	case src != nil && src.AppliedTo != stands:
		return Step{}, describeMissedAnchor(src.AppliedTo, in)
	case !f.covers(f.Primary.State, i.State):
		return Step{}, fmt.Sprintf("it has transactions that primary %s lacks", f.PrimaryAddr)
	}
	return repointAt(f, i.Addr, f.PrimaryAddr, at, stands), ""
}

// mayHaveOwnWrites says that the old primary of the last recovery may have transactions that the
// new one lacks. They were a ring, so it replicates from the new primary without a repoint, which
// would have checked its binary log.
func mayHaveOwnWrites(f *facts, i *topology.Instance) bool {
	in := lastAnchor(f)
	if in == nil || i.Addr != in.From || f.PrimaryAddr != in.Anchor.Target || in.Anchor.Complete {
		return false
	}
	src := channelByPosition(f, i, f.PrimaryAddr)
	return src != nil && src.AppliedTo.Compare(in.Anchor.At) != gtid.Ahead
}

// wrongSourceReason completes a finding with the reason why Remora does not move a replica.
func wrongSourceReason(f *facts, i *topology.Instance) string {
	if f.Primary.Fresh() && refusesRows(f.Primary.State, i.State) {
		return fmt.Sprintf(": it logs statements and cannot replicate the rows of primary %s: set binlog_format=ROW on it",
			f.PrimaryAddr)
	}
	if f.usesGTID {
		return ""
	}
	_, why := joinAtAnchor(f, i)
	return phrase.Colon(why)
}
