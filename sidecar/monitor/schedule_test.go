package monitor

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

// scheduledWatcher returns a watcher that a schedule starts, and that only needs to send pings.
func scheduledWatcher(b *probeSchedule, interval time.Duration) (*watcher, *fake.CountingProber) {
	w, p := newWatcher(interval, 500*time.Millisecond, func(_, _ topology.View) {}), &fake.CountingProber{}
	w.prober, w.schedule = p, b
	w.maxReadingAge.Store(int64(forever))
	return w, p
}

// In a large fleet each server is probed once in each interval, and many probes start at the same
// tick. A healthy server gets a ping.
func TestProbesOfThousandsStartAtCommonTicks(t *testing.T) {
	for _, interval := range []time.Duration{200 * time.Millisecond, time.Second, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(context.Background())
			b := newProbeSchedule()
			var running sync.WaitGroup
			running.Go(func() { b.run(ctx) })
			const n = 200
			var probers []*fake.CountingProber
			var watchers []*watcher
			for range n {
				w, p := scheduledWatcher(b, interval)
				w.start(ctx, &running)
				probers, watchers = append(probers, p), append(watchers, w)
			}
			fake.AdvanceTime(10*interval + tickInterval)
			ticks := map[int64]bool{}
			for i, p := range probers {
				if sent := p.Pings.Load(); sent < 10 || sent > 11 {
					t.Errorf("interval %s: %d pings in ten intervals", interval, sent)
				}
				p.Expect(t, "besides the pings", 1, p.Pings.Load())
				if age := time.Since(watchers[i].last().At); age > interval+tickInterval {
					t.Errorf("interval %s: the view is %s old", interval, age)
				}
				ticks[p.LastPingAt.Load().UnixNano()] = true
			}
			if most := int(interval/tickInterval) + 1; len(ticks) > most || len(ticks) < min(most, n)/4 {
				t.Errorf("interval %s: the last pings were sent at %d times, want some and %d at most", interval,
					len(ticks), most)
			}
			stop()
			for _, w := range watchers {
				w.stop()
			}
			running.Wait()
			for n := range int64(3 * interval / tickInterval) {
				if tick := b.tickAt(time.Now()) + n; len(b.takeDue(tick, tick)) > 0 {
					t.Errorf("interval %s: a probe is due after its watcher ended", interval)
				}
			}
		})
	}
}

func TestLateTicksExtendTimeOuts(t *testing.T) {
	b := newProbeSchedule()
	b.noteDelay(time.Millisecond)
	if g := b.grace(); g != 0 {
		t.Errorf("a delay of 1 ms extends timeouts by %s", g)
	}
	b.noteDelay(300 * time.Millisecond)
	if g := b.grace(); g != 600*time.Millisecond {
		t.Errorf("a delay of 300 ms extends timeouts by %s", g)
	}
	b.noteDelay(time.Minute)
	if g := b.grace(); g != maxGrace {
		t.Errorf("a delay of one minute extends timeouts by %s", g)
	}
	for range 5000 {
		b.noteDelay(0)
	}
	if g := b.grace(); g != 0 {
		t.Errorf("long after the delay, timeouts are extended by %s", g)
	}
}

func TestALateScheduleStretchesTheInterval(t *testing.T) {
	for late, want := range map[time.Duration]time.Duration{
		0: time.Second, tickInterval / 2: time.Second, tickInterval: 2 * time.Second, time.Minute: 3 * time.Second,
	} {
		b := newProbeSchedule()
		b.noteDelay(late)
		if got := b.stretch(time.Second, 3*time.Second); got != want {
			t.Errorf("%s late: the interval is %s, want %s", late, got, want)
		}
	}
}

// After a delay of any length, the probes are as evenly spread as before it.
func TestADelayDoesNotMergeTicks(t *testing.T) {
	const ticks = int64(time.Second / tickInterval)
	for _, now := range []int64{ticks / 2, ticks, 3*ticks + 7} {
		b := newProbeSchedule()
		for tick := range ticks {
			w, _ := scheduledWatcher(b, time.Second)
			b.insert(w, tick)
		}
		for tick := max(0, now-wheelSize+1); tick <= now; tick++ {
			b.takeDue(tick, now)
		}
		for tick := now + 1; tick <= now+2*ticks; tick++ {
			if due := b.takeDue(tick, tick); len(due) != 1 {
				t.Fatalf("after a delay of %d ticks, %d probes start at tick %d, want 1", now, len(due), tick)
			}
		}
	}
}
