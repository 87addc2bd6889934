package config

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// check compares a YAML document with the Go type that it will be decoded into. It reports unknown
// keys and invalid values with their line and the allowed values. The errors of yaml.v3 do not
// contain the key, and some of them not the line. A key without a value keeps its default.
func (c *document) check(n *yaml.Node, t reflect.Type, at string) {
	kind := t.Kind()
	switch {
	case isNull(n):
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

func (c *document) checkMapping(n *yaml.Node, t reflect.Type, at string) {
	isHostgroups := t == reflect.TypeFor[topology.Hostgroups]()
	if isHostgroups && valueOf(n, "reader") != nil && valueOf(n, "writer") == nil {
		c.add(n.Line, "%s.writer: a value is required", at) // it would otherwise be hostgroup 0
	}
	seen := map[string]int{}
	for key, value := range entries(n) {
		path := pathTo(at, key)
		if first, twice := seen[key.Value]; twice {
			c.add(key.Line, "%s is set twice; the first occurrence is on line %d", path, first)
		}
		seen[key.Value] = key.Line
		if t.Kind() == reflect.Map {
			c.check(value, t.Elem(), path)
			continue
		}
		field, allowed := yamlField(t, key.Value)
		switch why, isRetired := retiredKeys[keyOf{t, key.Value}]; {
		case field != nil:
			c.check(value, field, path)
		case !isRetired:
			c.add(key.Line, "unknown key %s; valid keys here: %s", path, strings.Join(allowed, ", "))
		case !c.isSavedCopy:
			c.add(key.Line, "%s: this key no longer exists, because %s; remove it", path, why)
		}
	}
}

// keyOf is a key of a struct.
type keyOf struct {
	parent reflect.Type
	name   string
}

// retiredKeys are the keys that older versions had, with the reason why they have gone. The saved
// copy of a file may still contain them, and then they have no effect.
var retiredKeys = map[keyOf]string{
	{reflect.TypeFor[policy.Readers](), "max_queue"}: "Remora does not manage Galera and Group Replication",
}

// checkSecret reports anything other than the location of a secret. Its errors do not quote the
// value, because that could be the secret itself.
func (c *document) checkSecret(n *yaml.Node, t reflect.Type, at string) {
	ok := n.Kind == yaml.MappingNode
	for i := 0; ok && i+1 < len(n.Content); i += 2 {
		field, _ := yamlField(t, n.Content[i].Value)
		ok = field != nil && n.Content[i+1].Kind == yaml.ScalarNode
	}
	if !ok {
		c.add(n.Line, "%s: do not put secrets in this file; expected %s", at, wanted(t))
		return
	}
	if file := valueOf(n, "file"); file != nil && !isNull(file) {
		c.secretFiles[at] = file.Value
	}
	c.checkMapping(n, t, at)
}

var (
	// octal matches the numbers that YAML and people read differently. 007 is not one of them.
	octal    = regexp.MustCompile(`^[-+]?0[0_]*([89]|[1-7]_*[0-9])[0-9_]*$`)
	zeroPort = regexp.MustCompile(`^(\[.*\]|[^:]*):0\d+$`)
)

// checkZeros reports leading zeros that change the meaning of a value.
func (c *document) checkZeros(n *yaml.Node, t reflect.Type, at string) (ok bool) {
	switch {
	case c.isSavedCopy:
		return true
	case isNumber(t) && octal.MatchString(n.Value):
		meaning := ""
		if value, err := strconv.ParseInt(n.Value, 0, 64); err == nil && n.Style == 0 {
			meaning = fmt.Sprintf(", so YAML reads it as the octal number for %d", value)
		}
		c.add(n.Line, "%s: %.100s has a leading zero%s; write the number that you mean without it", at, n.Value, meaning)
	case t == reflect.TypeFor[topology.Addr]() && zeroPort.MatchString(n.Value):
		c.add(n.Line, "%s: the port of %.100q has a leading zero, so it differs from the port that the server reports; "+
			"remove the zero", at, n.Value)
	default:
		return true
	}
	return false
}

func isNumber(t reflect.Type) bool { return t.Kind() == reflect.Int || t.Kind() == reflect.Float64 }

// unquote removes the quotes around a number, a boolean or a time. Templates often add them.
func unquote(n *yaml.Node, t reflect.Type) {
	if !isNumber(t) && t.Kind() != reflect.Bool && t != reflect.TypeFor[time.Time]() {
		return
	}
	plain := yaml.Node{Kind: yaml.ScalarNode, Value: n.Value}
	if n.ShortTag() == "!!str" && !isNull(&plain) && plain.ShortTag() != "!!str" {
		n.Tag, n.Style = plain.ShortTag(), 0
	}
}

func (c *document) checkScalar(n *yaml.Node, t reflect.Type, at string) {
	if !c.checkZeros(n, t, at) {
		return
	}
	unquote(n, t)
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
	c.add(n.Line, "%s: %.100q is not %s", at, n.Value, wanted(t))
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
	cached, ok := keysByType.Load(t)
	if !ok {
		cached, _ = keysByType.LoadOrStore(t, readKeys(t))
	}
	keys := cached.(structKeys)
	return keys.types[key], keys.names
}

// structKeys are the keys of a struct, with their names in order.
type structKeys struct {
	types map[string]reflect.Type
	names []string
}

// keysByType caches [readKeys], which a large file needs for each of its keys.
var keysByType sync.Map

func readKeys(t reflect.Type) structKeys {
	types := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) { // includes the fields of inlined structs
		if name, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); name != "" && name != "-" {
			types[name] = f.Type
		}
	}
	return structKeys{types, slices.Sorted(maps.Keys(types))}
}
