package world

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

var recoveries = []struct {
	name  string
	begin func(w *World)
}{
	{"failover from a dead primary", func(w *World) { w.servers[0].crash(false) }},
	{"failover from a frozen primary", func(w *World) { w.net.freeze(w.servers[0].host, true) }},
	{"switchover", func(w *World) {
		if err := w.Switchover("walk", w.servers[1].addr); err != nil {
			w.fail("the switchover was refused: %v", err)
		}
	}},
}

// The network delays each batch of a recovery in turn, and its leader is lost meanwhile.
func TestADelayedBatchNeverRunsAfterAStepOfTheNextLeader(t *testing.T) {
	for _, kind := range recoveries {
		for step, isDelayed := 1, true; isDelayed; step++ {
			inBubble(t, func(t *testing.T) { isDelayed = delayBatch(t, step, kind.begin) })
			if !isDelayed && step < 3 {
				t.Errorf("%s: only %d batches", kind.name, step-1)
			}
		}
	}
}

func delayBatch(t *testing.T, n int, begin func(*World)) (isDelayed bool) {
	var w *World
	var batches atomic.Int32
	w = New(Options{Seed: uint64(n), Servers: 3, SemiSync: true, DelayBatch: func(node string,
		_ model.Step) time.Duration {
		if batches.Add(1) != int32(n) {
			return 0
		}
		time.AfterFunc(0, w.node(node).kill)
		time.AfterFunc(8*time.Second, w.node(node).restart)
		return 10 * time.Second
	}})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.Wait(time.Second)
	begin(w)
	w.Wait(15 * time.Second)
	isDelayed = batches.Swap(1000) >= int32(n)
	w.net.freeze(w.servers[0].host, false)
	w.servers[0].restart(false)
	w.Finish()
	if len(w.failures) > 0 {
		t.Errorf("batch %d: %s\n%s", n, w.failures[0], strings.Join(w.trace, "\n"))
	}
	return isDelayed
}

// TestWalk kills the leader after each step of a failover and of a switchover. The next leader must
// finish or roll back. The walk ends when a recovery has no further step.
func TestWalk(t *testing.T) {
	for _, kind := range recoveries {
		for _, semi := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, semi_sync %t", kind.name, semi), func(t *testing.T) {
				for step := 1; ; step++ {
					what := ""
					inBubble(t, func(t *testing.T) { what = walk(t, step, semi, kind.begin) })
					if what == "" {
						t.Logf("%d steps", step-1)
						if step < 4 {
							t.Errorf("a recovery of %d steps is none", step-1)
						}
						break
					}
					t.Logf("killed the leader after step %d: %s", step, what)
				}
			})
		}
	}
}

// walk kills the leader after a step, and says which that was; empty when the
// recovery ended before.
func walk(t *testing.T, step int, semi bool, begin func(*World)) (killed string) {
	var w *World // its own steps speak of it
	w = New(Options{Seed: uint64(step), Servers: 4, SemiSync: semi, AfterStep: func(n int, node, what string) {
		if n != step {
			return
		}
		w.mu.Lock()
		killed = what
		w.mu.Unlock()
		w.event("the leader %s is killed after %q", node, what)
		w.node(node).kill()
		time.AfterFunc(time.Second, w.node(node).restart)
	}})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.Wait(time.Second)
	begin(w)
	w.Wait(8 * time.Second)
	w.net.freeze(w.servers[0].host, false)
	w.servers[0].restart(false)
	w.Finish()
	for _, sentence := range w.failures {
		t.Errorf("step %d, %q: %s", step, killed, sentence)
	}
	if t.Failed() {
		for _, line := range w.trace {
			t.Log(line)
		}
	}
	return killed
}
