package monitor

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/async"
)

const (
	// tickInterval is the time between the ticks at which probes start in a large fleet. A separate
	// timer for each server would cost more than the probe.
	tickInterval = 20 * time.Millisecond
	// MaxReadingStretch is by which factor a late sidecar may exceed [config.Sharding.ReadInterval].
	MaxReadingStretch = 3
	// wheelSize is the number of slots of the timer wheel. Intervals can be longer than one turn.
	wheelSize = 64
	// startedAtOnce is how many probes start before all other ready goroutines get the CPU. Go has no
	// priorities, so Raft and leases would wait behind each probe that has started.
	startedAtOnce = 16
)

// probeSchedule starts the probes of thousands of servers at common ticks. It measures the delay
// of its ticks. If this process gets too little CPU time, timeouts are longer, because an answer
// can wait here unread. It is safe for concurrent use.
type probeSchedule struct {
	// first is the time of tick 0. It is random, because other sidecars can run on the same host.
	first time.Time
	// delay is the largest recent delay of a tick, in nanoseconds. It decreases with each tick in
	// time.
	delay atomic.Int64
	// waiting is the number of running probes of servers that answered last time.
	waiting atomic.Int32

	// used gets the first tick that can have a probe. Until then no timer runs.
	used    chan int64
	useOnce sync.Once

	mu    sync.Mutex
	wheel [wheelSize][]scheduledProbe
}

// scheduledProbe is the next probe of a watcher.
type scheduledProbe struct {
	*watcher
	tick int64 // when it starts
}

func newProbeSchedule() *probeSchedule {
	first := time.Now().Add(rand.N(tickInterval)) //nolint:gosec // it only spreads the load
	return &probeSchedule{first: first, used: make(chan int64, 1)}
}

// tickAt returns the number of the tick at a time. It uses the monotonic clock, because somebody
// can set the system time back.
func (b *probeSchedule) tickAt(now time.Time) int64 { return int64(now.Sub(b.first) / tickInterval) }

func (b *probeSchedule) tickTime(tick int64) time.Time {
	return b.first.Add(time.Duration(tick) * tickInterval)
}

// ticksIn converts an interval to a number of ticks, at least 1.
func ticksIn(interval time.Duration) int64 { return max(1, int64(interval/tickInterval)) }

// add schedules a watcher at each interval until the watcher stops. The first probe starts at a
// random tick, which spreads the load.
func (b *probeSchedule) add(w *watcher) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := b.tickAt(time.Now()) + 1
	b.useOnce.Do(func() { b.used <- next })
	b.insert(w, next+rand.N(ticksIn(w.interval))) //nolint:gosec // it only spreads the load
}

// insert schedules one probe. The caller holds b.mu.
func (b *probeSchedule) insert(w *watcher, tick int64) {
	slot := &b.wheel[tick%wheelSize]
	*slot = append(*slot, scheduledProbe{w, tick})
}

// run starts probes at each tick until ctx ends. A late tick starts only its own probes.
func (b *probeSchedule) run(ctx context.Context) {
	var tick int64
	select {
	case tick = <-b.used:
	case <-ctx.Done():
		return
	}
	for ; async.Sleep(ctx, time.Until(b.tickTime(tick))); tick++ {
		now := time.Now()
		b.noteDelay(now.Sub(b.tickTime(tick))) // also if the previous tick took too long
		tick = max(tick, b.tickAt(now)-wheelSize+1)
		for group := range slices.Chunk(b.takeDue(tick, b.tickAt(now)), startedAtOnce) {
			for _, w := range group {
				w.job.Wake()
			}
			runtime.Gosched()
		}
	}
}

// takeDue returns the watchers that are due at a tick, and schedules their next probes after the
// tick `now`. Each keeps its position in the interval. Otherwise each delay would merge ticks,
// until thousands of probes start together.
func (b *probeSchedule) takeDue(tick, now int64) (due []*watcher) {
	b.mu.Lock()
	defer b.mu.Unlock()
	slot := b.wheel[tick%wheelSize]
	b.wheel[tick%wheelSize] = nil
	for _, d := range slot {
		if d.job.Ended() {
			continue
		}
		if d.tick > tick { // due in a later turn of the wheel
			b.insert(d.watcher, d.tick)
		} else {
			due = append(due, d.watcher)
			step := ticksIn(b.stretch(d.interval, d.longestInterval))
			b.insert(d.watcher, now+step-(now-d.tick)%step)
		}
	}
	return due
}

// noteDelay records the delay of a tick.
func (b *probeSchedule) noteDelay(late time.Duration) {
	if old := time.Duration(b.delay.Load()); late < old {
		late = old - (old-late)/16 // a delay has no effect after one or two seconds
	}
	b.delay.Store(int64(late))
}

// stretch returns the time until the next routine probe. It grows with the delay, up to `longest`.
// So a sidecar that is behind has more time for leases, Raft and requested probes.
func (b *probeSchedule) stretch(interval, longest time.Duration) time.Duration {
	return max(interval, min(longest, interval*(1+time.Duration(b.delay.Load())/tickInterval)))
}

// maxGrace limits the result of grace.
const maxGrace = 5 * time.Second

// grace returns the additional time for a timeout. A late process reads answers late too: it can
// delay both the request and the answer. So the result is twice the delay.
func (b *probeSchedule) grace() time.Duration {
	late := time.Duration(b.delay.Load())
	if late < tickInterval {
		return 0
	}
	return min(2*late, maxGrace)
}

const (
	// manyWaiting is how many probes must wait at the same time before they get stallGrace.
	manyWaiting = 200
	// stallGrace is the additional time for these probes. A timeout closes the connection. After a
	// short failure of the network, thousands of logins would overload the fleet for much longer.
	stallGrace = 2 * time.Second
)

// limit returns the context of a probe. The schedule may be nil.
func (b *probeSchedule) limit(ctx context.Context, timeout time.Duration, isConnected bool) (context.Context, func()) {
	switch {
	case b == nil:
		return context.WithTimeout(ctx, timeout)
	case !isConnected:
		return context.WithTimeout(ctx, timeout+b.grace())
	}
	timeout += b.grace()
	b.waiting.Add(1)
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx)) // closing the prober aborts the probe
	bounded := timedOutContext{inner, time.Now().Add(timeout + stallGrace)}
	timer := time.AfterFunc(timeout, func() {
		if b.waiting.Load() >= manyWaiting {
			async.Sleep(inner, time.Until(bounded.deadline))
		}
		cancel()
	})
	return bounded, func() {
		timer.Stop()
		cancel()
		b.waiting.Add(-1)
	}
}

// timedOutContext reports its cancellation as a timeout, also to the contexts derived from it.
type timedOutContext struct {
	inner    context.Context
	deadline time.Time
}

func (c timedOutContext) Deadline() (time.Time, bool) { return c.deadline, true }
func (c timedOutContext) Done() <-chan struct{}       { return c.inner.Done() }
func (timedOutContext) Value(any) any                 { return nil }

// AfterFunc saves a goroutine for each derived context.
func (c timedOutContext) AfterFunc(f func()) func() bool { return context.AfterFunc(c.inner, f) }

func (c timedOutContext) Err() error {
	if c.inner.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}
