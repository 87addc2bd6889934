package topology

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func TestALongAddressIsRefusedWithoutRepeatingIt(t *testing.T) {
	longest := strings.Repeat("a", MaxHost)
	for _, text := range []string{longest, longest + ":65535", "[" + longest + "]:65535"} {
		if a, err := ParseAddr(text); err != nil || a.Host() != longest {
			t.Errorf("%d bytes: %v", len(text), err)
		}
	}
	for _, text := range []string{
		longest + "a", longest + "a:1", strings.Repeat("!", 900_000), strings.Repeat("[", 900_000) + "db1",
		"db1:" + strings.Repeat("0", 900_000) + "1",
	} {
		_, parsed := ParseAddr(text)
		inFile := new(Addr).UnmarshalYAML(func(into any) error { *into.(*string) = text; return nil })
		for _, err := range []error{parsed, inFile} {
			if !errors.Is(err, ErrLongHost) || len(err.Error()) > 200 {
				t.Errorf("%.20s: %.300v", text, err)
			}
		}
	}
}

func TestAStoredAddressHasNoLimit(t *testing.T) {
	stored := strings.Repeat("a", 900_000) + ":3306"
	var byServer map[Addr]Addr
	if err := json.Unmarshal([]byte(`{"`+stored+`": "`+stored+`"}`), &byServer); err != nil {
		t.Fatal(err)
	}
	if byServer[Addr(stored)] != Addr(stored) {
		t.Error("the address has changed")
	}
}
