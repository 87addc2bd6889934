package fleet_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

// block is an SQL block of a page. Its first line says where it is run: `-- On the primary`,
// `-- On db2 and db3, MariaDB`.
type block struct {
	page   string
	place  string
	flavor lab.Flavor // empty: both
	text   string     // without the first line
}

var (
	sqlBlock  = regexp.MustCompile("(?ms)^ *```sql\n(.*?)^ *```")
	firstLine = regexp.MustCompile(`^ *-- On ([^,\n]+?)(?:, (MariaDB|MySQL))?\n`)
	codeSpan  = regexp.MustCompile("`([^`\n]+)`")
	comment   = regexp.MustCompile(`(?m)(?:^| )--(?: .*)?$`)
)

// pages are the texts of the documentation by their file names.
func pages(t *testing.T) map[string]string {
	t.Helper()
	root := filepath.Join("..", "..")
	names, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	must(t, err)
	below, err := filepath.Glob(filepath.Join(root, "docs", "*", "*.md"))
	must(t, err)
	names = append(names, below...)
	texts := map[string]string{}
	for _, name := range append(names, filepath.Join(root, "README.md")) {
		text, err := os.ReadFile(name)
		must(t, err)
		texts[filepath.Base(name)] = string(text)
	}
	return texts
}

// blocks are the SQL blocks of a page, in their order.
func blocks(t *testing.T, page, text string) (list []block) {
	t.Helper()
	for _, m := range sqlBlock.FindAllStringSubmatch(text, -1) {
		head := firstLine.FindStringSubmatch(m[1])
		if head == nil {
			t.Errorf("%s: the first line of this block does not say where to run it (-- On …):\n%s", page, m[1])
			continue
		}
		list = append(list, block{page, head[1], lab.Flavor(strings.ToLower(head[2])), strings.TrimPrefix(m[1], head[0])})
	}
	return list
}

// concerns reports whether the block applies to the servers of this run.
func (b block) concerns() bool { return b.flavor == "" || b.flavor == lab.DefaultFlavor() }

// statements returns the statements of the block, with the placeholders filled in.
func (b block) statements(values ...string) []string {
	return split(strings.NewReplacer(values...).Replace(b.text))
}

// split makes single statements of a text.
func split(text string) (list []string) {
	for st := range strings.SplitSeq(comment.ReplaceAllString(text, ""), ";") {
		if st = strings.Join(strings.Fields(st), " "); st != "" {
			list = append(list, st)
		}
	}
	return list
}
