package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (b *Begin) cluster() string { return b.Intent.Cluster }

func (b *Begin) change(s *State, c *Cluster, e entry) Result {
	in := b.Intent
	switch {
	case in.ID == "":
		return refuse(RuleCommand, "the recovery has no ID")
	case in.Regroups() && in.Kind != model.KindSwitchover:
		return refuse(RuleCommand, "only a switchover can repoint replicas before writes are paused")
	case in.Kind != model.KindFailover && in.Kind != model.KindSwitchover:
		return refuse(RuleCommand, "invalid recovery kind %q; expected failover or switchover", in.Kind)
	case c.Observed:
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	case c.Intent != nil && c.Intent.ID == in.ID && c.Intent.Request == in.Request:
		return Result{Epoch: c.Intent.Epoch} // an earlier command has opened this intent
	case c.Intent != nil:
		return c.refuseRunning()
	}
	if old := cmp.Or(c.Ended(in.ID), c.Ended(in.Request)); old != nil {
		return refuseEnded(old)
	}
	if refusal := b.checkRoute(c); refusal.IsRefused() {
		return refusal
	}
	if refusal := s.refuseLonePrimary(c, &in); refusal.IsRefused() {
		return refusal
	}
	if b.Readers != nil && !in.Regroups() { // the proxies get them with the epoch of the intent
		readers, refusal := c.checkAssignment(in.From, b.Readers)
		if refusal.IsRefused() {
			return refusal
		}
		c.Route.Readers = readers
	}
	in.Epoch = e.epoch
	if in.At.IsZero() {
		in.At = e.at
	}
	c.setIntent(in, &model.Recovery{Outcome: model.InProgress, Hooks: keepHooks(nil, b.Hooks...)})
	s.announce(e, b.Appeared, nil)
	s.cancelMoves(c, e)
	s.note(e, append(hookEvents(&in, c.Recovery.Hooks), startedEvent(&in))...)
	s.pauseOperations(c, e)
	return Result{Epoch: e.epoch}
}

// checkRoute refuses an intent that does not fit the committed route.
func (b *Begin) checkRoute(c *Cluster) Result {
	in := b.Intent
	switch {
	case c.Route.Epoch == 0 || c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "cluster %s has no primary yet", c.Name)
	case b.Expect != c.Route.Epoch:
		return c.refuseStale(b.Expect)
	case in.From != c.Route.Writer:
		return refuse(RuleNotTheWriter, "the recovery expects %s to be the current primary, but the primary is %s",
			orNone(in.From), c.Route.Writer)
	default:
		return c.checkTarget(in.From, in.To)
	}
}

func (c Cluster) checkTarget(from, to topology.Addr) Result {
	switch {
	case to == from:
		return refuse(RuleCommand, "%s is already the primary", to)
	case !c.knows(to):
		return c.refuseUnknown(to)
	case c.Records.Of(to).Cloning != nil:
		return refuse(RuleInUse, "a clone operation is overwriting the data on %s", to)
	}
	return Result{}
}

func (r *Retarget) cluster() string { return r.Cluster }
func (r *Retarget) intent() string  { return r.IntentID }

func (r *Retarget) change(s *State, c *Cluster, e entry) Result {
	if c.Routed() {
		return c.refuseRouted()
	}
	if refusal := c.checkTarget(c.Intent.From, r.To); refusal.IsRefused() {
		return refusal
	}
	in, rec := *c.Intent, *c.Recovery
	in.To, in.LackingErrant, in.Chosen = r.To, r.LackingErrant, r.Chosen
	if r.By != "" {
		in.Waived, in.Guarantee, in.By = r.Waived, in.Guarantee.Waiving(r.Waived), r.By
	}
	if in.IsReversed() {
		in.Continue()
		in.Epoch = e.epoch
	}
	c.setIntent(in, &rec)
	s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Server: r.To, Recovery: in.ID, By: r.By,
		Message: fmt.Sprintf("The candidate for promotion in cluster %s is now %s.", c.Name, r.To)})
	return Result{Epoch: in.Epoch}
}

func (a *Anchor) cluster() string { return a.Cluster }
func (a *Anchor) intent() string  { return a.IntentID }

func (a *Anchor) change(_ *State, c *Cluster, _ entry) Result {
	switch {
	case c.Routed():
		return c.refuseRouted()
	case a.Anchor.Target != c.Intent.To || a.Anchor.Source.IsZero() || a.Anchor.At.IsZero():
		return refuse(RuleCommand, "internal error: expected a position on %s, but got %s on server %s; the old "+
			"primary is at %s", c.Intent.To, a.Anchor.At, orNone(a.Anchor.Target), a.Anchor.Source)
	}
	in, rec, anchor := *c.Intent, *c.Recovery, a.Anchor
	in.Anchor = &anchor
	c.setIntent(in, &rec)
	return Result{Epoch: in.Epoch}
}

func (p *HoldWrites) cluster() string { return p.Cluster }
func (p *HoldWrites) intent() string  { return p.IntentID }

