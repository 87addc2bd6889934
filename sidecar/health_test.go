package sidecar

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestANodeIsReadyWhileItHasALeaseAndServesItsProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		if alive, ready := f.Health(); alive != nil || ready == nil {
			t.Errorf("before the start: alive %v, ready %v", alive, ready)
		}
		after := f.start(t)
		f.opened(t, after)
		if alive, ready := f.Health(); alive != nil || ready != nil {
			t.Errorf("with a lease: alive %v, ready %v", alive, ready)
		}
		f.peer.Set(false)
		after(f.Settings.Lease.TTL.D() + time.Second)
		if alive, ready := f.Health(); alive != nil || ready == nil {
			t.Errorf("without a lease: alive %v, ready %v", alive, ready)
		}
		long := time.Now().Add(-time.Minute)
		f.alive.Store(&long)
		if alive, _ := f.Health(); alive == nil {
			t.Error("a node that sent no report for a minute is alive")
		}
	})
}
