package mysql

import (
	"context"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

// retryApplier starts an applier that has failed, and waits until it has applied what was received.
// The receiver stays as it is, so that a person can still correct the cause and start the applier.
// If both threads are stopped, [actor.startApplier] keeps the relay log.
func (a *actor) retryApplier(ctx context.Context, r *dialect.Reading, how model.Retry) error {
	c := r.DefaultChannel()
	switch {
	case c == nil || c.SQL == topology.ThreadYes:
		return nil
	case c.WillSkip || c.SQLErrno == 0: // the plan had an older reading
		return a.failed("somebody has stopped the applier, or has told it to skip events")
	}
	if how == model.RetryAlone {
		if _, err := a.endSessions(ctx, a.session); err != nil {
			return err
		}
	}
	if err := a.startApplier(ctx, r, *c); err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	r, err = a.applied(ctx, r, "apply its relay log", c.Received, func(r *dialect.Reading) bool {
		now := r.ChannelNamed(c.Channel)
		if now == nil || now.IO == topology.ThreadNo {
			return now == nil || (hasAppliedRelayLog(r.State, now) && r.State.HasApplied(c.Received) && a.workersIdle(ctx, r))
		}
		return r.State.HasApplied(c.Received) && (c.GTID || now.AppliedAll())
	})
	if err != nil || c.IO != topology.ThreadNo {
		return err
	}
	return a.restorePositioning(ctx, r)
}
