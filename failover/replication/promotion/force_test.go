package promotion

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
)

func TestEachOverridableRuleHasACostAndAnEffect(t *testing.T) {
	for _, r := range PromotionRules {
		if o := overrides[r.Name]; catalogue.OfRule(r.Name).IsWaivable && (o.cost == 0 || o.effect == "") {
			t.Errorf("add the rule %s to `overrides`", r.Name)
		}
	}
}
