package config

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// problemList contains the errors in a configuration file.
type problemList struct {
	file string
	list []problem
}

type problem struct {
	line int
	text string
}

func (c *problemList) add(line int, format string, args ...any) {
	c.list = append(c.list, problem{line, fmt.Sprintf("%s:%d: ", c.file, line) + fmt.Sprintf(format, args...)})
}

// err returns one error with a line for each problem, in the order of the file. It returns nil if
// there are none.
func (c *problemList) err() error {
	slices.SortStableFunc(c.list, func(a, b problem) int { return a.line - b.line })
	errs := xslices.Map(c.list, func(one problem) error { return errors.New(one.text) })
	return errors.Join(errs...)
}

// check compares a YAML document with the Go type that it will be decoded into. It reports unknown
// keys and invalid values with their line and the allowed values. The errors of yaml.v3 do not
// contain the key, and some of them not the line. A key without a value keeps its default.
func (c *problemList) check(n *yaml.Node, t reflect.Type, at string) {
	for n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	kind := t.Kind()
	switch {
	case n.Kind == yaml.DocumentNode && len(n.Content) > 0:
		c.check(n.Content[0], t, at)
	case n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null":
		return
	case t == reflect.TypeFor[Secret]():
		c.checkSecret(n, t, at)
	case n.Kind == yaml.SequenceNode && kind == reflect.Slice:
		for i, item := range n.Content {
			c.check(item, t.Elem(), fmt.Sprintf("%s[%d]", at, i))
		}
	case n.Kind == yaml.MappingNode && (kind == reflect.Struct || kind == reflect.Map):
		c.checkMapping(n, t, at)
	case n.Kind == yaml.ScalarNode && isScalar(t):
		c.checkScalar(n, t, at)
	default:
		given := map[yaml.Kind]string{yaml.MappingNode: "a map", yaml.SequenceNode: "a list",
			yaml.ScalarNode: "a single value"}
		c.add(n.Line, "%s: found %s, expected %s", cmp.Or(at, "the file"), given[n.Kind], wanted(t))
	}
}

func isScalar(t reflect.Type) bool {
	kind := t.Kind()
	return t == reflect.TypeFor[time.Time]() || (kind != reflect.Struct && kind != reflect.Map && kind != reflect.Slice)
}

func (c *problemList) checkMapping(n *yaml.Node, t reflect.Type, at string) {
	if t == reflect.TypeFor[topology.Hostgroups]() && hasKey(n, "reader") && !hasKey(n, "writer") {
		c.add(n.Line, "%s.writer: a value is required", at) // it would otherwise be hostgroup 0
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		path := strings.TrimPrefix(at+"."+key.Value, ".")
		if first, twice := seen[key.Value]; twice {
			c.add(key.Line, "%s is set twice; the first occurrence is on line %d", path, first)
		}
		seen[key.Value] = key.Line
		if t.Kind() == reflect.Map {
			c.check(value, t.Elem(), path)
			continue
		}
		field, allowed := yamlField(t, key.Value)
		if field == nil {
			c.add(key.Line, "unknown key %s; valid keys here: %s", path, strings.Join(allowed, ", "))
			continue
		}
		c.check(value, field, path)
	}
}

// checkSecret reports anything other than the location of a secret. Its errors do not quote the
// value, because that could be the secret itself.
func (c *problemList) checkSecret(n *yaml.Node, t reflect.Type, at string) {
	ok := n.Kind == yaml.MappingNode
	for i := 0; ok && i+1 < len(n.Content); i += 2 {
		field, _ := yamlField(t, n.Content[i].Value)
		ok = field != nil && n.Content[i+1].Kind == yaml.ScalarNode
	}
	if !ok {
		c.add(n.Line, "%s: do not put secrets in this file; expected %s", at, wanted(t))
		return
	}
	c.checkMapping(n, t, at)
}

func (c *problemList) checkScalar(n *yaml.Node, t reflect.Type, at string) {
	v := reflect.New(t)
	err := n.Decode(v.Interface())
	_, text := v.Interface().(encoding.TextUnmarshaler)
	if err == nil && t.Kind() == reflect.Int && !text && n.ShortTag() != "!!int" {
		err = errors.New("it must be a whole number")
	}
	if err == nil && t.Kind() == reflect.Float64 && (math.IsNaN(v.Elem().Float()) || math.IsInf(v.Elem().Float(), 0)) {
		err = errors.New("not finite")
	}
	if err == nil {
		return
	}
	if text && t != reflect.TypeFor[time.Time]() {
		c.add(n.Line, "%s: %v", at, err) // err already contains the value and the allowed values
		return
	}
	c.add(n.Line, "%s: %q is not %s", at, n.Value, wanted(t))
}

// wanted describes the allowed values of a type.
func wanted(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[Secret]():
		return "{file: PATH} or {env: NAME}"
	case reflect.TypeFor[topology.Duration]():
		return "a duration such as 250ms, 10s or 5m"
	case reflect.TypeFor[topology.Addr]():
		return "host:port"
	case reflect.TypeFor[time.Time]():
		return "a time such as 2027-01-31T18:00:00Z"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int:
		return "a whole number"
	case reflect.Float64:
		return "a number"
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "a list"
	case reflect.Map:
		return "a map"
	default:
		_, allowed := yamlField(t, "")
		return "a map with the keys " + strings.Join(allowed, ", ")
	}
}

// yamlField returns the type of a struct's key, nil if it is unknown, and the names of all keys.
func yamlField(t reflect.Type, key string) (found reflect.Type, allowed []string) {
	for _, f := range reflect.VisibleFields(t) { // includes the fields of inlined structs
		name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if name == "" || name == "-" {
			continue
		}
		allowed = append(allowed, name)
		if name == key {
			found = f.Type
		}
	}
	slices.Sort(allowed)
	return found, allowed
}

// lineOf returns the line of a key path such as "clusters.main.policy.lag.max" or "nodes[1].name".
// If the file does not contain the key, it returns the line of the nearest parent.
func lineOf(n *yaml.Node, path string) int {
	line := n.Line
	for {
		switch {
		case n.Kind == yaml.AliasNode:
			n = n.Alias
			continue
		case n.Kind == yaml.DocumentNode && len(n.Content) > 0:
			n = n.Content[0]
			line = n.Line
			continue
		}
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
		if i, err := strconv.Atoi(index); err == nil && i < len(n.Content) {
			return n.Content[i], strings.TrimPrefix(rest, ".")
		}
	}
	return nil, ""
}

func hasKey(n *yaml.Node, key string) bool {
	var values map[string]yaml.Node
	_ = n.Decode(&values) // other checks report an invalid mapping
	_, has := values[key]
	return has
}
