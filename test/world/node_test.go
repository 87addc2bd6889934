package world

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// started is a world in which all sidecars run.
func started(t *testing.T) *World {
	w := New(Options{Seed: 1})
	t.Cleanup(w.Close)
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	return w
}

// A killed process that has not ended yet must not take part in the fleet. Together with its
// successor, it would have two votes.
func TestAKilledProcessConnectsToNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := started(t)
		n := w.node("n3")
		dead := processNet{raftNet{w.exchange, n.host}, n.running}
		under := make(chan error)
		go func() {
			_, err := dead.Dial(raftAddr("n1"), time.Second)
			under <- err
		}()
		w.Wait(latency / 2)
		n.kill()
		if err := <-under; !errors.Is(err, errDead) {
			t.Errorf("dialling when it was killed: %v, want %v", err, errDead)
		}
		if _, err := dead.Dial(raftAddr("n1"), time.Second); !errors.Is(err, errDead) {
			t.Errorf("dialling after it was killed: %v, want %v", err, errDead)
		}
		n.restart()
		c, err := processNet{raftNet{w.exchange, n.host}, n.running}.Dial(raftAddr("n1"), time.Second)
		if err != nil {
			t.Fatalf("its successor cannot dial: %v", err)
		}
		_ = c.Close()
	})
}

// Connections that were started before the kill do not reach it either.
func TestNobodyConnectsToAKilledProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := started(t)
		n, from := w.node("n3"), raftNet{w.exchange, "n1"}
		for range 20 { // Go chooses among what is ready
			under := make(chan net.Conn)
			go func() {
				c, _ := from.Dial(raftAddr(n.host), time.Second)
				under <- c
			}()
			w.Wait(latency * 3 / 2) // the packet is on its way back
			n.kill()
			if c := <-under; c != nil {
				t.Fatal("one that was killed took a connection")
			}
			n.restart()
		}
	})
}

// A leader that freezes during an answer does not block callers beyond their time limit.
func TestACallOfAFrozenProcessEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := started(t)
		n1, n2 := w.node("n1"), w.node("n2")
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		began := time.Now()
		_, err := call(ctx, peerClient{n2.running, n1}, func(p *process) (string, error) {
			n1.freeze()
			time.AfterFunc(10*time.Second, n1.unfreeze)
			return "late", p.enter(ctx)
		})
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took > time.Second {
			t.Errorf("the call ended after %v with %v, want %v after 1s", took, err, context.DeadlineExceeded)
		}
		w.Wait(10 * time.Second)
	})
}
