package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	mentioned = regexp.MustCompile("(?m)`remora ([^`\n]+)`|^remora ([^\n#|>&]+)")
	option    = regexp.MustCompile(`^--([a-z-]+)`)
)

// Messages, help texts and documentation must not name commands or options that do not exist.
func TestMentionedCommandsExist(t *testing.T) {
	root := (&app{}).root()
	root.InitDefaultHelpCmd()
	found := 0
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		text := (filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go")) || filepath.Ext(path) == ".md"
		if err != nil || d.IsDir() || !text || filepath.Base(path) == "CHANGELOG.md" {
			return err
		}
		raw, err := os.ReadFile(path)
		for _, m := range mentioned.FindAllStringSubmatch(string(raw), -1) {
			found++
			if wrong := wrongCommand(root, strings.Fields(m[1]+m[2])); wrong != "" {
				t.Errorf("%s: `remora %s%s`: %s", path, m[1], m[2], wrong)
			}
		}
		return err
	})
	if err != nil || found < 50 {
		t.Errorf("%d commands found, %v", found, err)
	}
}

// wrongCommand describes what does not exist in a command line; empty if it is correct.
func wrongCommand(root *cobra.Command, words []string) string {
	if words[0] == "help" {
		words = words[1:]
	}
	first := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "-") })
	if first < 0 {
		first = len(words)
	}
	c, args, err := root.Find(words[:first])
	switch {
	case err != nil:
		return err.Error()
	case c.HasSubCommands() && !strings.Contains(c.Use, " ") && len(args) > 0 && args[0] != "[flags]":
		return "there is no command " + args[0]
	}
	for _, w := range words[first:] {
		m := option.FindStringSubmatch(w)
		if m != nil && m[1] != "help" && c.Flags().Lookup(m[1]) == nil && c.InheritedFlags().Lookup(m[1]) == nil {
			return "there is no option " + w
		}
	}
	return ""
}
