package leader

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// A step of a recovery holds the turn of its cluster for many seconds. So a command does not wait
// for the turn to learn that it is refused, and one that changes the recovery interrupts its wait.

// takeTurnFromRecovery takes the turn for a request that may change the open recovery.
func (ctl *Controller) takeTurnFromRecovery(ctx context.Context) error {
	ctl.recovery.Waits.AddRequests(1)
	defer ctl.recovery.Waits.AddRequests(-1)
	if !ctl.turn.Take(ctx) {
		return ctl.errBusy(ctx)
	}
	return nil
}

// takeTurnUnlessRecovering takes the turn. It returns an [api.RefusedError] instead as soon as a
// recovery is open.
func (ctl *Controller) takeTurnUnlessRecovering(ctx context.Context) error {
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, 3*survey.IdleCycle)
		hasTurn := ctl.turn.Take(bounded)
		cancel()
		refusal := ctl.refuseDuringRecovery()
		if hasTurn && refusal != nil {
			ctl.turn.End()
		}
		if hasTurn || refusal != nil {
			return refusal
		}
	}
	return ctl.errBusy(ctx)
}

func (ctl *Controller) errBusy(ctx context.Context) error {
	return fmt.Errorf("the request for cluster %s timed out waiting for a step or a hook to finish (%w); try again",
		ctl.cluster, ctx.Err())
}

// refuseDuringRecovery returns an [api.RefusedError] if a recovery is open.
func (ctl *Controller) refuseDuringRecovery() error {
	if ctl.Ports.Consensus.State().Clusters[ctl.cluster].Intent == nil {
		return nil
	}
	c := ctl.assessed()
	if c.Intent == nil {
		return nil // it has just ended
	}
	return ctl.refused(decision.RefuseDuringRecovery(c))
}

func (ctl *Controller) refused(no *model.Refusal) error {
	list := []model.Refusal{*no}
	catalogue.CompleteRefusals(ctl.cluster, list)
	return &api.RefusedError{Message: fmt.Sprintf("%s: %s", ctl.cluster, no), Refusals: list}
}
