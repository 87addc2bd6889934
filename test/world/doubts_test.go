package world

import (
	"fmt"
	"testing"
	"time"
)

// A person removes the source of the first replica, and later lets it replicate again. Meanwhile
// the leader dies, or all sidecars are away when it happens.
func TestAReloadedReplicaStaysDetachedAndIsNotPromoted(t *testing.T) {
	for _, away := range [][]string{nil, {"leader"}, nodeNames} {
		for _, isMySQL := range []bool{false, true} {
			t.Run(fmt.Sprintf("without %v, MySQL %t", away, isMySQL), func(t *testing.T) {
				inBubble(t, func(t *testing.T) { reloadAndFailOver(t, away, isMySQL) })
			})
		}
	}
}

func reloadAndFailOver(t *testing.T, away []string, isMySQL bool) {
	w := New(Options{Seed: 1, SemiSync: true, MySQL: isMySQL})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.Wait(4 * time.Second)
	old, reloaded, other := w.servers[0], w.servers[1], w.servers[2]
	var heals []func()
	for n, node := range away {
		heals = append(heals, w.strike(Fault{Kind: Kill, Who: []string{node}}, n))
	}
	w.mu.Lock()
	reloaded.isReloaded = true
	reloaded.forget()
	w.mu.Unlock()
	w.Wait(2 * time.Second)
	for _, heal := range heals {
		heal()
	}
	w.Wait(15 * time.Second)
	w.mu.Lock()
	if reloaded.source != "" || w.checks.now.Route.Serves(reloaded.addr) {
		t.Errorf("the source is %q, and the readers are %v", reloaded.source, w.checks.now.Route.Readers)
	}
	w.mu.Unlock()
	reloaded.resume()
	w.Wait(5 * time.Second)
	old.crash(false)
	if !w.await(20*time.Second, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.checks.now.Route.Writer == other.addr
	}) {
		t.Errorf("%s is not promoted: %s", other.addr, w.findings())
	}
	old.restart(false)
	w.Finish()
	for _, sentence := range w.failures {
		t.Error(sentence)
	}
}
