package topology

import (
	"strings"
	"testing"
	"unicode/utf8"
)

// A user who can write a key must not be able to fill the logs with a very long value.
func TestAChangeShortensItsValues(t *testing.T) {
	long := strings.Repeat("ü", 5000)
	for _, c := range []Change{{Key: "k", Actual: long, Expected: "w"}, {Key: "k", Actual: "h", Expected: long},
		{Key: "k", Missing: true, Expected: long}} {
		s := c.String()
		if n := utf8.RuneCountInString(s); n > 200 || !strings.Contains(s, strings.Repeat("ü", changeLimit)+"…") {
			t.Errorf("%d characters: %.300s", n, s)
		}
	}
	if s := (Change{Key: "k", Actual: "h\n", Expected: "w"}).String(); s != `k is "h\n", expected "w"` {
		t.Errorf("short values: %s", s)
	}
}
