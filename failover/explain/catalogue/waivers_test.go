package catalogue

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
)

func TestOnlyTheDocumentedWaiversKeepTheGuarantee(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	sentence := regexp.MustCompile(`has waived any rule except these:[^.]+`).FindString(string(page))
	documented := xslices.Map(regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(sentence, -1),
		func(match []string) string { return match[1] })
	held := model.Guarantee{Holds: true}
	keeping := xslices.Filter(Rules(), func(p model.Problem) bool { return held.Waiving(model.Waived{p.Rule}).Holds })
	if want := xslices.Map(keeping, func(p model.Problem) string { return p.Rule }); !slices.Equal(documented, want) {
		t.Errorf("the page lists %v, want %v", documented, want)
	}
	if g := held.Waiving(documented); !g.Holds {
		t.Errorf("the listed rules end the guarantee: %s", g.Reason)
	}
	for _, rule := range []string{model.RuleDurability, model.AllRules, "a rule of a later version"} {
		if held.Waiving(model.Waived{model.RuleLag, rule}).Holds {
			t.Errorf("it holds without %q", rule)
		}
	}
}
