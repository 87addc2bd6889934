package leader

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/test/fake"
)

// slowStage is a stage on which one server does not answer. A step on that server ends only when
// its context ends, and cancelDelay later.
type slowStage struct {
	*stage
	mu      sync.Mutex
	under   map[topology.Addr]int
	overlap bool
	broken  []string      // cancelled steps
	hung    topology.Addr // the server that does not answer
}

const cancelDelay = 300 * time.Millisecond

func (s *slowStage) Do(ctx context.Context, step model.Step) error {
	s.mu.Lock()
	s.under[step.Target]++
	s.overlap = s.overlap || s.under[step.Target] > 1
	hung := step.Target == s.hung
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.under[step.Target]--
		s.mu.Unlock()
	}()
	if hung {
		<-ctx.Done()
		async.Sleep(context.Background(), cancelDelay) // time to cancel the statement on the server
		s.mu.Lock()
		s.broken = append(s.broken, step.String())
		s.mu.Unlock()
		return ctx.Err()
	}
	return s.stage.Do(ctx, step)
}

func (s *slowStage) answer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hung = ""
}

// raftBefore calls a function for each command before it is committed.
type raftBefore struct {
	*fake.Raft
	look func(ledger.Command)
}

func (r raftBefore) Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	r.look(cmd)
	return r.Raft.Apply(ctx, cmd)
}

// withDetachedReplica returns a stage on which c has no source, and does not answer a repoint.
func withDetachedReplica(t *testing.T) *slowStage {
	t.Helper()
	s := &slowStage{stage: newStage(t, policy.Hooks{}), under: map[topology.Addr]int{}, hung: fake.C}
	s.ports.Servers = map[string]runner.Servers{"main": s}
	s.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.C}}})
	return s
}

// A repair that hangs must not delay a failover. The failover cancels it, and it does not count as
// an attempt. Only the failover's own step on that server waits for the end of the repair.
func TestAFailoverDoesNotWaitForARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		s.born = time.Now().Add(-time.Hour)
		var d *Controller
		s.ports.Consensus = raftBefore{s.raft, func(cmd ledger.Command) {
			if cmd.Begin == nil {
				return
			}
			if !tasksOf(d)[0].IsCancelled.Load() {
				t.Error("the intent was committed before the repair was broken off")
			}
		}}
		d, _ = s.lead(1)
		fake.AdvanceTime(time.Second)
		if len(tasksOf(d)) != 1 || tasksOf(d)[0].Step.Target != fake.C {
			t.Fatalf("under way are %v", tasksOf(d))
		}
		s.set(fake.A, true)
		began := time.Now()
		for s.main().Route.Writer != fake.B {
			if fake.AdvanceTime(10 * time.Millisecond); time.Since(began) > 2*time.Second {
				t.Fatalf("no failover after %s: %s", time.Since(began), d.LastExamination().Decision.Message)
			}
		}
		s.answer()
		fake.AdvanceTime(15 * time.Second)
		tries := d.runner.Attempts.During(nil)
		if slices.ContainsFunc(tries, func(t model.Attempt) bool { return t.Step.String() == "repoint c:3306 to a:3306" }) {
			t.Errorf("cancelled repairs count as attempts: %+v", tries)
		}
		if s.overlap {
			t.Error("the repair had not ended when the failover acted on its server")
		}
		if !slices.Contains(s.broken, "repoint c:3306 to a:3306") || !slices.Contains(s.done(), "repoint c:3306 to b:3306") {
			t.Errorf("broken off: %q; done: %q", s.broken, s.done())
		}
	})
}

func TestASwitchoverDoesNotWaitForARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		d, _ := s.lead(1)
		fake.AdvanceTime(time.Second)
		began := time.Now()
		if _, err := d.Recover(context.Background(), switchover("s1")); err != nil {
			t.Fatal(err)
		}
		for s.main().Route.Writer != fake.B {
			if fake.AdvanceTime(10 * time.Millisecond); time.Since(began) > 2*time.Second {
				t.Fatalf("no switchover after %s: %s", time.Since(began), d.LastExamination().Decision.Message)
			}
		}
	})
}

