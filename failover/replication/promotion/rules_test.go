package promotion_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

func TestEachPromotionRuleBelongsToACheck(t *testing.T) {
	for _, r := range promotion.PromotionRules {
		if !slices.ContainsFunc(promotion.PromotionChecks,
			func(q promotion.PromotionCheck) bool { return q.Name == r.Check }) {
			t.Errorf("rule %s has no check: %q is not in promotionChecks", r.Name, r.Check)
		}
		if catalogue.OfRule(r.Name).Rule == "" {
			t.Errorf("rule %s is not in the catalogue", r.Name)
		}
	}
}

func TestEachRuleIsExplainedOnce(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range catalogue.Rules() {
		if r.Remedy == "" || !strings.HasSuffix(r.Meaning, ".") || seen[r.Rule] {
			t.Errorf("rule without name, meaning or action, or a duplicate: %+v", r)
		}
		seen[r.Rule] = true
	}
}

// The test searches the source code for refusals. Each must name a rule from the tables, and must
// be overridable only if the rule is.
func TestEachRefusalHasARule(t *testing.T) {
	check := func(e ast.Expr, overridable bool) {
		lit, ok := e.(*ast.BasicLit)
		if !ok || lit.Kind != token.STRING || lit.Value == `""` { // an empty text is a subject
			return
		}
		name, err := strconv.Unquote(lit.Value)
		if r := catalogue.OfRule(name); err != nil || r.Rule == "" || (overridable && !r.IsWaivable) {
			t.Errorf("refusal %s (overridable: %t) does not match the tables of rules", lit.Value, overridable)
		}
	}
	found := 0
	for _, file := range sources(t) {
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 3 && types.ExprString(call.Fun) == "refuse" {
				check(call.Args[0], false)
			}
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
	names, err := filepath.Glob("../../*/*.go")
	nested, _ := filepath.Glob("../../*/*/*.go") // only a malformed pattern causes an error
	names = append(names, nested...)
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

func TestARefusalNamesTheCommandOfItsRemedy(t *testing.T) {
	list := []model.Refusal{{Rule: "downtime", Subject: "[::1]:3306"}, {Rule: "paused", Command: "remora resume --all"}}
	catalogue.CompleteRefusals("main", list)
	if list[0].Title != "[::1]:3306 is in downtime" ||
		list[0].Command != "remora server undrain --downtime-only main '[::1]:3306'" ||
		list[1].Command != "remora resume --all" {
		t.Errorf("%#v", list)
	}
}
