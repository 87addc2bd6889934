// Package catalogue explains the rules of refusals. A problem can also appear as a finding of the
// status, and as a check of the doctor. It has one entry for all of them, so an operator gets the
// same meaning and the same remedy from each. The first row that fits has the entry:
//
//	it forbids a promotion     a rule of package promotion
//	another refusal names it   refusals.go
//	the status reports it      a Problem of package diagnosis
//	only the doctor checks it  a Check of package doctor
package catalogue

import (
	"github.com/remora-ha/remora/failover/model"
)

var (
	byFinding = indexBy(func(s model.Problem) string { return s.Finding })
	byCheck   = indexBy(func(s model.Problem) string { return s.Check })
	byRule    = indexBy(func(s model.Problem) string { return s.Rule })
)

func indexBy(code func(model.Problem) string) map[string]model.Problem {
	index := map[string]model.Problem{}
	for _, s := range Rules() {
		index[code(s)] = s
	}
	delete(index, "")
	return index
}

// OfFinding returns the rule that has the problem of a finding; the zero value if there is none.
func OfFinding(code string) model.Problem { return byFinding[code] }

// OfCheck returns the rule that has the problem of a check; the zero value if there is none.
func OfCheck(name string) model.Problem { return byCheck[name] }

// OfRule returns the problem of a refusal; the zero value for an unknown rule.
func OfRule(name string) model.Problem { return byRule[name] }
