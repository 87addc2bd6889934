package world

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

var durable = Options{Seed: 1, Servers: 3, SemiSync: true}

// inWorld runs a test in a started world, and then checks all invariants.
func inWorld(t *testing.T, o Options, test func(w *World)) {
	t.Helper()
	inBubble(t, func(t *testing.T) {
		w := New(o)
		defer w.Close()
		if err := w.Start(); err != nil {
			t.Fatal(err)
		}
		w.Wait(4 * time.Second)
		test(w)
		if w.Finish(); len(w.failures) > 0 {
			for _, line := range w.trace {
				t.Log(line)
			}
			t.Error(w.failures)
		}
	})
}

// writesReturn reports whether clients commit within the limit.
func (w *World) writesReturn(limit time.Duration) bool {
	w.Wait(time.Second)
	before := w.history.acknowledged()
	return w.await(limit, func() bool { return w.history.acknowledged() > before+3 })
}

func TestALeaderThatHearsNobodyResigns(t *testing.T) {
	inWorld(t, durable, func(w *World) {
		deaf := w.leading().name
		defer w.strike(Fault{Kind: Partition, Who: []string{deaf}, OtherSide: without(nodeNames, deaf), Traffic: APIPort},
			0)()
		w.Wait(5 * time.Second)
		defer w.strike(Fault{Kind: Crash, Who: []string{"a"}}, 1)()
		if n := w.leading(); n == nil || n.name == deaf || !w.writesReturn(5*time.Second) {
			w.fail("%s is deaf, and there was no failover: %s", deaf, w.sentence())
		}
	})
}

func TestWritesReturnAfterAPowerFailureWithoutOneHost(t *testing.T) {
	inWorld(t, durable, func(w *World) {
		defer w.strike(Fault{Kind: Crash, Who: []string{"c"}}, 0)()
		defer w.strike(Fault{Kind: KillHost, Who: []string{"n3"}}, 1)()
		bootServers := w.strike(Fault{Kind: Crash, Who: []string{"a", "b"}}, 2)
		bootNodes := w.strike(Fault{Kind: KillHost, Who: []string{"n1", "n2"}}, 3)
		w.Wait(5 * time.Second)
		bootServers()
		bootNodes()
		if !w.writesReturn(10 * time.Second) {
			w.fail("no writes: %s", w.sentence())
		}
	})
}

// One proxy cannot be fenced, and c cannot be moved for longer than any patience. Then it restarts.
func TestTheRouteWaitsWhileAStoppedReplicaCanReturn(t *testing.T) {
	inWorld(t, durable, func(w *World) {
		w.mu.Lock()
		w.nodes[0].proxy.refusesAdmin, w.servers[2].moveTime = true, time.Hour
		w.mu.Unlock()
		cut := Fault{Kind: Partition, Who: []string{"a"}, OtherSide: []string{"b", "c"}}
		heal := w.strike(cut, 0)
		for _, n := range w.nodes {
			w.net.cut(n.host, w.servers[0].host, AllTraffic, 1)
			defer w.net.cut(n.host, w.servers[0].host, AllTraffic, -1)
		}
		w.Wait(45 * time.Second)
		heal()
		w.strike(Fault{Kind: Crash, Who: []string{"c"}}, 1)()
		w.Wait(3 * time.Second)
		w.mu.Lock()
		w.nodes[0].proxy.refusesAdmin, w.servers[2].moveTime = false, 0
		w.mu.Unlock()
	})
}

// One proxy cannot be fenced. The stopped replica d crashes, and restarts where no sidecar can read
// it. It acknowledges writes of the old primary until the proxy is fenced.
func TestAStoppedReplicaThatReturnsUnseenLosesNothing(t *testing.T) {
	for _, isMySQL := range []bool{false, true} {
		for name, lag := range map[string]time.Duration{"before the promotion": 10 * time.Second, "after it": 0} {
			for _, first := range []string{"a", "d"} {
				t.Run(fmt.Sprintf("%s, %s is readable first, MySQL %t", name, first, isMySQL), func(t *testing.T) {
					inWorld(t, Options{Seed: 1, Servers: 4, SemiSync: true, MySQL: isMySQL}, func(w *World) {
						w.returnUnseen(lag, first)
					})
				})
			}
		}
	}
}

// The new primary still applies its relay log when d crashes. All proxies are fenced by then.
func TestAFailoverDoesNotWaitForAReplicaThatWasReadAfterTheFence(t *testing.T) {
	inWorld(t, Options{Seed: 1, Servers: 4, SemiSync: true}, func(w *World) {
		for _, s := range w.servers[1:] {
			s.stall(15 * time.Second)
		}
		w.Wait(time.Second)
		defer w.strike(Fault{Kind: Crash, Who: []string{"a"}}, 0)()
		w.Wait(3 * time.Second)
		defer w.strike(Fault{Kind: Crash, Who: []string{"d"}}, 1)()
		if !w.writesReturn(30 * time.Second) {
			w.fail("no writes: %s", w.sentence())
		}
	})
}

