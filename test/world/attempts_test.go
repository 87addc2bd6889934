package world

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Each fault strikes at each phase of the three attempts: in a hold, between two holds, and when
// the pause replaces the last one. The world fails a run that loses a commit or leaves writes held.
func TestTheAttemptsOfASwitchoverCanBeInterrupted(t *testing.T) {
	const at, attemptsTake = 4 * time.Second, 1000 * time.Millisecond
	bin := newSimulator(t)
	for _, isSemiSync := range []bool{true, false} {
		play := func(faults ...Fault) result {
			r := bin.play(t.Context(), Schedule{Seed: 1, Servers: 3, SemiSync: isSemiSync, TakesLocks: true,
				Faults: append([]Fault{{At: at, For: 2 * time.Second, Kind: Switchover, Who: []string{"b"}}}, faults...)})
			if len(r.Failures) > 0 {
				t.Errorf("semi-sync %t, %v: %v\n%s", isSemiSync, faults, r.Failures, strings.Join(r.Trace, "\n"))
			}
			return r
		}
		r := play()
		isStarted := func(line string) bool { return strings.HasSuffix(line, "the switchover to b:3306: <nil>") }
		if !slices.ContainsFunc(r.Trace, isStarted) || r.Holds != 3*len(nodeNames) {
			t.Fatalf("semi-sync %t: %d holds\n%s", isSemiSync, r.Holds, strings.Join(r.Trace, "\n"))
		}
		for _, f := range []Fault{
			{Kind: Kill, Who: []string{"leader"}}, {Kind: FreezeNode, Who: []string{"n3"}},
			{Kind: KillProxy, Who: []string{"n1"}}, {Kind: Crash, Who: []string{"a"}}, {Kind: Crash, Who: []string{"b"}},
		} {
			for after := 50 * time.Millisecond; after < attemptsTake; after += 130 * time.Millisecond {
				f.At, f.For = at+after, 4*time.Second
				play(f)
			}
		}
	}
}
