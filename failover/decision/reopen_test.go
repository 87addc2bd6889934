package decision

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// slowFailover waits for the relay log of b. The old primary has returned with all transactions.
func slowFailover() *build {
	b := primary("a").replica("b", has("0-1-100", "0-1-10"), lag(10*time.Minute)).kill("a").begin()
	b.effect(failover.Step{Act: failover.CloseProxies, Mode: topology.Fenced})
	b.pass(6 * time.Second)
	now, a := b.c.Snapshot.TakenAt, b.inst("a")
	source(b.inst("b")).IO = topology.ThreadNo
	b.c.StepAttempts = []failover.RepairAttempt{{Step: "apply the relay log on b:3306", Instance: at("b"), First: noon,
		Last: now, Count: 1, Error: "timeout", IsTimeout: true}}
	a.Reach, a.ReadAt, a.State.ReadOnly, a.State.Boot = topology.Up, now, true, "2"
	return b
}

func reopenedAt(end time.Time) *failover.Recovery {
	return &failover.Recovery{Outcome: failover.RolledBack, EndedAt: end,
		Intent: failover.Intent{Kind: failover.KindFailover, Reopening: failover.ReopeningStarted}}
}

func TestWhenAFailoverReopensItsOldPrimary(t *testing.T) {
	const reopens, waits, staysClosed = failover.BeginReopening, failover.CloseProxies, failover.RollBack
	for name, c := range map[string]struct {
		change      func(*build)
		isAutomatic bool
		afterCancel failover.Act
	}{
		"it is complete":           {func(*build) {}, true, reopens},
		"no step has timed out":    {func(b *build) { b.c.StepAttempts = nil }, false, reopens},
		"it was alive":             {func(b *build) { b.c.Intent.WasDead = false }, false, reopens},
		"it was just reopened":     {func(b *build) { b.c.Last = reopenedAt(noon.Add(-time.Minute)) }, false, reopens},
		"it was reopened long ago": {func(b *build) { b.c.Last = reopenedAt(noon.Add(-2 * time.Hour)) }, true, reopens},
		"the policy forbids it": {func(b *build) { b.c.Policy.Repair.ReadOnlyPrimary = policy.ReadOnlyNever },
			false, reopens},
		"it is down":            {func(b *build) { b.kill("a") }, false, waits},
		"it does not sync":      {func(b *build) { b.inst("a").State.MayLoseCommits = true }, false, staysClosed},
		"it did not sync":       {func(b *build) { b.c.Intent.WasUnsynced = true }, false, staysClosed},
		"an attempt has failed": {func(b *build) { b.c.Intent.Reopening = failover.ReopeningAbandoned }, false, staysClosed},
		"a relay log has more": {func(b *build) { b.inst("a").State.Executed = gtid.MustParse("0-1-99") },
			false, staysClosed},
		"the target has no source": {func(b *build) { b.inst("b").State.Sources = nil }, false, staysClosed},
		"the target is unreadable": {func(b *build) { b.inst("b").Reach = topology.Unclear }, false, waits},
	} {
		t.Run(name, func(t *testing.T) {
			b := slowFailover()
			c.change(b)
			if step := plan.Remaining(b.assessed())[0][0]; (step.Act == reopens) != c.isAutomatic {
				t.Errorf("the next step is %q: %s", step, b.assessed().WhyNotReopen())
			}
			b.c.Intent.CancelledBy = "ann"
			if step := plan.Remaining(b.assessed())[0][0]; step.Act != c.afterCancel {
				t.Errorf("after a cancellation, the next step is %q: %s", step, step.Reason)
			}
		})
	}
}

func TestAReopeningKeepsTheRelayLogAndEndsWithTheNextCrash(t *testing.T) {
	b := slowFailover()
	b.c.Intent.Reopening, b.c.FirstSeen.Intent = failover.ReopeningStarted, b.c.Snapshot.TakenAt
	expectPlan(t, plan.Remaining(b.assessed()), "start replication on b:3306", "set a:3306 writable",
		"roll back to a:3306")
	expectPlan(t, plan.Remaining(b.kill("a").assessed()), "stop reopening a:3306")
}

func TestAReopeningDoesNotBlockTheNextFailover(t *testing.T) {
	b := primary("a").replica("b").kill("a")
	b.c.Last = reopenedAt(noon.Add(-time.Second))
	if list := promotion.FailoverGuards(b.assessed()); len(list) > 0 {
		t.Error(list)
	}
	b.c.Last.Intent.Reopening, b.c.Last.Intent.CancelledBy = "", "ann"
	if list := promotion.FailoverGuards(b.assessed()); len(list) > 0 {
		t.Errorf("after a cancellation: %v", list)
	}
}

func TestAfterACancellationTheAdviceIsToStartTheLastCopy(t *testing.T) {
	b := slowFailover().replica("c", has("0-1-50", "0-1-50")).kill("b")
	b.c.Intent.CancelledBy, b.inst("a").State.Executed = "ann", gtid.MustParse("0-1-50")
	if first := Examine(b.assessed()).Next.Actions[0]; first.String() != "start_server b:3306" {
		t.Errorf("the first advice is %q", first.Text)
	}
}

func TestARequestDoesNotForceAFailoverThatOnlyAppliesItsRelayLog(t *testing.T) {
	behind := has("0-1-100", "0-1-10")
	b := primary("a").replica("b", behind).replica("c", behind).semiSync(1).kill("a").begin()
	b.perform(plan.Remaining(b.assessed())[0])
	if d := b.forcing(""); d.Intent != nil {
		t.Errorf("%s; overridden: %v", d.Message, d.Overridden)
	}
}

func TestAFailoverDoesNotReturnToATargetThatWasTooSlow(t *testing.T) {
	b := slowFailover().kill("a").replica("c", has("0-1-100", "0-1-10"), lag(10*time.Minute))
	lag(0)(b, b.inst("b"))
	b.c.Intent.To = at("c")
	if step := plan.Remaining(b.assessed())[0][0]; step.Act == failover.Retarget {
		t.Error(step.Reason)
	}
}
