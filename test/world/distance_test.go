package world

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// distant starts a world in which each packet between two hosts takes half of a round trip longer.
func distant(t *testing.T, o Options, roundTrip func(from, to string) time.Duration) *World {
	w := New(o)
	if err := w.Start(); err != nil {
		w.Close()
		t.Fatal(err)
	}
	w.separate(roundTrip)
	return w
}

func (w *World) separate(roundTrip func(from, to string) time.Duration) {
	var hosts []string
	for n := range w.nodes {
		hosts = append(hosts, w.nodes[n].host)
	}
	for _, s := range w.servers {
		hosts = append(hosts, s.host)
	}
	for _, from := range hosts {
		for _, to := range hosts {
			w.net.slow(from, to, roundTrip(from, to)/2, 0)
		}
	}
}

// A simulated step is one request and one reading. So this counts the stages and the quorum rounds
// before the route is committed, in virtual time.
//
// A report or a reading also waits for a heartbeat, a probe or a statement that is in flight. That
// depends on random timers, and one run in ten takes longer for it. So the median counts.
//
// It uses MySQL. On MariaDB, the leader also asks the proxies for open transactions unless they are
// idle, which the simulated ones never report.
func TestTheRoundTripsOfTheLeader(t *testing.T) {
	const roundTrip, runs = 80 * time.Millisecond, 15
	for _, tt := range []struct {
		recovery int
		from     string
		want     int
	}{
		{0, "begin failover a:3306 to b:3306", 5}, // stop the receivers, read, promote, read, commit
		// Before the pause: read, and ask the proxies for locks, which real servers hide behind the
		// reading of their transactions. Then: pause, a report in flight, report, close, read, promote,
		// read, commit.
		{2, "repoint c:3306 to b:3306", 10},
	} {
		var took []time.Duration
		var trace []string
		for range runs {
			inBubble(t, func(t *testing.T) {
				var at sync.Map
				w := distant(t, Options{Seed: 1, Servers: 3, SemiSync: true, MySQL: true,
					AfterStep: func(_ int, _, what string) { at.Store(what, time.Now()) }},
					func(_, to string) time.Duration { return roundTrip + time.Duration(to[len(to)-1])*time.Microsecond })
				w.Wait(10 * time.Second)
				recoveries[tt.recovery].begin(w)
				w.Wait(10 * time.Second)
				w.Close()
				trace = w.trace
				from, _ := at.Load(tt.from)
				to, _ := at.Load("commit the route to b:3306")
				if from == nil || to == nil {
					t.Fatalf("no route after %q:\n%s", tt.from, strings.Join(trace, "\n"))
				}
				took = append(took, to.(time.Time).Sub(from.(time.Time)))
			})
		}
		slices.Sort(took)
		if got := int(took[runs/2] / roundTrip); got > tt.want {
			t.Errorf("%d round trips after %q, want at most %d; the runs took %v. The last one:\n%s", got, tt.from,
				tt.want, took, strings.Join(trace, "\n"))
		}
	}
}

func TestTheLeadershipMovesOnceToACloserVoter(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := distant(t, Options{Seed: 1, Servers: 3}, func(_, _ string) time.Duration { return 0 })
		defer w.Close()
		first := w.leading()
		other := w.nodes[(slices.Index(w.nodes, first)+1)%len(w.nodes)]
		closeTo := func(n *node) {
			w.separate(func(from, to string) time.Duration {
				isServer := func(host string) bool {
					return slices.ContainsFunc(w.servers, func(s *server) bool { return s.host == host })
				}
				if (from == n.host || isServer(from)) && (to == n.host || isServer(to)) {
					return 0
				}
				return 40 * time.Millisecond
			})
		}
		closeTo(other)
		if w.Wait(50 * time.Second); w.leading() != first {
			t.Fatal("the leadership moved within a minute")
		}
		if w.Wait(40 * time.Second); w.leading() != other {
			t.Fatalf("%s leads, although %s is closer", w.leading().name, other.name)
		}
		closeTo(first)
		if w.Wait(90 * time.Second); w.leading() != other {
			t.Error("the leadership moved back")
		}
	})
}
