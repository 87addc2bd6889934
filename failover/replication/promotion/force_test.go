package promotion

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
)

func TestEachOverridableRuleHasACostAndAnEffect(t *testing.T) {
	for _, r := range PromotionRules {
		if catalogue.OfRule(r.Name).IsWaivable && costOf[r.Name] == 0 {
			t.Errorf("add the rule %s to `overrides`", r.Name)
		}
	}
}