func (p *HoldWrites) change(_ *State, c *Cluster, e entry) Result {
	if !c.Intent.Regroups() {
		return Result{Epoch: c.Intent.Epoch} // an earlier command has paused the writes
	}
	in, rec := *c.Intent, *c.Recovery
	in.Regroup, in.Epoch = nil, e.epoch
	c.setIntent(in, &rec)
	return Result{Epoch: in.Epoch}
}

func (a *Abort) cluster() string { return a.Cluster }
func (a *Abort) intent() string  { return a.IntentID }

func (a *Abort) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case c.Intent.Kind != model.KindSwitchover:
		return refuse(RuleCommand, "only a switchover can be rolled back")
	case c.Routed():
		return c.refuseRouted()
	}
	in, rec := *c.Intent, *c.Recovery
	if in.Deadline.IsZero() || e.at.Before(in.Deadline) {
		in.Deadline = e.at
	}
	rec.Error = cmp.Or(rec.Error, a.Reason)
	c.setIntent(in, &rec)
	return Result{Epoch: in.Epoch}
}

func (r *CommitRoute) cluster() string { return r.Cluster }
func (r *CommitRoute) intent() string  { return r.IntentID }

func (r *CommitRoute) change(s *State, c *Cluster, e entry) Result {
	switch {
	case r.Writer != c.Intent.To:
		return refuse(RuleNotTheWriter, "the recovery is promoting %s, not %s", c.Intent.To, orNone(r.Writer))
	case c.Intent.IsReversed():
		return refuse(RuleCommand, "recovery %s %s", c.Intent.ID, c.Intent.DescribeState())
	case c.Intent.Regroups():
		return refuse(RuleRouted, "writes to %s are not paused yet", c.Intent.From)
	}
	readers, refusal := c.checkAssignment(r.Writer, r.Readers)
	if refusal.IsRefused() {
		return refusal
	}
	if c.Routed() && slices.Equal(readers, c.Route.Readers) {
		return Result{Epoch: c.Route.Epoch} // committed by an earlier leader, which did not get the result
	}
	rec := *c.Recovery
	if !c.Routed() {
		rec.RoutedAt, rec.PromotedWith = latest(e.at, rec.Intent.At), r.Executed
		c.Records = c.Records.WithTaints(c.afterPromotion(rec.RoutedAt)).With(r.Writer, func(x *model.Record) {
			x.BootID, x.RestartedAsPrimary, x.Acks, x.Errant = r.BootID, false, model.Acks{}, gtid.Set{}
			x.WasDetached = true
		})
		in := *c.Intent
		in.Guarantee = in.Guarantee.And(r.Guarantee)
		c.setIntent(in, &rec)
	}
	rec.Steps = keepNewest(KeptSteps, rec.Steps, r.Steps...)
	c.Recovery = &rec
	c.setRoute(r.Writer, readers, r.Replication, e)
	s.note(e, stepEvents(c.Intent, r.Steps)...)
	return Result{Epoch: e.epoch}
}

func (d *Conclude) cluster() string { return d.Cluster }

func (d *Conclude) change(s *State, c *Cluster, e entry) Result {
	if !c.isRunning(d.IntentID) {
		if old := c.Ended(d.IntentID); old != nil && d.isOutcomeOf(old) {
			return Result{Epoch: c.Route.Epoch} // an earlier command has ended this intent
		}
		return c.refuseNotRunning(d.IntentID)
	}
	if refusal := d.check(c); refusal.IsRefused() {
		return refusal
	}
	rec := *c.Recovery
	if d.Outcome == model.RolledBack {
		c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
	}
	rec.Outcome, rec.To = d.Outcome, c.Route.Writer
	rec.EndedAt = latest(e.at, rec.Intent.At, rec.RoutedAt)
	rec.Steps = keepNewest(KeptSteps, rec.Steps, d.Steps...)
	rec.Lost, rec.MissingReplicas, rec.PendingHooks = d.Lost, d.MissingReplicas, d.PendingHooks
	rec.WritesHeldAt, rec.WritesOpenedAt = d.WritesHeldAt, d.WritesOpenedAt
	rec.CommittedAt, rec.AwaitsCommit = d.CommittedAt, d.AwaitsCommit
	rec.Intent.Regroup = nil               // no more replicas will be moved
	rec.Error = cmp.Or(d.Error, rec.Error) // the reason of an Abort stays
	c.Intent, c.Recovery = nil, nil
	c.Recoveries, c.Records = withRecovery(c.Recoveries, rec), c.Records.AfterRecovery(&rec)
	s.note(e, append(stepEvents(&rec.Intent, d.Steps), endedEvent(&rec))...)
	return Result{Epoch: c.Route.Epoch}
}

func (d *Conclude) isOutcomeOf(r *model.Recovery) bool {
	return r.Outcome == d.Outcome || (r.Outcome.HasPromoted() && d.Outcome.HasPromoted())
}

// NoteCommit completes the record of a recovery that ended before the first commit. Without a time,
// it records that commits are blocked.
type NoteCommit struct {
	Cluster  string    `json:"cluster"`
	Recovery string    `json:"recovery"`
	At       time.Time `json:"at,omitzero"`
}

