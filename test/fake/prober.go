package fake

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ProbeFunc is a prober that calls a function for each probe and ping.
type ProbeFunc func(ctx context.Context) topology.View

func (f ProbeFunc) Probe(ctx context.Context) topology.View { return f(ctx) }

func (f ProbeFunc) Ping(ctx context.Context) topology.View { return f(ctx) }

func (ProbeFunc) Close() {}

// CountingProber counts its calls. Reads are calls of Probe, and Pings of Ping.
type CountingProber struct {
	Reads, Pings       atomic.Int32
	DeniesLogin        atomic.Bool // the server refuses the login
	readAt, LastPingAt atomic.Pointer[time.Time]
}

func (p *CountingProber) Probe(context.Context) topology.View {
	p.Reads.Add(1)
	now := time.Now()
	p.readAt.Store(&now)
	return p.view()
}

func (p *CountingProber) Ping(context.Context) topology.View {
	p.Pings.Add(1)
	p.LastPingAt.Store(new(time.Now()))
	return p.view()
}

func (p *CountingProber) view() topology.View {
	v := topology.View{Reach: topology.Answered, At: time.Now(), StateAt: *p.readAt.Load()}
	if p.DeniesLogin.Load() {
		v.Reach = topology.Denied
	}
	return v
}

func (*CountingProber) Close() {}

// Expect compares the numbers of calls.
func (p *CountingProber) Expect(t *testing.T, when string, reads, pings int32) {
	t.Helper()
	synctest.Wait()
	if p.Reads.Load() != reads || p.Pings.Load() != pings {
		t.Errorf("%s: %d calls of Probe and %d of Ping, want %d and %d", when,
			p.Reads.Load(), p.Pings.Load(), reads, pings)
	}
}
