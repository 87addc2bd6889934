package monitor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
)

// watcher probes one server at each interval. It also probes immediately when the connection
// breaks, when somebody requests it, and after a first timeout, to confirm it soon.
type watcher struct {
	prober     Prober
	interval   time.Duration
	timeout    time.Duration
	loginLimit async.Limit    // for probes that have to log in
	schedule   *probeSchedule // only in a large fleet; nil: the watcher has its own timer
	// longestInterval limits how far a late schedule stretches the interval.
	longestInterval time.Duration
	// maxReadingAge is in nanoseconds. If the last reading is younger, a ping is sufficient.
	maxReadingAge atomic.Int64
	changed       func(before, after topology.View)

	job       async.Job
	history   topology.History // only work uses it
	scheduled bool             // the first probe is done; only work uses it
	run       context.Context  // ends when all watchers stop
	running   *sync.WaitGroup

	mu      sync.Mutex
	view    topology.View
	started uint64        // number of started readings, without pings
	ended   uint64        // number of finished readings
	done    chan struct{} // closed when the next reading ends; nil if nobody waits
}

func newWatcher(interval, timeout time.Duration, changed func(before, after topology.View)) *watcher {
	w := &watcher{interval: interval, timeout: timeout, changed: changed}
	w.job.Do = w.work
	return w
}

// start starts probing until stop is called. `running` counts its goroutines.
func (w *watcher) start(ctx context.Context, running *sync.WaitGroup) {
	w.run, w.running = ctx, running
	w.job.Start(running)
	w.probeSoon()
}

// stop aborts a probe in progress and closes the connection.
func (w *watcher) stop() {
	w.job.End(nil)
	w.running.Go(w.prober.Close)
}

// probeSoon requests an immediate probe. Several requests during a probe cause one further probe.
func (w *watcher) probeSoon() { w.job.Ask() }

// work probes once. After the first probe, it schedules the next ones.
func (w *watcher) work(why async.Reason) {
	if why.Due && w.schedule == nil {
		w.job.RunAfter(w.interval)
	}
	w.probe(w.run, !why.Asked)
	if w.scheduled {
		return
	}
	w.scheduled = true
	if w.schedule != nil {
		w.schedule.add(w)
	} else {
		w.job.RunAfter(w.interval)
	}
}

// needsLoginSlot reports whether thousands of probes could log in at the same time as this one.
// That happens after the start, and when this process gets too little CPU time to read answers
// before the timeout. Otherwise failed servers are probed without a limit, because their views
// expire soon.
func (w *watcher) needsLoginSlot(last topology.View) bool {
	return w.loginLimit != nil && (last.Reach == topology.Unknown || (!last.Alive() && w.schedule.grace() > 0))
}

// pingSuffices reports whether the last reading is young enough, so that a ping is sufficient. It
// allows a deviation of half an interval, because probes do not start at exact times.
func (w *watcher) pingSuffices(read, now time.Time) bool {
	maxAge := time.Duration(w.maxReadingAge.Load())
	if w.schedule != nil && maxAge != forever {
		maxAge = w.schedule.stretch(maxAge, MaxReadingStretch*maxAge)
	}
	return maxAge > 0 && now.Sub(read) < maxAge-w.interval/2
}

// probe probes the server and stores the view. `due` is false if somebody requested the probe.
func (w *watcher) probe(ctx context.Context, due bool) {
	if w.needsLoginSlot(w.last()) {
		end, ok := w.loginLimit.Take(ctx)
		if !ok {
			return
		}
		defer end()
	}
	w.mu.Lock()
	before := w.view
	pingOnly := due && before.Reach == topology.Answered && w.pingSuffices(before.StateAt, time.Now())
	if !pingOnly {
		w.started++
	}
	w.mu.Unlock()
	bounded, cancel := w.schedule.limit(ctx, w.timeout, before.Reach == topology.Answered)
	var after topology.View
	if pingOnly {
		after = w.prober.Ping(bounded)
	} else {
		after = w.prober.Probe(bounded)
	}
	cancel()
	if ctx.Err() != nil || w.job.Ended() {
		return // The watcher stops: the result says nothing about the server.
	}
	after.RoundTrip = roundTripAfter(before.RoundTrip, after)
	w.history.NoteReach(&after)
	if complete := w.history.Note(after.State, after.StateAt); complete != after.State {
		after.State, after.StateAt = w.history.Last()
	}
	w.mu.Lock()
	w.view = after
	if !pingOnly {
		w.ended++
		if w.done != nil {
			close(w.done)
			w.done = nil
		}
	}
	w.mu.Unlock()

	if after.Reach == topology.TimedOut && after.Failures == 1 {
		w.probeSoon()
	}
	w.changed(before, after)
}

// roundTripAfter returns the estimate of the round trip after a probe. It falls at once and rises
// by an eighth, so that a login or a slow reading hardly changes it.
func roundTripAfter(estimate topology.Duration, v topology.View) topology.Duration {
	switch {
	case v.Reach != topology.Answered || v.Took <= 0:
		return estimate
	case estimate == 0:
		return v.Took
	}
	return min(v.Took, estimate+estimate/8)
}

func (w *watcher) last() topology.View {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.view
}

// probeNow requests a reading and waits until it ends, or until ctx ends. A reading that started
// before the call does not count. It returns the newest view.
func (w *watcher) probeNow(ctx context.Context) topology.View {
	w.mu.Lock()
	want := w.started + 1
	w.mu.Unlock()
	w.probeSoon()
	for {
		w.mu.Lock()
		view, ended := w.view, w.ended
		if ended < want && w.done == nil {
			w.done = make(chan struct{})
		}
		done := w.done
		w.mu.Unlock()
		if ended >= want {
			return view
		}
		select {
		case <-ctx.Done():
			return view
		case <-done:
		}
	}
}

// answered reports whether the server answered in a view that is not older than detection.max_age.
func (w *watcher) answered(now time.Time, fresh time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.view.Reach == topology.Answered && now.Sub(w.view.At) <= fresh
}
