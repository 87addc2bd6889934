package mysql

import (
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/dialect"
)

// resultAge is how long the last reading of a step can replace a probe.
const resultAge = 20 * time.Millisecond

// Results passes the last reading of a step to the next probe of its server, which then needs no
// round trip. The zero value is ready, and nil passes nothing. It is safe for concurrent use.
type Results struct {
	of sync.Map // a stepResult by address
}

type stepResult struct {
	*dialect.Reading
	at time.Time // when it arrived
}

func (x *Results) put(a topology.Addr, r stepResult) {
	if x != nil && r.Reading != nil {
		x.of.Store(a, r)
	}
}

func (x *Results) take(a topology.Addr) stepResult {
	if x != nil {
		if r, ok := x.of.LoadAndDelete(a); ok {
			return r.(stepResult)
		}
	}
	return stepResult{}
}

// resultOfStep returns the reading with which a step has just ended; nil if there is none, or if it
// may be older than the last probe.
func (p *Prober) resultOfStep() *dialect.Reading {
	r := p.cfg.Results.take(p.addr)
	if r.Reading == nil || p.session == nil || p.session.Broken() || p.state == nil || time.Since(r.at) > resultAge ||
		!r.at.After(p.stateAt) || r.State.Run() != p.state.Run() || !r.State.Executed.Contains(p.state.Executed) ||
		!r.State.Received().Contains(p.state.Received()) {
		return nil
	}
	p.session.rareAt = time.Time{} // the step may have changed the events
	return r.Reading
}
