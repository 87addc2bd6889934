package cli

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/catalogue"
)

func TestASubjectHasOneRemedy(t *testing.T) {
	entries := slices.Concat(findingEntries(), checkEntries(), refusalEntries())
	for _, s := range catalogue.Subjects() {
		for page, code := range codesOf(s) {
			isShared := func(e entry) bool { return e.page == page && e.Code == code && e.Remedy == s.Sentence() }
			if code != "" && !slices.ContainsFunc(entries, isShared) {
				t.Errorf("the %s lack %s with the remedy of its subject", page, code)
			}
		}
	}
}