func (w *World) returnUnseen(lag time.Duration, first string) {
	d := w.serverNamed("d")
	moveIn := func(takes time.Duration) {
		w.mu.Lock()
		defer w.mu.Unlock()
		d.moveTime = takes
	}
	hide := func(s *server) (show func()) {
		for _, n := range w.nodes {
			w.net.cut(n.host, s.host, AllTraffic, 1)
		}
		return sync.OnceFunc(func() {
			for _, n := range w.nodes {
				w.net.cut(n.host, s.host, AllTraffic, -1)
			}
		})
	}
	moveIn(time.Hour)
	for _, s := range w.servers[1:] {
		s.stall(lag)
	}
	allowAdmin := w.nodes[0].refuseAdmin()
	w.Wait(time.Second)
	heal := w.strike(Fault{Kind: Partition, Who: []string{"a"}, OtherSide: []string{"b", "c", "d"}}, 0)
	show := map[string]func(){"a": hide(w.serverNamed("a"))}
	w.Wait(6 * time.Second)
	restart := w.strike(Fault{Kind: Crash, Who: []string{"d"}}, 1)
	show["d"] = hide(d)
	moveIn(0)
	w.Wait(2 * time.Second)
	heal()
	if restart(); !w.writesReturn(10 * time.Second) {
		w.fail("d acknowledges nothing: %s", w.sentence())
	}
	allowAdmin()
	w.Wait(10 * time.Second)
	if show[first](); !w.writesReturn(15 * time.Second) {
		w.fail("no writes although %s is readable: %s", first, w.sentence())
	}
	show["a"]()
	show["d"]()
}

// refuseAdmin makes the admin login of a proxy fail, and returns the end of that fault.
func (n *node) refuseAdmin() (end func()) {
	set := func(refuses bool) {
		n.w.mu.Lock()
		defer n.w.mu.Unlock()
		n.proxy.refusesAdmin = refuses
	}
	set(true)
	return func() { set(false) }
}

func TestEveryLeaderWaitsForASilentProxyThatCannotBeFenced(t *testing.T) {
	inWorld(t, Options{Seed: 1, Servers: 3}, func(w *World) {
		x := w.node(without(nodeNames, w.leading().name)[0])
		defer x.refuseAdmin()()
		w.Wait(10 * time.Second)
		defer w.strike(Fault{Kind: Partition, Who: []string{x.name, "a"},
			OtherSide: append(without(nodeNames, x.name), "b", "c")}, 0)()
		w.Wait(10 * time.Second)
		w.strike(Fault{Kind: Kill, Who: []string{"leader"}}, 1)()
		w.Wait(15 * time.Second)
	})
}

func TestAReplicaThatAPersonStartsAfterAFailoverAcknowledgesNothing(t *testing.T) {
	inWorld(t, Options{Seed: 1, Servers: 4, SemiSync: true}, func(w *World) {
		defer w.strike(Fault{Kind: Hold, Who: []string{"d"}}, 0)()
		w.Wait(5 * time.Second)
		defer w.nodes[0].refuseAdmin()()
		defer w.strike(Fault{Kind: Partition, Who: []string{"a"}, OtherSide: []string{"b", "c"}}, 1)()
		for _, n := range w.nodes {
			w.net.cut(n.host, w.servers[0].host, AllTraffic, 1)
			defer w.net.cut(n.host, w.servers[0].host, AllTraffic, -1)
		}
		if w.Wait(5 * time.Second); !w.writesReturn(10 * time.Second) {
			w.fail("no failover: %s", w.sentence())
		}
		w.mu.Lock()
		w.servers[3].startSQL()
		w.servers[3].startIO()
		w.mu.Unlock()
		w.Wait(5 * time.Second)
	})
}

func TestADivergedReplicaDoesNotBlockAFailoverBesideASilentProxy(t *testing.T) {
	inWorld(t, Options{Seed: 1, Servers: 3}, func(w *World) {
		w.strike(Fault{Kind: Errant, Who: []string{"c"}}, 0)
		w.strike(Fault{Kind: Lag, Who: []string{"c"}, For: 30 * time.Second}, 0)
		w.Wait(10 * time.Second)
		defer w.strike(Fault{Kind: KillHost, Who: []string{"n1"}}, 1)()
		defer w.strike(Fault{Kind: Crash, Who: []string{"a"}}, 2)()
		if !w.writesReturn(15 * time.Second) {
			w.fail("no writes: %s", w.sentence())
		}
	})
}

// A sidecar may be unable to reach the primary for hours. The cluster needs its repairs meanwhile.
func TestRepairsRunWhileOneSidecarCannotReachThePrimary(t *testing.T) {
	for name, options := range map[string]Options{
		"MariaDB with async":   {Seed: 1},
		"MySQL with semi_sync": {Seed: 1, MySQL: true, SemiSync: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := New(options)
				defer w.Close()
				if err := w.Start(); err != nil {
					t.Fatal(err)
				}
				w.Wait(4 * time.Second)
				heal := w.strike(Fault{Kind: Partition, Who: []string{"n3"}, OtherSide: []string{"a"}}, 0)
				w.Wait(8 * time.Second)
				primary := w.serverNamed("a")
				primary.touch(CloseServer)
				isWritable := func() bool {
					w.mu.Lock()
					defer w.mu.Unlock()
					return !primary.readOnly
				}
				if !w.await(10*time.Second, isWritable) {
					t.Error("the primary is still read-only")
				}
				heal()
				w.Finish()
				for _, sentence := range w.failures {
					t.Error(sentence)
				}
			})
		})
	}
}
