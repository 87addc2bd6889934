package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

// fakeCutoff records its calls in the same list as the proxy.
type fakeCutoff struct {
	*fake.Proxy
	cut   proxy.CutoffResult
	err   error
	takes time.Duration // duration of each Disconnect
}

func (l *fakeCutoff) Disconnect(_ context.Context, cluster string, addrs []topology.Addr) (proxy.CutoffResult, error) {
	<-time.After(l.takes)
	_ = l.Call(fmt.Sprintf("cut %s from %s", cluster, topology.JoinAddrs(addrs)))
	return l.cut, l.err
}

func (l *fakeCutoff) Release(context.Context, string) error { return l.Call("release") }

// advanceTime waits in virtual time.
type advanceTime = func(time.Duration)

// frozen runs a follower in virtual time with a proxy that can freeze and a Cutoff.
func frozen(t *testing.T, cut proxy.CutoffResult,
	test func(*testing.T, follower, *fake.FrozenProxy, *fakeCutoff, advanceTime)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		p := &fake.FrozenProxy{Proxy: f.proxy}
		l := &fakeCutoff{Proxy: f.proxy, cut: cut}
		f.Ports.Proxy, f.Ports.Cutoff = p, l
		f.build()
		after := f.start(t)
		f.opened(t, after)
		f.forget()
		test(t, f, p, l, after)
	})
}

// forget deletes the recorded calls of the proxy.
func (f follower) forget() {
	f.proxy.Mu.Lock()
	defer f.proxy.Mu.Unlock()
	f.proxy.Calls = nil
}

// made returns the calls of the proxy that change something.
func (f follower) made() string {
	f.proxy.Mu.Lock()
	defer f.proxy.Mu.Unlock()
	isRoutine := func(c string) bool { return c == "status" || c == "observe" || c == "save" }
	return strings.Join(slices.DeleteFunc(slices.Clone(f.proxy.Calls), isRoutine), ", ")
}

func TestAFrozenProxyIsCutOffForAFailover(t *testing.T) {
	frozen(t, proxy.CutoffResult{Method: "packet filter", UntilReleased: true},
		func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
			p.Freeze(true)
			after(5 * time.Second)
			if f.made() != "" {
				t.Errorf("nothing is to be fenced, and it was: %s", f.made())
			}
			if told := f.Local.States.All()["main"]; !told.Hung {
				t.Errorf("the leader is not told: %+v", told)
			}
			f.begin(t, model.KindFailover)
			epoch := f.raft.State().Clusters["main"].Intent.Epoch
			after(4 * f.Settings.ProxySQL.Timeout.D())
			told := f.Local.States.All()["main"]
			if f.made() != "cut main from a:3306 and b:3306" || !told.Satisfies(epoch) || told.CutoffMethod != "packet filter" ||
				told.Epoch >= epoch {
				t.Errorf("%s; the leader is told %+v", f.made(), told)
			}
			f.forget()
			after(10 * time.Second)
			if f.made() != "" {
				t.Errorf("what lasts is done again: %s", f.made())
			}
			p.Freeze(false)
			after(time.Second)
			if f.made() != "apply, release" {
				t.Errorf("when it answers: %s", f.made())
			}
			if told := f.Local.States.All()["main"]; told.CutoffMethod != "" || told.Epoch != epoch || told.Hung {
				t.Errorf("the leader is told %+v", told)
			}
		})
}

// A proxy keeps its route as long as its process runs. If its admin interface hangs, the epochs
// that it acknowledged before still count, so the leader does not wait for it.
func TestAHungProxyKeepsItsAcknowledgedRoute(t *testing.T) {
	frozen(t, proxy.CutoffResult{},
		func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
			epoch := f.raft.State().Clusters["main"].Route.Epoch
			p.Freeze(true)
			after(5 * time.Second)
			if told := f.Local.States.All()["main"]; !told.Hung || told.Epoch >= epoch || !told.Satisfies(epoch) ||
				told.Satisfies(epoch+1) {
				t.Errorf("of a proxy that hangs at epoch %d the leader is told %+v", epoch, told)
			}
			f.Local.ConnectionLost.Notify()
			after(5 * time.Second)
			if told := f.Local.States.All()["main"]; told.Satisfies(epoch) {
				t.Errorf("it may have been started again, and the leader is told %+v", told)
			}
			p.Freeze(false)
			after(5 * time.Second)
			// ProxySQL ends. Then a new process hangs before the sidecar has read its state.
			for _, err := range []error{syscall.ECONNREFUSED, nil} {
				p.Mu.Lock()
				p.Err = err
				p.Mu.Unlock()
				p.Freeze(err == nil)
				after(5 * time.Second)
			}
			if told := f.Local.States.All()["main"]; !told.Hung || told.Satisfies(epoch) {
				t.Errorf("it ended and another one hangs, and the leader is told %+v", told)
			}
		})
}

