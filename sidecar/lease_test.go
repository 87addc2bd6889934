package sidecar

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/lease"
)

// jumpingClock is a clock in virtual time. A suspend of the host stops only Mono, all other times
// continue.
type jumpingClock struct {
	mu    sync.Mutex
	slept time.Duration // how long the host was suspended
	set   time.Duration // error of the time of day
	clock lease.Clock
}

func newJumpingClock() *jumpingClock { return &jumpingClock{clock: lease.GoClock()} }

func (m *jumpingClock) now() lease.Instant {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.clock()
	now.Mono -= m.slept
	now.Wall = now.Wall.Add(m.set)
	return now
}

func TestAJumpFencesUntilTheNextLease(t *testing.T) {
	for name, jump := range map[string]func(m *jumpingClock){
		"suspended": func(m *jumpingClock) { m.slept += time.Minute },
		"set back":  func(m *jumpingClock) { m.set -= time.Minute },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newJumpingClock()
				f := newFollower()
				f.Ports.Clock = m.now
				f.build()
				after := f.start(t)
				f.opened(t, after)
				f.peer.Set(false)
				m.mu.Lock()
				jump(m)
				m.mu.Unlock()
				after(f.Settings.Lease.FenceTime.D() / 5)
				if f.proxy.Routes() == topology.Open {
					t.Error("open early in the fence time after the jump")
				}
				after(f.Settings.Lease.FenceTime.D())
				if !f.proxy.Called("fence hard") {
					t.Error("the fence time is over and sessions were not ended")
				}
				f.peer.Set(true)
				after(f.Settings.Lease.ReportInterval.D() + time.Millisecond)
				if f.proxy.Routes() != topology.Open {
					t.Errorf("the proxy is %s with the next lease", f.proxy.Routes())
				}
			})
		})
	}
}
