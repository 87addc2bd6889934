package world

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar"
)

// workshop is a world whose servers can be restarted by a command.
type workshop struct {
	*World
	t *testing.T

	restartsMu sync.Mutex
	restarts   []topology.Addr
	failure    error // of the command, instead of a restart
}

func inWorkshop(t *testing.T, o Options, afterStep func(w *workshop, n int, node, what string), do func(w *workshop)) {
	t.Helper()
	inBubble(t, func(t *testing.T) {
		w := &workshop{t: t}
		o.Restart = w.restart
		if afterStep != nil {
			o.AfterStep = func(n int, node, what string) { afterStep(w, n, node, what) }
		}
		w.World = New(o)
		defer w.Close()
		if err := w.Start(); err != nil {
			t.Fatal(err)
		}
		w.Wait(3 * time.Second)
		do(w)
		w.Finish()
		if len(w.failures) > 0 || t.Failed() {
			t.Errorf("%q\n%s", w.failures, strings.Join(w.trace, "\n"))
		}
	})
}

func (w *workshop) restart(a topology.Addr) error {
	w.restartsMu.Lock()
	w.restarts = append(w.restarts, a)
	failure := w.failure
	w.restartsMu.Unlock()
	if failure == nil {
		w.server(a).crash(false)
		w.Wait(2 * time.Second)
		w.server(a).restart(false)
	}
	return failure
}

func (w *workshop) restarted() []topology.Addr {
	w.restartsMu.Lock()
	defer w.restartsMu.Unlock()
	return slices.Clone(w.restarts)
}

// ask sends a request to the leader, as soon as there is one.
func (w *workshop) ask(send func(context.Context, *sidecar.Sidecar) error) (err error) {
	w.await(time.Minute, func() bool {
		n := w.leading()
		if err = api.ErrNotLeader; n != nil {
			w.mu.Lock()
			p := n.running
			w.mu.Unlock()
			if p != nil {
				err = send(p.ctx, p.sidecar)
			}
		}
		return err == nil || errors.As(err, new(*api.RefusedError))
	})
	return err
}

func (w *workshop) begin(order model.Order) error {
	id := fmt.Sprint(order, time.Now())
	return w.ask(func(ctx context.Context, s *sidecar.Sidecar) error {
		_, err := s.BeginOperation(ctx, Cluster, api.OperationRequest{ID: id, Order: order})
		return err
	})
}

func (w *workshop) last() (op model.Operation) {
	_ = w.ask(func(_ context.Context, s *sidecar.Sidecar) error {
		list, err := s.Operations(Cluster)
		if len(list) > 0 {
			op = list[len(list)-1]
		}
		return err
	})
	return op
}

func (w *workshop) control(action string) error {
	id := w.last().ID
	return w.ask(func(ctx context.Context, s *sidecar.Sidecar) error {
		_, err := s.ControlOperation(ctx, Cluster, id, api.ControlRequest{Action: action})
		return err
	})
}

// settled waits until the newest operation needs a person or has ended.
func (w *workshop) settled(want ...model.OperationState) (op model.Operation) {
	w.t.Helper()
	w.await(15*time.Minute, func() bool {
		op = w.last()
		return !op.IsOpen() || (op.State == model.OperationPaused && op.Current() == nil && !op.IsCancelling)
	})
	if !slices.Contains(want, op.State) {
		w.t.Errorf("the operation is %+v, want %s", op, want)
	}
	return op
}

func (w *workshop) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Error(err)
	}
}

// complete does what the remedies say, until the operation has succeeded.
func (w *workshop) complete() {
	for range 3 {
		if w.settled(model.OperationSucceeded, model.OperationFailed, model.OperationPaused).Remedy == "" {
			break
		}
		if w.Wait(15 * time.Second); w.control("resume") != nil {
			w.must(w.control("repeat"))
		}
	}
	w.settled(model.OperationSucceeded)
	if got := w.restarted(); len(got) != len(w.servers) || len(topology.SortAddrs(slices.Clone(got))) != len(got) {
		w.t.Errorf("the command ran for %v", got)
	}
}

var rollingRestart = model.Order{Kind: model.RollingRestart, Command: "restart"}

