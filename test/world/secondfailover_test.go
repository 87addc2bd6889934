package world

import (
	"strings"
	"testing"
	"time"
)

// The only possible acknowledger of a new primary starts while the old one is dead. It had been
// away before, so its restart has discarded nothing.
func TestAFailoverUsesAServerThatHasStartedDuringTheOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		isMySQL bool
		away    string
	}{
		"an earlier primary":          {false, "a"},
		"an earlier primary on MySQL": {true, "a"},
		"a replica":                   {false, "c"},
		"a replica on MySQL":          {true, "c"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := New(Options{Seed: 1, SemiSync: true, MySQL: tt.isMySQL})
				defer w.Close()
				if err := w.Start(); err != nil {
					t.Fatal(err)
				}
				w.Wait(4 * time.Second)
				away := w.serverNamed(tt.away)
				away.crash(false)
				w.Wait(8 * time.Second)
				dead := w.serverNamed("primary")
				dead.crash(false)
				away.restart(false)
				if !w.await(20*time.Second, func() bool { return w.serverNamed("primary") != dead }) {
					t.Errorf("the failover has not ended:\n%s", strings.Join(w.trace, "\n"))
				}
				dead.restart(false)
				w.Finish()
				for _, sentence := range w.failures {
					t.Error(sentence)
				}
			})
		})
	}
}
