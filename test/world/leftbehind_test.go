package world

import (
	"testing"
	"time"
)

// A node misses a failover, or its proxy hangs, and it keeps sending writes to the old primary.
// That server returns, and an operator makes it writable: before the node is known to have fenced
// it, at about that time, and long after.
func TestAnOldPrimaryThatIsOpenedByHandLosesNothing(t *testing.T) {
	others := []string{"n2", "n3"}
	for _, left := range []Fault{
		{Kind: Partition, Who: []string{"n1"}, OtherSide: others, Traffic: RaftPort},
		{Kind: Partition, Who: []string{"n1"}, OtherSide: others},
		{Kind: FreezeNode, Who: []string{"n1"}},
		{Kind: FreezeProxy, Who: []string{"n1"}},
	} {
		for _, opened := range []time.Duration{900 * time.Millisecond, 1900 * time.Millisecond, 3400 * time.Millisecond,
			4700 * time.Millisecond, 7 * time.Second} {
			const at = 3 * time.Second
			left.At, left.For = at, 9*time.Second
			s := Schedule{Seed: 82, Servers: 3, SemiSync: true, Faults: []Fault{
				left,
				{At: at + 500*time.Millisecond, For: 500 * time.Millisecond, Kind: Crash, Who: []string{"a"}},
				{At: at + 500*time.Millisecond + opened, Kind: OpenServer, Who: []string{"a"}},
			}}
			if out := play(t, s, Options{}); len(out.Failures) > 0 {
				for _, line := range out.Trace {
					t.Log(line)
				}
				t.Fatalf("%s%s", s, out.Failures[0])
			}
		}
	}
}
