package mysql

import (
	"context"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

// resultAge is how long the last reading of a step can replace a probe.
const resultAge = 20 * time.Millisecond

// Results passes the last reading of a step to the next probe of its server, which then needs no
// round trip. The zero value is ready, and nil passes nothing. It is safe for concurrent use.
type Results struct {
	of sync.Map // the last *runningStep by address
}

type stepResult struct {
	*dialect.Reading
	at time.Time // when it arrived
}

// runningStep is a step whose result a probe may wait for.
type runningStep struct {
	expected time.Time // when it should have ended
	done     chan struct{}
	result   stepResult // valid after done
}

// begin notes a step. The caller calls end with its result, which may be empty.
func (x *Results) begin(a topology.Addr, roundTrip topology.Duration) (end func(stepResult)) {
	const requests = 6 // those of a promotion, and the time of the server
	step := &runningStep{expected: time.Now().Add(requests * roundTrip.D()), done: make(chan struct{})}
	if x != nil {
		x.of.Store(a, step)
	}
	return func(r stepResult) {
		step.result = r
		close(step.done)
	}
}

// forget drops the result of a step, because another act may have changed the server since.
func (x *Results) forget(a topology.Addr) {
	if x != nil {
		x.of.Delete(a)
	}
}

// await returns the result of a step that has just ended. It waits for a short step, because the
// order of a concurrent probe and that result would be unknown.
func (x *Results) await(ctx context.Context, a topology.Addr) stepResult {
	if x == nil {
		return stepResult{}
	}
	known, ok := x.of.Load(a)
	if !ok {
		return stepResult{}
	}
	step := known.(*runningStep)
	timer := time.NewTimer(min(time.Until(step.expected), timeLeft(ctx)/2))
	defer timer.Stop()
	select {
	case <-step.done:
	case <-timer.C:
	}
	select {
	case <-step.done:
	default:
		return stepResult{}
	}
	if time.Since(step.result.at) > resultAge {
		x.of.CompareAndDelete(a, step)
		return stepResult{}
	}
	return step.result
}

// resultOfStep returns the reading with which a step has just ended; nil if there is none, or if it
// may be older than the last probe.
func (p *Prober) resultOfStep(ctx context.Context) *dialect.Reading {
	r := p.cfg.Results.await(ctx, p.addr)
	switch {
	case r.Reading == nil || !p.session.isCurrent() || p.state == nil:
		return nil
	case r.State == p.state: // the probe before has waited for it
		return r.Reading
	case !r.at.After(p.stateAt) || r.State.BootID() != p.state.BootID() || !r.State.Executed.Contains(p.state.Executed) ||
		!r.State.Received().Contains(p.state.Received()):
		return nil
	}
	return r.Reading
}
