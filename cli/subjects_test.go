package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
)

func TestEachCodeHasExactlyOneSubject(t *testing.T) {
	subjects := map[string]int{}
	for _, s := range catalogue.Subjects() {
		for page, code := range map[string]string{"findings": s.Finding, "checks": s.Check, "refusals": s.Rule} {
			if code != "" {
				subjects[page+" "+code]++
			}
		}
		if !strings.HasSuffix(s.Meaning, ".") || !strings.HasSuffix(s.Remedy, ".") {
			t.Errorf("%+v needs a meaning and a remedy in complete sentences", s)
		}
	}
	for _, e := range slices.Concat(findingEntries(), checkEntries(), refusalEntries()) {
		key := e.page + " " + e.Code
		if subjects[key] != 1 {
			t.Errorf("%s has %d subjects", key, subjects[key])
		}
		delete(subjects, key)
	}
	for key := range subjects {
		t.Errorf("nothing reports %s", key)
	}
}
