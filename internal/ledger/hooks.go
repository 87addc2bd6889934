package ledger

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// Limits for the command and the output of a hook, in bytes. The leader already sends less.
const (
	keptCommand = 1 << 10
	keptOutput  = 8 << 10
)

func (d *Decline) apply(s *State, e entry) Result {
	in := d.Intent
	action := "declining the " + string(in.Kind) + " " + in.ID
	c, refusal := s.cluster(in.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case in.ID == "":
		return refuse(RuleCommand, "declining an intent without an id is refused")
	case c.Intent != nil:
		return refuse(RuleIntentOpen, "%s of cluster %s is refused: %s %s from %s to %s is open", action, c.Name,
			c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To)
	}
	old := cmp.Or(c.ended(in.ID), c.ended(in.Request))
	if old != nil && old.Outcome == failover.Aborted {
		return Result{} // declined before
	} else if old != nil {
		return refuse(RuleDone, "%s of cluster %s is refused: it ended at %s: %s, primary %s", action, c.Name,
			formatTime(old.EndedAt), old.Outcome, old.To)
	}
	if in.At.IsZero() {
		in.At = e.at
	}
	rec := failover.Recovery{Intent: in, Outcome: failover.Aborted, To: c.Route.Writer, EndedAt: latest(e.at, in.At),
		Error: d.Error, PendingHooks: d.PendingHooks}
	history := c.Recoveries
	i := slices.IndexFunc(history, func(x failover.Recovery) bool {
		return d.Replaces != "" && x.Intent.ID == d.Replaces && x.Outcome == failover.Aborted
	})
	if i >= 0 {
		rec.Hooks, rec.PendingHooks = keepSharedResults(history[i].Hooks), history[i].PendingHooks
		history = slices.Concat(history[:i], history[i+1:])
	}
	rec.Hooks = keepHooks(rec.Hooks, d.Hooks...)
	c.Recoveries = keepNewest(KeptRecoveries, history, rec)
	s.Clusters[c.Name] = c
	if i < 0 { // a repeated attempt has no further events
		s.note(e, append(hookEvents(&in, d.Hooks), endedEvent(&rec))...)
	}
	return Result{}
}

// keepSharedResults returns the results of the hooks that run only once for all attempts.
func keepSharedResults(list []failover.HookResult) []failover.HookResult {
	var kept []failover.HookResult
	for _, r := range list {
		if r.Hook == policy.OnDetection || r.Hook == policy.OnFailure {
			kept = append(kept, r)
		}
	}
	return kept
}

func (r *RecordHook) apply(s *State, e entry) Result {
	action := "recording a hook of " + r.RecoveryID
	c, refusal := s.cluster(r.Cluster, action)
	if refusal.Refused != "" {
		return refusal
	}
	if c.Recovery != nil && c.Recovery.Intent.ID == r.RecoveryID {
		rec := *c.Recovery
		if r.record(&rec) {
			s.note(e, hookEvents(&rec.Intent, []failover.HookResult{*r.Result})...)
		}
		c.Recovery = &rec
		s.Clusters[c.Name] = c
		return Result{}
	}
	i := slices.IndexFunc(c.Recoveries, func(x failover.Recovery) bool { return x.Intent.ID == r.RecoveryID })
	if i < 0 {
		return refuse(RuleUnknown, "%s is refused: cluster %s has no such recovery", action, c.Name)
	}
	c.Recoveries = slices.Clone(c.Recoveries)
	if r.record(&c.Recoveries[i]) {
		s.note(e, hookEvents(&c.Recoveries[i].Intent, []failover.HookResult{*r.Result})...)
	}
	s.Clusters[c.Name] = c
	return Result{}
}

// record adds the result to a recovery and returns whether it is new. Hooks of several events can
// run at the same time, so the results are sorted by their start.
func (r *RecordHook) record(rec *failover.Recovery) bool {
	if r.Done {
		rec.PendingHooks = ""
	}
	if r.Result == nil {
		return false
	}
	same := func(x failover.HookResult) bool {
		return x.Hook == r.Result.Hook && x.Number == r.Result.Number && x.Started.Equal(r.Result.Started)
	}
	if slices.ContainsFunc(rec.Hooks, same) {
		return false
	}
	rec.Hooks = keepHooks(rec.Hooks, *r.Result)
	slices.SortStableFunc(rec.Hooks, func(a, b failover.HookResult) int { return a.Started.Compare(b.Started) })
	return true
}

// keepHooks appends results to a list. It limits their number and the size of their texts.
func keepHooks(list []failover.HookResult, more ...failover.HookResult) []failover.HookResult {
	if len(more) == 0 {
		return list
	}
	list = keepNewest(KeptHooks, list, more...)
	for i := range list {
		list[i].Command, list[i].Output = phrase.Clip(list[i].Command, keptCommand), phrase.Clip(list[i].Output, keptOutput)
	}
	return list
}
