package archtest_test

import (
	"regexp"
	"strings"
	"testing"
)

// dependsOnWording finds a decision that tests whether a sentence is empty, or spells out a rule.
var dependsOnWording = regexp.MustCompile(
	`\b(why|words|sentence|Message|String\(\)|(Why|[dD]escribe)\w*\([^()]*\)) [!=]= ""|\.Rule [!=]= "\w`)

func TestNoDecisionDependsOnWording(t *testing.T) {
	for _, name := range glob(t, "failover/*/*.go") {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, use := range dependsOnWording.FindAllString(read(t, name), -1) {
			t.Errorf("%s has `%s`; use a *reason.Reason, or the constant of the rule", name, use)
		}
	}
}
