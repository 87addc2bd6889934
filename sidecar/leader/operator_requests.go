package leader

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// Recover decides on an operator's request. It starts the recovery unless the request is a dry run.
func (ctl *Controller) Recover(ctx context.Context, r api.RecoveryRequest) (reply api.RecoveryReply, err error) {
	isPrepared := r.Kind == model.KindSwitchover && ctl.checkServers(ctx, r)
	if err := ctl.refuseOtherPlan(r); err != nil {
		return reply, err
	}
	if r.MayCatchUp && !r.DryRun {
		return ctl.switchOverAfterCatchUp(ctx, r, isPrepared)
	}
	return ctl.prepareAndDecide(ctx, r, isPrepared)
}

// checkServers compares the tables, tests the servers and prepares the proxies at the same time.
// The requests during a catch-up leave the last two to the last request.
func (ctl *Controller) checkServers(ctx context.Context, r api.RecoveryRequest) (isPrepared bool) {
	var checks sync.WaitGroup
	checks.Go(func() { ctl.tables.compareNow(ctx) })
	if ctl.catchUp.current() == nil {
		checks.Go(func() {
			ctl.Tests.TestNow(ctx, ctl.cluster)
			ctl.testedAt.Store(new(time.Now()))
		})
		inTerm, cancel := ctl.untilEnd(ctx)
		defer cancel()
		isPrepared = !r.DryRun && ctl.preparer.PrepareIfPossible(inTerm, new(ctl.InputOf(&r.Request)))
	}
	checks.Wait()
	return isPrepared
}

// testUnlessChecked tests the servers, unless checkServers has just done so for this request.
func (ctl *Controller) testUnlessChecked(ctx context.Context) {
	const validity = 500 * time.Millisecond
	if at := ctl.testedAt.Swap(nil); at == nil || time.Since(*at) > validity {
		ctl.Tests.TestNow(ctx, ctl.cluster)
	}
}

func (ctl *Controller) prepareAndDecide(ctx context.Context, r api.RecoveryRequest,
	isPrepared bool) (reply api.RecoveryReply, err error) {
	inTerm, cancel := ctl.untilEnd(ctx)
	defer cancel()
	if !isPrepared && !r.DryRun && r.Kind == model.KindSwitchover {
		isPrepared = ctl.preparer.PrepareIfPossible(inTerm, new(ctl.preparer.AwaitReady(inTerm, &r.Request)))
	}
	if reply, err = ctl.decideRequest(ctx, r, isPrepared); errors.Is(err, errUnprepared) {
		ctl.preparer.PrepareProxies(inTerm)
		return ctl.decideRequest(ctx, r, true)
	}
	return reply, err
}

// errUnprepared reports that a switchover has become possible only after the time for its
// preparation. Without that, sessions would keep their connections to the old primary and get
// errors.
var errUnprepared = errors.New("the proxies are not prepared")

// decideRequest takes the turn only if the answer needs it.
func (ctl *Controller) decideRequest(ctx context.Context, r api.RecoveryRequest,
	prepared bool) (reply api.RecoveryReply, err error) {
	if err := ctl.takeTurnUnlessRecovering(ctx); err != nil {
		if reply, isFinal, err := ctl.answerDuringRecovery(r); isFinal {
			return reply, err
		}
		if err := ctl.takeTurnFromRecovery(ctx); err != nil {
			return reply, err
		}
	}
	defer ctl.turn.End()
	return ctl.decideInTurn(ctx, r, prepared)
}

// answerDuringRecovery answers a request by the current readings. The answer is not final if the
// request would change the open recovery, or if none is open.
func (ctl *Controller) answerDuringRecovery(r api.RecoveryRequest) (reply api.RecoveryReply, isFinal bool, err error) {
	if known := recovery.FindRecovery(ctl.Ports.Consensus.State().Clusters[ctl.cluster], r.ID); known != nil {
		return api.RecoveryReply{Recovery: known.Intent.ID}, true, nil
	}
	c := assess.Of(new(ctl.WithLeaderState(ctl.InputOf(&r.Request))))
	if c.Intent == nil {
		return reply, false, nil
	}
	v := explain.Examine(c)
	reply = api.RecoveryReply{Decision: v.Decision, Plan: v.Plan, Findings: v.Findings}
	if r.DryRun {
		reply.Readiness = v.Readiness
		return reply, true, nil
	}
	if v.Decision.Intent == nil {
		return reply, true, refusalOf(v.Decision)
	}
	return reply, false, nil
}

