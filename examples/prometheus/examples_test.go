// Package prometheus_test checks the examples for Prometheus.
package prometheus_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/suite"
)

const (
	manual  = "../../docs/reference/metrics.md"
	runbook = "https://github.com/remora-ha/remora/blob/main/"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A test of package sidecar verifies that the table lists every metric.
func TestRulesAndDashboardUseExistingMetrics(t *testing.T) {
	var known []string
	for _, m := range regexp.MustCompile("(?m)^\\| `(remora_\\w+)`").FindAllStringSubmatch(read(t, manual), -1) {
		known = append(known, m[1])
	}
	if len(known) < 20 {
		t.Fatalf("only %d metrics are documented", len(known))
	}
	histogram := regexp.MustCompile(`_(bucket|sum|count)$`)
	for _, file := range []string{"alerts.yml", "alerts_test.yml", "dashboard.json"} {
		used := regexp.MustCompile(`\bremora_\w+`).FindAllString(read(t, file), -1)
		if len(used) == 0 {
			t.Errorf("%s uses no metric", file)
		}
		for _, name := range used {
			if !slices.Contains(known, name) && !slices.Contains(known, histogram.ReplaceAllString(name, "")) {
				t.Errorf("%s uses %s, which does not exist", file, name)
			}
		}
	}
}

func TestEachAlertHasARunbookAndAUnitTest(t *testing.T) {
	tests := read(t, "alerts_test.yml")
	alerts := strings.Split(read(t, "alerts.yml"), "- alert: ")[1:]
	for _, text := range alerts {
		name, text, _ := strings.Cut(text, "\n")
		if !strings.Contains(text, "runbook_url: "+runbook+"docs/") { // test/archtest checks the link
			t.Errorf("%s has no runbook", name)
		}
		if !regexp.MustCompile(`alertname: ` + name + `\n\s+exp_alerts:`).MatchString(tests) {
			t.Errorf("no unit test expects %s", name)
		}
	}
}

func TestPromtoolAcceptsTheExamples(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		suite.Missing(t, "the Debian package prometheus")
	}
	for _, args := range []string{"check rules alerts.yml", "test rules alerts_test.yml",
		"check config --syntax-only prometheus.yml"} {
		if out, err := exec.CommandContext(t.Context(), promtool, strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}

// Promtool checks the syntax of each query of the dashboard as that of a rule.
func TestTheQueriesOfTheDashboardAreValid(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		suite.Missing(t, "the Debian package prometheus")
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(read(t, "dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	if first := dashboard.Panels[0].Title; first != "Can clients write?" {
		t.Errorf("the first panel is %q", first)
	}
	type rule struct {
		Record string `json:"record"`
		Expr   string `json:"expr"`
	}
	var rules []rule
	for _, p := range dashboard.Panels {
		for _, q := range p.Targets {
			rules = append(rules, rule{"query", strings.ReplaceAll(q.Expr, "$job", "remora")})
		}
	}
	text, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	file := t.TempDir() + "/rules.json" // JSON is YAML
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	check := exec.CommandContext(t.Context(), promtool, "check", "rules", "--lint=none", file)
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
