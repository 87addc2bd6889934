package plan_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestWhenAFailoverReopensItsOldPrimary(t *testing.T) {
	const reopens, waits, staysClosed = model.BeginReopening, model.FenceProxies, model.RollBack
	for name, c := range map[string]struct {
		change      func(*scene.Builder)
		isAutomatic bool
		afterCancel model.StepKind
	}{
		"it is complete":        {func(*scene.Builder) {}, true, reopens},
		"no step has timed out": {func(b *scene.Builder) { b.Case.Attempts = nil }, false, reopens},
		"it was alive":          {func(b *scene.Builder) { b.Case.Intent.WasDead = false }, false, reopens},
		"it was just reopened": {func(b *scene.Builder) { b.Case.Last = scene.ReopenedAt(scene.Noon.Add(-time.Minute)) },
			false, reopens},
		"it was reopened long ago": {func(b *scene.Builder) {
			b.Case.Last = scene.ReopenedAt(scene.Noon.Add(-2 * time.Hour))
		}, true, reopens},
		"the policy forbids it": {func(b *scene.Builder) { b.Case.Policy.Repair.ReadOnlyPrimary = policy.ReadOnlyNever },
			false, reopens},
		"it is down":       {func(b *scene.Builder) { b.Kill("a") }, false, waits},
		"it does not sync": {func(b *scene.Builder) { b.Inst("a").State.MayLoseCommits = true }, false, staysClosed},
		"it did not sync":  {func(b *scene.Builder) { b.Case.Intent.WasUnsynced = true }, false, staysClosed},
		"an attempt has failed": {func(b *scene.Builder) { b.Case.Intent.Reopening = model.ReopeningAbandoned },
			false, staysClosed},
		"a relay log has more": {func(b *scene.Builder) { b.Inst("a").State.Executed = gtid.MustParse("0-1-99") },
			false, staysClosed},
		"the target has no source": {func(b *scene.Builder) { b.Inst("b").State.Sources = nil }, false, staysClosed},
		"the target is unreadable": {func(b *scene.Builder) { b.Inst("b").Reach = topology.Unclear }, false, waits},
	} {
		t.Run(name, func(t *testing.T) {
			b := scene.SlowFailover()
			c.change(b)
			if step := plan.Remaining(b.Assessed())[0][0]; (step.Kind == reopens) != c.isAutomatic {
				t.Errorf("the next step is %q: %s", step, guard.RefuseWritable(b.Assessed(), guard.Reopening))
			}
			b.Case.Intent.CancelledBy = "ann"
			if step := plan.Remaining(b.Assessed())[0][0]; step.Kind != c.afterCancel {
				t.Errorf("after a cancellation, the next step is %q: %s", step, step.Reason)
			}
		})
	}
}

func TestAFailoverDoesNotReturnToATargetThatWasTooSlow(t *testing.T) {
	b := scene.SlowFailover().Kill("a").Replica("c", scene.Has("0-1-100", "0-1-10"), scene.Lag(10*time.Minute))
	scene.Lag(0)(b, b.Inst("b"))
	b.Case.Intent.To = scene.At("c")
	if step := plan.Remaining(b.Assessed())[0][0]; step.Kind == model.Retarget {
		t.Error(step.Reason)
	}
}
