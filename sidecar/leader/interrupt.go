package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
)

// A step of a recovery holds the turn of its cluster for many seconds. So a command does not wait
// for the turn to learn that it is refused, and one that changes the recovery interrupts its wait.

var errInterrupted = errors.New("an operator's request has interrupted the wait")

// interruptibleWaits ends the stages that only wait for replication while a request needs the turn.
type interruptibleWaits struct {
	mu       sync.Mutex
	requests int                     // that wait for the turn
	cancel   context.CancelCauseFunc // of the last such stage; nil before the first one
}

// during returns the context for a stage. Call end after the stage.
func (w *interruptibleWaits) during(ctx context.Context, steps []model.Step) (_ context.Context, end func()) {
	waits := []model.StepKind{model.ApplyRelayLog, model.CatchUp, model.Locate}
	if slices.ContainsFunc(steps, func(s model.Step) bool { return !slices.Contains(waits, s.Kind) }) {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	w.mu.Lock()
	w.cancel = cancel
	w.mu.Unlock()
	w.addRequests(0)
	return ctx, func() { cancel(nil) }
}

func (w *interruptibleWaits) addRequests(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests += n
	if w.requests > 0 && w.cancel != nil {
		w.cancel(errInterrupted)
	}
}

// takeTurnFromRecovery takes the turn for a request that may change the open recovery.
func (ctl *Controller) takeTurnFromRecovery(ctx context.Context) error {
	ctl.recovery.waits.addRequests(1)
	defer ctl.recovery.waits.addRequests(-1)
	if !ctl.turn.take(ctx) {
		return ctl.errBusy(ctx)
	}
	return nil
}

// takeTurnUnlessRecovering takes the turn. It returns an [api.RefusedError] instead as soon as a
// recovery is open.
func (ctl *Controller) takeTurnUnlessRecovering(ctx context.Context) error {
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, 3*IdleCycle)
		hasTurn := ctl.turn.take(bounded)
		cancel()
		refusal := ctl.refuseDuringRecovery()
		if hasTurn && refusal != nil {
			ctl.turn.end()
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