func TestAStoppedProxyThatHangsAgainIsStoppedAgain(t *testing.T) {
	frozen(t, proxy.CutoffResult{Method: "stopped"},
		func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
			f.begin(t, model.KindFailover)
			p.Freeze(true)
			after(20 * time.Second)
			if n := strings.Count(f.made(), "cut main"); n < 3 {
				t.Errorf("%d times: %s", n, f.made())
			}
		})
}

func TestASwitchoverDoesNotCutOffAHungProxy(t *testing.T) {
	frozen(t, proxy.CutoffResult{Method: "stopped"},
		func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
			p.Freeze(true)
			f.begin(t, model.KindSwitchover)
			after(10 * time.Second)
			if f.made() != "" {
				t.Errorf("a proxy that cannot pause is cut off: %s", f.made())
			}
		})
}

func TestAFailedCutoffIsReported(t *testing.T) {
	frozen(t, proxy.CutoffResult{},
		func(t *testing.T, f follower, p *fake.FrozenProxy, l *fakeCutoff, after advanceTime) {
			l.err = errors.New("no such file")
			p.Freeze(true)
			f.begin(t, model.KindFailover)
			after(10 * time.Second)
			told := f.Local.States.All()["main"]
			if told.Satisfies(f.raft.State().Clusters["main"].Intent.Epoch) || !told.Hung ||
				!strings.Contains(told.Error, "no such file") {
				t.Errorf("the leader is told %+v", told)
			}
		})
}

func TestAFrozenProxyIsCutOffWithinTheFenceTimeOfALostLease(t *testing.T) {
	frozen(t, proxy.CutoffResult{Method: "stopped"},
		func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
			f.peer.Set(false)
			p.Freeze(true)
			lease := f.Settings.Lease
			after(lease.TTL.D() - lease.ReportInterval.D() - time.Millisecond)
			if f.made() != "" {
				t.Errorf("while the lease holds: %s", f.made())
			}
			after(lease.ReportInterval.D() + lease.FenceTime.D()*3/4)
			if !f.proxy.Called("cut main from a:3306 and b:3306") {
				t.Errorf("the fence time is nearly over: %s", f.made())
			}
		})
}

func TestALostLeaseEndsSessionsThatAreAttached(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		after(time.Second)
		f.forget()
		f.peer.Set(false)
		after(f.Settings.Lease.TTL.D() + f.Settings.Lease.FenceTime.D())
		if f.made() != "fence soft, fence hard, end sessions" {
			t.Errorf("%s", f.made())
		}
	})
}

func TestAProxyThatRestartsWithoutALeaseIsFencedAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		f.peer.Set(false)
		after(5 * time.Second)
		for name, open := range map[string]func(){
			"by another tool": func() { after(proxy.CheckInterval) },
			"by its restart":  func() { f.broke <- struct{}{} }, // the sidecar notices the broken connection at once
		} {
			f.forget()
			f.proxy.Mu.Lock()
			f.proxy.Now.Mode = topology.Open
			f.proxy.Mu.Unlock()
			open()
			after(time.Millisecond)
			if f.proxy.Routes() != topology.Fenced {
				t.Errorf("opened %s, it stays so: %s", name, f.made())
			}
		}
	})
}

// If the watchdog or the lease file is late, the watchdog may cut off a proxy although the sidecar
// has a lease. Only the sidecar can undo that.
func TestWhatTheWatchdogCutOffIsReleasedByASidecarThatKeptItsLease(t *testing.T) {
	for name, happens := range map[string]func(f follower, p *fake.FrozenProxy, after func(time.Duration)){
		"it voided the epoch": func(f follower, _ *fake.FrozenProxy, _ func(time.Duration)) {
			f.proxy.Mu.Lock()
			defer f.proxy.Mu.Unlock()
			f.proxy.Now.Epoch, f.proxy.Now.Mode = 0, topology.Fenced
		},
		"the admin interface hung": func(f follower, p *fake.FrozenProxy, after func(time.Duration)) {
			p.Freeze(true)
			after(3 * time.Second)
			p.Freeze(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			frozen(t, proxy.CutoffResult{Method: "packet filter", UntilReleased: true},
				func(t *testing.T, f follower, p *fake.FrozenProxy, _ *fakeCutoff, after advanceTime) {
					happens(f, p, after)
					after(2 * proxy.CheckInterval)
					if !f.proxy.Called("release") || f.proxy.Called("fence hard") || f.proxy.Routes() != topology.Open {
						t.Errorf("the proxy is %s: %s", f.proxy.Routes(), f.made())
					}
					f.forget()
					after(10 * proxy.CheckInterval)
					if f.made() != "" {
						t.Errorf("what is in line is touched: %s", f.made())
					}
				})
		})
	}
}