// If a cancelled repair does not end, the step of a recovery on that server must fail with an
// explanation.
func TestARecoveryStepWaitsForTheRepairOfItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		d := s.newTerm(1).Controller("main")
		_, m := d.runner.Begin(context.Background(), model.OwnerRepair,
			model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A})
		d.runner.CancelShortRepairs()
		res := d.recovery.Act(context.Background(), model.Step{Kind: model.SetReadOnly, Target: fake.C,
			Wait: policy.Duration(time.Second)})
		if !strings.Contains(res.Error, `the repair "repoint c:3306 to a:3306" was cancelled but has not stopped`) ||
			res.Took.D() != time.Second {
			t.Errorf("%+v", res)
		}
		if res := d.recovery.Act(context.Background(), checked(model.Step{Kind: model.SetReadOnly,
			Target: fake.B})); res.Error != "" {
			t.Errorf("on another server: %s", res.Error)
		}
		d.runner.Finish(m)
		s.answer()
		if res := d.recovery.Act(context.Background(), checked(model.Step{Kind: model.SetReadOnly,
			Target: fake.C})); res.Error != "" {
			t.Errorf("when it has ended: %s", res.Error)
		}
	})
}

// The leader must wait for its repairs before it transfers the leadership. Otherwise a repair could
// leave replication stopped, and the next leader would not know why.
func TestALeadershipTransferWaitsForRepairs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		term := s.newTerm(1)
		s.setTerm(term)
		d := term.Controller("main")
		ctx, m := d.runner.Begin(context.Background(), model.OwnerRepair,
			model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A})
		// A long step, for which the transfer does not wait.
		_, saving := d.runner.Begin(context.Background(), model.OwnerRepair, model.Step{Kind: model.SaveErrant, Target: fake.C})
		defer d.runner.Finish(saving)
		var ended time.Time
		go func() {
			<-ctx.Done()
			fake.AdvanceTime(100 * time.Millisecond)
			ended = time.Now()
			d.runner.Finish(m)
		}()
		began := time.Now()
		s.raft.EndTerm = func() {
			if ended.IsZero() || time.Since(began) != 100*time.Millisecond {
				t.Errorf("it went after %s, and the repair had ended: %t", time.Since(began), !ended.IsZero())
			}
			close(term.ended)
		}
		if err := term.TransferTo(context.Background(), "n2", "because"); err != nil || ended.IsZero() {
			t.Errorf("%v", err)
		}
	})
}

// Saving transactions takes long, and a recovery does not cancel it.
func TestARecoveryDoesNotCancelSavingTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withDetachedReplica(t).newTerm(1).Controller("main")
		saving, _ := d.runner.Begin(context.Background(), model.OwnerRepair, model.Step{Kind: model.SaveErrant, Target: fake.C})
		start, _ := d.runner.Begin(context.Background(), model.OwnerRepair, model.Step{Kind: model.StartReplica, Target: fake.C})
		d.runner.CancelShortRepairs()
		if saving.Err() != nil || start.Err() == nil {
			t.Errorf("the saving: %v; the start: %v", saving.Err(), start.Err())
		}
	})
}

// A cycle whose case is older than the end of a repair must not repeat the repair. The end of a
// repair starts the next cycle.
func TestARepairThatHasJustEndedIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		s.answer()
		d := s.newTerm(1).Controller("main")
		ended, stop := d.Evidence.Changed.Watch("main")
		defer stop()
		c := d.WithLeaderState(d.refresher.InputOf(nil))
		step := checked(model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A})
		for range 2 {
			d.repairs.startAll(context.Background(), assess.Of(&c), []model.Step{step})
			d.background.Wait()
		}
		s.want("acts", s.done(), step.String())
		if len(ended) != 1 {
			t.Error("the cycle was not woken")
		}
	})
}

// A recovery cancels the repoint of an operator's rejoin, like a repair.
func TestARecoveryCancelsTheRepointOfARejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		d := s.newTerm(1).Controller("main")
		step := checked(model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A})
		began := time.Now()
		time.AfterFunc(time.Second, d.runner.CancelShortRepairs)
		if res, err := d.operations.runStep(context.Background(), "", step, fake.A); !errors.Is(err, errRepeat) ||
			time.Since(began) != time.Second+cancelDelay {
			t.Errorf("after %s: %+v", time.Since(began), res)
		}
		s.begin(t, model.KindFailover)
		if res, err := d.operations.runStep(context.Background(), "", step, fake.A); !errors.Is(err, errRepeat) ||
			res.Node != "" {
			t.Errorf("in a recovery: %+v", res)
		}
	})
}

func tasksOf(d *Controller) []*runner.Task {
	return d.runner.Find(func(*runner.Task) bool { return true })
}
