package config

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/xslices"
)

// document is the YAML of a file without aliases and merge keys, and the errors found in it.
type document struct {
	*Content
	root *yaml.Node
	// secretFiles are the files of its secrets by key path. [document.check] finds them.
	secretFiles    map[string]string
	hasRepeatedKey bool

	problems []problem
	causes   []error // the errors that problems quote
	omitted  int     // the number of further problems
}

type problem struct {
	line int
	text string
}

const (
	// maxProblems is the number of errors that are shown. One wrong line can have many aliases.
	maxProblems = 100
	// maxProblemLength limits an error that quotes a long value.
	maxProblemLength = 2000
)

func (c *document) add(line int, format string, args ...any) {
	if len(c.problems) == maxProblems {
		c.omitted++
		return
	}
	text := fmt.Sprintf(format, args...)
	if half := maxProblemLength / 2; len(text) > maxProblemLength { // the advice is at the end
		text = strings.ToValidUTF8(text[:half]+"…"+text[len(text)-half:], "")
	}
	c.problems = append(c.problems, problem{line, fmt.Sprintf("%s:%d: %s", c.file, line, text)})
}

// report is the [reportFunc] of the document.
func (c *document) report(path, format string, args ...any) {
	if len(c.problems) == maxProblems { // saves the search for the line
		c.omitted++
		return
	}
	c.add(lineOf(c.root, path), "%s: %s", path, fmt.Sprintf(format, args...))
	for _, arg := range args {
		if cause, isError := arg.(error); isError {
			c.causes = append(c.causes, cause)
		}
	}
}

// refuseEmptyWriters reports a writer hostgroup without a value, which would mean hostgroup 0.
func (c *document) refuseEmptyWriters() {
	for name, cluster := range entries(valueOf(c.root, "clusters")) {
		if writer := valueOf(valueOf(cluster, "hostgroups"), "writer"); writer != nil && isNull(writer) {
			c.report("clusters."+name.Value+".hostgroups.writer", "the value is empty; set the number of a hostgroup")
		}
	}
}

// err returns one error with a line for each problem, in the order of the file. It returns nil if
// there are none.
func (c *document) err() error {
	slices.SortStableFunc(c.problems, func(a, b problem) int { return a.line - b.line })
	errs := xslices.Map(c.problems, func(one problem) error { return errors.New(one.text) })
	if c.omitted > 0 {
		errs = append(errs, fmt.Errorf("%s: further errors: %d", c.file, c.omitted))
	}
	if len(errs) == 0 {
		return nil
	}
	return &explained{errors.Join(errs...).Error(), errors.Join(c.causes...)}
}

// entries returns the keys and the values of a map. It accepts nil.
func entries(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}

// valueOf returns the value of a key in a map; nil if there is none.
func valueOf(n *yaml.Node, name string) *yaml.Node {
	for key, value := range entries(n) {
		if key.Value == name {
			return value
		}
	}
	return nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// pathTo returns the path of a key for errors. It shows characters that are invisible in the file,
// such as a no-break space.
func pathTo(parent string, key *yaml.Node) string {
	name := key.Value
	if strings.ContainsFunc(name, func(r rune) bool { return !strconv.IsPrint(r) }) {
		name = strconv.Quote(name)
	}
	return fmt.Sprintf("%.300s", strings.TrimPrefix(parent+"."+name, "."))
}

// lineOf returns the line of a key path such as "clusters.main.policy.lag.max" or "nodes[1].name".
// If the file does not contain the key, it returns the line of the nearest parent.
func lineOf(n *yaml.Node, path string) int {
	line := n.Line
	for {
		next, rest := stepInto(n, path)
		if next == nil {
			return line
		}
		line, path = next.Line, rest
		if n.Kind == yaml.MappingNode { // next is the key; its value is the next node
			next = n.Content[slices.Index(n.Content, next)+1]
		}
		n = next
	}
}

// stepInto returns the node for the first part of a path: the key of a mapping, or the item of a
// list. It returns nil if there is none.
func stepInto(n *yaml.Node, path string) (next *yaml.Node, rest string) {
	if path == "" {
		return nil, ""
	}
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			rest, ok := strings.CutPrefix(path, n.Content[i].Value)
			if ok && (rest == "" || rest[0] == '.' || rest[0] == '[') {
				return n.Content[i], strings.TrimPrefix(rest, ".")
			}
		}
	case yaml.SequenceNode:
		index, rest, _ := strings.Cut(strings.TrimPrefix(path, "["), "]")
		if i, err := strconv.Atoi(index); err == nil && i >= 0 && i < len(n.Content) {
			return n.Content[i], strings.TrimPrefix(rest, ".")
		}
	}
	return nil, ""
}
