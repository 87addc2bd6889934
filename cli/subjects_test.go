package cli

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
)

func TestEachCodeHasExactlyOneSubject(t *testing.T) {
	subjects := map[string]int{}
	for _, s := range catalogue.Problems() {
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
