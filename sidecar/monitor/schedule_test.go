package monitor

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/test/fake"
)

// scheduledWatcher returns a watcher that a schedule starts, and that only needs to send pings.
func scheduledWatcher(b *probeSchedule, interval time.Duration) (*watcher, *fake.CountingProber) {
	w, p := newWatcher(fake.A, interval, 500*time.Millisecond, func(_, _ topology.View) {}), &fake.CountingProber{}
	w.prober, w.schedule = p, b
	w.maxReadingAge.Store(int64(forever))
	return w, p
}

// In a large fleet each instance is probed once in each interval, and many probes start at the same
// tick. A healthy instance gets a ping, and no goroutine waits for the answer.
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
				if sent := p.SentPings.Load(); sent < 10 || sent > 11 {
					t.Errorf("interval %s: %d pings in ten intervals", interval, sent)
				}
				p.Expect(t, "besides pings of the schedule", 1, 0, p.SentPings.Load())
				if age := time.Since(watchers[i].last().At); age > interval+pongWait {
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
			for range int64(3 * interval / tickInterval) {
				b.runDue(b.lastTick+1, time.Now())
			}
			if probers[0].SentPings.Load() > 11 {
				t.Errorf("interval %s: a ping was sent after its watcher ended", interval)
			}
		})
	}
}

// If the answer to a ping does not arrive, or no ping can be sent, the watcher probes the instance.
func TestAnInstanceWithoutAnAnswerIsProbed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(context.Background())
		b := newProbeSchedule()
		w, p := scheduledWatcher(b, time.Second)
		var running sync.WaitGroup
		running.Go(func() { b.run(ctx) })
		w.start(ctx, &running)
		defer func() { stop(); w.stop(); running.Wait() }()
		fake.AdvanceTime(2*time.Second + tickInterval)
		sent := p.SentPings.Load() // the first ping is sent within a second
		p.Expect(t, "while it answers", 1, 0, sent)
		p.Silent.Store(true)
		before := w.last().At
		fake.AdvanceTime(time.Second + pongWait)
		if p.Pings.Load() == 0 || !w.last().At.After(before) {
			t.Errorf("nobody waits for the late answer to a ping: %d probes", p.Pings.Load())
		}
		p.Silent.Store(false)
		p.SendPingFails.Store(true)
		fake.AdvanceTime(time.Second)
		sent, pings := p.SentPings.Load(), p.Pings.Load()
		fake.AdvanceTime(time.Second)
		p.Expect(t, "when the schedule cannot send pings", 1, pings+1, sent)
		p.SendPingFails.Store(false)
		p.DeniesLogin.Store(true)
		w.probeSoon()
		p.Expect(t, "after a request", 2, pings+1, sent)
		fake.AdvanceTime(time.Second)
		p.Expect(t, "while it refuses logins", 3, pings+1, sent)
	})
}

// A tick that takes long delays the next one. This shows that the process gets too little CPU time.
func TestALongTickDelaysTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(context.Background())
		b := newProbeSchedule()
		w, p := scheduledWatcher(b, time.Second)
		var running sync.WaitGroup
		running.Go(func() { b.run(ctx) })
		w.start(ctx, &running)
		defer func() { stop(); w.stop(); running.Wait() }()
		fake.AdvanceTime(2 * time.Second)
		if g := b.grace(); g != 0 {
			t.Errorf("timeouts are extended by %s, although ticks are in time", g)
		}
		p.PingDuration.Store(int64(200 * time.Millisecond)) // no other ping is sent in this time
		for p.PingDuration.Load() != 0 {
			fake.AdvanceTime(tickInterval)
		}
		fake.AdvanceTime(200 * time.Millisecond)
		if g := b.grace(); g < 300*time.Millisecond || g > 400*time.Millisecond {
			t.Errorf("after a tick of 200 ms timeouts are extended by %s", g)
		}
	})
}

// If ticks are late, thousands of waiting goroutines would delay them even more.
func TestLateTicksExtendTheWaitForPongs(t *testing.T) {
	for late, waits := range map[time.Duration]time.Duration{0: pongWait, 300 * time.Millisecond: pongWait +
		600*time.Millisecond} {
		w, p := scheduledWatcher(newProbeSchedule(), time.Second)
		w.view.Reach, w.view.StateAt = topology.Answered, time.Now()
		p.Silent.Store(true)
		w.schedule.noteDelay(late)
		sentAt := time.Now()
		w.schedule.startProbe(w, sentAt)
		if w.schedule.collectPongs(sentAt.Add(waits - 1)); len(w.schedule.pendingPings) != 1 {
			t.Errorf("ticks %s late: the schedule waits for less than %s", late, waits)
		}
		if w.schedule.collectPongs(sentAt.Add(waits)); len(w.schedule.pendingPings) != 0 {
			t.Errorf("ticks %s late: the schedule waits for longer than %s", late, waits)
		}
	}
}

// The answer to a ping confirms an older answer. It does not change a view that is newer than the
// ping, or a failure.
func TestAPongConfirmsOnlyAnOlderAnswer(t *testing.T) {
	sentAt := time.Now()
	for name, tc := range map[string]struct {
		view topology.View
		want time.Time
	}{
		"an older answer": {topology.View{Reach: topology.Answered, At: sentAt.Add(-time.Second)}, sentAt},
		"a newer answer":  {topology.View{Reach: topology.Answered, At: sentAt.Add(time.Second)}, sentAt.Add(time.Second)},
		"a timeout":       {topology.View{Reach: topology.TimedOut, At: sentAt.Add(-time.Second)}, sentAt.Add(-time.Second)},
	} {
		w, p := scheduledWatcher(newProbeSchedule(), time.Second)
		p.LastPingAt.Store(&sentAt)
		w.view = tc.view
		if !w.pongReceived() || !w.last().At.Equal(tc.want) || w.last().Reach != tc.view.Reach {
			t.Errorf("%s: the view is now %+v", name, w.last())
		}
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
