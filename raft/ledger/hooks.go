package ledger

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// Limits for the command and the output of a hook, in bytes. The leader already sends less.
const (
	keptCommand = 1 << 10
	keptOutput  = 8 << 10
)

func (d *Decline) cluster() string { return d.Intent.Cluster }

func (d *Decline) change(s *State, c *Cluster, e entry) Result {
	in := d.Intent
	switch {
	case in.ID == "":
		return refuse(RuleCommand, "the recovery has no ID")
	case c.Intent != nil:
		return c.refuseRunning()
	}
	old := cmp.Or(c.Ended(in.ID), c.Ended(in.Request))
	if old != nil && old.Outcome == model.Aborted {
		return Result{} // declined before
	} else if old != nil {
		return refuseEnded(old)
	}
	if in.At.IsZero() {
		in.At = e.at
	}
	rec := model.Recovery{Intent: in, Outcome: model.Aborted, To: c.Route.Writer, EndedAt: latest(e.at, in.At),
		Error: d.Error, PendingHooks: d.PendingHooks, Lost: d.Lost}
	history := c.Recoveries
	i := slices.IndexFunc(history, func(x model.Recovery) bool {
		return d.Replaces != "" && x.Intent.ID == d.Replaces && x.Outcome == model.Aborted
	})
	if i >= 0 {
		rec.Intent.ID, rec.PendingHooks = d.Replaces, history[i].PendingHooks
		rec.Hooks = filtered(history[i].Hooks, func(r model.HookResult) bool { // the others run once for all attempts
			return r.Hook != policy.OnDetection && r.Hook != policy.OnFailure
		})
		history = slices.Concat(history[:i], history[i+1:])
	}
	rec.Hooks = keepHooks(rec.Hooks, d.Hooks...)
	c.Recoveries = withRecovery(history, rec)
	if i < 0 { // a repeated attempt has no further events
		s.note(e, append(hookEvents(&in, d.Hooks), endedEvent(&rec))...)
	}
	return Result{}
}

func (r *RecordHook) cluster() string { return r.Cluster }

func (r *RecordHook) change(s *State, c *Cluster, e entry) Result {
	if c.Recovery != nil && c.Recovery.Intent.ID == r.RecoveryID {
		rec := *c.Recovery
		if r.record(&rec) {
			s.note(e, hookEvents(&rec.Intent, []model.HookResult{*r.Result})...)
		}
		c.Recovery = &rec
		return Result{}
	}
	i := slices.IndexFunc(c.Recoveries, func(x model.Recovery) bool { return x.Intent.ID == r.RecoveryID })
	if i < 0 {
		return refuse(RuleUnknown, "cluster %s has no recovery with the ID %s", c.Name, r.RecoveryID)
	}
	c.Recoveries = slices.Clone(c.Recoveries)
	if r.record(&c.Recoveries[i]) {
		s.note(e, hookEvents(&c.Recoveries[i].Intent, []model.HookResult{*r.Result})...)
	}
	return Result{}
}

// record adds the result to a recovery and returns whether it is new. Hooks of several events can
// run at the same time, so the results are sorted by their start.
func (r *RecordHook) record(rec *model.Recovery) bool {
	if r.Done {
		rec.PendingHooks = ""
	}
	if r.Result == nil {
		return false
	}
	same := func(x model.HookResult) bool {
		return x.Hook == r.Result.Hook && x.Number == r.Result.Number && x.Started.Equal(r.Result.Started)
	}
	if slices.ContainsFunc(rec.Hooks, same) {
		return false
	}
	rec.Hooks = keepHooks(rec.Hooks, *r.Result)
	slices.SortStableFunc(rec.Hooks, func(a, b model.HookResult) int { return a.Started.Compare(b.Started) })
	return true
}

// keepHooks appends results to a list. It limits their number and the size of their texts.
func keepHooks(list []model.HookResult, more ...model.HookResult) []model.HookResult {
	if len(more) == 0 {
		return list
	}
	list = keepNewest(KeptHooks, list, more...)
	for i := range list {
		list[i].Command, list[i].Output = phrase.Clip(list[i].Command, keptCommand), phrase.Clip(list[i].Output, keptOutput)
	}
	return list
}

// HookRun is the result of the last run of a command on a node.
type HookRun struct {
	Node string `json:"node"`
	// Digest identifies the text of the command.
	Digest string `json:"digest"`
	Error  string `json:"error,omitempty"`
}

// NoteHookRun replaces the result of a command on a node.
type NoteHookRun struct {
	Cluster string  `json:"cluster"`
	Run     HookRun `json:"run"`
}

func (n *NoteHookRun) cluster() string { return n.Cluster }

func (n *NoteHookRun) change(_ *State, c *Cluster, _ entry) Result {
	const kept = 128
	run := n.Run
	run.Error = phrase.Clip(run.Error, keptCommand)
	c.HookRuns = keepNewest(kept, filtered(c.HookRuns, func(r HookRun) bool {
		return r.Node == run.Node && r.Digest == run.Digest
	}), run)
	return Result{}
}
