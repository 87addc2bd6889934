package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/test/scene"
)

func TestEveryFindingAndRefusalHasAShortTitle(t *testing.T) {
	titles := map[string]string{}
	for _, p := range diagnosis.Catalogue() {
		titles[string(p.Code)] = p.Title
	}
	for _, r := range catalogue.Rules() {
		titles[r.Rule] = r.RefusalTitle
	}
	for code, template := range titles {
		title := phrase.Title(template, "a:3306")
		if words := len(strings.Fields(title)); words == 0 || words > 12 || strings.ContainsAny(title, "{|}") {
			t.Errorf("%s: %q", code, title)
		}
	}
}

func TestEqualFindingsAppearOnceAndConsequencesBelowTheirCause(t *testing.T) {
	b := scene.Three().SemiSync(1).Kill("b", "c")
	var got [][]string
	for _, g := range diagnosis.GroupFindings(diagnosis.Analyze(b.Assessed())) {
		if g.Findings[0].Code == "ReplicaDead" {
			got = append(got, slices.Concat([]string{g.Title, g.Findings[0].Message}, g.Consequences))
		}
	}
	if diff := cmp.Diff([][]string{{
		"b:3306 and c:3306 are down", "b:3306 is down: 3 of 3 sidecars cannot reach it; last seen 300 ms ago",
		"a:3306 has too few semi-sync replicas",
	}}, got); diff != "" {
		t.Error(diff)
	}
}
