package archtest_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// named is a file or a folder of the module in backquotes.
var named = regexp.MustCompile("`((?:[a-z_]+/)+[a-z_]*(?:\\.[a-z]+)?|[a-z_.]+\\.(?:yaml|go|md))`")

// TestNamedFilesExist holds the instructions for contributors to the files that they name.
func TestNamedFilesExist(t *testing.T) {
	root := filepath.Join("..", "..")
	for _, page := range []string{"CONTRIBUTING.md", "docs/internals/architecture.md", "docs/internals/testing.md"} {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			if _, err := os.Stat(filepath.Join(root, m[1])); err != nil {
				t.Errorf("%s names %s, which does not exist", page, m[1])
			}
		}
	}
}
