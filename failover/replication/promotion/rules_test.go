package promotion

import (
	"slices"
	"testing"
)

func TestEachRuleIsComplete(t *testing.T) {
	for _, r := range rules {
		if !slices.ContainsFunc(PromotionChecks, func(q PromotionCheck) bool { return q.Name == r.check }) {
			t.Errorf("the check %q of the rule %s is not in PromotionChecks", r.check, r.Rule)
		}
		if r.IsWaivable != (r.cost != 0) {
			t.Errorf("the rule %s needs a cost exactly if it is waivable", r.Rule)
		}
	}
}
