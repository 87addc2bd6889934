package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// The test executes plans with random positions and failures. No server may be promoted before
// the anchor is committed, no replica may continue from a wrong position, and with semi-sync no
// received transaction may be lost.
func TestPositionsAreNeverGuessed(t *testing.T) {
	promoted := 0
	scene.CheckMany(t, 3, func(t *rapid.T) {
		b := scene.Primary("a")
		most := uint64(0)
		for k := range rapid.IntRange(1, 4).Draw(t, "replicas") {
			read := scene.OneOf(t, "read", uint64(100), 100, 90, 80)
			b.Replica(string(rune('b'+k)), scene.AtPosition(read, scene.OneOf(t, "applied", read, read, 80)))
			most = max(most, read)
		}
		semiSync := scene.OneOf(t, "semi-sync", false, true)
		if semiSync {
			b.SemiSync(scene.OneOf(t, "wait count", 1, 2))
		}
		b.ByPosition()
		if scene.OneOf(t, "switchover", false, true) {
			b.Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")})
		} else {
			b.Kill("a")
		}
		if !b.Commit() {
			return
		}
		for round := range 60 {
			stages := plan.Remaining(b.Assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				switch an, i := b.Case.Intent.Anchor, b.Case.Snapshot.Server(s.Target); {
				case s.Kind == model.Promote && (an == nil || an.Target != s.Target):
					t.Fatalf("%s before it is known where it stands", s)
				case s.Kind == model.Promote && semiSync && an.Source.Pos < most:
					t.Fatalf("%s at %s, and somebody received up to %d", s, an.Source, most)
				case s.Kind == model.Repoint && (s.Position != an.At || s.CurrentPosition != an.Source):
					t.Fatalf("%s at %s from %s", s, s.Position, s.CurrentPosition)
				case s.Kind == model.Repoint && i.State.IsReplica() && scene.Source(i).AppliedTo != an.Source:
					t.Fatalf("%s, which stands at %s and not at %s", s, scene.Source(i).AppliedTo, an.Source)
				case s.Kind == model.Promote:
					promoted++
					if scene.OneOf(t, "cut short", true, false) {
						b.CutShort(t, s)
						continue
					}
				}
				if s.Optional && scene.OneOf(t, fmt.Sprintf("%d fails", round), true, false) {
					continue
				}
				b.Effect(s)
				b.OneWriter(t)
				if b.Case.Intent == nil {
					break
				}
			}
			b.Pass(scene.OneOf(t, "time", time.Second, 8*time.Second))
		}
		if b.Reaches(scene.At("a")) {
			t.Fatalf("it does not end: %s", plan.Remaining(b.Assessed())[0])
		}
	})
	if promoted == 0 {
		t.Error("nobody was ever promoted: nothing was tested")
	}
}

// An anchor is valid only for one target, and only while the target is at this position.
func TestAnInvalidAnchorIsReplaced(t *testing.T) {
	located := func() *scene.Builder {
		b := scene.Primary("a").Replica("b").Replica("c").ByPosition().Kill("a").Begin()
		for range 2 {
			b.Perform(plan.Remaining(b.Assessed())[0])
		}
		expectPlan(t, plan.Remaining(b.Assessed()), "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306",
			"finish")
		return b
	}
	b := located()
	b.Inst("b").State.Sources[0].SQL = topology.ThreadYes
	expectPlan(t, plan.Remaining(b.Assessed())[:2], "read the position of b:3306", "promote b:3306")

	b = located()
	b.Inst("b").State.Sources[0].AppliedTo = scene.Position(101)
	expectPlan(t, plan.Remaining(b.Assessed())[:2], "read the position of b:3306", "promote b:3306")

	// Only a part of a transaction was received. The SQL thread was killed, and reports that as an
	// error.
	b = located()
	b.Inst("b").State.Sources[0].ReadTo, b.Inst("b").State.Sources[0].SQLError = scene.Position(105),
		"1756 the workers are stopped"
	expectPlan(t, plan.Remaining(b.Assessed()), "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306",
		"finish")

	// The same error before the commit of the anchor.
	b = scene.Primary("a").Replica("b", scene.AtPosition(105, 100), scene.FailedBy(0, assess.ErrWorkersStopped),
		scene.LastLag(0, time.Second)).
		Replica("c", scene.AtPosition(90, 90)).ByPosition().Kill("a").Begin()
	b.Perform(plan.Remaining(b.Assessed())[0])
	expectPlan(t, plan.Remaining(b.Assessed())[:2], "read the position of b:3306", "promote b:3306")

	b = located()
	b.Unreachable("b", "s1", "s2", "s3")
	scene.Source(b.Inst("c")).IO, scene.Source(b.Inst("c")).SQL = topology.ThreadNo, topology.ThreadNo
	expectPlan(t, plan.Remaining(b.Assessed())[:3], "choose c:3306 as the new primary", "read the position of c:3306",
		"promote c:3306")
	b.Perform(plan.Remaining(b.Assessed())[0])
	expectPlan(t, plan.Remaining(b.Assessed())[:2], "read the position of c:3306", "promote c:3306")
}

// An interrupted promotion leaves a target without a source. Its position is still known from the
// anchor. If another target replaces it, the plan must not wait for it.
func TestATargetWithoutASourceDoesNotBlockTheRecovery(t *testing.T) {
	forgot := func(opts ...scene.Option) *scene.Builder {
		b := scene.Primary("a").Replica("b").Replica("c", opts...).ByPosition().Kill("a").Begin()
		for range 2 {
			b.Perform(plan.Remaining(b.Assessed())[0])
		}
		b.Inst("b").State.Sources = nil
		return b
	}
	expectPlan(t, plan.Remaining(assess.Of(&forgot(scene.AtPosition(100, 90)).Case))[:2], "promote b:3306",
		"route writes to b:3306")

	behind := forgot(scene.AtPosition(90, 90)).Policy(func(p *policy.Policy) { p.Durability = policy.SemiSync })
	behind.Kill("b")
	behind.Perform(plan.Remaining(assess.Of(&behind.Case))[0]) // stops the IO thread of c
	first := plan.Remaining(assess.Of(&behind.Case))[0][0]
	if !first.OnlyWaits || !strings.Contains(first.Reason, "missing transactions that b:3306") {
		t.Errorf("it goes on without what the dead target had: %s: %s", first, first.Reason)
	}

	b := forgot().Kill("b")
	for _, want := range []string{"choose c:3306 as the new primary", "read the position of c:3306"} {
		if got := plan.Remaining(b.Assessed())[0].String(); got != want {
			t.Errorf("its next is %s, want %s", got, want)
		}
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	b.Inst("b").Reach, b.Inst("b").ReadAt = topology.Up, b.Case.Snapshot.TakenAt
	expectPlan(t, plan.Remaining(b.Assessed())[:2], "promote c:3306", "route writes to c:3306")
}
