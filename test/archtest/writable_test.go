package archtest_test

import (
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestOnlyTheGuardBuildsTheStepThatMakesAServerWritable(t *testing.T) {
	root := os.DirFS("../..")
	for _, dir := range []string{"failover", "sidecar"} {
		err := fs.WalkDir(root, dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			if strings.Contains(string(text), "Kind: model.SetWritable") && name != "failover/guard/writable.go" {
				t.Errorf("%s must call guard.MakeWritable", name)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
