package world

import (
	"fmt"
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

// A restart undoes the stop of a replica. Here no sidecar can reach the old primary or fence one
// proxy, so that replica acknowledges writes again. It crashes after each step of the failover. Its
// move can be too slow to end before that.
func TestAStoppedReplicaThatRestartsLosesNothing(t *testing.T) {
	for _, servers := range []int{3, 4} {
		for _, slow := range []bool{false, true} {
			for step, crashed := 1, true; crashed && step < 30; step++ {
				t.Run(fmt.Sprintf("%d servers, slow %t, step %d", servers, slow, step), func(t *testing.T) {
					inBubble(t, func(t *testing.T) { crashed = restartLastReplica(t, servers, step, slow) })
				})
			}
		}
	}
}

// restartLastReplica returns false if the recovery ended before that step.
func restartLastReplica(t *testing.T, servers, step int, slow bool) (crashed bool) {
	var w *World
	w = New(Options{Seed: uint64(step), Servers: servers, SemiSync: true, AfterStep: func(n int, _, what string) {
		if n != step {
			return
		}
		replica := w.servers[servers-1]
		w.event("%s crashes after %q", replica.addr, what)
		replica.crash(false)
		time.AfterFunc(time.Second, func() { replica.restart(false) })
	}})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.Wait(4 * time.Second)
	old := w.servers[0].host
	setFaults := func(on bool, cuts int) {
		w.mu.Lock()
		w.nodes[0].proxy.refusesAdmin = on
		w.mu.Unlock()
		for _, n := range w.nodes {
			w.net.cut(n.host, old, AllTraffic, cuts)
		}
	}
	setFaults(true, 1)
	if slow {
		w.mu.Lock()
		w.servers[servers-1].moveTime = 1500 * time.Millisecond
		w.mu.Unlock()
	}
	w.net.freeze(old, true)
	for began := time.Now(); time.Since(began) < 10*time.Second && !w.hasTakenSteps(3); {
		w.Wait(50 * time.Millisecond) // until the intent is committed, and two replicas are stopped
	}
	w.Wait(300 * time.Millisecond)
	w.net.freeze(old, false)
	w.Wait(6 * time.Second)
	setFaults(false, -1)
	w.Wait(8 * time.Second)
	crashed = w.hasTakenSteps(step)
	w.Finish()
	for _, sentence := range w.failures {
		t.Error(sentence)
	}
	if t.Failed() {
		for _, line := range w.trace {
			t.Log(line)
		}
	}
	return crashed
}

func (w *World) hasTakenSteps(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.steps >= n
}

// The primary loses its power during a switchover, and returns without its last transactions. The
// recovery cannot continue meanwhile, because there is no leader. Found with seed 5002432.
func TestAPrimaryThatLosesDataDuringASwitchoverIsNotOpenedAgain(t *testing.T) {
	for _, semiSync := range []bool{false, true} {
		for _, leaderless := range []time.Duration{3400 * time.Millisecond, 6329 * time.Millisecond} {
			s := Schedule{Seed: 5002432, Servers: 3, SemiSync: semiSync}
			s.Faults = []Fault{
				{At: 1781 * time.Millisecond, For: 8 * time.Second, Kind: Partition, Who: []string{"n3"},
					OtherSide: []string{"n1", "n2"}, Traffic: RaftPort},
				{At: 2281 * time.Millisecond, Kind: Switchover, Who: []string{"c"}},
				{At: 3027 * time.Millisecond, For: 6 * time.Second, Kind: PowerLoss, Who: []string{"a"}},
				{At: leaderless, For: 10 * time.Second, Kind: FreezeNode, Who: []string{"n1"}},
			}
			if out := play(t, s, Options{}); len(out.Failures) > 0 {
				t.Fatalf("%s%s", s, out.Failures[0])
			}
		}
	}
}
