package world

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Both replicas receive a transaction, their acknowledgements get lost, and they reconnect:
// nothing is acknowledged until Remora has another transaction written.
func TestACommitWhoseAcknowledgementsWereLostIsFoundAndFreed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := New(Options{Seed: 1, SemiSync: true})
		defer w.Close()
		if err := w.Start(); err != nil {
			t.Fatal(err)
		}
		a, replicas := w.servers[0], w.servers[1:]
		for _, r := range replicas {
			w.net.cut(r.host, a.host, SQLPort, 1)
		}
		lost := func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return len(a.commits) > 0 && !slices.ContainsFunc(replicas, func(r *server) bool { return !r.has(a) })
		}
		if !w.await(time.Second, lost) {
			t.Fatal("no transaction was received and not acknowledged")
		}
		w.mu.Lock()
		for _, r := range replicas {
			r.stopIO()
		}
		w.mu.Unlock()
		for _, r := range replicas {
			w.net.cut(r.host, a.host, SQLPort, -1)
		}
		w.mu.Lock()
		for _, r := range replicas {
			r.startIO()
		}
		w.mu.Unlock()
		w.Finish()
		for _, sentence := range w.failures {
			t.Error(sentence)
		}
		if !slices.ContainsFunc(w.trace, func(line string) bool {
			return strings.Contains(line,
				"release waiting commits")
		}) {
			t.Error("the commit was freed by itself; real servers do not free it")
		}
		if t.Failed() {
			t.Log(strings.Join(w.trace, "\n"))
		}
	})
}
