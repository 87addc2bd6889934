package plan

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// joinStep makes a replica, or the old primary, follow the target: a repoint if it is at the
// anchor, otherwise the wait until it gets there. A failover does not wait for the old primary;
// [Repairs] handles it when it returns.
func joinStep(p *Planner, i *topology.Instance) (failover.Step, bool) {
	an, from := p.In.Anchor, i.Addr == p.In.From
	src := facts.ChannelByPosition(p.Facts, i, p.In.From)
	if !p.anchored() {
		reaches := src != nil && facts.HeldLog(p.Facts, i).Compare(appliedLog(p.Facts, p.target)) != gtid.Behind
		return p.repoint(i.Addr, p.target), p.planned(failover.Locate, p.target) && (from && !p.takeOver || reaches)
	}
	// It was repointed already. That is not true for a From whose log may continue after the anchor:
	// it replicated from the target before, in a ring.
	if src := p.Snapshot.ChannelTo(i, p.target); src != nil && (!from || an.Complete) {
		step := p.repoint(i.Addr, src.Addr)
		step.Act = failover.StartReplica
		return step, true
	}
	switch {
	case !p.Covers(p.Snapshot.State(p.target), i.State):
		return failover.Step{}, false
	case from:
		return facts.RepointAt(p.Facts, i.Addr, p.target, an.At, an.Source), an.Complete && !i.State.IsReplica()
	case src == nil || !facts.SameSource(p.Facts, src, p.In.From):
		return failover.Step{}, false
	case src.AppliedTo == an.Source:
		return facts.RepointAt(p.Facts, i.Addr, p.target, an.At, an.Source), true
	default:
		return awaitAnchor(p, i, src)
	}
}

// awaitAnchor waits for a replica of the old primary that is before the anchor and may still reach
// it.
func awaitAnchor(p *Planner, i *topology.Instance, src *topology.Source) (failover.Step, bool) {
	an := p.In.Anchor
	receives := src.ReceivedPosition().Compare(an.Source) != gtid.Behind || src.IO == topology.ThreadYes && !p.takeOver
	comes := receives && src.AppliedTo.Compare(an.Source) == gtid.Behind && !facts.Delayed(i.State) &&
		!p.planned(failover.CatchUp, i.Addr)
	return failover.Step{
		Act: failover.CatchUp, Target: i.Addr, Position: an.Source, Wait: joinWait, Optional: true,
		Reason: fmt.Sprintf("%s can replicate from %s after reaching position %s in the binary log of "+
			"%s", i.Addr, p.target,
			an.Source,
			p.In.From),
	}, comes
}

// appliedLog is how much of the primary's binary log an instance has executed.
func appliedLog(f *facts.Facts, a topology.Addr) topology.Coordinates {
	if src := facts.ChannelByPosition(f, f.Snapshot.Instance(a), f.PrimaryAddr); src != nil {
		return src.AppliedTo
	}
	return topology.Coordinates{}
}

// joinWait limits one attempt to reach the anchor.
const joinWait = policy.Duration(2e9)

// WrongSourceReason completes a finding with the reason why Remora does not move a replica.
func WrongSourceReason(f *facts.Facts, i *topology.Instance) string {
	if f.Primary.Fresh() && facts.RefusesRows(f.Primary.State, i.State) {
		return fmt.Sprintf(". Remora cannot repoint the replica, because it uses `binlog_format=STATEMENT` "+
			"and cannot apply row events from primary %s. Set `binlog_format=ROW` on the replica", f.PrimaryAddr)
	}
	if repair.HasLastCopyInRelayLog(f, i) {
		return ". Remora will not repoint the replica, because its relay log may contain transactions that the primary " +
			"does not have. " + phrase.Capitalize(repair.KeepRelayLog(f, i))
	}
	if f.Primary.Fresh() && facts.MustApplyFirst(f, f.Primary, i) {
		return ". Remora will repoint the replica when it has applied its relay log, which has transactions that are " +
			"not in the binary logs of the primary"
	}
	if f.UsesGTID {
		return ""
	}
	_, why := repair.JoinAtAnchor(f, i)
	return phrase.When(why != "", ". Remora cannot repoint the replica: %s", why)
}

// locate makes the target apply everything and stop, and records its position in both binary logs.
// This anchor is committed before the target is opened. With a source, that server is closed, and
// the target must have all of its log.
func (p *Planner) locate(source topology.Addr, wait policy.Duration) {
	if p.anchored() {
		return
	}
	why := fmt.Sprintf("%s must apply its relay log, so that Remora can record the binary log position at which the "+
		"other replicas will start",
		p.target)
	if source != "" {
		why = fmt.Sprintf("%s must apply all transactions from %s, so that Remora can record the binary log position at "+
			"which the other replicas will start", p.target, source)
	}
	p.add(failover.Step{Act: failover.Locate, Target: p.target, Source: source, Wait: wait, BlocksWrites: source == "",
		Reason: why})
}

// anchored says that the anchor belongs to the target, and that the target has not moved since.
func (p *Planner) anchored() bool {
	an, to := p.In.Anchor, p.Snapshot.Instance(p.target)
	if an == nil || an.Target != p.target || to == nil || to.State == nil {
		return false
	}
	src := to.State.Source()
	return src == nil || src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo && src.AppliedTo == an.Source
}