func refusalOf(d model.Decision) error {
	return &api.RefusedError{Message: d.Message, Refusals: d.Refusals, Checks: d.Checks}
}

// decideInTurn reads the servers again, and starts, changes or refuses the recovery.
func (ctl *Controller) decideInTurn(ctx context.Context, r api.RecoveryRequest,
	prepared bool) (reply api.RecoveryReply, err error) {
	cl := ctl.Ports.Consensus.State().Clusters[ctl.cluster]
	if known := recovery.FindRecovery(cl, r.ID); known != nil {
		return api.RecoveryReply{Recovery: known.Intent.ID}, nil // the client repeated its request
	}
	if prepared {
		inTerm, cancel := ctl.untilEnd(ctx)
		defer cancel()
		ctl.preparer.AwaitReady(inTerm, &r.Request) // the read replicas may have changed since prepare
	}
	awaitClients := func() {}
	if prepared {
		awaitClients = ctl.preparer.WatchClients(ctx, cl.Route.Writer)
	}
	// Read everything again, because the views may be one probe interval old.
	ctl.testUnlessChecked(ctx)
	c, unread := ctl.readAll(ctx, &r.Request)
	awaitClients()
	if ctl.hasEnded() { // all sidecars would seem silent, because they report to the next leader
		return reply, fmt.Errorf("%w: the leader changed before the %s started; try again", api.ErrNotLeader, r.Kind)
	}
	v := explain.Examine(c)
	reply = api.RecoveryReply{Decision: v.Decision, Plan: v.Plan, Findings: v.Findings}
	if r.DryRun {
		reply.Readiness = v.Readiness
		if r.Kind == model.KindSwitchover && v.Decision.Intent != nil {
			clients := ctl.preparer.ClientsOf(ctx, &c.Snapshot)
			reply.Disconnects, reply.Transactions, reply.Stateless = clients.Disconnects, clients.Transactions, clients.Stateless
			reply.DirectUsers = ctl.preparer.DirectUsers(ctx, &c.Snapshot)
		}
		return reply, nil
	}
	if v.Decision.Intent == nil {
		return reply, refusalOf(v.Decision)
	}
	if err := api.CheckPlan(r.SeenPlan, reply); err != nil {
		return reply, err
	}
	if v.Decision.Preparation != nil {
		return reply, nil
	}
	c.Request.MayCatchUp = false // for the decision after the hooks
	if unread != "" {
		why := notRead(unread)
		return reply, &api.RefusedError{Message: fmt.Sprintf("%s of %s: %s", r.Kind, ctl.cluster, why),
			Refusals: []model.Refusal{why}, Checks: v.Decision.Checks}
	}
	if transfer := ctl.handoverReason(); transfer != nil {
		return reply, fmt.Errorf("%w: %s; try again", api.ErrNotLeader, transfer)
	}
	switch {
	case c.Intent != nil:
		err = ctl.retargetRecovery(ctx, v.Decision.Intent)
	case r.Kind == model.KindSwitchover && !prepared:
		err = errUnprepared
	default:
		reply.Decision, err = ctl.launch(ctx, c, v.Decision)
	}
	if err != nil {
		if _, ok := errors.AsType[*ledger.RefusedError](err); ok {
			return reply, &api.RefusedError{Message: err.Error()}
		}
		return reply, err
	}
	reply.Recovery = reply.Decision.Intent.ID
	ctl.Evidence.Changed.Notify(ctl.cluster)
	return reply, nil
}