// The fault follows each commit of the operation, and each step of its switchover, in turn.
func TestARollingRestartSurvivesAFaultInEachState(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(w *workshop, node string){
		"leader": func(w *workshop, node string) {
			w.node(node).kill()
			time.AfterFunc(time.Second, w.node(node).restart)
		},
		"primary": func(w *workshop, _ string) {
			w.mu.Lock()
			primary := w.server(w.checks.now.Route.Writer)
			w.mu.Unlock()
			primary.crash(false)
			time.AfterFunc(10*time.Second, func() { primary.restart(false) })
		},
	} {
		var struck []string
		strike := func(seed int, isDue func(n int, what string) bool) (hasStruck bool) {
			inWorkshop(t, Options{Seed: uint64(seed), Servers: 3, SemiSync: true}, func(w *workshop, n int, node, what string) {
				if isDue(n, what) && !hasStruck {
					struck, hasStruck = append(struck, what), true
					w.event("the %s is killed after %q", name, what)
					fault(w, node)
				}
			}, func(w *workshop) {
				w.must(w.begin(rollingRestart))
				w.complete()
				w.Wait(11 * time.Second)
			})
			return hasStruck
		}
		for step := 1; !t.Failed() && strike(step, func(n int, _ string) bool { return n == step }); {
			step++
		}
		// The number of steps differs between runs, so the loop can miss a phase.
		for _, phase := range []string{"draining", "command", "starting", "attaching", "catching_up", "switching",
			"commit the route"} {
			if !strings.Contains(strings.Join(struck, "\n"), phase) &&
				!strike(1, func(_ int, what string) bool { return strings.Contains(what, phase) }) {
				t.Errorf("the %s was never killed in the phase %s: %q", name, phase, struck)
			}
		}
	}
}

// The leader dies, or an operator pauses, at each step from the last restart on.
func TestARollingRestartEndsOnThePreferredServer(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(w *workshop, node string){
		"kill": func(w *workshop, node string) {
			w.node(node).kill()
			time.AfterFunc(time.Second, w.node(node).restart)
		},
		"pause": func(w *workshop, _ string) { time.AfterFunc(0, func() { _ = w.control("pause") }) }, // it may have ended
	} {
		for due, steps := 0, 1; due <= steps && !t.Failed(); due++ {
			steps = 0
			inWorkshop(t, Options{Seed: uint64(due), SemiSync: true, PrefersFirst: true}, func(w *workshop, _ int, node, _ string) {
				if len(w.restarted()) < len(w.servers) {
					return
				}
				if steps++; steps == due {
					fault(w, node)
				}
			}, func(w *workshop) {
				w.must(w.begin(rollingRestart))
				w.complete()
				w.Wait(11 * time.Second)
				w.mu.Lock()
				primary := w.checks.now.Route.Writer
				w.mu.Unlock()
				hasSaidSo := due > 0 && strings.Contains(fmt.Sprint(w.last().Warnings), "has not returned")
				if primary != w.servers[0].addr && !hasSaidSo {
					w.t.Errorf("%s at step %d: the primary is %s after %+v", name, due, primary, w.last())
				}
			})
		}
	}
}

func TestARollingRestartStopsAtTheFirstFailure(t *testing.T) {
	inWorkshop(t, Options{SemiSync: true}, nil, func(w *workshop) {
		w.failure = errors.New("it exited with code 1")
		w.must(w.begin(rollingRestart))
		w.settled(model.OperationFailed)
		if w.Wait(time.Minute); len(w.restarted()) != 1 || w.control("resume") == nil {
			w.t.Errorf("it ran for %v, or continues although the server has not restarted", w.restarted())
		}
		w.failure, w.restarts = nil, nil
		w.must(w.control("repeat"))
		w.complete()
	})
}

// A repeated command needs a healthy cluster too, and its server may be half upgraded.
func TestARepeatedCommandThatCannotStartKeepsTheDrain(t *testing.T) {
	inWorkshop(t, Options{Servers: 4}, nil, func(w *workshop) {
		w.failure = errors.New("it exited with code 1")
		w.must(w.begin(rollingRestart))
		w.settled(model.OperationFailed)
		w.servers[3].crash(false)
		w.Wait(2 * time.Second) // no check can find a crash that no probe has seen yet
		w.failure, w.restarts = nil, nil
		w.must(w.control("repeat"))
		op := w.settled(model.OperationFailed)
		w.mu.Lock()
		drained := w.checks.now.Downtimes
		w.mu.Unlock()
		if len(w.restarted()) > 0 || len(drained) != 1 || !strings.Contains(op.Message, "is unavailable") {
			w.t.Errorf("restarted %v, drained %v: %s", w.restarted(), drained, op.Message)
		}
		w.servers[3].restart(false)
		w.Wait(15 * time.Second)
		w.must(w.control("repeat"))
		w.complete()
	})
}

