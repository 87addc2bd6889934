package world

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar"
)

// A commit is in progress when MySQL begins to shut down, and reaches the binary log only after the
// replicas have left. So the server confirms it. The seed decides when a sidecar falls silent.
func TestAShutdownOfMySQLConfirmsNoLostCommit(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) { shutDownWithLateCommit(t, seed) })
		})
	}
}

func shutDownWithLateCommit(t *testing.T, seed uint64) {
	w := New(Options{Seed: seed, SemiSync: true, MySQL: true, IsJudged: true})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.Wait(8 * time.Second)
	old, r := w.servers[0], draws(seed, 1)
	isLate, freezes := seed > 0, seed > 1
	var user *node
	if isLate {
		user = w.delayNextCommit(t, old)
	}
	end := old.beginShutdown()
	thaw := func() {}
	if freezes {
		w.Wait(time.Duration(r.Int64N(int64(900 * time.Millisecond))))
		thaw = w.strike(Fault{Kind: FreezeNode, Who: []string{user.name}}, 0)
	}
	isReplaced := w.await(closingTime/2, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.checks.now.Route.Writer != old.addr
	})
	if !isReplaced && !freezes {
		t.Errorf("the failover waits for the end of the shutdown: %s", w.sentence())
	}
	w.mu.Lock()
	old.holdsCommits = false
	w.mu.Unlock()
	w.Wait(closingTime / 2)
	end()
	thaw()
	w.Wait(2 * time.Second)
	old.restart(false)
	w.Finish()
	for _, sentence := range w.failures {
		t.Error(sentence)
	}
}

// delayNextCommit returns the node of the client whose commit the server holds.
func (w *World) delayNextCommit(t *testing.T, s *server) (user *node) {
	w.mu.Lock()
	s.holdsCommits = true
	w.mu.Unlock()
	if !w.await(time.Second, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		if s.heldWrite != 0 {
			user = w.nodes[w.history.attempts[s.heldWrite-1].client]
		}
		return user != nil
	}) {
		t.Fatal("no client writes")
	}
	return user
}

// A pause keeps the failover from fencing. The commit reaches the binary log after MySQL has
// dropped its replicas.
func TestAShutdownIsFencedAlthoughNoFailoverBegins(t *testing.T) {
	inWorkshop(t, Options{Seed: 1, SemiSync: true, MySQL: true, IsJudged: true}, nil, func(w *workshop) {
		if err := w.ask(func(ctx context.Context, s *sidecar.Sidecar) error {
			_, err := s.Pause(ctx, Cluster, api.PauseRequest{By: "ana", For: topology.Duration(20 * time.Second)})
			return err
		}); err != nil {
			w.t.Fatal(err)
		}
		w.Wait(6 * time.Second)
		old := w.servers[0]
		w.delayNextCommit(w.t, old)
		end := old.beginShutdown()
		w.Wait(closingTime)
		w.mu.Lock()
		clear(old.attached)
		w.mu.Unlock()
		w.Wait(100 * time.Millisecond)
		end()
		w.Wait(15 * time.Second)
		w.mu.Lock()
		last := w.checks.now.Last()
		w.mu.Unlock()
		if last == nil || !last.Intent.Guarantee.Holds {
			w.t.Errorf("the last recovery is %+v: %s", last, w.sentence())
		}
		old.restart(false)
	})
}
