package monitor

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/test/fake"
)

// watch runs a watcher in virtual time. The function `probe` is its prober.
func watch(t *testing.T, probe fake.ProbeFunc, test func(w *watcher)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatcher(250*time.Millisecond, 500*time.Millisecond, func(_, _ topology.View) {})
		w.prober = probe
		var running sync.WaitGroup
		w.start(context.Background(), &running)
		defer func() { w.stop(); running.Wait() }()
		synctest.Wait()
		test(w)
	})
}

func TestAWatcherProbesEveryInterval(t *testing.T) {
	probes := 0
	watch(t, func(context.Context) topology.View { probes++; return topology.View{Reach: topology.Answered} },
		func(*watcher) {
			<-time.After(2*time.Second + time.Millisecond)
			synctest.Wait()
			if probes != 9 {
				t.Errorf("%d probes in 2 s, want one at once and 8 more", probes)
			}
		})
}

func TestABrokenConnectionCausesAnImmediateProbe(t *testing.T) {
	probes := 0
	watch(t, func(context.Context) topology.View { probes++; return topology.View{Reach: topology.Refused} },
		func(w *watcher) {
			w.probeSoon()
			synctest.Wait()
			if probes != 2 {
				t.Errorf("%d probes after a break, want 2 without waiting", probes)
			}
		})
}

func TestATimeOutCausesAnImmediateProbe(t *testing.T) {
	failures := 0
	start := time.Time{}
	var second time.Duration
	watch(t, func(ctx context.Context) topology.View {
		if start.IsZero() {
			start = time.Now()
		}
		<-ctx.Done()
		if failures++; failures == 2 {
			second = time.Since(start)
		}
		return topology.View{Reach: topology.TimedOut, Failures: failures}
	}, func(*watcher) {
		<-time.After(1100 * time.Millisecond)
		synctest.Wait()
		if second != time.Second {
			t.Errorf("the second timeout was known after %s, want twice the timeout", second)
		}
	})
}

func TestProbeNowWaitsForANewProbe(t *testing.T) {
	probes := 0
	watch(t, func(context.Context) topology.View {
		probes++
		<-time.After(100 * time.Millisecond)
		return topology.View{Reach: topology.Answered, Failures: probes}
	}, func(w *watcher) {
		// The first probe started before the call, so it does not count.
		if v := w.probeNow(context.Background()); v.Failures != 2 {
			t.Errorf("probeNow returned probe %d, want the next one", v.Failures)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
		defer cancel()
		if v := w.probeNow(ctx); v.Failures != 2 {
			t.Errorf("after the deadline probeNow returned probe %d, want the newest view", v.Failures)
		}
	})
}

// The number of concurrent logins is limited in a large fleet. Servers that failed are still
// probed at each interval, because their views expire soon. Only if this process is late, the limit
// applies to them too.
func TestConcurrentLoginsAreLimited(t *testing.T) {
	for _, late := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(context.Background())
			loginLimit, schedule := make(async.Limit, 2), newProbeSchedule()
			if late {
				schedule.delay.Store(int64(time.Hour)) // constant, because no tick changes it
			}
			var mu sync.Mutex
			var started []time.Time
			silent := func(ctx context.Context) topology.View {
				mu.Lock()
				started = append(started, time.Now())
				mu.Unlock()
				<-ctx.Done()
				return topology.View{Reach: topology.TimedOut}
			}
			start := time.Now()
			var watchers sync.WaitGroup
			defer watchers.Wait()
			watchers.Go(func() { // like schedule.run, but with a constant delay
				for ctx.Err() == nil {
					<-time.After(tickInterval)
					tick := schedule.tickAt(time.Now())
					for _, w := range schedule.takeDue(tick, tick) {
						w.job.Wake()
					}
				}
			})
			const n = 20
			for range n {
				w := newWatcher(10*time.Second, 500*time.Millisecond, func(_, _ topology.View) {})
				w.prober, w.loginLimit, w.schedule = fake.ProbeFunc(silent), loginLimit, schedule
				w.start(ctx, &watchers)
				defer w.stop()
			}
			<-time.After(50 * time.Millisecond * (n/2 - 1) / 2)
			synctest.Wait()
			mu.Lock()
			if most := 2 * (n/4 + 1); len(started) > most {
				t.Errorf("late %t: %d first probes within %s, want no more than %d", late, len(started),
					time.Since(start), most)
			}
			mu.Unlock()
			<-time.After(time.Minute)
			mu.Lock()
			again := len(started)
			mu.Unlock()
			if want := 5 * n; again < want {
				t.Errorf("late %t: %d servers were probed %d times in a minute, want at least %d", late, n, again, want)
			}
			stop()
		})
	}
}
