package world

import (
	"testing"
	"time"
)

// One replica's SQL thread stands still when the primary dies, and MariaDB reports no lag any
// more. The other one is promoted.
func TestAFailoverDoesNotWaitForARelayLog(t *testing.T) {
	for _, semiSync := range []bool{false, true} {
		s := Schedule{Seed: 7, Servers: 3, SemiSync: semiSync, Faults: []Fault{
			{At: 2 * time.Second, For: 12 * time.Second, Kind: Lag, Who: []string{"b"}},
			{At: 5 * time.Second, For: 9 * time.Second, Kind: Crash, Who: []string{"a"}},
		}}
		if out := play(t, s, Options{}); len(out.Failures) > 0 {
			t.Errorf("%s%s", s, out.Failures[0])
		}
	}
}
