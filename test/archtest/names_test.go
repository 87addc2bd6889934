package archtest_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTheProductDoesNotImportTestTools(t *testing.T) {
	for _, r := range rules {
		if !strings.HasPrefix(r.pkg, "test/") && strings.Contains(" "+r.imports, " test/") {
			t.Errorf("%s may import %s", r.pkg, r.imports)
		}
	}
}

func TestAJSONFieldHasTheNameOfItsGoField(t *testing.T) {
	field := regexp.MustCompile("(?m)^\t+([A-Z]\\w*) +[^`\n]+`[^`\n]*json:\"(\\w+)")
	for _, dir := range []string{"api", "failover", "raft/ledger", "httpapi/peer"} {
		err := filepath.WalkDir("../../"+dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			for _, m := range field.FindAllStringSubmatch(read(t, strings.TrimPrefix(name, "../../")), -1) {
				if !strings.EqualFold(m[1], strings.ReplaceAll(m[2], "_", "")) {
					t.Errorf("%s: field %s has the JSON name %s", name, m[1], m[2])
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// folders are the top-level folders of the product. Each may import only those after it.
var folders = strings.Fields("tools cmd cli sidecar web httpapi raft templates kv proxysql mysql doctor api failover internal")

func TestImportsBetweenFoldersPointOneWay(t *testing.T) {
	rank := func(pkg string) int { return slices.Index(folders, strings.Split(pkg, "/")[0]) }
	for _, r := range rules {
		for _, imported := range strings.Fields(r.imports) {
			if rank(imported) >= 0 && rank(imported) < rank(r.pkg) {
				t.Errorf("%s may import %s, which is in a higher folder", r.pkg, imported)
			}
		}
	}
}
