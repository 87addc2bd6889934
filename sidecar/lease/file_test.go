package lease

import (
	"encoding/json"
	"errors"
	"testing"
	"time"
)

func TestOnlyACurrentLeaseFileIsValid(t *testing.T) {
	const now = time.Hour
	note := Record{Node: "n1", BootID: "b1", UntilBoottimeNs: now + time.Second, TTLNs: 2 * time.Second,
		WriterHostgroups: map[string]int{"main": 10}}
	text := func(change func(*Record)) string {
		n := note
		change(&n)
		raw, err := json.Marshal(n)
		if err != nil {
			t.Fatal(err)
		}
		return string(raw)
	}
	for _, tc := range []struct {
		name, text string
		want       error
	}{
		{"a valid lease", text(func(*Record) {}), nil},
		{"a full lease", text(func(n *Record) { n.UntilBoottimeNs = now + n.TTLNs }), nil},
		{"expired now", text(func(n *Record) { n.UntilBoottimeNs = now }), ErrExpired},
		{"expired long ago", text(func(n *Record) { n.UntilBoottimeNs = 1 }), ErrExpired},
		{"of another boot", text(func(n *Record) { n.BootID = "b0" }), ErrUnknown},
		{"without a boot ID", text(func(n *Record) { n.BootID = "" }), ErrUnknown},
		{"longer than a lease", text(func(n *Record) { n.UntilBoottimeNs = now + n.TTLNs + 1 }), ErrUnknown},
		{"an impossible hostgroup", text(func(n *Record) { n.WriterHostgroups = map[string]int{"main": -1} }), ErrUnknown},
		{"an empty file", "", ErrUnknown},
		{"null", "null", ErrUnknown},
		{"a truncated file", text(func(*Record) {})[:40], ErrUnknown},
		{"garbage", "\x00\xff", ErrUnknown},
	} {
		n, err := ParseRecord([]byte(tc.text))
		if err == nil {
			err = n.Check("b1", now)
		}
		if !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
}
