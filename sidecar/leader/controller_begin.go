package leader

import (
	"context"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
)

// begin commits the intent of a recovery after a quorum round. The results are those of the hooks
// that ran before it.
func (ctl *Controller) begin(ctx context.Context, assessed *assess.Cluster, dec model.Decision,
	results []model.HookResult) error {
	c := assessed.Input
	// During a recovery, a server with a new identity would count as foreign.
	if slices.ContainsFunc(c.Snapshot.Servers, func(s topology.Server) bool {
		return s.Fresh() && !s.Identity.Matches(s.State)
	}) {
		ctl.discovery.Identify(ctx, c)
	}
	if dec.Intent.Kind == model.KindSwitchover {
		ctl.sessions.OpenBeforeSwitchover(ctx, c)
	}
	epoch := c.Snapshot.Route.Epoch
	var attempts []model.StepResult
	if dec.Intent.Regroups() { // a later step pauses the writes
		epoch = ctl.preparer.WithdrawReads(ctx, c, dec.Intent)
	} else if dec.Intent.Kind == model.KindSwitchover && dec.Intent.Request != "" { // otherwise writes may hang
		attempts = ctl.preparer.AwaitPause(ctx, dec.Intent)
	}
	if err := ctl.Ports.Consensus.Confirm(ctx); err != nil {
		return fmt.Errorf("%s: the %s was not started, because this node may no longer be the leader: %w", ctl.cluster,
			dec.Intent.Kind, err)
	}
	ctl.runner.CancelShortRepairs()
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{Begin: &ledger.Begin{Intent: *dec.Intent,
		Readers: routing.InsteadOfWriter(assessed),
		Expect:  epoch, Hooks: results, Appeared: ctl.Recorder.Unannounced(ctl.cluster, dec.Intent.Code)}})
	if err != nil {
		ctl.Log.Warn("recovery not committed", "intent", dec.Intent.ID, "error", err)
		return fmt.Errorf("%s: commit the %s: %w", ctl.cluster, dec.Intent.Kind, err)
	}
	ctl.recovery.NoteAttempts(dec.Intent.ID, attempts)
	ctl.Log.Info("recovery started", "kind", dec.Intent.Kind, "from", dec.Intent.From,
		"to", dec.Intent.To, "epoch", res.Epoch, "reason", dec.Intent.Reason, "evidence", dec.Intent.Evidence)
	return nil
}

// launch starts the recovery that was decided. If the policy has hooks for this moment, they run
// first, before anything is changed. Afterwards launch decides again, because the situation may
// have changed. If a hook stops the recovery, or it is no longer necessary, the history records
// that.
func (ctl *Controller) launch(ctx context.Context, c *assess.Cluster, dec model.Decision) (model.Decision,
	error) {
	point := model.HooksBefore(dec.Intent.Kind)
	if len(c.Policy.Hooks.At(point)) == 0 {
		return dec, ctl.begin(ctx, c, dec, nil)
	}
	ctx, stop := ctl.detachUntilTermEnds(ctx)
	defer stop()
	ctl.setSentence(fmt.Sprintf("%s; running the %s hooks first", dec.Message, point))
	results, err := ctl.hooks.Before(ctx, c, point, dec.Intent)
	if err != nil {
		return dec, err
	}
	if n := len(results); n > 0 && hookrun.StopsRecovery(c.Input, results[n-1]) && !dec.Intent.Waived.Has(model.RuleHook) {
		record := dec.Intent.ID
		if hookrun.IsRepeated(c.Input, dec.Intent) {
			record = c.Stopped.Intent.ID
		}
		r := *model.RefuseServer(dec.Intent.From, "hook", "%s", hookrun.HookFailed(results[n-1])).
			Advising("fix the hook, or set `may_fail: true` for it. To see the hook's output, run `remora recovery show %s`", record).
			Waivable()
		if dec.Intent.Kind == model.KindFailover {
			r.Remedy += fmt.Sprintf(". The next `remora failover %s` overrides the hook", ctl.cluster)
		}
		return dec, ctl.decline(ctx, c.Input, dec.Intent, results, r)
	}
	if ctl.hooks.PauseOf(c.Input) != nil || len(results) < len(c.Policy.Hooks.At(point)) {
		r := *model.RefuseServer(dec.Intent.From, "paused", "the cluster was paused while the hooks were running").
			Advising("when the maintenance is finished, run the resume command that `remora status` shows")
		return dec, ctl.decline(ctx, c.Input, dec.Intent, results, r)
	}
	now, unread := ctl.readAll(ctx, c.Request)
	v := explain.Examine(now)
	if v.Decision.Intent == nil {
		r := *model.RefuseServer(dec.Intent.From, "hook", "the situation changed while the hooks were running: %s",
			v.Decision.Message).Advising("check `remora status`; repeat the request if it is still needed")
		return v.Decision, ctl.decline(ctx, now.Input, dec.Intent, results, r)
	}
	if unread != "" {
		return v.Decision, ctl.decline(ctx, now.Input, dec.Intent, results, notRead(unread))
	}
	return v.Decision, ctl.begin(ctx, now, v.Decision, results)
}

// decline records in the history that a recovery did not start. Its error is the refusal.
func (ctl *Controller) decline(ctx context.Context, c *model.Input, in *model.Intent,
	results []model.HookResult, r model.Refusal) error {
	cmd := ledger.Decline{Intent: *in, Error: r.Message, Hooks: results}
	switch {
	case hookrun.IsRepeated(c, in):
		cmd.Replaces = c.Stopped.Intent.ID
	case len(c.Policy.Hooks.OnFailure) > 0:
		cmd.PendingHooks = policy.OnFailure
	}
	_, err := ctl.Proposer.Commit(ctx, ledger.Command{Decline: &cmd})
	if err != nil {
		ctl.Log.Warn("declined recovery not recorded", "recovery", in.ID, "error", err)
		async.Sleep(ctx, hookrun.RecordPause) // otherwise the hooks would run again at once
	}
	sentence := fmt.Sprintf("%s: Remora did not start the %s from %s: %s", ctl.cluster, in.Kind, in.From, r)
	ctl.setSentence(sentence)
	return &api.RefusedError{Message: sentence, Refusals: []model.Refusal{r}}
}
