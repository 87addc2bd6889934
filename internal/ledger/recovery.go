package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func (b *Begin) apply(s *State, e entry) Result {
	in := b.Intent
	action := "the " + string(in.Kind) + " " + in.ID
	c, refusal := s.cluster(in.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case in.ID == "":
		return refuse(RuleCommand, "an intent without an id is refused")
	case in.Regroups() && in.Kind != failover.KindSwitchover:
		return refuse(RuleCommand, "intent %s is refused: a %s does not regroup, it closes the proxies at once",
			in.ID, in.Kind)
	case in.Kind != failover.KindFailover && in.Kind != failover.KindSwitchover:
		return refuse(RuleCommand, "intent %s is refused: its kind is %q, it must be %s or %s", in.ID, in.Kind,
			failover.KindFailover, failover.KindSwitchover)
	case c.Observed:
		return refuse(RuleObserved, "%s of cluster %s is refused: Remora only observes the cluster", action, c.Name)
	case c.Intent != nil && c.Intent.ID == in.ID && c.Intent.Request == in.Request:
		return Result{Epoch: c.Intent.Epoch} // an earlier command has opened this intent
	case c.Intent != nil:
		return refuse(RuleIntentOpen, "%s of cluster %s is refused: %s %s from %s to %s is open since %s", action, c.Name,
			c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To, formatTime(c.Intent.At))
	}
	if old := cmp.Or(c.ended(in.ID), c.ended(in.Request)); old != nil {
		return refuse(RuleDone, "%s of cluster %s is refused: it ended at %s: %s, primary %s", action, c.Name,
			formatTime(old.EndedAt), old.Outcome, old.To)
	}
	if refusal := b.checkRoute(action, c); refusal.Refused != "" {
		return refusal
	}
	in.Epoch = e.epoch
	if in.At.IsZero() {
		in.At = e.at
	}
	c.setIntent(in, &failover.Recovery{Outcome: failover.InProgress, Hooks: keepHooks(nil, b.Hooks...)})
	s.Clusters[c.Name] = c
	s.announce(e, b.Appeared, nil)
	s.note(e, append(hookEvents(&in, c.Recovery.Hooks), startedEvent(&in))...)
	return Result{Epoch: e.epoch}
}

// checkRoute refuses an intent that does not fit the committed route.
func (b *Begin) checkRoute(action string, c Cluster) Result {
	in := b.Intent
	switch {
	case c.Route.Epoch == 0 || c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "%s of cluster %s is refused: no writer is routed yet", action, c.Name)
	case b.Expect != c.Route.Epoch:
		return refuseStale(action, c, b.Expect)
	case in.From != c.Route.Writer:
		return refuse(RuleNotTheWriter, "%s of cluster %s is refused: it would replace %s, and the writer is %s at epoch %d",
			action, c.Name, orNone(in.From), c.Route.Writer, c.Route.Epoch)
	default:
		return c.checkTarget(action, in.From, in.To)
	}
}

func (c Cluster) checkTarget(action string, from, to topology.Addr) Result {
	switch {
	case to == from:
		return refuse(RuleCommand, "%s of cluster %s is refused: %s is the writer already", action, c.Name, to)
	case !c.knows(to):
		return refuse(RuleUnknown, "%s of cluster %s is refused: its target %s is not known; known are %s", action, c.Name,
			orNone(to), topology.JoinAddrs(c.Instances))
	case slices.ContainsFunc(c.Clonings, func(x failover.Cloning) bool { return x.Instance == to }):
		return refuse(RuleInUse, "%s of cluster %s is refused: the data of its target %s are being replaced",
			action, c.Name, to)
	}
	return Result{}
}

func (r *Retarget) apply(s *State, e entry) Result {
	action := "retargeting " + r.IntentID
	c, refusal := s.clusterOfIntent(r.Cluster, r.IntentID, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case c.Routed():
		return refuse(RuleRouted, "%s of cluster %s to %s is refused: the route to %s is committed at epoch %d", action,
			c.Name, orNone(r.To), c.Route.Writer, c.Route.Epoch)
	}
	if refusal := c.checkTarget(action, c.Intent.From, r.To); refusal.Refused != "" {
		return refusal
	}
	in, rec := *c.Intent, *c.Recovery
	in.To = r.To
	if r.By != "" {
		in.Forced, in.By, in.Chosen = true, r.By, r.Chosen
	}
	c.setIntent(in, &rec)
	s.Clusters[c.Name] = c
	s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Instance: r.To, Recovery: in.ID, By: r.By,
		Message: fmt.Sprintf("Changed the new primary of %s to %s.", c.Name, r.To)})
	return Result{Epoch: in.Epoch}
}

