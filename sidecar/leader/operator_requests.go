package leader

import (
	"context"
	"errors"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/internal/ledger"
)

// Recover decides on an operator's request. It starts the recovery unless the request is a dry run.
func (ctl *Controller) Recover(ctx context.Context, r api.RecoveryRequest) (reply api.RecoveryReply, err error) {
	inTerm, cancel := ctl.untilEnd(ctx)
	defer cancel()
	prepared := !r.DryRun && r.Kind == failover.KindSwitchover && ctl.preparer.prepare(inTerm, &r.Request)
	if reply, err = ctl.decideRequest(ctx, r, prepared); errors.Is(err, errUnprepared) {
		ctl.preparer.prepareProxies(inTerm)
		return ctl.decideRequest(ctx, r, true)
	}
	return reply, err
}

// errUnprepared says that a switchover has become possible only after the time for its preparation.
// Without that, sessions would keep their connections to the old primary and get errors.
var errUnprepared = errors.New("the proxies are not prepared")

// decideRequest reads the servers again, and starts or refuses the recovery.
func (ctl *Controller) decideRequest(ctx context.Context, r api.RecoveryRequest,
	prepared bool) (reply api.RecoveryReply, err error) {
	if !ctl.turn.take(ctx) {
		return reply, fmt.Errorf("the %s of cluster %s timed out waiting for another recovery or a hook to finish "+
			"(%w); try again", r.Kind, ctl.cluster, ctx.Err())
	}
	defer ctl.turn.end()
	cl := ctl.Ports.Consensus.State().Clusters[ctl.cluster]
	if known := findRecovery(cl, r.ID); known != nil {
		return api.RecoveryReply{Recovery: known.Intent.ID}, nil // the client repeated its request
	}
	if prepared {
		inTerm, cancel := ctl.untilEnd(ctx)
		defer cancel()
		ctl.preparer.awaitReady(inTerm, &r.Request) // the read replicas may have changed since prepare
	}
	// Read everything again, because the views may be one probe interval old.
	ctl.Tests.testNow(ctx, ctl.cluster)
	c, unread := ctl.readAll(ctx, &r.Request)
	if ctl.hasEnded() { // all sidecars would seem silent, because they report to the next leader
		return reply, fmt.Errorf("%w: the leader changed before the %s started; try again", api.ErrNotLeader, r.Kind)
	}
	v := kind.Examine(c)
	reply = api.RecoveryReply{Decision: v.Decision, Plan: v.Plan, Findings: v.Findings}
	if r.DryRun {
		reply.Readiness = v.Readiness
		if r.Kind == failover.KindSwitchover && v.Decision.Intent != nil {
			reply.Disconnects, reply.Transactions = ctl.preparer.clientsOf(ctx, &c.Snapshot)
			reply.DirectUsers = ctl.preparer.directUsers(ctx, &c.Snapshot)
		}
		return reply, nil
	}
	if v.Decision.Intent == nil {
		return reply, &api.RefusedError{
			Message: v.Decision.Message, Refusals: v.Decision.Refusals, Checks: v.Decision.Checks,
		}
	}
	if unread != "" {
		why := notRead(unread)
		return reply, &api.RefusedError{Message: fmt.Sprintf("%s of %s: %s", r.Kind, ctl.cluster, why),
			Refusals: []failover.Refusal{why}, Checks: v.Decision.Checks}
	}
	if transfer := ctl.handoverReason(); transfer != "" {
		return reply, fmt.Errorf("%w: %s; try again", api.ErrNotLeader, transfer)
	}
	switch {
	case c.Intent != nil:
		err = ctl.override(ctx, v.Decision.Intent)
	case r.Kind == failover.KindSwitchover && !prepared:
		err = errUnprepared
	default:
		reply.Decision, err = ctl.launch(ctx, c, v.Decision)
	}
	if err != nil {
		var refused *ledger.RefusedError
		if errors.As(err, &refused) {
			return reply, &api.RefusedError{Message: err.Error()}
		}
		return reply, err
	}
	reply.Recovery = reply.Decision.Intent.ID
	ctl.Evidence.Changed.Notify(ctl.cluster)
	return reply, nil
}

// override changes the open recovery because an operator forces another target.
func (ctl *Controller) override(ctx context.Context, in *failover.Intent) error {
	if err := ctl.Ports.Consensus.Verify(ctx); err != nil {
		return fmt.Errorf("%s: the running %s could not be changed, because this node may no longer be the leader: %w",
			ctl.cluster, in.Kind, err)
	}
	// This replaces a command of the plan whose outcome is unknown.
	_, err := ctl.recovery.commit(ctx, in.ID,
		ledger.Command{Retarget: &ledger.Retarget{Cluster: ctl.cluster, IntentID: in.ID,
			To: in.To, By: in.By, Chosen: in.Chosen, LackingErrant: in.LackingErrant}})
	if err != nil {
		return fmt.Errorf("%s: change the %s: %w", ctl.cluster, in.Kind, err)
	}
	ctl.Log.Warn("recovery forced", "intent", in.ID, "to", in.To, "by", in.By)
	return nil
}

// findRecovery finds an open or ended recovery by its own ID or by that of its request.
func findRecovery(cl ledger.Cluster, id string) *failover.Recovery {
	if cl.Recovery != nil && cl.Recovery.Intent.Is(id) {
		return cl.Recovery
	}
	return cl.Ended(id)
}
