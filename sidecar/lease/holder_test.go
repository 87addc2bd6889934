package lease

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestJumpsOfClocksAreDetected(t *testing.T) {
	before := Instant{Boot: time.Hour, Mono: time.Minute, Wall: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	for _, tc := range []struct {
		name       string
		boot, mono time.Duration
		wall       time.Duration
		want       string
	}{
		{"time that passes", time.Second, time.Second, time.Second, ""},
		{"a long time that passes", time.Hour, time.Hour, time.Hour, ""},
		{"a clock that a time server corrects slowly", time.Second, time.Second, 1100 * time.Millisecond, ""},
		{"a suspend", 3 * time.Second, time.Second, 3 * time.Second, "suspended for 2s"},
		{"a suspend before the system time is corrected", 3 * time.Second, time.Second, time.Second, "suspended for 2s"},
		{"set ahead", time.Second, time.Second, time.Minute, "forward by 59s"},
		{"set back", time.Second, time.Second, -time.Minute, "back by 1m1s"},
		{"restored from an image", 0, 0, time.Hour, "forward by 1h0m0s"},
	} {
		now := Instant{Boot: before.Boot + tc.boot, Mono: before.Mono + tc.mono, Wall: before.Wall.Add(tc.wall)}
		if got := jumped(before, now); got != tc.want && !(tc.want != "" && strings.HasSuffix(got, tc.want)) {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestTheSystemClockRuns(t *testing.T) {
	before, now := SystemClock(), SystemClock()
	if what := jumped(before, now); what != "" || now.Boot < before.Boot || now.Mono < before.Mono || before.Boot == 0 ||
		now.Boot < now.Mono {
		t.Errorf("%+v, then %+v: %s", before, now, what)
	}
	if off := time.Since(now.Wall); off.Abs() > time.Minute {
		t.Errorf("the time of day is off by %s", off)
	}
}

func TestAJumpOfAClockEndsTheLease(t *testing.T) {
	for name, jump := range map[string]func(m *testClock){
		"a suspend":                    func(m *testClock) { <-time.After(time.Second); m.suspended = time.Second },
		"the time of day is set ahead": func(m *testClock) { m.set = time.Minute },
		"the time of day is set back":  func(m *testClock) { m.set = -time.Minute },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newTestClock()
				l := NewHolder(m.now)
				grant := peer.ReportReply{Lease: topology.Duration(2 * time.Second), Index: 7}
				l.Renew(l.StampRequest(), grant)
				if left := l.Left(); left != 2*time.Second || l.index != 7 {
					t.Fatalf("%s left at index %d", left, l.index)
				}
				earlier := l.StampRequest()
				jump(m)
				if left := l.Left(); left > 0 {
					t.Errorf("%s left after the jump", left)
				}
				l.Renew(earlier, grant)
				if left := l.Left(); left > 0 {
					t.Errorf("the answer to a request from before the jump renewed the lease: %s left", left)
				}
				if l.takeJump() == "" || l.takeJump() != "" {
					t.Error("takeJump did not return the jump exactly once")
				}
				l.Renew(l.StampRequest(), grant)
				if left := l.Left(); left != 2*time.Second {
					t.Errorf("the next lease was not accepted: %s left", left)
				}
			})
		})
	}
}

