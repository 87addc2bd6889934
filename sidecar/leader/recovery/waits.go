package recovery

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/remora-ha/remora/failover/model"
)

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
	w.AddRequests(0)
	return ctx, func() { cancel(nil) }
}

func (w *interruptibleWaits) AddRequests(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests += n
	if w.requests > 0 && w.cancel != nil {
		w.cancel(errInterrupted)
	}
}

var errInterrupted = errors.New("an operator's request has interrupted the wait")
