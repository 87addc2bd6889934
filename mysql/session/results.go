package session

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

// StepResult is the last reading of a step. The zero value means that there is none.
type StepResult struct {
	*dialect.Reading
	At time.Time // when it arrived
}

// runningStep is a step whose result a probe may wait for.
type runningStep struct {
	expected time.Time // when it should have ended
	done     chan struct{}
	result   StepResult // valid after done
}

// Begin notes a step. The caller calls end with its result, which may be empty.
func (x *Results) Begin(a topology.Addr, roundTrip topology.Duration) (end func(StepResult)) {
	const requests = 6 // those of a promotion, and the time of the server
	step := &runningStep{expected: time.Now().Add(requests * roundTrip.D()), done: make(chan struct{})}
	if x != nil {
		x.of.Store(a, step)
	}
	return func(r StepResult) {
		step.result = r
		close(step.done)
	}
}

// Forget drops the result of a step, because another act may have changed the server since.
func (x *Results) Forget(a topology.Addr) {
	if x != nil {
		x.of.Delete(a)
	}
}

// HasReading reports whether the last step on a server has ended with a reading.
func (x *Results) HasReading(a topology.Addr) bool {
	known, ok := x.of.Load(a)
	return ok && known.(*runningStep).result.Reading != nil
}

// Await returns the result of a step that has just ended. It waits for a short step, because the
// order of a concurrent probe and that result would be unknown.
func (x *Results) Await(ctx context.Context, a topology.Addr) StepResult {
	if x == nil {
		return StepResult{}
	}
	known, ok := x.of.Load(a)
	if !ok {
		return StepResult{}
	}
	step := known.(*runningStep)
	select {
	case <-step.done:
	case <-time.After(min(time.Until(step.expected), TimeLeft(ctx)/2)):
	}
	select {
	case <-step.done:
	default:
		return StepResult{}
	}
	if time.Since(step.result.At) > resultAge {
		x.of.CompareAndDelete(a, step)
		return StepResult{}
	}
	return step.result
}
