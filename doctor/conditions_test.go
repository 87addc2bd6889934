package doctor

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
)

func TestEachRiskHasACheck(t *testing.T) {
	for _, x := range assess.Conditions {
		hasCheck := slices.ContainsFunc(Catalogue(), func(c Check) bool { return c.Name == x.Code })
		if isReported := x.Danger != ""; isReported != hasCheck {
			t.Errorf("%s needs either both a danger and a check of the doctor, or neither", x.Code)
		}
	}
}
