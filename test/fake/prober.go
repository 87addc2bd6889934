package fake

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// ProbeFunc is a prober that calls a function for each probe and ping.
type ProbeFunc func(ctx context.Context) topology.View

func (f ProbeFunc) Probe(ctx context.Context) topology.View { return f(ctx) }

func (f ProbeFunc) Ping(ctx context.Context) topology.View { return f(ctx) }

func (ProbeFunc) SendPing() bool { return false }

func (ProbeFunc) PongReceived() (time.Time, bool) { return time.Time{}, false }

func (ProbeFunc) Close() {}

// CountingProber counts its calls. Reads are calls of Probe, Pings of Ping, and SentPings of
// SendPing.
type CountingProber struct {
	Reads, Pings, SentPings atomic.Int32
	DeniesLogin             atomic.Bool // the server refuses the login
	SendPingFails           atomic.Bool // SendPing returns false
	Silent                  atomic.Bool // answers to SendPing do not arrive
	readAt, LastPingAt      atomic.Pointer[time.Time]
	PingDuration            atomic.Int64 // duration of the next SendPing in nanoseconds
}

func (p *CountingProber) Probe(context.Context) topology.View {
	p.Reads.Add(1)
	now := time.Now()
	p.readAt.Store(&now)
	return p.view()
}

func (p *CountingProber) Ping(context.Context) topology.View {
	p.Pings.Add(1)
	return p.view()
}

func (p *CountingProber) view() topology.View {
	v := topology.View{Reach: topology.Answered, At: time.Now(), StateAt: *p.readAt.Load()}
	if p.DeniesLogin.Load() {
		v.Reach = topology.Denied
	}
	return v
}

func (p *CountingProber) SendPing() bool {
	if p.SendPingFails.Load() {
		return false
	}
	p.SentPings.Add(1)
	now := time.Now()
	<-time.After(time.Duration(p.PingDuration.Swap(0)))
	p.LastPingAt.Store(&now)
	return true
}

func (p *CountingProber) PongReceived() (time.Time, bool) {
	return *p.LastPingAt.Load(), !p.Silent.Load()
}

func (*CountingProber) Close() {}

// Expect compares the numbers of calls.
func (p *CountingProber) Expect(t *testing.T, when string, reads, pings, sent int32) {
	t.Helper()
	synctest.Wait()
	if p.Reads.Load() != reads || p.Pings.Load() != pings || p.SentPings.Load() != sent {
		t.Errorf("%s: %d calls of Probe, %d of Ping and %d of SendPing, want %d, %d and %d", when,
			p.Reads.Load(), p.Pings.Load(), p.SentPings.Load(), reads, pings, sent)
	}
}
