package leader

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/test/fake"
)

func TestARecoveryWaitsAMomentForOptionalSteps(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		300 * time.Millisecond: 300 * time.Millisecond,
		5 * time.Second:        recovery.SettleSteps,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture()
			f.ports.Servers = map[string]runner.Servers{"main": fake.SlowServers(took)}
			d := f.newTerm(1).Controller("main")
			d.recovery.StartOptionalStep(context.Background(), nil, checked(model.Step{Kind: model.Repoint, Target: fake.B,
				Source:   fake.A,
				Optional: true}))
			began := time.Now()
			d.recovery.AwaitOptionalSteps(context.Background())
			if waited := time.Since(began); waited != want {
				t.Errorf("for a step of %s it waited %s, want %s", took, waited, want)
			}
			if n := len(d.recovery.TakeSteps()); (n == 1) != (took < recovery.SettleSteps) {
				t.Errorf("%d steps are on record after %s", n, want)
			}
			d.background.Wait()
		})
	}
}

// A step that only waits may succeed at once. The leader must pause before it repeats the step, and
// the history must contain the step once.
func TestThePauseAfterAStepThatOnlyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		f.ports.Servers = map[string]runner.Servers{"main": fake.SlowServers(0)}
		d := f.newTerm(1).Controller("main")
		began := time.Now()
		for range 17 { // the first seven pauses are shorter
			d.recovery.Advance(context.Background(), assess.Of(stalled()), plan.Remaining(assess.Of(stalled())))
		}
		if took := time.Since(began); took < 10*recovery.RetryPause {
			t.Errorf("17 times within %s", took)
		}
		if steps := d.recovery.TakeSteps(); len(steps) != 1 || steps[0].Took.D() < 9*recovery.RetryPause {
			t.Errorf("on record: %+v", steps)
		}
	})
}

// While the leader sets the old primary read-only, it reads the target. So it
// sees at once that the target has all transactions, and clients do not have to wait.
func TestASwitchoverDoesNotWaitForACompleteTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.has = map[topology.Addr]string{fake.A: "0-1-101"} // b has not received the last transaction of a yet
		s.hasInRecovery = map[topology.Addr]string{fake.B: "0-1-101"}
		s.lead(1)
		if _, err := s.Recover(context.Background(), "main", switchover("r1")); err != nil {
			t.Fatal(err)
		}
		fake.AdvanceTime(time.Second)
		s.want("acts", s.done(), "set "+string(fake.A)+" read-only", "promote "+string(fake.B),
			"repoint "+string(fake.A)+" to "+string(fake.B))
	})
}

// stalled returns a failover by positions whose target has no source, so nobody knows its position.
func stalled() *model.Input {
	c := &model.Input{Version: model.InputVersion, Policy: policy.Default()}
	c.Snapshot = topology.Snapshot{
		Cluster: "main", TakenAt: time.Now(), Route: topology.Route{Cluster: "main", Epoch: 1, Writer: fake.A, Mode: topology.Open},
		Servers: []topology.Server{
			{Addr: fake.A, Reach: topology.Down},
			{Addr: fake.B, Reach: topology.Up, ReadAt: time.Now(), State: &topology.State{Flavor: "mysql", ReadOnly: true, SuperReadOnly: true, LogBin: true, LogReplicaUpdates: true}},
		},
	}
	c.Intent = &model.Intent{
		ID: "main-1", Kind: model.KindFailover, From: fake.A, To: fake.B, Epoch: 2, At: time.Now(),
		Origin: model.Origin{Positions: true},
	}
	return c
}

func TestEachActHasItsExecutor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		d := s.newTerm(1).Controller("main")
		s.begin(t, model.KindFailover)
		c := d.WithLeaderState(d.refresher.InputOf(nil))
		for act, info := range model.StepKinds() {
			if byLeader := d.executor.LeaderSteps[act] != nil; byLeader != (info.Executor == model.ByLeader) {
				t.Errorf("%s: its executor is %s, and the leader has a function for it: %t", act, info.Executor, byLeader)
			}
			committed := d.recovery.CommandOf(assess.Of(&c), model.Step{Kind: act, Target: fake.B}, nil) != ledger.Command{}
			if committed != (info.Executor == model.ByLedger) {
				t.Errorf("%s: its executor is %s, and the ledger has a command for it: %t", act, info.Executor, committed)
			}
		}
	})
}

func TestOnlyTheOpeningOfTheTargetOverlapsWithAMove(t *testing.T) {
	move := model.Step{Kind: model.Repoint, Target: fake.A, Source: fake.B, Optional: true, BlocksWrites: true}
	for target, want := range map[topology.Addr]int{fake.B: 2, fake.A: 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, policy.Hooks{})
			d, _ := s.lead(1)
			d.recovery.ExecuteStage(t.Context(), assess.Of(stalled()), model.Stage{
				checked(model.Step{Kind: model.Promote, Target: target}), checked(move)})
			if fake.AdvanceTime(time.Millisecond / 2); target == fake.A {
				fake.AdvanceTime(time.Millisecond)
			}
			if got := s.done(); len(got) != want {
				t.Errorf("the acts are %q", got)
			}
		})
	}
}

// checked returns a step as the guard allows it.
func checked(step model.Step) model.Step {
	step.Limits.IsChecked = true
	return step
}

func TestAStepThatTheGuardHasNotAllowedIsNotExecuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withDetachedReplica(t)
		s.answer()
		d := s.newTerm(1).Controller("main")
		res := d.recovery.Act(t.Context(), model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A})
		if !strings.Contains(res.Error, "the guard has not allowed") || len(s.done()) > 0 {
			t.Errorf("the result is %+v", res)
		}
	})
}
