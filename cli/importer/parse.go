package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
)

// entry is one setting of the JSON file.
type entry struct {
	key    string
	value  json.RawMessage
	offset int // of the value
}

// isUnused reports whether the value is empty, zero or false.
func (e *entry) isUnused() bool {
	return slices.Contains([]string{`""`, "0", "false", "null", "[]", "{}"},
		strings.Join(strings.Fields(string(e.value)), ""))
}

// source is the JSON file. Its errors never contain a value, which could be a password.
type source struct {
	file    string
	raw     []byte
	entries []entry
	err     error // the first one
}

func (s *source) fail(offset int, format string, args ...any) {
	before := s.raw[:max(0, min(offset, len(s.raw)))]
	s.err = cmp.Or(s.err, fmt.Errorf("%s:%d:%d: %s", s.file, bytes.Count(before, []byte("\n"))+1,
		len(before)-bytes.LastIndexByte(before, '\n'), fmt.Sprintf(format, args...)))
}

func parse(file string, raw []byte) *source {
	s := &source{file: file, raw: raw}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(json.RawMessage))); ok {
		if at := int(syntax.Offset) - 1; at >= 0 && at < len(raw) && raw[at] == 0 {
			s.fail(at, "%v", textfile.ErrNotText)
		}
		s.fail(int(syntax.Offset)-1, "invalid JSON; check the commas, quotes and brackets, and remove comments")
		return s
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	if first, _ := d.Token(); first != json.Delim('{') { // the syntax is valid
		s.fail(0, "expected a JSON object with orchestrator settings")
		return s
	}
	for count := 1; d.More(); count++ {
		var e entry
		key, _ := d.Token()
		_ = d.Decode(&e.value)
		e.key, e.offset = fmt.Sprint(key), int(d.InputOffset())-len(e.value)
		// As in orchestrator, case does not matter, and the last value wins.
		s.entries = append(slices.DeleteFunc(s.entries, func(x entry) bool { return strings.EqualFold(x.key, e.key) }), e)
		if count > maxSettings {
			s.fail(e.offset, "too many settings: the limit is %d", maxSettings)
			break
		}
	}
	return s
}

// MaxFileSize limits orchestrator's file, and each file that it names.
const MaxFileSize textfile.Limit = 1

// The other limits of the import.
const (
	maxSettings    = 1000
	maxListItems   = 1000
	maxShellLength = 255 // each hook repeats the name of the shell
)

func (s *source) find(key string) (entry, bool) {
	return xslices.Find(s.entries, func(e entry) bool { return strings.EqualFold(e.key, key) })
}

// invalid records an error in the value of a key.
func (s *source) invalid(key, expected string) {
	e, _ := s.find(key)
	s.fail(e.offset, "%s: expected %s", key, expected)
}

// get returns the value of a key; the zero value if it is missing or invalid.
func get[T string | bool | uint32 | []string](s *source, key string) (value T) {
	e, ok := s.find(key)
	if !textfile.IsText(string(e.value)) {
		s.fail(e.offset, "%s: %v", key, textfile.ErrNotText)
	}
	if ok && json.Unmarshal(e.value, &value) != nil {
		s.invalid(key, map[string]string{"string": "a string", "bool": "true or false",
			"uint32": "a non-negative integer", "[]string": "a list of strings"}[fmt.Sprintf("%T", value)])
	}
	return value
}

func (s *source) text(key string) string { return strings.TrimSpace(get[string](s, key)) }
func (s *source) flag(key string) bool   { return get[bool](s, key) }
func (s *source) number(key string) int  { return int(get[uint32](s, key)) }

func (s *source) list(key string) []string {
	list := get[[]string](s, key)
	if len(list) > maxListItems {
		s.invalid(key, fmt.Sprintf("a shorter list: the limit is %d items", maxListItems))
		return nil
	}
	return list
}