func TestPauseAndCancelLeaveNoServerStopped(t *testing.T) {
	for action, state := range map[string]model.OperationState{"pause": model.OperationPaused,
		"cancel": model.OperationCancelled} {
		for phase, restarts := range map[model.Phase]int{model.PhaseDraining: 0, model.PhaseCommand: 1} {
			var once sync.Once
			inWorkshop(t, Options{SemiSync: true}, func(w *workshop, _ int, _, what string) {
				if strings.Contains(what, string(phase)) {
					once.Do(func() { time.AfterFunc(0, func() { w.must(w.control(action)) }) })
				}
			}, func(w *workshop) {
				w.must(w.begin(rollingRestart))
				w.settled(state)
				w.Wait(10 * time.Second)
				w.mu.Lock()
				drained := w.checks.now.Downtimes
				w.mu.Unlock()
				if len(w.restarted()) != restarts || len(drained) > 0 {
					w.t.Errorf("%s while %s: restarted %v, drained %v", action, phase, w.restarted(), drained)
				}
			})
		}
	}
}

func TestTwoDrainsNeverTakeTheLastAcknowledger(t *testing.T) {
	inWorkshop(t, Options{SemiSync: true}, nil, func(w *workshop) {
		var running sync.WaitGroup
		for _, s := range w.servers[1:] {
			running.Go(func() { _ = w.begin(model.Order{Kind: model.DrainServer, Server: s.addr}) })
		}
		running.Wait()
		w.Wait(70 * time.Second)
		w.mu.Lock()
		drained := w.checks.now.Downtimes
		w.mu.Unlock()
		if len(drained) != 1 {
			w.t.Fatalf("drained are %v", drained)
		}
		if err := w.begin(model.Order{Kind: model.DrainServer, Server: w.servers[0].addr}); err == nil {
			w.t.Error("the primary is drained too")
		}
		for _, kind := range []model.OperationKind{model.DrainServer, model.UndrainServer, model.UndrainServer} {
			w.must(w.begin(model.Order{Kind: kind, Server: drained[0].Server}))
			w.settled(model.OperationSucceeded)
		}
	})
}

func TestAScheduledSwitchover(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(w *workshop)
		want      model.OperationState
	}{
		"runs":         {func(*workshop) {}, model.OperationSucceeded},
		"is cancelled": {func(w *workshop) { w.must(w.control("cancel")) }, model.OperationCancelled},
		"is missed": {func(w *workshop) {
			for _, n := range w.nodes[:3] {
				n.kill()
				time.AfterFunc(11*time.Minute, n.restart)
			}
			w.Wait(11 * time.Minute)
		}, model.OperationExpired},
	} {
		inWorkshop(t, Options{}, nil, func(w *workshop) {
			w.must(w.begin(model.Order{Kind: model.ScheduledSwitchover, StartAt: time.Now().Add(20 * time.Second)}))
			if w.Wait(10 * time.Second); w.last().State != model.OperationScheduled {
				w.t.Errorf("%s: before its time it is %s", name, w.last().State)
			}
			tt.meanwhile(w)
			w.settled(tt.want)
			w.mu.Lock()
			defer w.mu.Unlock()
			if hasSwitched := w.checks.now.Route.Writer != w.servers[0].addr; hasSwitched != (name == "runs") {
				w.t.Errorf("%s: the primary is %s", name, w.checks.now.Route.Writer)
			}
		})
	}
}

// The proxies are behind for a moment after each change of the readers.
func TestARollingRestartWaitsForAProxyThatIsBehind(t *testing.T) {
	inWorkshop(t, Options{Seed: 1, SemiSync: true}, nil, func(w *workshop) {
		thaw := w.strike(Fault{Kind: FreezeProxy, Who: nodeNames[:1]}, 0)
		w.Wait(3 * time.Second)
		time.AfterFunc(time.Second, thaw)
		if err := w.begin(rollingRestart); err != nil {
			w.t.Fatal(err)
		}
		w.settled(model.OperationSucceeded)
	})
}
