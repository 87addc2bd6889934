package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// A failover returns to its old primary if that is the fastest safe way to writes, or if an
// operator cancels it. The ledger has the direction, so that no leader goes back and forth. Each
// change of it starts a new epoch, from which the time limits and the fences count again.

const (
	// reopenLimit is how long the old primary and its replicas may take to become ready.
	reopenLimit = 10 * time.Second
	// reopenInterval is the time after a reopening in which the next failover replaces the primary
	// even if it returns. Otherwise a server that crashes again and again would stay the primary.
	reopenInterval = time.Hour
)

func (p *Planner) age() time.Duration { return p.Snapshot.TakenAt.Sub(p.RecoveryStart()) }

// reopenIfStalled replaces the plan of a delayed failover if its old primary can take writes now.
func (p *Planner) reopenIfStalled() {
	hasFailedAgain := p.Last.HasReopened() && p.In.At.Sub(p.LastRecoveryEnd()) < reopenInterval
	if p.isRollingBack || hasFailedAgain || guard.RefuseWritable(p.Cluster, guard.Reopening) != nil || !p.isDelayed() {
		return
	}
	if p.isOldPrimaryWritable() {
		if !p.planned(model.SetReadOnly, p.In.From) {
			p.stages[0] = append(p.stages[0], p.setOldPrimaryReadOnly())
		}
		return
	}
	p.stages = nil
	p.add(model.Step{Kind: model.BeginReopening, Target: p.In.From, Reason: p.whyReversed()})
}

// isDelayed reports whether the next stage waits, or has already failed or timed out. Any other
// stage is about as fast as a reopening.
func (p *Planner) isDelayed() bool {
	stages := p.guarded()
	if len(stages) == 0 || p.age() < attemptWait.D() {
		return false
	}
	return slices.ContainsFunc(stages[0], func(s model.Step) bool {
		return s.OnlyWaits || s.Kind == model.FenceProxies || p.failureOf(s) != ""
	})
}

// failureOf returns the error of the last attempt at a step in this epoch; empty if there is none.
func (p *Planner) failureOf(step model.Step) string {
	t := p.Attempts.Find(model.OwnerRecovery, step)
	if t.Last.Before(p.RecoveryStart()) {
		return ""
	}
	return t.Error
}

func (p *Planner) whyReversed() string {
	if p.In.CancelledBy != "" {
		return fmt.Sprintf("the %s %s", p.In.Kind, p.In.DescribeState())
	}
	return fmt.Sprintf("%s returned with all transactions before %s could be promoted", p.In.From, p.In.To)
}

// reopenOldPrimary restores the receivers, then semi-sync and writes, and then the route.
func (p *Planner) reopenOldPrimary() {
	p.target, p.isRollingBack = p.In.To, true
	from := p.Server(p.In.From)
	cause := guard.Reopening
	if p.In.CancelledBy != "" {
		cause = guard.Cancellation
	}
	open, no := guard.MakeWritable(p.Cluster, cause, p.whyReversed())
	open.Events, open.TestsCommit, open.BlocksWrites = &topology.Events{}, true, true
	end := model.Step{Kind: model.RollBack, Target: p.In.From, Reason: p.whyReversed()}
	isOpen := from.Fresh() && from.IsWritableOrTop() && from.Unmet(open.SemiSync) == nil
	if isOpen && from.StillLost().Empty() && !p.IsPastPointOfNoReturn() {
		p.add(end)
		return
	}
	if failure := p.failureOf(open); failure != "" {
		p.abandonReopening(failure)
		return
	}
	if no != nil {
		p.delayReopening(no.Message)
		return
	}
	switch starts := p.restoreReceivers(); {
	case len(starts) > 0 && p.age() < attemptWait.D():
		p.add(starts...)
	case open.SemiSync != nil && len(p.Acknowledgers(p.In.From)) < p.WaitCount(from):
		p.delayReopening(fmt.Sprintf("too few semi-sync replicas are connected to %s", p.In.From))
		return
	}
	p.add(open)
	p.add(end)
}

// restoreReceivers lets the replicas and the target receive from the old primary again. It does not
// repoint a replica that a start can restore, because the next failover needs its relay log.
func (p *Planner) restoreReceivers() []model.Step {
	steps := slices.Concat(ReceiveAgain(p), followAgain(p, p.Server(p.In.From), p.Server(p.In.To)))
	for n, step := range steps {
		if src := p.Server(step.Target).ChannelTo(p.In.From); src != nil && !src.LacksGTID {
			steps[n].Kind, steps[n].Source = model.StartReplica, src.Addr
		}
	}
	return xslices.Filter(steps, func(step model.Step) bool {
		_, no := p.check(step)
		return no == nil
	})
}

