package archtest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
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

// inspect visits the syntax of each file that matches a pattern, except tests.
func inspect(t *testing.T, visit func(file string, n ast.Node), patterns ...string) {
	for _, pattern := range patterns {
		for _, name := range glob(t, pattern+"/*.go") {
			file, err := parser.ParseFile(token.NewFileSet(), name, read(t, name), parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool { visit(name, n); return true })
		}
	}
}

func TestEachRefusalNamesARuleOfTheCatalogue(t *testing.T) {
	rulePosition, checked := map[string]int{"model.Refuse": 0, "model.RefuseServer": 1}, 0
	inspect(t, func(file string, n ast.Node) {
		call, isCall := n.(*ast.CallExpr)
		if !isCall {
			return
		}
		isWaivable := strings.HasSuffix(types.ExprString(call.Fun), ".Waivable")
		position, isRefusal := rulePosition[types.ExprString(firstOfChain(call).Fun)]
		if !isRefusal {
			return
		}
		code, isLiteral := firstOfChain(call).Args[position].(*ast.BasicLit)
		if !isLiteral {
			return
		}
		checked++
		if rule := catalogue.OfRule(strings.Trim(code.Value, `"`)); rule.Rule == "" || (isWaivable && !rule.IsWaivable) {
			t.Errorf("%s: the refusal with the rule %s does not match the catalogue", file, code.Value)
		}
	}, "*", "*/*", "*/*/*")
	if checked == 0 {
		t.Error("no refusal was found")
	}
}

// firstOfChain returns a() for a().b().c().
func firstOfChain(call *ast.CallExpr) *ast.CallExpr {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok {
		if before, ok := method.X.(*ast.CallExpr); ok {
			return firstOfChain(before)
		}
	}
	return call
}