func (a *Anchor) apply(s *State, _ entry) Result {
	action := "the anchor of " + a.IntentID
	c, refusal := s.clusterOfIntent(a.Cluster, a.IntentID, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case c.Routed():
		return refuse(RuleRouted, "%s of cluster %s is refused: the route to %s is committed at epoch %d", action, c.Name,
			c.Route.Writer, c.Route.Epoch)
	case a.Anchor.Target != c.Intent.To || a.Anchor.Source.IsZero() || a.Anchor.At.IsZero():
		return refuse(RuleCommand, "%s of cluster %s is refused: it is at %s of %s, from %s; %s is to become the writer",
			action, c.Name, a.Anchor.At, orNone(a.Anchor.Target), a.Anchor.Source, c.Intent.To)
	}
	in, rec, anchor := *c.Intent, *c.Recovery, a.Anchor
	in.Anchor = &anchor
	c.setIntent(in, &rec)
	s.Clusters[c.Name] = c
	return Result{Epoch: in.Epoch}
}

func (p *HoldWrites) apply(s *State, e entry) Result {
	c, refusal := s.clusterOfIntent(p.Cluster, p.IntentID, "pausing for "+p.IntentID)
	switch {
	case refusal.Refused != "":
		return refusal
	case !c.Intent.Regroups():
		return Result{Epoch: c.Intent.Epoch} // an earlier command has paused the writes
	}
	in, rec := *c.Intent, *c.Recovery
	in.Regroup, in.Epoch = nil, e.epoch
	c.setIntent(in, &rec)
	s.Clusters[c.Name] = c
	return Result{Epoch: in.Epoch}
}

func (a *Abort) apply(s *State, e entry) Result {
	action := "aborting " + a.IntentID
	c, refusal := s.clusterOfIntent(a.Cluster, a.IntentID, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case c.Intent.Kind != failover.KindSwitchover:
		return refuse(RuleCommand, "%s of cluster %s is refused: a %s cannot be rolled back", action, c.Name, c.Intent.Kind)
	case c.Routed():
		return refuse(RuleRouted, "%s of cluster %s is refused: the route to %s is committed at epoch %d", action, c.Name,
			c.Route.Writer, c.Route.Epoch)
	}
	in, rec := *c.Intent, *c.Recovery
	if in.Deadline.IsZero() || e.at.Before(in.Deadline) {
		in.Deadline = e.at
	}
	if rec.Error == "" {
		rec.Error = a.Reason
	}
	c.setIntent(in, &rec)
	s.Clusters[c.Name] = c
	return Result{Epoch: in.Epoch}
}

func (r *CommitRoute) apply(s *State, e entry) Result {
	const action = "committing the route"
	c, refusal := s.clusterOfIntent(r.Cluster, r.IntentID, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case r.Writer != c.Intent.To:
		return refuse(RuleNotTheWriter, "%s of cluster %s with writer %s is refused: %s %s is to make %s the writer",
			action,
			c.Name, orNone(r.Writer), c.Intent.Kind, c.Intent.ID, c.Intent.To)
	case c.Intent.Regroups():
		return refuse(RuleRouted, "%s of cluster %s with writer %s is refused: the proxies may still send writes to %s",
			action, c.Name, r.Writer, c.Intent.From)
	}
	readers, refusal := c.checkAssignment(action, r.Writer, r.Readers)
	if refusal.Refused != "" {
		return refusal
	}
	if c.Routed() && slices.Equal(readers, c.Route.Readers) {
		return Result{Epoch: c.Route.Epoch} // committed by an earlier leader, which did not get the result
	}
	rec := *c.Recovery
	if !c.Routed() {
		rec.RoutedAt = latest(e.at, rec.Intent.At)
	}
	rec.Steps = keepNewest(KeptSteps, rec.Steps, r.Steps...)
	c.Recovery = &rec
	c.Route = c.newRoute(r.Writer, readers, e)
	s.Clusters[c.Name] = c
	s.note(e, stepEvents(c.Intent, r.Steps)...)
	return Result{Epoch: e.epoch}
}

func (d *Conclude) apply(s *State, e entry) Result {
	if c := s.Clusters[d.Cluster]; c.Intent == nil || c.Intent.ID != d.IntentID {
		if old := c.ended(d.IntentID); old != nil && old.Outcome == d.Outcome {
			return Result{Epoch: c.Route.Epoch} // an earlier command has ended this intent
		}
	}
	c, refusal := s.clusterOfIntent(d.Cluster, d.IntentID, "concluding "+d.IntentID)
	if refusal.Refused != "" {
		return refusal
	}
	if refusal := d.check(c); refusal.Refused != "" {
		return refusal
	}
	rec := *c.Recovery
	if d.Outcome == failover.RolledBack {
		c.Route = c.newRoute(c.Route.Writer, c.Route.Readers, e)
	}
	rec.Outcome, rec.To = d.Outcome, c.Route.Writer
	rec.EndedAt = latest(e.at, rec.Intent.At, rec.RoutedAt)
	rec.Steps = keepNewest(KeptSteps, rec.Steps, d.Steps...)
	rec.Lost, rec.MissingReplicas, rec.PendingHooks = d.Lost, d.MissingReplicas, d.PendingHooks
	rec.WritesHeldAt, rec.WritesOpenedAt, rec.LostCount = d.WritesHeldAt, d.WritesOpenedAt, d.LostCount
	rec.Intent.Regroup = nil // no more replicas will be moved
	if d.Error != "" {
		rec.Error = d.Error // without one, the reason of an Abort stays
	}
	c.Intent, c.Recovery = nil, nil
	c.Recoveries = keepNewest(KeptRecoveries, c.Recoveries, rec)
	s.Clusters[c.Name] = c
	s.note(e, append(stepEvents(&rec.Intent, d.Steps), endedEvent(&rec))...)
	return Result{Epoch: c.Route.Epoch}
}