// retargetRecovery changes the open recovery because an operator forces another target.
func (ctl *Controller) retargetRecovery(ctx context.Context, in *model.Intent) error {
	if err := ctl.Ports.Consensus.Verify(ctx); err != nil {
		return fmt.Errorf("%s: the running %s could not be changed, because this node may no longer be the leader: %w",
			ctl.cluster, in.Kind, err)
	}
	// This replaces a command of the plan whose outcome is unknown.
	_, err := ctl.recovery.Commit(ctx, in.ID,
		ledger.Command{Retarget: &ledger.Retarget{Cluster: ctl.cluster, IntentID: in.ID,
			To: in.To, By: in.By, Chosen: in.Chosen, Waived: in.Waived,
			LackingErrant: in.LackingErrant}})
	if err != nil {
		return fmt.Errorf("%s: change the %s: %w", ctl.cluster, in.Kind, err)
	}
	ctl.Log.Warn("recovery changed by operator", "intent", in.ID, "to", in.To, "by", in.By, "waived", in.Waived)
	return nil
}

// Cancel cancels the open recovery before its point of no return, and pauses the cluster.
func (ctl *Controller) Cancel(ctx context.Context, r api.CancelRequest) (api.CancelReply, error) {
	reply, err := ctl.planCancel(ctl.assessed(), r.Recovery)
	if err != nil || r.DryRun {
		return reply, err
	}
	if err := ctl.takeTurnFromRecovery(ctx); err != nil {
		return reply, err
	}
	defer ctl.turn.End()
	c, _ := ctl.readAll(ctx, nil) // the last step may have been the promotion
	if reply, err = ctl.planCancel(c, reply.Recovery); err != nil {
		return reply, err
	}
	res, err := ctl.recovery.Commit(ctx, reply.Recovery, ledger.Command{By: r.By,
		Cancel: &ledger.Cancel{Cluster: ctl.cluster, IntentID: reply.Recovery, By: r.By, Reason: r.Reason}})
	if res.IsRefused() {
		return reply, &api.RefusedError{Message: res.Refused}
	}
	if err != nil {
		return reply, fmt.Errorf("%s: cancel recovery %s: %w", ctl.cluster, reply.Recovery, err)
	}
	ctl.Log.Warn("recovery cancelled", "intent", reply.Recovery, "by", r.By, "reason", r.Reason)
	ctl.wake()
	return reply, nil
}

func (ctl *Controller) planCancel(c *assess.Cluster, id string) (api.CancelReply, error) {
	if no := decision.RefuseCancel(c, id); no != nil {
		return api.CancelReply{}, ctl.refused(no)
	}
	effect, ends := decision.DescribeCancel(c)
	return api.CancelReply{Recovery: c.Intent.ID, Effect: effect, Ends: ends}, nil
}

// TestHook runs one hook for an operator. A dry run only returns its command.
func (ctl *Controller) TestHook(ctx context.Context, r api.HookTestRequest) (model.HookResult, error) {
	c := ctl.assessed()
	hooks := c.Policy.Hooks.At(r.Hook)
	switch {
	case r.Number < 1 || r.Number > len(hooks):
		return model.HookResult{}, fmt.Errorf("%w: cluster %s has no hook %.30s %d", api.ErrBadInput, ctl.cluster,
			r.Hook, r.Number)
	case c.Intent != nil || c.PrimaryAddr == "":
		return model.HookResult{}, api.Refusef("%s: hooks can be tested only while the primary is known and no "+
			"recovery is running", ctl.cluster)
	}
	o := hookenv.ForTest(c, r.Hook, ctl.Config.Node)
	if r.DryRun {
		return model.HookResult{Hook: r.Hook, Number: r.Number, Node: ctl.Config.Node,
			Command: o.Expand(ctl.Config.Current().Commands[hooks[r.Number-1].Command])}, nil
	}
	ctx, stop := ctl.detachUntilTermEnds(ctx)
	defer stop()
	result := ctl.hooks.Run(ctx, c, r.Number-1, o, hookrun.TestVariable)
	ctl.Log.Info("hook tested", "hook", result.String(), "by", r.By, "error", result.Error)
	return result, ctl.hooks.NoteRun(ctx, c, result)
}

// Trend returns the lag and the commit time that this leader has measured in the last hour.
func (ctl *Controller) Trend() api.Trend { return ctl.heartbeats.Trend.LastHour(time.Now()) }

// RunPreflight tests the servers now, and returns whether a failover would work.
func (ctl *Controller) RunPreflight(ctx context.Context) model.Readiness {
	ctl.Tests.TestNow(ctx, ctl.cluster)
	ctl.tables.compareNow(ctx)
	return explain.Examine(ctl.assessed()).Readiness
}
