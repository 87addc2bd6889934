package ledger

import (
	"errors"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func trusting(a topology.Addr, fingerprints ...string) *Trust {
	return &Trust{Servers: []policy.TrustedServer{{Server: a,
		Keys: xslices.Map(fingerprints, func(f string) policy.ServerKey { return policy.ServerKey{Fingerprint: f, PEM: f} })}}}
}

func TestKeysAreAddedAndEndWithTheirServer(t *testing.T) {
	bk := empty(t)
	want := func(text string) {
		t.Helper()
		got := xslices.Join(bk.s.Specs.Trusted, "; ", func(s policy.TrustedServer) string {
			return string(s.Server) + " " + xslices.Join(s.Keys, " ", func(k policy.ServerKey) string { return k.Fingerprint })
		})
		if got != text {
			t.Fatalf("trusted: %q, want %q", got, text)
		}
	}
	bk.must(trusting("b:3306", "AA:01"))
	first := bk.s.Specs
	bk.must(trusting("b:3306", "AA:01"))
	if bk.s.Specs != first {
		t.Error("a repetition has changed the configuration")
	}
	bk.must(trusting("b:3306", "AA:02"))
	bk.must(trusting("a:3306", "BB:01"))
	bk.must(trusting("c:3306", "CC:01"))
	want("a:3306 BB:01; b:3306 AA:01 AA:02; c:3306 CC:01")
	if events, _ := bk.s.Events.After(0); len(events) != 4 || !strings.Contains(events[1].Message, "key AA:02.") {
		t.Errorf("the events: %+v", events)
	}
	if len(first.Trusted[0].Keys) != 1 || bk.s.Specs.Version != first.Version+3 {
		t.Errorf("an old state has changed, or sidecars would not store the new one: %+v, %+v", first, bk.s.Specs)
	}

	bk.must(&Configure{Expect: bk.s.Specs.Version, Put: map[string]policy.Cluster{"shop": {Seeds: []topology.Addr{"a:3306"}}}})
	bk.must(&Discover{Cluster: "shop", Addrs: []topology.Addr{"a:3306", "c:3306"}})
	bk.must(&Distrust{Server: "b:3306", Fingerprint: "sha256 Fingerprint=aa01"})
	want("a:3306 BB:01; b:3306 AA:02; c:3306 CC:01")
	bk.must(&Distrust{Server: "b:3306", Fingerprint: "AA:02"}) // its address alone must not stay trusted
	bk.must(&Forget{Cluster: "shop", Addr: "c:3306"})
	want("a:3306 BB:01")
	bk.must(&Configure{Expect: bk.s.Specs.Version, Remove: []string{"shop"}})
	want("")
}

func TestNoServerIsTrustedInTheOldFormat(t *testing.T) {
	if _, err := (Command{ID: "1", Trust: trusting("a:3306")}).Without(FeaturesOff(1)); !errors.Is(err, ErrOldFormat) {
		t.Errorf("got %v", err)
	}
}
