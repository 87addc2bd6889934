package archtest_test

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

// The longest lines, in characters: a tab is one.
const (
	maxCode = 130
	maxText = 100 // comments and Markdown
)

// exempt are URLs, rows of tables, and data in Go: texts and composite literals that begin a line,
// also after the name of a field.
var exempt = regexp.MustCompile("://|^\\s*([\\w.]+(:| \\+) +)?[|{\"`]")

func TestLinesAreNotTooLong(t *testing.T) {
	for _, f := range files(t, ".go", ".md", ".yaml") {
		for _, line := range longLines(f) {
			t.Error(line)
		}
	}
}

// longLines lists the lines of a file that are too long.
func longLines(f source) (list []string) {
	markdown := path.Ext(f.name) == ".md"
	quoted := false // in a code block of Markdown, or in a string of several lines
	for i, line := range strings.Split(f.text, "\n") {
		text := strings.TrimSpace(line)
		comment := strings.HasPrefix(text, "//") || strings.HasPrefix(text, "#")
		before := quoted
		if (markdown && strings.HasPrefix(text, "```")) ||
			(!markdown && !comment && strings.Count(strings.ReplaceAll(text, "'`'", ""), "`")%2 == 1) {
			quoted = !quoted
		}
		limit := maxCode
		if markdown || comment {
			limit = maxText
		}
		if n := utf8.RuneCountInString(line); n > limit && !before && !quoted && !exempt.MatchString(line) {
			list = append(list, fmt.Sprintf("%s:%d: the line has %d characters, expected at most %d",
				path.Join(f.pkg, f.name), i+1, n, limit))
		}
	}
	return list
}

func TestLongLinesAreFound(t *testing.T) {
	long := strings.Repeat("word ", 21) + "end" // 108 characters
	for _, tt := range []struct {
		name, text string
		want       int
	}{
		{"a.go", "\t" + long, 0},
		{"a.go", "\t" + long + long, 1},
		{"a.go", "\t// " + long, 1},
		{"a.go", "\t// https://example.com " + long, 0},
		{"a.go", "\t{" + long + long + "},", 0},
		{"a.go", "x := `\n" + long + long + "\n`\n" + long + long, 1},
		{"a.md", long, 1},
		{"a.md", "| " + long + " |", 0},
		{"a.md", "```\n" + long + "\n```\n" + long, 1},
		{"a.yaml", "key: 1 # " + long, 0},
		{"a.yaml", "# " + long, 1},
	} {
		if got := longLines(source{"p", tt.name, tt.text}); len(got) != tt.want {
			t.Errorf("%s with %q: got %q, want %d lines", tt.name, tt.text, got, tt.want)
		}
	}
}
