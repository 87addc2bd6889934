package plan

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// joinWait limits one attempt to reach the anchor.
const joinWait = policy.Duration(2e9)

// locate makes the target apply everything and stop, and records its position in both binary logs.
// This anchor is committed before the target is opened. With a source, that server is closed, and
// the target must have all of its log.
func (p byPosition) locate(source topology.Addr, wait policy.Duration) {
	if p.anchored() {
		return
	}
	why := fmt.Sprintf("%s must apply its relay log, so that Remora can record the binary log position at which the other "+
		"replicas will start", p.target)
	if source != "" {
		why = fmt.Sprintf("%s must apply all transactions from %s, so that Remora can record the binary log position at which the "+
			"other replicas will start", p.target, source)
	}
	p.add(model.Step{Kind: model.Locate, Target: p.target, Source: source, Wait: wait, BlocksWrites: source == "",
		Reason: why})
}

// anchored reports whether the anchor belongs to the target, and the target has not moved since.
func (p byPosition) anchored() bool {
	an, to := p.In.Anchor, p.Server(p.target)
	if an == nil || an.Target != p.target || !to.WasRead() {
		return false
	}
	src := to.Channel()
	return src == nil || (src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo && src.Applied == an.Source)
}

// awaitFollowers waits, without GTID, for the replicas that commits of the target need. Replicas
// that are behind cannot follow it. Only the old primary can change that, so the plan rolls back
// when it answers.
func awaitFollowers(p *Planner) {
	an, to := p.In.Anchor, p.Server(p.target)
	why := fmt.Sprintf("%s would have too few replicas to acknowledge its writes; the policy requires %d", p.target, p.WaitCount(to))
	waits := p.target
	for _, s := range p.Servers {
		src := s.PositionIn(p.In.From)
		missesAnchor := src != nil && an != nil && src.Applied != an.Source
		if missesAnchor && s.Addr != p.target && s.Fresh() {
			why += fmt.Sprintf("; %s: %s", s.Addr, assess.DescribeMissedAnchor(p.In.From, src.Applied, an.Source))
			waits = s.Addr
		}
	}
	if p.Server(p.In.From).Fresh() {
		p.stages = nil
		p.rollBack(fmt.Sprintf("%s; %s answers again", why, p.In.From))
		return
	}
	step := model.Step{Kind: model.CatchUp, Target: waits, Wait: policy.Duration(time.Second), OnlyWaits: true,
		Reason: why}
	if waits != p.target && an != nil {
		step.Position = an.Source
	}
	p.add(step)
}

// byPosition moves replicas without GTID. They can change their source only at the anchor.
type byPosition struct{ *Planner }

func (byPosition) usesGTID() bool { return false }

func (p byPosition) gather(*promotion.Choice) { p.locate("", attemptWait) }

func (p byPosition) handOver(from, to *assess.Server, wait policy.Duration) {
	if !p.anchored() {
		startReceiver(p.Planner, to, wait)
	}
	if !from.Fresh() || !from.IsFullyReadOnly() {
		p.add(setPrimaryReadOnly(p.Planner, wait))
	}
	p.locate(p.In.From, wait)
}

// follow repoints a server that is at the anchor, or waits until it gets there. A failover does not
// wait for the old primary; a repair handles it when it returns.
func (p byPosition) follow(s *assess.Server) (model.Step, bool) {
	an, isFrom, at, pair := p.In.Anchor, s.Addr == p.In.From, s.PositionIn(p.In.From), s.Below(p.Server(p.target))
	switch src := s.ChannelTo(p.target); {
	case !p.anchored():
		reaches := at != nil && pair.DescribeBehind() == nil
		return p.repoint(s.Addr, p.target), p.planned(model.Locate, p.target) && ((isFrom && !p.replacesFailedPrimary) || reaches)
	case src != nil && (!isFrom || an.Complete): // it was repointed already
		step := p.repoint(s.Addr, src.Addr)
		step.Kind = model.StartReplica
		return step, true
	case !pair.IsCovered():
		return model.Step{}, false
	case isFrom:
		return p.RepointAt(s.Addr, p.target, an.At, an.Source), an.Complete && !s.IsReplica()
	case at == nil || !at.IsSameSource:
		return model.Step{}, false
	case at.Applied == an.Source:
		return p.RepointAt(s.Addr, p.target, an.At, an.Source), true
	}
	return p.awaitAnchor(s, at)
}

// awaitAnchor waits for a replica that is before the anchor; false if it cannot reach it.
func (p byPosition) awaitAnchor(s *assess.Server, at *assess.Position) (model.Step, bool) {
	an := p.In.Anchor
	receives := at.Received.Compare(an.Source) != gtid.Behind || (s.ChannelTo(p.In.From).IO == topology.ThreadYes &&
		!p.replacesFailedPrimary)
	comes := receives && at.Applied.Compare(an.Source) == gtid.Behind && !s.IsDelayed() &&
		!p.planned(model.CatchUp, s.Addr)
	return model.Step{Kind: model.CatchUp, Target: s.Addr, Position: an.Source, Wait: joinWait, Optional: true,
		Reason: fmt.Sprintf("%s can replicate from %s after reaching position %s in the binary log of %s",
			s.Addr, p.target, an.Source, p.In.From)}, comes
}

func (p byPosition) goBack(s *assess.Server) (model.Step, bool) {
	if src := s.ChannelTo(p.In.From); src != nil {
		step := p.repoint(s.Addr, src.Addr)
		step.Kind = model.StartReplica
		return step, true
	}
	if an := p.In.Anchor; an != nil && an.Target == s.Addr && s.Addr == p.In.To && !s.IsReplica() {
		return p.RepointAt(s.Addr, p.In.From, an.Source, an.At), true
	}
	return model.Step{}, false
}
