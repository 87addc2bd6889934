package archtest_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// deciders are the packages that learn about servers only from the assessment.
const deciders = "replication/* explain/* routing guard standby kind operation"

// rawSelectors give access to readings, or to what the assessment has already taken into account.
var rawSelectors = regexp.MustCompile(`^(topology\.(State|Server|Source|SemiSync)|Policy\.GTID|` +
	`Snapshot\.(Servers|Server|State|SourceOf|ChannelTo|ReplicatesFrom)|\w*\.Flavor)$`)

// rawUses lists the places where a file bypasses the assessment.
func rawUses(name, text string) (list []string) {
	set := token.NewFileSet()
	tree, err := parser.ParseFile(set, name, text, 0)
	if err != nil {
		return []string{err.Error()}
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		what := ""
		switch n := n.(type) {
		case *ast.SelectorExpr:
			owner := types.ExprString(n.X)
			use := owner[strings.LastIndexAny(owner, ".)]")+1:] + "." + n.Sel.Name
			if rawSelectors.MatchString(use) {
				what = use
			}
		case *ast.BasicLit:
			if n.Value == `"mysql"` || n.Value == `"mariadb"` {
				what = n.Value
			}
		}
		if what != "" {
			list = append(list, fmt.Sprintf("%s uses %s; ask failover/assess instead", set.Position(n.Pos()), what))
		}
		return true
	})
	return list
}

func TestDecisionsUseOnlyTheAssessment(t *testing.T) {
	for _, pkg := range strings.Fields(deciders) {
		for _, name := range glob(t, "failover/"+pkg+"/*.go") {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			for _, use := range rawUses(name, read(t, name)) {
				t.Error(use)
			}
		}
	}
}

func TestUsesOfReadingsAreFound(t *testing.T) {
	for _, code := range []string{`c.Snapshot.Server(a)`, `c.Snapshot.Servers`, `s.Product == "mysql"`, `f(a).Flavor`,
		`new(topology.State)`, `c.Policy.GTID`} {
		if len(rawUses("x.go", "package x\nvar _ = "+code)) == 0 {
			t.Errorf("%s is allowed", code)
		}
	}
}

// The doctor also reads variables, and writes statements for each flavor. Only facts.go has
// readings.
func TestTheDoctorUsesTheAssessment(t *testing.T) {
	for _, name := range glob(t, "doctor/*.go") {
		isExempt := strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, "/facts.go")
		if use := readingOfServer.FindString(read(t, name)); use != "" && !isExempt {
			t.Errorf("%s uses %s; ask the assessment instead", name, use)
		}
	}
}

var readingOfServer = regexp.MustCompile(`\b(topology|[a-z]|donor|target)\.State\b`)
