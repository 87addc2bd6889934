package world

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Only the holds let a target catch up whose applier is slower than the clients.
func TestAThrottledSwitchoverCompletes(t *testing.T) {
	bin := newSimulator(t)
	for _, throttles := range []bool{false, true} {
		r := bin.play(t.Context(), Schedule{Seed: 1, Servers: 3, SemiSync: true, Throttles: throttles, Faults: []Fault{
			{At: faultsFrom, For: 40 * time.Second, Kind: SlowApplier, Who: []string{"b", "c"}, Delay: relaxedSpeedup * slowCommit},
			{At: 6 * time.Second, Kind: Switchover, Who: []string{"b"}},
		}})
		isStarted := func(line string) bool { return strings.HasSuffix(line, "the switchover to b:3306: <nil>") }
		if len(r.Failures) > 0 || slices.ContainsFunc(r.Trace, isStarted) != throttles || (r.Holds > 0) != throttles {
			t.Errorf("throttled: %t, with %d holds: %v\n%s", throttles, r.Holds, r.Failures, strings.Join(r.Trace, "\n"))
		}
	}
}
