package ledger

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// fieldsOf adds the fields of a type and of its parts, unless they name a later format.
func fieldsOf(t reflect.Type, seen map[reflect.Type]bool, list *[]string) {
	switch {
	case seen[t]:
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map:
		fieldsOf(t.Elem(), seen, list)
	case t.Kind() == reflect.Struct:
		seen[t] = true
		var names []string
		for f := range t.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && name != "-" && f.Tag.Get("since") == "" {
				names = append(names, name)
				fieldsOf(f.Type, seen, list)
			}
		}
		if len(names) > 0 {
			*list = append(*list, fmt.Sprintf("%s: %s\n", t, strings.Join(names, " ")))
		}
	}
}

// The previous release refuses a command with a field that it does not know. So the first format
// must not change after a release.
func TestNewFieldsNameTheirFormat(t *testing.T) {
	const golden = "testdata/format1.txt"
	var fields []string
	fieldsOf(reflect.TypeFor[Command](), map[reflect.Type]bool{}, &fields)
	slices.Sort(fields)
	got := strings.Join(fields, "")
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
		t.Errorf("a new field needs the tag `since`, see Version (%v):\n%s", err, diff)
	}
}

func TestTheFormatOfAValueIsThatOfItsNewestUsedField(t *testing.T) {
	type part struct {
		Old int
		New int `since:"2"`
	}
	type whole struct {
		Parts  []part
		Newest *part `since:"3"`
	}
	for want, v := range map[int]whole{1: {Parts: []part{{Old: 1}}}, 2: {Parts: []part{{}, {New: 1}}},
		3: {Newest: &part{}}} {
		if got := formatOf(reflect.ValueOf(v)); got != want {
			t.Errorf("%+v has format %d, want %d", v, got, want)
		}
	}
}

func TestUpgrade(t *testing.T) {
	bk := routed(t)
	bk.refuses(&Upgrade{Version: 1}, RuleDone, "cannot upgrade the fleet: the fleet already has format version 1")
	_, err := DecodeCommand(fmt.Appendf(nil, `{"id":"x","upgrade":{"version":%d}}`, Version+1))
	if !errors.Is(err, ErrNewerVersion) {
		t.Errorf("an upgrade beyond this binary: %v", err)
	}
}
