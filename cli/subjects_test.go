package cli

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
)

// writtenProblems returns each entry that has texts of its own.
func writtenProblems() []model.Problem {
	list := catalogue.Rules()
	for _, p := range diagnosis.Catalogue() {
		if p.Check+p.Meaning+p.Why+p.Remedy != "" {
			list = append(list, model.Problem{Finding: string(p.Code), Check: p.Check, Meaning: p.Meaning, Remedy: p.Remedy})
		}
	}
	for _, c := range doctor.Catalogue() {
		if c.Meaning+c.Why+c.Remedy != "" {
			list = append(list, model.Problem{Check: c.Name, Meaning: c.Meaning, Remedy: c.Remedy})
		}
	}
	return list
}

func TestEachCodeHasExactlyOneSubject(t *testing.T) {
	subjects := map[string]int{}
	for _, s := range writtenProblems() {
		for form, code := range map[string]string{"findings": s.Finding, "checks": s.Check, "refusals": s.Rule} {
			if code != "" {
				subjects[form+" "+code]++
			}
		}
		if !strings.HasSuffix(s.Meaning, ".") || !strings.HasSuffix(s.Remedy, ".") {
			t.Errorf("%+v needs a meaning and a remedy in complete sentences", s)
		}
	}
	entries := map[string][]entry{"findings": findingEntries(), "checks": checkEntries(), "refusals": refusalEntries()}
	for form, list := range entries {
		for _, e := range list {
			key := form + " " + e.Code
			if subjects[key] != 1 {
				t.Errorf("%s has %d subjects", key, subjects[key])
			}
			delete(subjects, key)
		}
	}
	for key := range subjects {
		t.Errorf("nothing reports %s", key)
	}
}
