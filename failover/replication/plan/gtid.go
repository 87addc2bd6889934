package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// byGTID moves replicas that use GTID positioning.
type byGTID struct{ *Planner }

func (byGTID) usesGTID() bool { return true }

func (p byGTID) follow(s *assess.Server) (model.Step, bool) {
	return p.repoint(s.Addr, p.target), p.mayFollow(s) && !p.isDuplicate(s)
}

func (p byGTID) goBack(s *assess.Server) (model.Step, bool) {
	step := p.repoint(s.Addr, p.In.From)
	if src := s.ChannelTo(p.In.From); src != nil && s.IsLeftAlone() {
		step.Kind, step.Source = model.StartReplica, src.Addr // only this channel
	}
	return step, true
}

// gather lets the target fetch and apply everything that any server received.
func (p byGTID) gather(ch *promotion.Choice) {
	x := ch.Find(p.target)
	donor := donorOf(p.Planner, ch, x)
	if donor == nil {
		if !hasAppliedRelayLog(p.Planner, x) {
			applyOnCandidate(p.Planner, x)
		}
		return
	}
	wait := min(max(donorWait(p.Planner), policy.Duration(time.Second)), attemptWait)
	var applyOnDonor []model.Step // a donor sends only what it has applied
	if !donor.HasAppliedAll() {
		applyOnDonor = []model.Step{{Kind: model.ApplyRelayLog, Target: donor.Addr, Wait: wait, BlocksWrites: true,
			Reason: fmt.Sprintf("%s must apply its relay log before it can send the missing transactions to %s", donor.Addr, p.target)}}
	}
	src := x.ChannelTo(donor.Addr)
	if src == nil || src.IO == topology.ThreadNo || src.Delay > 0 { // no other step would start its IO thread
		if !x.HasAppliedAll() {
			applyOnCandidate(p.Planner, x) // a repoint may discard its relay log, and the donor may die
		}
		// MariaDB stops a replica with error 1236 if its source has not logged its position yet.
		if !donor.HasApplied(x.Received) {
			p.add(applyOnDonor...)
			applyOnDonor = nil
		}
		step := p.repoint(p.target, donor.Addr)
		step.Optional, step.BlocksWrites, step.Reason = false, true,
			fmt.Sprintf("%s received more than %s", donor.Addr, p.target)
		p.add(step)
	}
	p.add(append(applyOnDonor, model.Step{
		Kind: model.CatchUp, Target: p.target, Until: donor.Received.Set(), Wait: wait, BlocksWrites: true,
		Reason: fmt.Sprintf("%s must fetch the transactions that only %s has", p.target, donor.Addr),
	})...)
	applyOnCandidate(p.Planner, x)
}

func applyOnCandidate(p *Planner, x *promotion.Candidate) {
	p.add(model.Step{Kind: model.ApplyRelayLog, Target: x.Addr, Wait: attemptWait, BlocksWrites: true,
		Reason: fmt.Sprintf("%s must apply its relay log", x.Addr)})
}

// donorOf is the server that sends the target what it lacks. A donor sends only what it has
// applied. With durability: async, the plan waits for a lagging donor no longer than a target may
// lag. Then the recovery continues without its transactions, and reports them as lost.
func donorOf(p *Planner, ch *promotion.Choice, x *promotion.Candidate) *promotion.Candidate {
	sources := ch.DataSources()
	if p.Policy.Durability != policy.SemiSync && donorWait(p) <= 0 {
		sources = slices.DeleteFunc(sources, func(o *promotion.Candidate) bool { return !o.HasAppliedAll() })
	}
	return ch.PickDonor(x, sources)
}

func donorWait(p *Planner) policy.Duration {
	if p.Policy.Durability == policy.SemiSync {
		return attemptWait
	}
	return policy.Duration(p.RecoveryStart().Add(p.Policy.Lag.Max.D()).Sub(p.Snapshot.TakenAt))
}

// hasAppliedRelayLog reports whether the relay log of the target is empty and nothing more arrives.
// An IO thread that cannot connect to a dead source receives nothing. With durability: semi_sync
// that is not sufficient, because the replica would acknowledge what it receives after all.
func hasAppliedRelayLog(p *Planner, x *promotion.Candidate) bool {
	src := x.Channel()
	if src == nil {
		return true
	}
	if !src.GTID && x.Traits.DropsRelayLog {
		return false // an interrupted drain has disabled GTID, so wait for a reading after its end
	}
	source := p.Resolve(src.Addr)
	vain := src.IO == topology.ThreadConnecting && p.Reach(source) == topology.Down &&
		p.Policy.Durability != policy.SemiSync
	quiet := src.IO == topology.ThreadNo || p.planned(model.StopReceiving, x.Addr) || vain
	return quiet && x.HasAppliedAll()
}

// handOver has a CatchUp without a GTID set in its forecast until the old primary is closed,
// because only then is the last transaction known.
func (p byGTID) handOver(from, to *assess.Server, left policy.Duration) {
	until := gtid.Set{}
	shut := from.Fresh() && from.IsFullyReadOnly()
	if shut {
		until = from.Executed.Set()
		if to.Fresh() && to.HasApplied(from.Executed) {
			return
		}
	}
	startReceiver(p.Planner, to, left)
	if !shut {
		p.add(setPrimaryReadOnly(p.Planner, left))
	}
	p.add(model.Step{Kind: model.CatchUp, Target: p.In.To, Until: until, Wait: left,
		Reason: fmt.Sprintf("%s must apply all transactions from %s", p.In.To, p.In.From)})
}
