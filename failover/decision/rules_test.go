package decision

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

func TestEachPromotionRuleBelongsToACheck(t *testing.T) {
	for _, r := range promotion.PromotionRules {
		if !slices.ContainsFunc(promotion.PromotionChecks,
			func(q promotion.PromotionCheck) bool { return q.Name == r.Check }) {
			t.Errorf("rule %s has no check: %q is not in promotionChecks", r.Name, r.Check)
		}
	}
}

func TestEachRuleIsExplainedOnce(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range promotion.Rules() {
		if r.Name == "" || r.Remedy == "" || !strings.HasSuffix(r.Meaning, ".") || seen[r.Name] {
			t.Errorf("rule without name, meaning or action, or a duplicate: %+v", r)
		}
		seen[r.Name] = true
	}
}

// The test searches the source code for refusals. Each must name a rule from the tables, and must
// be overridable only if the rule is.
func TestEachRefusalHasARule(t *testing.T) {
	rules := map[string]promotion.Rule{}
	for _, r := range promotion.Rules() {
		rules[r.Name] = r
	}
	check := func(e ast.Expr, overridable bool) {
		lit, ok := e.(*ast.BasicLit)
		if !ok || lit.Kind != token.STRING {
			return
		}
		name, err := strconv.Unquote(lit.Value)
		if r, known := rules[name]; err != nil || !known || overridable && !r.Overridable {
			t.Errorf("refusal %s (overridable: %t) does not match the tables of rules", lit.Value, overridable)
		}
	}
	found := 0
	for _, file := range sources(t) {
		ast.Inspect(file, func(n ast.Node) bool {
			lit, ok := n.(*ast.CompositeLit)
			if !ok {
				return true
			}
			fields := map[string]ast.Expr{}
			for _, e := range lit.Elts {
				if kv, ok := e.(*ast.KeyValueExpr); ok {
					if key, ok := kv.Key.(*ast.Ident); ok {
						fields[key.Name] = kv.Value
					}
				}
			}
			if rule := fields["Rule"]; rule != nil {
				check(rule, fields["Overridable"] != nil)
				found++
			}
			return true
		})
	}
	if found < 20 {
		t.Errorf("only %d refusals were found", found)
	}
}

func sources(t *testing.T) []*ast.File {
	t.Helper()
	names, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var list []*ast.File
	for _, n := range names {
		if strings.HasSuffix(n, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), n, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, file)
	}
	return list
}

func TestADryRunShowsWhyACandidateIsRefused(t *testing.T) {
	two := func(opts ...option) *build { return primary("a").replica("b", opts...).replica("c") }
	tests := map[string]*build{
		"busy": two(),
		"channels": two(with(func(st *topology.State) {
			st.Sources = append(st.Sources,
				topology.Source{Addr: "x:3306", Channel: "x"})
		})),
		"clone":  two(),
		"empty":  two(has("", "")),
		"flavor": two(with(func(st *topology.State) { st.Flavor = "mysql" })),
		"purged": two(has("0-1-10", "0-1-10")).change("a",
			func(st *topology.State) { st.Purged = gtid.MustParse("0-1-50") }),
		"semi_sync_plugin": two(with(func(st *topology.State) { st.SemiSync.NoSource = true })),
	}
	tests["busy"].rejoins("b", "")
	tests["clone"].ledger(at("b"), func(r *failover.Record) {
		r.Cloning = &failover.Cloning{Donor: at("a"), Since: noon.Add(-time.Minute)}
	})
	tests["semi_sync_plugin"].semiSync(1).inst("b").State.SemiSync.NoSource = true
	for rule, b := range tests {
		d := Decide(assess.Of(&b.ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}).c), nil)
		i := slices.IndexFunc(d.Refusals, func(r failover.Refusal) bool { return r.Rule == rule })
		if i < 0 {
			t.Errorf("%s: %s", rule, d.Message)
			continue
		}
		shown := func(c failover.Check) bool { return !c.OK && c.Message == d.Refusals[i].Message }
		if !slices.ContainsFunc(d.Checks, shown) {
			t.Errorf("%s: no check shows %q", rule, d.Refusals[i].Message)
		}
	}
}
