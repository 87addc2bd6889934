package archtest_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

// maxTerms limits the operands of && and || in one expression. No linter of golangci-lint checks
// that, or the other rules of this file.
const maxTerms = 4

func TestConditionsAreReadable(t *testing.T) {
	for _, f := range files(t, ".go") {
		for _, problem := range denseCode(f) {
			t.Error(problem)
		}
	}
}

func denseCode(f source) (problems []string) {
	set := token.NewFileSet()
	tree, err := parser.ParseFile(set, path.Join(f.pkg, f.name), f.text, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	isProduct := !strings.HasSuffix(f.name, "_test.go") && !strings.HasPrefix(f.pkg, "test/")
	for node := range ast.Preorder(tree) {
		if advice := adviceFor(node, isProduct && !isList(set, node)); advice != "" {
			problems = append(problems, fmt.Sprintf("%s: %s", set.Position(node.Pos()), advice))
		}
	}
	return slices.Compact(problems)
}

func adviceFor(node ast.Node, isProduct bool) string {
	switch n := node.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			return "put parentheses around && beside ||"
		}
		if isProduct && countTerms(n) > maxTerms {
			return "the condition has too many terms; name its facts, or return early"
		}
	case *ast.IfStmt:
		if assignsField(n.Init) {
			return "assign the field before the if statement"
		}
	case *ast.MapType:
		if isProduct && types.ExprString(n.Key) == "bool" {
			return "use an if statement instead of a map with boolean keys"
		}
	}
	return ""
}

// isList reports whether a node joins its terms with && only, and has each on its own line. Such a
// list, as in the comparison of all fields of a struct, is readable at any length.
func isList(set *token.FileSet, node ast.Node) bool {
	e, ok := node.(*ast.BinaryExpr)
	if !ok || e.Op != token.LAND || countTerms(e.Y) > 1 {
		return false
	}
	startsLine := set.Position(e.Y.Pos()).Line > set.Position(e.X.End()).Line
	return startsLine && (countTerms(e.X) == 1 || isList(set, e.X))
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

func countTerms(e ast.Expr) int {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return countTerms(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return countTerms(e.X) + countTerms(e.Y)
		}
	}
	return 1
}

func assignsField(s ast.Stmt) bool {
	assignment, ok := s.(*ast.AssignStmt)
	return ok && slices.ContainsFunc(assignment.Lhs, func(e ast.Expr) bool {
		_, isVariable := e.(*ast.Ident)
		return !isVariable
	})
}

func TestDenseCodeIsFound(t *testing.T) {
	for code, want := range map[string]int{
		"_ = (a && b) || (c && d)":          0,
		"_ = a && b || c":                   1,
		"_ = a && b && !(c || d || e)":      1,
		"if err = f(); err != nil {}":       0,
		"if x.y = f(); ok {}":               1,
		`_ = map[bool]string{true: "a"}[x]`: 1,
	} {
		if got := denseCode(source{"p", "p.go", "package p\nfunc _() {" + code + "}"}); len(got) != want {
			t.Errorf("%s: got %q, want %d problems", code, got, want)
		}
	}
}
