package world

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// Each fault stops all writes, and the clients judge. A failover must not come earlier than the
// reconnect, and never where it cannot help.
func TestStoppedWritesGetTheStepThatHelps(t *testing.T) {
	primary, replicas := []string{"a"}, []string{"b", "c"}
	for _, tt := range []struct {
		faults    []Fault
		within    time.Duration // 0: writes cannot return
		failsOver bool
	}{
		{[]Fault{{Kind: LoseConnection, Who: replicas}}, 5 * time.Second, false},
		{[]Fault{{Kind: LoseConnection, Who: []string{"c"}}, {Kind: Partition, Who: primary, OtherSide: []string{"b"}}},
			5 * time.Second, false},
		{[]Fault{{Kind: IgnoreAcks, Who: primary}}, 15 * time.Second, true},
		{[]Fault{{Kind: StallDisk, Who: primary}}, 15 * time.Second, true},
		{[]Fault{{Kind: StallSilently, Who: primary}}, 15 * time.Second, true},
		{[]Fault{{Kind: Partition, Who: primary, OtherSide: replicas}}, 15 * time.Second, true},
		{[]Fault{{Kind: Partition, Who: primary, OtherSide: nodeNames}}, 15 * time.Second, true},
		{[]Fault{{Kind: Overload, Who: primary}}, 0, false},
		{[]Fault{{Kind: KeepLock, Who: primary}}, 0, false},
		{[]Fault{{Kind: Crash, Who: replicas}}, 0, false},
		{[]Fault{{Kind: Crash, Who: []string{"c"}}, {Kind: IgnoreAcks, Who: primary}}, 0, false},
	} {
		for seed := range uint64(2) {
			o := Options{Seed: seed, Servers: 3, SemiSync: true, MySQL: seed == 1, IsJudged: true}
			t.Run(fmt.Sprint(tt.faults, seed), func(t *testing.T) {
				inWorld(t, o, func(w *World) {
					w.Wait(time.Duration(rand.New(rand.NewPCG(seed, 0)).Int64N(int64(time.Second))))
					for n, f := range tt.faults {
						defer w.strike(f, n)()
					}
					if tt.within == 0 {
						w.Wait(25 * time.Second)
					} else if !w.writesReturn(tt.within - time.Second) {
						w.fail("no writes after %s: %s", tt.within, w.sentence())
					}
					if hasFailedOver := w.serverNamed("primary") != w.servers[0]; hasFailedOver != tt.failsOver {
						w.fail("there was a failover: %t", hasFailedOver)
					}
				})
			})
		}
	}
}
