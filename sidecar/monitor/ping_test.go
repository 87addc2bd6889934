package monitor

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// startWatcher returns a watcher that runs until the test ends, and its prober.
func startWatcher(t *testing.T, maxAge time.Duration) (context.Context, *watcher, *fake.CountingProber) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	w, p := newWatcher(time.Second, 500*time.Millisecond, func(_, _ topology.View) {}), &fake.CountingProber{}
	w.prober = p
	w.maxReadingAge.Store(int64(maxAge))
	var running sync.WaitGroup
	w.start(ctx, &running)
	t.Cleanup(func() { stop(); w.stop(); running.Wait() })
	return ctx, w, p
}

func TestAHealthyServerIsOnlyPinged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w, p := startWatcher(t, forever)
		p.Expect(t, "at first", 1, 0)
		<-time.After(3500 * time.Millisecond)
		p.Expect(t, "while it answers", 1, 3)
		w.probeSoon()
		p.Expect(t, "after a request", 2, 3)
		p.DeniesLogin.Store(true)
		<-time.After(time.Second)
		p.Expect(t, "at the first refused login", 2, 4)
		<-time.After(2 * time.Second)
		p.Expect(t, "while it refuses logins", 4, 4)
	})
}

// The first sidecar of a server reads it at longer intervals, and pings it in between.
func TestAHealthyServerIsReadAtLongerIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w, p := startWatcher(t, 5*time.Second)
		fake.AdvanceTime(20500 * time.Millisecond)
		p.Expect(t, "in 20 s, with a reading every 5 s", 5, 16)
		w.maxReadingAge.Store(0)
		fake.AdvanceTime(3 * time.Second)
		p.Expect(t, "in another 3 s, when each probe reads", 8, 16)
	})
}

// probeNow waits for a reading that started after the call. Pings do not count.
func TestProbeNowWaitsForAReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, w, p := startWatcher(t, forever)
		fake.AdvanceTime(5500 * time.Millisecond)
		bounded, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if w.probeNow(bounded); p.Reads.Load() != 2 || bounded.Err() != nil {
			t.Errorf("after %d pings and %d readings: %v", p.Pings.Load(), p.Reads.Load(), bounded.Err())
		}
	})
}

// After a request of the leader, a sidecar that normally only pings a server reads it for
// TemporaryProbeTime.
func TestARequestedServerIsReadForGuestTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fake.CountingProber{}
		o := New(&config.Config{}, nil, func(string, topology.Addr, func()) Prober { return p }, nil, nil, nil)
		detection := config.Default().Policy.Detection
		detection.Interval = topology.Duration(time.Second)
		want := map[topology.Addr]Target{fake.A: {Cluster: "main", Detection: detection, isOwn: true, maxReadingAge: forever,
			isSpread: true}}
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { o.schedule.run(ctx) })
		defer func() { stop(); o.Close(); running.Wait() }()
		countFor := func(d time.Duration) (reads, pings int32) {
			reads, pings = p.Reads.Load(), p.Pings.Load()
			fake.AdvanceTime(d)
			return p.Reads.Load() - reads, p.Pings.Load() - pings
		}
		o.Watch(ctx, want)
		fake.AdvanceTime(5 * time.Second)
		// The first reading can start immediately.
		if reads, pings := p.Reads.Load(), p.Pings.Load(); reads != 1 || pings < 4 {
			t.Errorf("before the request: %d readings and %d pings in 5 s", reads, pings)
		}
		o.Request([]topology.Addr{fake.A})
		if reads, pings := countFor(5 * time.Second); reads < 5 || pings > 0 {
			t.Errorf("after the request: %d readings and %d pings in 5 s", reads, pings)
		}
		o.Watch(ctx, want)
		if reads, pings := countFor(TemporaryProbeTime - 6*time.Second); reads < 3 || pings > 0 {
			t.Errorf("before the end of TemporaryProbeTime: %d readings and %d pings in 4 s", reads, pings)
		}
		fake.AdvanceTime(2 * time.Second)
		o.Watch(ctx, want)
		if reads, pings := countFor(5 * time.Second); reads > 0 || pings < 4 {
			t.Errorf("after TemporaryProbeTime: %d readings and %d pings in 5 s", reads, pings)
		}
	})
}

// ProbeNow with `once` reads a server and does not change later probes.
func TestASingleReadingChangesNoLaterProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fake.CountingProber{}
		o := New(&config.Config{}, nil, func(string, topology.Addr, func()) Prober { return p }, nil, nil, nil)
		detection := config.Default().Policy.Detection
		ctx, stop := context.WithCancel(context.Background())
		defer func() { stop(); o.Close() }()
		o.Watch(ctx, map[topology.Addr]Target{fake.A: {Cluster: "main", Detection: detection, isOwn: true,
			maxReadingAge: forever, isSpread: true}})
		synctest.Wait()
		for _, once := range []bool{true, false} {
			reads := p.Reads.Load()
			if views := o.ProbeNow(ctx, []topology.Addr{fake.A}, once); len(views) != 1 || p.Reads.Load() != reads+1 {
				t.Errorf("once %t: %d views after %d more readings", once, len(views), p.Reads.Load()-reads)
			}
			if r := o.All(nil); len(r) != 1 || r[0].Urgent == once {
				t.Errorf("once %t: the view is urgent: %t", once, r[0].Urgent)
			}
			if pings := o.watchers[fake.A].maxReadingAge.Load() > 0; pings != once {
				t.Errorf("once %t: pings are sufficient: %t", once, pings)
			}
		}
	})
}
