package leader

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

func TestAHookThatFailsStopsAFailoverUntilItIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{
			OnDetection: one("detected {failedHost}"), BeforeFailover: one("before {failedHost}"),
			AfterFailover: one("after {successorHost}"), OnFailure: one("failed {recoveryUID}"),
		})
		s.answers(func(line string) (hooks.Result, time.Duration) {
			if strings.HasPrefix(line, "before") {
				return no(line)
			}
			return hooks.Result{Output: "ok"}, 100 * time.Millisecond
		})
		d, _ := s.lead(1)
		s.want("before anything has happened", s.lines())
		s.set(fake.A, true)
		fake.AdvanceTime(5 * time.Second)
		s.want("history", s.history(),
			"main-1 aborted, before_failover 1: 3 asked\nremora: before a said no, on_detection 1: 0 ok, on_failure 1: 0 ok")
		s.want("nothing was changed", s.done())
		if s.main().Intent != nil || s.main().Route.Writer != fake.A {
			t.Error("an intent was begun")
		}
		if said := d.LastExamination().Decision.Message; !strings.Contains(said,
			`hook before_failover 1 failed on n1: it exited with code 3; it said "before a said no"`) {
			t.Errorf("the cluster's sentence is %s", said)
		}
		fake.AdvanceTime(20 * time.Second)
		if n := strings.Count(strings.Join(s.lines(), "\n"), "before"); n < 2 || n > 3 {
			t.Errorf("the hook was run %d times in 25s, retry is 10s", n)
		}
		if n := strings.Count(strings.Join(s.lines(), "\n"), "failed"); n != 1 {
			t.Errorf("the hooks on failure were run %d times for one failure", n)
		}
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{Output: "ok"}, 100 * time.Millisecond })
		fake.AdvanceTime(15 * time.Second)
		last := s.main().Last()
		if last == nil || last.Outcome != model.Succeeded || s.main().Route.Writer != fake.B {
			t.Fatalf("no failover when the hook agrees: %s", d.LastExamination().Decision.Message)
		}
		s.want("history", s.history()[len(s.history())-1:],
			last.Intent.ID+" succeeded, before_failover 1: 0 ok, after_failover 1: 0 ok")
		if env := s.env["after b"]; !slices.Contains(env, "ORC_IS_SUCCESSFUL=true") ||
			!slices.Contains(env, "ORC_RECOVERY_UID="+last.Intent.ID) {
			t.Errorf("the environment after it is %q", env)
		}
		s.set(fake.A, false) // a returns as a replica, and the anti-flap period ends
		fake.AdvanceTime(15 * time.Minute)
		s.answers(no)
		s.set(fake.B, true)
		fake.AdvanceTime(30 * time.Second)
		if n := strings.Count(strings.Join(s.lines(), "\n"), "failed"); n != 2 {
			t.Errorf("the hooks on failure were run %d times for two failures; history %q", n, s.history())
		}
		s.set(fake.B, false)
		fake.AdvanceTime(5 * time.Minute)
		s.set(fake.B, true)
		fake.AdvanceTime(30 * time.Second)
		if n := strings.Count(strings.Join(s.lines(), "\n"), "failed"); n != 3 {
			t.Errorf("the hooks on failure were run %d times for three failures; history %q", n, s.history())
		}
		detections := strings.Count(strings.Join(s.lines(), "\n"), "detected")
		if detections != 3 {
			t.Errorf("hooks on detection were run %d times for three failures", detections)
		}
	})
}

func TestAPrimaryThatAnswersWhileHooksRunIsNotFailedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{BeforeFailover: one("slow")})
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{}, 3 * time.Second })
		s.lead(1)
		s.set(fake.A, true)
		fake.AdvanceTime(time.Second)
		s.want("it runs", s.lines(), "slow")
		s.set(fake.A, false)
		fake.AdvanceTime(10 * time.Second)
		s.want("history", s.history(), "main-1 aborted, before_failover 1: 0")
		s.want("nothing was changed", s.done())
		if words := s.main().Recoveries[0].Error; !strings.Contains(words, "nothing to do") {
			t.Errorf("the reason is %s", words)
		}
	})
}

func TestNoHookOfAFailoverStartsAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{BeforeFailover: []policy.Hook{{Command: "slow"}, {Command: "fence"}}})
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{}, 3 * time.Second })
		s.lead(1)
		s.set(fake.A, true)
		fake.AdvanceTime(time.Second)
		s.raft.MustApply(t, ledger.Command{Pause: &ledger.Pause{Cluster: "main",
			Paused: model.Paused{By: "ann", Reason: "new switch", At: time.Now()}}})
		fake.AdvanceTime(time.Minute)
		s.want("hooks", s.lines(), "slow")
		s.want("nothing was changed", s.done())
		if words := s.main().Recoveries[0].Error; !strings.Contains(words, "paused while the hooks were running") {
			t.Errorf("the reason is %s", words)
		}
	})
}

