package promotion

import "testing"

func TestEachOverridableRuleHasACostAndAnEffect(t *testing.T) {
	for _, r := range PromotionRules {
		if o := overrides[r.Name]; r.Overridable && (o.cost == 0 || o.effect == "") {
			t.Errorf("add the rule %s to `overrides`", r.Name)
		}
	}
}