// A sidecar must know all decisions from a time without a lease before it routes anything.
// Decisions during a lease wait for the sidecar.
func TestTheLedgerMustReachTheStartOfTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewHolder(newTestClock().now)
		grant := func(index uint64) {
			l.Renew(l.StampRequest(), peer.ReportReply{Lease: topology.Duration(time.Second), Index: index})
		}
		for _, step := range []struct {
			name  string
			wait  time.Duration
			index uint64
			want  uint64
		}{
			{"the first", 0, 5, 5},
			{"renewed", 900 * time.Millisecond, 8, 5},
			{"renewed again", 900 * time.Millisecond, 9, 5},
			{"after its end", time.Second, 12, 12},
			{"from a leader with an older ledger", 2 * time.Second, 11, 12},
		} {
			<-time.After(step.wait)
			grant(step.index)
			if l.index != step.want {
				t.Errorf("%s: the ledger must have reached %d, want %d", step.name, l.index, step.want)
			}
		}
		current := func(has uint64) bool { _, enough := l.LedgerIsCurrent(has); return enough }
		for current(12) { // at each report the leader's ledger grows, but this node's does not
			<-time.After(100 * time.Millisecond)
			if l.index != 12 {
				t.Fatalf("a renewed lease requires index %d, want 12", l.index)
			}
			grant(30)
			if newest, _ := l.LedgerIsCurrent(12); newest {
				t.Fatal("an old ledger counts as the newest")
			}
		}
		if left := l.Left(); left <= 0 || !current(30) {
			t.Errorf("%s of the lease are left, and a ledger that has caught up is not sufficient", left)
		}
		asked := l.StampRequest() // the answer arrives after the end of the lease
		<-time.After(time.Second)
		l.Renew(asked, peer.ReportReply{Lease: topology.Duration(2 * time.Second), Index: 40})
		if l.index != 40 {
			t.Errorf("after an answer that arrived too late, the ledger must reach %d, want 40", l.index)
		}
	})
}

// testClock is a virtual clock of a host that can be suspended. Mono does not include the suspends.
type testClock struct {
	suspended time.Duration
	set       time.Duration // error of the system time
	clock     Clock
}

func newTestClock() *testClock { return &testClock{clock: GoClock()} }

func (m *testClock) now() Instant {
	now := m.clock()
	now.Mono -= m.suspended
	now.Wall = now.Wall.Add(m.set)
	return now
}

// If only one of the two hosts is suspended, the grantor still never assumes the end of a lease
// before the holder does. It also does not wait longer than necessary.
func TestALeaseNeverEndsEarlierAtTheGrantor(t *testing.T) {
	for name, suspendedClock := range map[string]func(holder, grantor *testClock) *testClock{
		"no suspend":               func(_, _ *testClock) *testClock { return &testClock{} },
		"the holder is suspended":  func(holder, _ *testClock) *testClock { return holder },
		"the grantor is suspended": func(_, grantor *testClock) *testClock { return grantor },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				holder, grantor := newTestClock(), newTestClock()
				ttl, fence := topology.Duration(2*time.Second), topology.Duration(500*time.Millisecond)
				l := NewHolder(holder.now)
				e := NewGrantor(config.Lease{TTL: ttl, FenceTime: fence}, grantor.now().Boot)
				asked := l.StampRequest()
				until := time.Now().Add(ttl.D())
				<-time.After(30 * time.Millisecond)
				e.Grant("n1", grantor.now().Boot)
				<-time.After(30 * time.Millisecond)
				l.Renew(asked, peer.ReportReply{Lease: ttl})
				<-time.After(time.Second)
				suspendedClock(holder, grantor).suspended += time.Second
				if held := l.Left(); held > time.Until(until) {
					t.Errorf("%s of the lease are left at the holder, want %s", held, time.Until(until))
				}
				<-time.After(time.Until(until))
				if held := l.Left(); held > 0 {
					t.Errorf("the lease is over, but %s are left at the holder", held)
				}
				if left := e.TimeUntilFenced("n1", grantor.now().Boot); left < fence.D() {
					t.Errorf("the lease ends now, but for the grantor it ended %s ago", fence.D()-left)
				}
				<-time.After(fence.D() + 30*time.Millisecond)
				if left := e.TimeUntilFenced("n1", grantor.now().Boot); left > 0 {
					t.Errorf("the lease and the fence time are over, but the grantor waits for another %s", left)
				}
			})
		})
	}
}

func TestEachLostLeaseIsCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewHolder(GoClock())
		renew := func() { l.Renew(l.StampRequest(), peer.ReportReply{Lease: topology.Duration(time.Second)}) }
		want := func(n int) {
			t.Helper()
			if l.Left(); l.lost() != n {
				t.Errorf("%d lost leases, want %d", l.lost(), n)
			}
		}
		want(0)
		renew()
		want(0)
		<-time.After(2 * time.Second)
		want(1)
		want(1)
		renew()
		want(1)
		renew()
		want(1)
	})
}
