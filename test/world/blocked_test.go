package world

import (
	"testing"
	"time"
)

// A session that nobody may end holds a lock on the first candidate: another replica is promoted.
func TestALockedServerIsPassedOver(t *testing.T) {
	for _, semi := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			w := New(Options{Seed: 1, SemiSync: semi})
			defer w.Close()
			if err := w.Start(); err != nil {
				t.Fatal(err)
			}
			w.Wait(time.Second)
			unlock := w.servers[1].block(KeepLock)
			w.servers[0].crash(false)
			w.Wait(15 * time.Second)
			if writer := w.checks.now.Route.Writer; writer != w.servers[2].addr {
				t.Errorf("the writer is %s; the leader says: %s", writer, w.sentence())
			}
			unlock()
			w.servers[0].restart(false)
			w.Finish()
			for _, sentence := range w.failures {
				t.Error(sentence)
			}
		})
	}
}