// check refuses an outcome that contradicts the current route.
func (d *Conclude) check(c Cluster) Result {
	action := "concluding " + d.IntentID + " of cluster " + c.Name + " as " + string(d.Outcome)
	primary := c.Intent.To
	switch d.Outcome {
	case failover.Succeeded:
		if !c.Routed() || c.Route.Writer != primary {
			return refuse(RuleRouted, "%s is refused: the route to %s is not committed, the writer is %s at epoch %d", action,
				primary, c.Route.Writer, c.Route.Epoch)
		}
	case failover.RolledBack:
		primary = c.Intent.From
		if c.Routed() {
			return refuse(RuleRouted, "%s is refused: the route to %s is committed at epoch %d", action,
				c.Route.Writer, c.Route.Epoch)
		}
	default:
		return refuse(RuleCommand, "%s is refused: an intent ends as %s or %s", action, failover.Succeeded,
			failover.RolledBack)
	}
	if d.To != "" && d.To != primary {
		return refuse(RuleNotTheWriter, "%s with primary %s is refused: the primary is %s then", action, d.To, primary)
	}
	return Result{}
}

func (a *Acknowledge) apply(s *State, e entry) Result {
	const action = "acknowledging"
	c, refusal := s.cluster(a.Cluster, action)
	if refusal.Refused != "" {
		return refusal
	}
	ack := a.Ack
	if ack.At.IsZero() {
		ack.At = e.at
	}
	if a.RecoveryID != "" {
		if refusal := a.checkOne(c); refusal.Refused != "" {
			return refusal
		}
	}
	recoveries := slices.Clone(c.Recoveries)
	marked := false
	for i := range recoveries {
		if recoveries[i].Acknowledged == nil && (a.RecoveryID == "" || recoveries[i].Intent.Is(a.RecoveryID)) {
			recoveries[i].Acknowledged, marked = &ack, true
		}
	}
	if !marked {
		return refuse(RuleDone, "%s is refused: cluster %s has no ended recovery that is not acknowledged", action, c.Name)
	}
	c.Recoveries = recoveries
	s.Clusters[c.Name] = c
	x := changed(event.Acknowledged, c.Name, "", ack.By, "Acknowledged %s.",
		cmp.Or(a.RecoveryID, "all recoveries of "+c.Name))
	if x.Recovery = a.RecoveryID; ack.Comment != "" {
		x.Details = map[string]string{"comment": ack.Comment}
	}
	s.note(e, x)
	return Result{}
}

func (a *Acknowledge) checkOne(c Cluster) Result {
	old := c.ended(a.RecoveryID)
	switch {
	case old == nil && c.Intent != nil && c.Intent.Is(a.RecoveryID):
		return refuse(RuleIntentOpen, "acknowledging %s is refused: it is still open", a.RecoveryID)
	case old == nil:
		return refuse(RuleUnknown, "acknowledging %s is refused: cluster %s has no such recovery", a.RecoveryID, c.Name)
	case old.Acknowledged != nil:
		return refuse(RuleDone, "acknowledging %s is refused: %q has done so at %s", a.RecoveryID, old.Acknowledged.By,
			formatTime(old.Acknowledged.At))
	}
	return Result{}
}

// setIntent sets the open intent, and copies it to its recovery.
func (c *Cluster) setIntent(in failover.Intent, rec *failover.Recovery) {
	rec.Intent, rec.To = in, in.To
	c.Intent, c.Recovery = &in, rec
}

// clusterOfIntent returns a cluster. It refuses the action if the intent is not the open one.
func (s *State) clusterOfIntent(cluster, intent, action string) (Cluster, Result) {
	c, refusal := s.cluster(cluster, action)
	switch {
	case refusal.Refused != "":
		return c, refusal
	case c.Intent == nil:
		return c, refuse(RuleIntentClosed,
			"%s of cluster %s is refused: intent %q is not open, none is; the writer is %s at epoch %d", action, c.Name,
			intent,
			orNone(c.Route.Writer), c.Route.Epoch)
	case c.Intent.ID != intent:
		return c, refuse(RuleIntentClosed, "%s of cluster %s is refused: intent %q is not open, %s %s is", action, c.Name,
			intent, c.Intent.Kind, c.Intent.ID)
	}
	return c, Result{}
}

// ended returns a recovery from the history by its own ID or by that of its request; nil if there
// is none.
func (c Cluster) ended(id string) *failover.Recovery {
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
