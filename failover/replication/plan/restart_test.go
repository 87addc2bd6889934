package plan_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func plans(b *scene.Builder, kind model.StepKind) bool {
	return slices.ContainsFunc(slices.Concat(plan.Remaining(b.Assessed())...), func(s model.Step) bool { return s.Kind == kind })
}

func TestAnUnsyncedPrimaryIsReopenedOnlyIfItHasKeptItsCommits(t *testing.T) {
	for keptCommitsOf, want := range map[string]bool{"1": true, "0": false, "": false} {
		b := scene.SlowFailover()
		b.Case.Intent.WasUnsynced, b.Case.Intent.FromBootID = true, "1"
		b.Inst("a").State.KeptCommitsOf = keptCommitsOf
		if plans(b, model.BeginReopening) != want {
			t.Errorf("it has kept the commits of run %q, and is reopened: %t", keptCommitsOf, !want)
		}
	}
}

func TestOnlyACancellationReopensAgainstTheChoiceOfAnOperator(t *testing.T) {
	b := scene.SlowFailover()
	b.Case.Intent.Chosen = true
	if plans(b, model.BeginReopening) {
		t.Error("the reopening overrules --to")
	}
	b.Case.Intent.CancelledBy = "ann"
	if !plans(b, model.BeginReopening) {
		t.Error("the cancellation does not reopen a")
	}
}

func TestTheOnlyCandidateIsNotRelaxed(t *testing.T) {
	for promotion, want := range map[policy.Promotion]bool{policy.PreferNot: true, policy.MustNot: false} {
		b := scene.Primary("a").Replica("b", scene.Applies(90, 10)).Replica("c", scene.Applies(90, 10)).
			Rule("c", policy.ServerRule{Promotion: promotion}).Kill("a").Begin()
		if plans(b, model.RelaxSyncing) != want {
			t.Errorf("c has the rule %s, and b is relaxed: %t", promotion, !want)
		}
	}
}
