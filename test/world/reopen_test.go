package world

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
)

// backlog is how long the replicas of a slow failover need for their relay logs.
const backlog = 40 * time.Second

// duringSlowFailover runs a test on both flavors and with both durabilities. Primary a has just
// crashed, and its failover waits for a relay log.
func duringSlowFailover(t *testing.T, test func(t *testing.T, w *World, a *server)) {
	for _, o := range []Options{{}, {SemiSync: true}, {MySQL: true}, {MySQL: true, SemiSync: true}} {
		t.Run(fmt.Sprintf("mysql=%t,semi_sync=%t", o.MySQL, o.SemiSync), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				o.Seed, o.Syncs = 1, true
				w := New(o)
				defer w.Close()
				defer func() {
					if t.Failed() {
						t.Log(strings.Join(w.trace, "\n"), w.sentence())
					}
				}()
				if err := w.Start(); err != nil {
					t.Fatal(err)
				}
				w.Wait(2 * time.Second)
				for _, r := range w.servers[1:] {
					r.stall(backlog)
				}
				w.Wait(2 * time.Second)
				w.servers[0].crash(false)
				w.awaitLedger(t, "the failover", 5*time.Second, isRecovering)
				w.Wait(2 * time.Second)
				test(t, w, w.servers[0])
				w.Finish()
				for _, sentence := range w.failures {
					t.Error(sentence)
				}
			})
		})
	}
}

func isRecovering(cl ledger.Cluster) bool { return cl.Intent != nil }
func hasReopened(cl ledger.Cluster) bool  { return cl.Last().HasReopened() }
func hasPromoted(cl ledger.Cluster) bool {
	return cl.Last() != nil && cl.Last().Outcome == model.Succeeded
}

func (w *World) awaitLedger(t *testing.T, what string, limit time.Duration,
	holds func(ledger.Cluster) bool) (cl ledger.Cluster) {
	t.Helper()
	if !w.await(limit, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		cl = w.checks.now
		return holds(cl)
	}) {
		t.Fatalf("%s did not happen within %s", what, limit)
	}
	return cl
}

func TestAPrimaryThatCrashesAgainAndAgainIsReopenedOnce(t *testing.T) {
	duringSlowFailover(t, func(t *testing.T, w *World, a *server) {
		a.restart(false)
		w.awaitLedger(t, "the reopening", 10*time.Second, hasReopened)
		before := w.history.acknowledged()
		if w.Wait(4 * time.Second); w.history.acknowledged() == before {
			t.Error("no write has succeeded on the reopened primary")
		}
		for range 2 {
			a.crash(false)
			w.Wait(3 * time.Second)
			a.restart(false)
			w.Wait(8 * time.Second)
		}
		if cl := w.awaitLedger(t, "the promotion", backlog, hasPromoted); cl.Last().Intent.Reopening != "" {
			t.Error("the second failover has tried to reopen the primary")
		}
	})
}

func TestAFailoverContinuesIfTheOldPrimaryFailsItsTestWrite(t *testing.T) {
	duringSlowFailover(t, func(t *testing.T, w *World, a *server) {
		a.restart(false)
		defer a.block(KeepLock)()
		in := w.awaitLedger(t, "the promotion", backlog, hasPromoted).Last().Intent
		if in.Reopening != model.ReopeningAbandoned {
			t.Errorf("the state of the reopening is %q", in.Reopening)
		}
	})
}

func TestCommandsAnswerAtOnceDuringARecovery(t *testing.T) {
	duringSlowFailover(t, func(t *testing.T, w *World, a *server) {
		s, ctx := w.leaderProcess().sidecar, context.Background()
		ctl, err := s.Controller(Cluster)
		if err != nil {
			t.Fatal(err)
		}
		errOf := func(_ any, err error) error { return err }
		ask := func(r model.Request) func() error {
			r.ID = "r"
			return func() error { return errOf(s.Recover(ctx, Cluster, api.RecoveryRequest{Request: r})) }
		}
		for name, send := range map[string]func() error{
			"switchover":   ask(model.Request{Kind: model.KindSwitchover}),
			"failover":     ask(model.Request{Kind: model.KindFailover, Force: true, To: a.addr}),
			"set-writable": func() error { return errOf(ctl.SetWritable(ctx, api.WritableRequest{})) },
			"rejoin": func() error {
				return errOf(s.BeginOperation(ctx, Cluster, api.OperationRequest{ID: "r",
					Order: model.Order{Kind: model.RejoinServer, Server: "b:3306"}}))
			},
			"release": func() error { return errOf(ctl.Release(ctx, api.ManageRequest{})) },
		} {
			began := time.Now()
			no, _ := errors.AsType[*api.RefusedError](send())
			if no == nil || no.Refusals[0].Rule != "open_intent" || time.Since(began) > time.Second {
				t.Errorf("%s: after %s, the refusal is %v", name, time.Since(began), no)
			}
		}
		began := time.Now()
		if err := w.cancelRecovery(); err != nil || time.Since(began) > time.Second {
			t.Errorf("cancel: after %s, the error is %v", time.Since(began), err)
		}
		a.restart(false)
		if cl := w.awaitLedger(t, "the reopening", 5*time.Second, hasReopened); cl.Paused == nil {
			t.Error("the cluster is not paused")
		}
	})
}

func TestACancelledFailoverPromotesNothingUntilAnOperatorContinuesIt(t *testing.T) {
	duringSlowFailover(t, func(t *testing.T, w *World, a *server) {
		resume := w.cancelForAWhile()
		leader := w.leading()
		leader.kill()
		leader.restart()
		w.Wait(backlog)
		w.awaitLedger(t, "the wait", 0, isRecovering)
		resume()
		if cl := w.awaitLedger(t, "the promotion", 10*time.Second, hasPromoted); cl.Last().Intent.Waived.IsMoreThanPostponement() {
			t.Error("the failover is forced, although it overrides no rule about data")
		}
		a.restart(false)
	})
}

func TestLaggingReplicasServeTheReadsOfADeadPrimary(t *testing.T) {
	for _, isPaused := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			w := New(Options{Seed: 1, SemiSync: true})
			defer w.Close()
			defer func() {
				if t.Failed() {
					t.Log(strings.Join(w.trace, "\n"), w.sentence())
				}
			}()
			if err := w.Start(); err != nil {
				t.Fatal(err)
			}
			for _, r := range w.servers[1:] {
				r.stall(10 * time.Minute)
			}
			a, b := w.servers[0], w.servers[1]
			w.awaitLedger(t, "reads on the primary", 2*time.Minute, func(cl ledger.Cluster) bool { return cl.Route.Serves(a.addr) })
			if isPaused {
				_ = w.command("pause", func(ctx context.Context, p *process) error {
					_, err := p.sidecar.Pause(ctx, Cluster, api.PauseRequest{Reason: "a test", By: "the world"})
					return err
				})
			}
			a.crash(false)
			w.awaitLedger(t, "reads on a replica", 5*time.Second, func(cl ledger.Cluster) bool {
				return isRecovering(cl) != isPaused && cl.Desired().Serves(b.addr) && !cl.Desired().Reads(a.addr)
			})
		})
	}
}
