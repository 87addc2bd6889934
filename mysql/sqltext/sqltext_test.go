package sqltext

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestLiteralsAndNamesAreQuoted(t *testing.T) {
	for text, want := range map[string]string{"it's": `'it''s'`, `\`: `'\\'`, "a\nb\x00": `'a\nb\0'`} {
		if got := Quote(text); got != want {
			t.Errorf("%q is written as %s, want %s", text, got, want)
		}
	}
	if got := QuoteName("a`b"); got != "`a``b`" {
		t.Error(got)
	}
}

func TestASecretIsNotShown(t *testing.T) {
	var b Builder
	b.Add("SET x=%d", 1)
	b.Secret(", password=", "it's")
	if st := b.Statement(); st.SQL != "SET x=1, password='it''s'" || st.Redacted != "SET x=1, password=***" {
		t.Errorf("%+v", st)
	}
}

func TestValuesThatServersReport(t *testing.T) {
	r := Row{"host": "DB1", "port": "0", "bad": "a b", "file": "binlog.000001", "pos": "4", "lag": "1.5", "nan": "NaN"}
	if got := r.Addr("host", "port"); got != "db1:3306" {
		t.Errorf("the address is %q", got)
	}
	if got := r.Addr("bad", "port"); got != "" {
		t.Errorf("an invalid address is read as %q", got)
	}
	if got := r.Coordinates("file", "pos"); got != (topology.Coordinates{File: "binlog.000001", Pos: 4}) {
		t.Errorf("the position is %s", got)
	}
	if got := r.Coordinates("file", "missing"); !got.IsZero() {
		t.Errorf("a missing position is read as %s", got)
	}
	if _, ok := r.Seconds("nan"); ok {
		t.Error("NaN is read as a duration")
	}
}
