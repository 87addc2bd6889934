// Package catalogue explains every problem that Remora reports. A problem can appear as a finding
// of the status, as a check of the doctor, and as the rule of a refusal. It has one entry for all
// of them, so an operator gets the same meaning and the same remedy from each.
//
// Each problem has one condition. If it forbids a promotion, that is a row of
// promotion.PromotionRules. The status reports the same hits, or has the condition in a list of
// package diagnosis. The doctor reports the hits of the status, or has a check for a setting that
// only the doctor reads.
package catalogue

import (
	"slices"
	"strings"
)

// Subject is a problem. Its texts are complete sentences.
type Subject struct {
	// Finding, Check and Rule are its codes. A code is empty if it does not appear in that form.
	Finding, Check, Rule string
	Meaning              string
	// Why is the reason why the problem matters, unless Meaning contains it. Each check has it.
	Why string
	// Remedy is what an operator can do. CLUSTER and SERVER stand for names.
	Remedy string

	// IsWaivable is true if a forced request continues in spite of the rule.
	IsWaivable bool
	// Effect is what happens then, as a clause. SERVER stands for the new primary.
	Effect string
	// RefusalTitle has at most twelve words. SUBJECT stands for a server.
	RefusalTitle string
	// Command is the shell command of the remedy for a refusal, with the same placeholders.
	Command string
}

// Subjects returns all subjects.
func Subjects() []Subject { return slices.Concat(shared, findings, checks, setups, refusals) }

var (
	byFinding = indexBy(func(s Subject) string { return s.Finding })
	byCheck   = indexBy(func(s Subject) string { return s.Check })
	byRule    = indexBy(func(s Subject) string { return s.Rule })
)

func indexBy(code func(Subject) string) map[string]Subject {
	index := map[string]Subject{}
	for _, s := range Subjects() {
		index[code(s)] = s
	}
	delete(index, "")
	return index
}

// OfFinding returns the subject of a finding; the zero value for an unknown code.
func OfFinding(code string) Subject { return byFinding[code] }

// OfCheck returns the subject of a check; the zero value for an unknown name.
func OfCheck(name string) Subject { return byCheck[name] }

// OfRule returns the subject of a refusal; the zero value for an unknown rule.
func OfRule(name string) Subject { return byRule[name] }

// Anchor names the section of the subject in docs/reference/messages.md. A check and a rule can
// have the same code, and different subjects.
func (s Subject) Anchor() string {
	if s.Finding != "" {
		return strings.ToLower(s.Finding)
	}
	if s.Check != "" {
		return "check-" + s.Check
	}
	return "refusal-" + s.Rule
}
