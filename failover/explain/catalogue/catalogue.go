// Package catalogue explains every problem that Remora reports. A problem can appear as a finding
// of the status, as a check of the doctor, and as the rule of a refusal. It has one entry for all
// of them, so an operator gets the same meaning and the same remedy from each.
//
// Each problem has one condition. If it forbids a promotion, the entry stands with that condition
// in package promotion. The status reports the same hits, or has the condition in a list of package
// diagnosis. The doctor reports the hits of the status, or has a check for a setting that only the
// doctor reads.
package catalogue

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// Problems returns all problems.
func Problems() []model.Problem {
	return slices.Concat(promotion.Problems(), shared, findings, checks, setups, refusals)
}

var (
	byFinding = indexBy(func(s model.Problem) string { return s.Finding })
	byCheck   = indexBy(func(s model.Problem) string { return s.Check })
	byRule    = indexBy(func(s model.Problem) string { return s.Rule })
)

func indexBy(code func(model.Problem) string) map[string]model.Problem {
	index := map[string]model.Problem{}
	for _, s := range Problems() {
		index[code(s)] = s
	}
	delete(index, "")
	return index
}

// OfFinding returns the problem of a finding; the zero value for an unknown code.
func OfFinding(code string) model.Problem { return byFinding[code] }

// OfCheck returns the problem of a check; the zero value for an unknown name.
func OfCheck(name string) model.Problem { return byCheck[name] }

// OfRule returns the problem of a refusal; the zero value for an unknown rule.
func OfRule(name string) model.Problem { return byRule[name] }
