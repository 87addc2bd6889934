package model

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/remora-ha/remora/internal/xslices"
)

func TestOnlyTheDocumentedWaiversKeepTheGuarantee(t *testing.T) {
	page, err := os.ReadFile("../../docs/internals/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	sentence := regexp.MustCompile(`has waived any rule except these:[^.]+`).FindString(string(page))
	documented := xslices.Map(regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(sentence, -1),
		func(match []string) string { return match[1] })
	if want := slices.Sorted(slices.Values(slices.Concat(postponing, keepingData))); !slices.Equal(documented, want) {
		t.Errorf("the page lists %v, want %v", documented, want)
	}
	held := Guarantee{Holds: true}
	if g := held.Waiving(documented); !g.Holds {
		t.Errorf("the listed rules end the guarantee: %s", g.Reason)
	}
	for _, rule := range []string{RuleDurability, AllRules, "a rule of a later version"} {
		if held.Waiving(Waived{RuleLag, rule}).Holds {
			t.Errorf("it holds without %q", rule)
		}
	}
}
