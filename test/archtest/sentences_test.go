package archtest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model/phrase"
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

// forms returns the number of arguments of each sentence and each refusal, by its qualified name.
func forms(t *testing.T) map[string]int {
	counts := map[string]int{}
	inspect(t, func(file string, n ast.Node) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || !spec.Names[0].IsExported() {
			return
		}
		name, template := path.Base(path.Dir(file))+"."+spec.Names[0].Name, ""
		ast.Inspect(spec.Values[0], func(part ast.Node) bool {
			switch part := part.(type) {
			case *ast.BasicLit:
				template += strings.Trim(part.Value, `"`)
			case *ast.CallExpr:
				checkRule(t, name, part)
				template += phrase.When(types.ExprString(part.Fun) == "ofServer", "{server}")
			}
			return true
		})
		counts[name] = len(say.Placeholders(template))
	}, "failover/explain/say", "failover/explain/refuse")
	return counts
}

// checkRule compares the form of a refusal with the catalogue.
func checkRule(t *testing.T, name string, call *ast.CallExpr) {
	method, isWaivable := call.Fun.(*ast.SelectorExpr)
	if isWaivable {
		call = method.X.(*ast.CallExpr)
	}
	if !strings.HasPrefix(name, "refuse.") {
		return
	}
	rule := catalogue.OfRule(strings.Trim(types.ExprString(call.Args[0]), `"`))
	if rule.Rule == "" || (isWaivable && !rule.IsWaivable) {
		t.Errorf("%s does not match a rule of the catalogue", name)
	}
}

func TestEachSentenceIsUsedWithItsArguments(t *testing.T) {
	counts := forms(t)
	unused := maps.Clone(counts)
	inspect(t, func(file string, n ast.Node) {
		if use, ok := n.(*ast.SelectorExpr); ok {
			delete(unused, types.ExprString(use))
		}
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return
		}
		for method, others := range map[string]int{"": 0, ".Reason": 0, ".If": 1, ".When": 1} {
			name := strings.TrimSuffix(types.ExprString(call.Fun), method)
			want, isForm := counts[name]
			if isForm && name+method == types.ExprString(call.Fun) && len(call.Args) != want+others {
				t.Errorf("%s passes %d arguments to %s, which has %d", file, len(call.Args)-others, name, want)
			}
		}
	}, "*", "*/*", "*/*/*")
	for name := range unused {
		t.Errorf("nothing uses %s", name)
	}
}