func (n *NoteCommit) cluster() string { return n.Cluster }

func (n *NoteCommit) change(s *State, c *Cluster, e entry) Result {
	c.Recoveries = slices.Clone(c.Recoveries)
	rec := c.Ended(n.Recovery)
	if rec == nil || !rec.AwaitsCommit {
		return refuse(RuleDone, "recovery %s awaits no commit", n.Recovery)
	}
	x := event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Server: rec.To, Recovery: n.Recovery}
	if n.At.IsZero() {
		rec.Outcome, x.Message = model.NoCommit, fmt.Sprintf("The new primary %s cannot commit.", rec.To)
	} else {
		rec.Outcome, rec.CommittedAt, rec.AwaitsCommit = model.Succeeded, n.At, false
		x.Message = fmt.Sprintf("The new primary %s has committed.%s", rec.To, describeInterruption(rec))
	}
	s.note(e, x)
	return Result{}
}

// withRecovery returns a copy of a history with one more record. If it is full, an old record is
// dropped, preferably not a loss that nobody has acknowledged.
func withRecovery(history []model.Recovery, rec model.Recovery) []model.Recovery {
	if len(history) >= KeptRecoveries {
		i := max(0, slices.IndexFunc(history[:KeptRecoveries/2], func(r model.Recovery) bool {
			return !r.NeedsReview()
		}))
		history = slices.Concat(history[:i], history[i+1:])
	}
	return keepNewest(KeptRecoveries, history, rec)
}

// check refuses an outcome that contradicts the current route.
func (d *Conclude) check(c *Cluster) Result {
	primary := c.Intent.To
	switch d.Outcome {
	case model.Succeeded, model.NoCommit:
		if !c.Routed() || c.Route.Writer != primary {
			return refuse(RuleRouted, "%s is not yet recorded as primary", primary)
		}
	case model.RolledBack:
		primary = c.Intent.From
		if c.Routed() {
			return c.refuseRouted()
		}
	default:
		return refuse(RuleCommand, "invalid result %q; expected succeeded or rolled back", d.Outcome)
	}
	if d.To != "" && d.To != primary {
		return refuse(RuleNotTheWriter, "the primary at the end of the recovery is %s, but the request specifies "+
			"%s", primary, d.To)
	}
	return Result{}
}

func (a *Acknowledge) cluster() string { return a.Cluster }

func (a *Acknowledge) change(s *State, c *Cluster, e entry) Result {
	ack := a.Ack
	if ack.At.IsZero() {
		ack.At = e.at
	}
	if a.RecoveryID != "" {
		if refusal := a.checkOne(c); refusal.IsRefused() {
			return refusal
		}
	}
	recoveries := slices.Clone(c.Recoveries)
	marked := false
	for i := range recoveries {
		isOpen := recoveries[i].Acknowledged == nil || recoveries[i].HasNewLoss
		if isOpen && (a.RecoveryID == "" || recoveries[i].Intent.Is(a.RecoveryID)) {
			recoveries[i].Acknowledged, recoveries[i].HasNewLoss, marked = &ack, false, true
		}
	}
	if !marked {
		return refuse(RuleDone, "all recoveries of cluster %s are already acknowledged", c.Name)
	}
	c.Recoveries = recoveries
	x := changed(event.Acknowledged, c.Name, "", ack.By, "Acknowledged %s.",
		cmp.Or(a.RecoveryID, "all recoveries of "+c.Name))
	x.Recovery = a.RecoveryID
	if ack.Comment != "" {
		x.Details = map[string]string{"comment": ack.Comment}
	}
	s.note(e, x)
	return Result{}
}

func (a *Acknowledge) checkOne(c *Cluster) Result {
	old := c.Ended(a.RecoveryID)
	switch {
	case old == nil && c.Intent != nil && c.Intent.Is(a.RecoveryID):
		return c.refuseRunning()
	case old == nil:
		return refuse(RuleUnknown, "cluster %s has no recovery with the ID %s", c.Name, a.RecoveryID)
	case old.Acknowledged != nil && !old.HasNewLoss:
		return refuse(RuleDone, "%s already acknowledged recovery %s at %s", old.Acknowledged.By, a.RecoveryID,
			formatTime(old.Acknowledged.At))
	}
	return Result{}
}

// setIntent sets the open intent, and copies it to its recovery.
func (c *Cluster) setIntent(in model.Intent, rec *model.Recovery) {
	rec.Intent, rec.To = in, in.To
	c.Intent, c.Recovery = &in, rec
}

// Ended returns a recovery from the history by its own ID or by that of its request; nil if there
// is none.
func (c Cluster) Ended(id string) *model.Recovery {
	for i := range c.Recoveries {
		if c.Recoveries[i].Intent.Is(id) {
			return &c.Recoveries[i]
		}
	}
	return nil
}

// latest returns the latest of some times. The clocks of leaders can differ. With it, a recovery
// never ends before its start.
func latest(t time.Time, others ...time.Time) time.Time {
	for _, o := range others {
		if o.After(t) {
			t = o
		}
	}
	return t
}
