package mysql

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

// destructive matches the statements that can delete a log or data.
var destructive = regexp.MustCompile(`^"(SET STATEMENT \S+ FOR )?(RESET (SLAVE|REPLICA|MASTER|BINARY|%s)|PURGE |` +
	`CLONE INSTANCE|TRUNCATE |DROP |CHANGE (MASTER|REPLICATION))`)

// effectsOfFunctions has the effect of each function that deletes something, including all that it
// calls.
var effectsOfFunctions = map[string]model.EffectKind{
	"ResetChannel":   model.DeletesRelayLog,
	"ResetRelayLog":  model.DeletesRelayLog,
	"SetSource":      model.DeletesRelayLog,
	"ResetBinlogs":   model.DeletesBinaryLog,
	"RevertSession":  model.RevertsRows,
	"clone":          model.DeletesData,
	"removeUpstream": model.DeletesUpstreamLog,
	"setUpstream":    model.DeletesUpstreamLog,
	"becomeTop":      model.DeletesRelayLog, // it keeps a channel from the upstream
	"KeepRelayLog":   "",                    // it names a position in the relay log
	"UseGTID":        "",                    // the relay log is applied
}

// functionsByName parses this package, the dialects and the sessions.
func functionsByName(t *testing.T) map[string][]*ast.FuncDecl {
	t.Helper()
	own, _ := filepath.Glob("*.go")
	dialects, _ := filepath.Glob("dialect/*.go")
	sessions, _ := filepath.Glob("session/*.go")
	functions := map[string][]*ast.FuncDecl{}
	for _, name := range slices.Concat(own, dialects, sessions) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		must(t, err)
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok {
				functions[f.Name.Name] = append(functions[f.Name.Name], f)
			}
		}
	}
	return functions
}

// The guard judges only the effects that a step declares.
func TestEachActDeclaresWhatItCanDelete(t *testing.T) {
	functions := functionsByName(t)
	entries := map[model.StepKind]string{model.Revert: "revert", model.Locate: "Locate",
		model.SaveErrant: "SaveTransactions"}
	for act, f := range acts {
		entries[act] = filepath.Ext(runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name())[1:]
	}
	for act, entry := range entries {
		if functions[entry] == nil {
			t.Errorf("%s has no function %s", act, entry)
		}
		for reached, n := []string{entry}, 0; n < len(reached); n++ {
			name := reached[n]
			if effect, isKnown := effectsOfFunctions[name]; isKnown {
				if effect != "" && !slices.Contains(act.Info().Effects, effect) {
					t.Errorf("%s can call %s, but does not declare %s", act, name, effect)
				}
				continue
			}
			for _, used := range wordsOf(functions[name]) {
				if destructive.MatchString(used) {
					t.Errorf("%s can send %s: add %s to effectsOfFunctions", act, used, name)
				}
				if functions[used] != nil && !slices.Contains(reached, used) {
					reached = append(reached, used)
				}
			}
		}
	}
}

// wordsOf returns the literals of some functions, and the names that they may call.
func wordsOf(functions []*ast.FuncDecl) (words []string) {
	for _, f := range functions {
		for node := range ast.Preorder(f) {
			switch x := node.(type) {
			case *ast.BasicLit:
				words = append(words, x.Value)
			case *ast.SelectorExpr:
				if owner, ok := x.X.(*ast.Ident); !ok || owner.Name != "failover" {
					words = append(words, x.Sel.Name)
				}
			case *ast.CallExpr:
				if name, ok := x.Fun.(*ast.Ident); ok {
					words = append(words, name.Name)
				}
			}
		}
	}
	return words
}
