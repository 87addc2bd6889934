package archtest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

const (
	maxMethods = 25
	maxFields  = 15
)

// large are the types that exceed the limits, with the reason. Types with few methods, which only
// carry data, may have any number of fields.
var large = map[string]string{
	"mysql.actor":                    "the steps of most acts are parts of others and use the same session",
	"internal/mysql/dialect.mysql":   "one method for each statement of the interface Dialect",
	"internal/mysql/dialect.mariadb": "one method for each statement of the interface Dialect",
	"proxysql.Admin":                 "all methods take turns on one connection to ProxySQL",
	"proxysql.task":                  "one question to ProxySQL, in the stages in which it is answered",
	"internal/cli.app":               "one method for each command",
	"sidecar.Sidecar":                "implements api.Node, which has 27 methods",
	"sidecar.Ports":                  "one field for each interface to the outside",
	"sidecar/config.Config":          "one field for each section of the configuration file",
	"sidecar/leader.Controller":      "contains the components of a cluster",
	"sidecar/lease.Holder":           "the lease, and the clocks on which it depends",
	"sidecar/monitor.Monitor":        "starts and stops the watchers for all who need views",
	"sidecar/monitor.watcher":        "the schedule and the last view of one instance",
	"sidecar/heartbeat.Evidence":     "answers every question about what sidecars reported",
	"sidecar/proxy.reconciler":       "what is known about one cluster in the local ProxySQL",
	"consensus.Node":                 "checks every message between raft and the network",
	"api.Client":                     "one method for each request",
	"api.server":                     "one method for each request",
	"templates.Runner":               "one file with its consul-template process",
	"topology.State":                 "everything that is read of a server",
	"doctor.Server":                  "everything that an examination reads of a server",
	"failover.facts":                 "the questions that several findings and rules share",
	"mysql.Prober":                   "the state of one kept connection",
	"internal/mysql/client.wire":     "the state of one connection",
}

func TestTypesAreSmall(t *testing.T) {
	methods, fields := map[string]int{}, map[string]int{}
	for _, f := range sources(t) {
		if strings.HasSuffix(f.name, "_test.go") || strings.HasPrefix(f.pkg, "test/lab") ||
			slices.Contains([]string{"test/world", "test/standin"}, f.pkg) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), f.name, f.text, 0)
		if err != nil {
			t.Fatal(err)
		}
		countMembers(f.pkg, file, methods, fields)
	}
	for name, n := range methods {
		if large[name] == "" && n > maxMethods {
			t.Errorf("%s has %d methods: split it, or give the reason in this file", name, n)
		}
	}
	for name, n := range fields {
		if large[name] == "" && n > maxFields && methods[name] > 5 {
			t.Errorf("%s has %d fields: split it, or give the reason in this file", name, n)
		}
	}
	for name := range large {
		if methods[name] <= maxMethods && fields[name] <= maxFields {
			t.Errorf("%s is small by now: remove its reason from this file", name)
		}
	}
}

func countMembers(pkg string, file *ast.File, methods, fields map[string]int) {
	for _, decl := range file.Decls {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			if d.Recv != nil {
				methods[path.Join(pkg, ".")+"."+receiver(d.Recv.List[0].Type)]++
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				s, ok := spec.(*ast.TypeSpec)
				if !ok {
					continue
				}
				if st, ok := s.Type.(*ast.StructType); ok {
					fields[pkg+"."+s.Name.Name] = st.Fields.NumFields()
				}
			}
		}
	}
}

// receiver is the name of the type that a method belongs to.
func receiver(e ast.Expr) string {
	switch x := e.(type) {
	case *ast.StarExpr:
		return receiver(x.X)
	case *ast.IndexExpr:
		return receiver(x.X)
	case *ast.Ident:
		return x.Name
	}
	return ""
}
