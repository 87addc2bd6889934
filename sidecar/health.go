package sidecar

import (
	"errors"
	"sync/atomic"
	"time"
)

// hungAfter is how long the loop that sends reports may take for one of them.
const hungAfter = 15 * time.Second

// Health returns an error if this process does not work, and one if clients cannot use the ProxySQL
// of this node. They can if it is configured as the current ledger says, or as the servers confirm.
// Nobody needs a token to read the errors.
func (s *Sidecar) Health() (alive, ready error) { return hung(&s.alive), s.Unready() }

// noteAlive records that the loop that sends reports works. systemd restarts a sidecar whose
// loop hangs. An error is harmless because the next notification follows soon.
func noteAlive(alive *atomic.Pointer[time.Time]) {
	alive.Store(new(time.Now()))
	_ = notify("WATCHDOG=1")
}

func hung(alive *atomic.Pointer[time.Time]) error {
	if last := alive.Load(); last != nil && time.Since(*last) > hungAfter {
		return errors.New("this sidecar is hung; restart it")
	}
	return nil
}
