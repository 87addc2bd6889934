package archtest_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTheModuleKeepsItsArchitecture(t *testing.T) {
	list := sources(t)
	if len(list) < 50 {
		t.Fatalf("found %d files only: the test does not see the module", len(list))
	}
	for _, sentence := range check(list) {
		t.Error(sentence)
	}
}

// TestBrokenRulesAreFound proves that the test above can fail.
func TestBrokenRulesAreFound(t *testing.T) {
	imports := func(paths ...string) string {
		text := "package p\n"
		for _, p := range paths {
			text += "import \"" + p + "\"\n"
		}
		return text
	}
	for _, tc := range []struct {
		name string
		file source
		want string // of the one sentence; empty: nothing is broken
	}{
		{
			"an import of the table",
			source{"failover/model", "a.go", imports(module+"/failover/model/topology", "time", "strings")}, "",
		},
		{
			"an adapter that imports another",
			source{"mysql", "a.go", imports(module + "/proxysql")},
			"mysql/a.go:2:8: mysql imports proxysql",
		},
		{
			"the core importing an adapter",
			source{"failover/model/topology", "a.go", imports(module + "/mysql")},
			"failover/model/topology/a.go:2:8: failover/model/topology imports mysql",
		},
		{
			"a decision that depends on a text",
			source{"raft/ledger", "a.go", imports(module + "/failover/explain/catalogue")},
			"raft/ledger/a.go:2:8: raft/ledger decides, so it must not import failover/explain/catalogue",
		},
		{
			"an adapter's test may use the lab",
			source{"proxysql", "a_test.go", imports(module+"/test/lab", module+"/proxysql", "go.uber.org/goleak")}, "",
		},
		{
			"an adapter itself may not",
			source{"proxysql", "a.go", imports(module + "/test/lab")},
			"proxysql/a.go:2:8: proxysql imports test/lab",
		},
		{
			"the lab importing the product",
			source{"test/lab", "a.go", imports(module + "/sidecar")},
			"test/lab/a.go:2:8: test/lab imports sidecar",
		},
		{
			"raft beyond consensus",
			source{"proxysql", "a.go", imports("github.com/hashicorp/raft")},
			"proxysql/a.go:2:8: proxysql imports github.com/hashicorp/raft",
		},
		{
			"a library whose name only begins alike",
			source{"raft/consensus", "a.go", imports("go.etcd.io/bboltx")},
			"raft/consensus/a.go:2:8: raft/consensus imports go.etcd.io/bboltx",
		},
		{
			"a package without a row",
			source{"utils", "a.go", imports()},
			"utils: the package has no row in test/archtest/rules_test.go",
		},
		{
			"a pure package that logs",
			source{"raft/ledger", "a.go", imports("log/slog")},
			"raft/ledger/a.go:2:8: raft/ledger imports log/slog, and it is pure",
		},
		{
			"a pure package that reads the clock",
			source{"failover/model", "a.go", imports("time") + "var now = time.Now()"},
			"failover/model/a.go:3:11: failover/model uses time.Now, and it is pure",
		},
		{
			"also under another name",
			source{"failover/model", "a.go", "package p\nimport t \"time\"\nvar f = t.Sleep"},
			"failover/model/a.go:3:9: failover/model uses time.Sleep, and it is pure",
		},
		{
			"a pure package that starts a goroutine",
			source{"failover/model/topology", "a.go", "package p\nfunc f() { go f() }"},
			"failover/model/topology/a.go:2:12: starts a goroutine, and failover/model/topology is pure",
		},
		{
			"an exception, used as it was granted",
			source{"failover/model/topology", "a.go", imports("net") + "var ip = net.ParseIP(\"::1\")"}, "",
		},
		{
			"an exception, used for more",
			source{"failover/model/topology", "a.go", imports("net") + "var d = net.Dial"},
			"failover/model/topology/a.go:3:9: failover/model/topology uses net.Dial; of that import it may use net.SplitHostPort net.JoinHostPort net.ParseIP",
		},
		{
			"a test of a pure package reads golden files",
			source{"raft/ledger", "a_test.go", imports("os", "pgregory.net/rapid")}, "",
		},
		{
			"a test that sleeps",
			source{"sidecar", "a_test.go", imports("time") + "func f() { time.Sleep(1) }"},
			"sidecar/a_test.go:3:12: a test uses time.Sleep; wait for a condition with a deadline",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var want []string
			if tc.want != "" {
				want = []string{tc.want}
			}
			got := check([]source{tc.file})
			for i := range got {
				got[i], _, _ = strings.Cut(got[i], "; it may import ")
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

// sources reads every Go file of the module.
func sources(t *testing.T) []source {
	t.Helper()
	return files(t, ".go")
}

// files reads the files of the module with one of the extensions. It walks the directories itself:
// `go list` would hide new packages from the cache of test results.
func files(t *testing.T, extensions ...string) []source {
	t.Helper()
	root := filepath.Join("..", "..")
	skipped := []string{"testdata", "bin", "node_modules"}
	var list []source
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch base := filepath.Base(name); {
		case err != nil:
			return err
		case d.IsDir() && name != root && (base[0] == '.' || base[0] == '_' || slices.Contains(skipped, base)):
			return fs.SkipDir
		case d.IsDir() || !slices.Contains(extensions, filepath.Ext(name)):
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		pkg, err := filepath.Rel(root, filepath.Dir(name))
		list = append(list, source{filepath.ToSlash(pkg), filepath.Base(name), string(text)})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}
