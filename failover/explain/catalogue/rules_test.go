package catalogue_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
)

func TestEachRuleIsExplainedOnce(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range catalogue.Rules() {
		if r.Remedy == "" || !strings.HasSuffix(r.Meaning, ".") || seen[r.Rule] {
			t.Errorf("rule without name, meaning or action, or a duplicate: %+v", r)
		}
		seen[r.Rule] = true
	}
}

func TestACommandForAServerNeedsARemedyThatAdvisesIt(t *testing.T) {
	purged := func() *model.Refusal { return model.RefuseServer("a:1", model.RulePurged, "it needs purged logs") }
	list := []model.Refusal{*purged().Advising("do not use --clone yet"), *purged().Advising("replace all data").WithCommand()}
	catalogue.CompleteRefusals("main", list)
	if list[0].Command != "" || list[1].Command != "remora server rejoin main a:1 --clone" {
		t.Errorf("%#v", list)
	}
}

func TestARefusalNamesTheCommandOfItsRemedy(t *testing.T) {
	list := []model.Refusal{{Rule: "downtime", Subject: "[::1]:3306"}, {Rule: "paused", Command: "remora resume --all"}}
	catalogue.CompleteRefusals("main", list)
	if list[0].Title != "[::1]:3306 is in downtime" ||
		list[0].Command != "remora server undrain --downtime-only main '[::1]:3306'" ||
		list[1].Command != "remora resume --all" {
		t.Errorf("%#v", list)
	}
}