// delayReopening waits for the end of an obstacle, until the time limit or the next crash.
func (p *Planner) delayReopening(why string) {
	if p.IsDead(p.In.From) || p.age() >= topology.Allow(reopenLimit, p.Primary.RoundTrip()) {
		p.abandonReopening(why)
		return
	}
	p.add(p.idle(why))
}

func (p *Planner) abandonReopening(why string) {
	p.add(model.Step{Kind: model.AbandonReopening, Target: p.In.From, Reason: why})
}

// idle is a wait that sends nothing to a server, while the proxies keep blocking writes.
func (p *Planner) idle(why string) model.Step {
	return model.Step{Kind: model.FenceProxies, Mode: p.In.Mode(), OnlyWaits: true, Reason: why}
}

// cancel plans the end of a recovery that an operator has cancelled.
func (p *Planner) cancel() {
	p.target, p.isRollingBack = p.In.To, true
	no := guard.RefuseWritable(p.Cluster, guard.Cancellation)
	switch why, stays := p.whyReversed(), p.whyCancelWaits(); {
	case p.IsPastPointOfNoReturn():
		p.add(model.Step{Kind: model.SetReadOnly, Target: p.In.To, Reason: why})
	case stays != nil:
		wait := p.idle(stays.String())
		wait.EndsWithFailover = true
		p.add(wait)
	case p.In.Kind == model.KindSwitchover:
		p.rollBack(why)
	case p.isOldPrimaryWritable():
		p.add(model.Step{Kind: model.SetReadOnly, Target: p.In.From,
			Reason: fmt.Sprintf("%s must not accept writes while Remora compares it with its replicas", p.In.From)})
	case no != nil:
		p.endLeavingReadOnly(no.Message)
	default:
		p.add(model.Step{Kind: model.BeginReopening, Target: p.In.From, Reason: why})
	}
}

// whyCancelWaits returns the reason why a cancelled recovery must stay open; nil if it can end. Its
// end would route writes to the old primary, and no later failover would consider a target without
// a source.
func (p *Planner) whyCancelWaits() *reason.Reason {
	isAway := p.IsDead(p.In.From) || (p.In.Kind == model.KindFailover && !p.Primary.Fresh())
	if isAway && !p.In.Regroups() {
		return reason.Newf("writes stay blocked until %s returns, or until you continue the failover", p.In.From)
	}
	if !isTargetKnown(p) && !p.In.Regroups() {
		return reason.Newf("writes stay blocked until Remora can read %s, or knows that it is down", p.In.To)
	}
	mayBeDetached := p.isTargetDetached() || !p.Server(p.In.To).Fresh()
	if lost := p.HasLostData(); lost.Answer == assess.Yes && mayBeDetached {
		return reason.Newf("%s, so writes stay blocked", lost.Message)
	}
	return nil
}

// endLeavingReadOnly ends a cancelled failover without making any server writable.
func (p *Planner) endLeavingReadOnly(obstacle string) {
	end := model.Step{Kind: model.RollBack, Target: p.In.From,
		Reason: fmt.Sprintf("%s. %s stays read-only, because %s", p.whyReversed(), p.In.From, obstacle)}
	p.add(append([]model.Step{end}, p.restoreReceivers()...)...)
}

// DescribeCancel describes what happens to writes if the open recovery is cancelled now, and
// whether it then ends by itself.
func DescribeCancel(c *assess.Cluster) (effect string, ends bool) {
	p, no := NewPlanner(c), guard.RefuseWritable(c, guard.Cancellation)
	switch stays := p.whyCancelWaits(); {
	case stays != nil:
		return stays.String(), false
	case p.In.Kind == model.KindSwitchover:
		return fmt.Sprintf("Remora rolls back to %s", p.In.From), true
	case p.isOldPrimaryWritable() && p.failureOf(p.setOldPrimaryReadOnly()) != "":
		return fmt.Sprintf("writes stay blocked while Remora cannot set %s read-only: %s",
			p.In.From, p.failureOf(p.setOldPrimaryReadOnly())), false
	case no != nil:
		return fmt.Sprintf("%s stays read-only, because %s", p.In.From, no.Message), true
	}
	return fmt.Sprintf("writes return to %s if it commits a test write", p.In.From), true
}