func TestAHookRefusesASwitchover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{
			BeforeSwitchover: []policy.Hook{{Command: "first", MayFail: true}, {Command: "second"}, {Command: "third"}},
			OnFailure:        one("failed {outcome}"),
		})
		s.answers(no)
		s.lead(1)
		_, err := s.Recover(context.Background(), "main", switchover("r1"))
		var refused *api.RefusedError
		if !errors.As(err, &refused) || len(refused.Refusals) != 1 || refused.Refusals[0].Rule != "hook" ||
			!strings.Contains(err.Error(),
				`hook before_switchover 2 failed on n1: it exited with code 3; it said "second said no"`) {
			t.Errorf("the refusal is %v", err)
		}
		fake.AdvanceTime(time.Second)
		s.want("commands", s.lines(), "first", "second", "failed aborted")
		s.want("history", s.history(),
			"main-1 aborted, before_switchover 1: 3 asked\nremora: first said no, before_switchover 2: 3 asked\nremora: second said no, on_failure 1: 3 asked\nremora: failed aborted said no")
		s.want("nothing was changed", s.done())
		reply, err := s.Recover(context.Background(), "main", switchover("r1"))
		if err != nil || reply.Recovery != "main-1" {
			t.Errorf("asked once more: %v, %v", reply.Recovery, err)
		}
		if n := len(s.lines()); n != 3 {
			t.Errorf("%d commands were run for one request", n)
		}
	})
}

func TestAFailoverIgnoresFailedHooksOnlyAfterItHasListedThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{BeforeFailover: []policy.Hook{{Command: "first"}, {Command: "second"}}})
		s.answers(no)
		s.lead(1)
		r := switchover("r1")
		r.Kind, r.Force = model.KindFailover, true
		if _, err := s.Recover(context.Background(), "main", r); err == nil {
			t.Fatal("force for a running primary has also lifted the hook")
		}
		r.ID = "r2"
		reply, err := s.Recover(context.Background(), "main", r)
		if err != nil || !reply.Decision.Intent.Waived.Has(model.RuleHook) {
			t.Fatalf("%+v: %v", reply.Decision, err)
		}
		fake.AdvanceTime(5 * time.Second)
		history := strings.Join(s.history(), "\n")
		if !strings.Contains(history, "succeeded") || !strings.Contains(history, "second said no") {
			t.Error(history)
		}
	})
}

// A hook continues if the client that requested the switchover disconnects.
func TestAHookContinuesAfterTheClientDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{BeforeSwitchover: one("slow")})
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{}, 8 * time.Second })
		s.lead(1)
		ctx, hangUp := context.WithTimeout(context.Background(), time.Second)
		defer hangUp()
		if reply, err := s.Recover(ctx, "main", switchover("r1")); err != nil || reply.Recovery != "main-1" {
			t.Fatalf("%v, %v", reply, err)
		}
		fake.AdvanceTime(5 * time.Second)
		s.want("history", s.history(), "main-1 succeeded, before_switchover 1: 0")
	})
}

func TestTheEndOfTheTermEndsHooksBeforeARecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{BeforeFailover: one("slow")})
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{}, 8 * time.Second })
		_, end := s.lead(1)
		s.set(fake.A, true)
		fake.AdvanceTime(time.Second)
		began := time.Now()
		end()
		if took := time.Since(began); took > time.Second {
			t.Errorf("the term took %s to end", took)
		}
		s.want("history", s.history())
		s.want("nothing was changed", s.done())
		if s.main().Intent != nil {
			t.Error("a former leader started a recovery")
		}
	})
}

// The ledger records which hooks are due. The next leader repeats the interrupted one and then runs
// the others.
func TestTheNextLeaderRunsTheHooksThatAreDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{AfterSwitchover: []policy.Hook{{Command: "first"}, {Command: "second {successorHost}"},
			{Command: "third"}}})
		slow := 5 * time.Second
		s.answers(func(line string) (hooks.Result, time.Duration) {
			if strings.HasPrefix(line, "second") {
				return hooks.Result{}, slow
			}
			return hooks.Result{}, 100 * time.Millisecond
		})
		_, end := s.lead(1)
		if _, err := s.Recover(context.Background(), "main", switchover("r1")); err != nil {
			t.Fatal(err)
		}
		fake.AdvanceTime(3 * time.Second)
		s.want("history", s.history(), "main-1 succeeded, after_switchover 1: 0; due after_switchover")
		end()
		s.want("an interrupted one is not on record", s.history(),
			"main-1 succeeded, after_switchover 1: 0; due after_switchover")
		slow = time.Second
		s.lead(2)
		fake.AdvanceTime(5 * time.Second)
		s.want("history", s.history(),
			"main-1 succeeded, after_switchover 1: 0, after_switchover 2: 0, after_switchover 3: 0")
		s.want("commands", s.lines(), "first", "second b", "second b", "third")
	})
}

func TestHooksOnDetectionRunOnceWithoutARecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{OnDetection: one("detected {failureType}")})
		withoutFailovers(s)
		s.lead(1)
		s.set(fake.A, true)
		fake.AdvanceTime(3 * time.Minute)
		s.want("commands", s.lines(), "detected DeadMaster")
		s.set(fake.A, false)
		fake.AdvanceTime(2 * time.Minute)
		s.set(fake.A, true)
		fake.AdvanceTime(time.Minute)
		s.want("commands, after it was well for two minutes", s.lines(), "detected DeadMaster", "detected DeadMaster")
		s.want("history", s.history(), "main-1 aborted, on_detection 1: 0")
	})
}
