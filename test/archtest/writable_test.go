package archtest_test

import (
	"io/fs"
	"os"
	"regexp"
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

func TestTheTableOfTheGuardNamesExistingFunctions(t *testing.T) {
	places := regexp.MustCompile(`(\S+\.go), (\w+)\.`).FindAllStringSubmatch(read(t, "failover/guard/writable.go"), -1)
	if len(places) == 0 {
		t.Fatal("the table names no function")
	}
	for _, m := range places {
		file, function := m[1], m[2]
		if !regexp.MustCompile(`(?m)^func (\(.*?\) )?` + function + `\(`).MatchString(read(t, file)) {
			t.Errorf("%s has no function %s", file, function)
		}
	}
}
