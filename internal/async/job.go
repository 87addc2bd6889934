// Package async contains signals, jobs and limits for work in many goroutines.
package async

import (
	"sync"
	"time"
)

// Job runs a function whenever it is requested, one run after the other. It has a goroutine only
// while it runs, because there are thousands of jobs. It is safe for concurrent use.
type Job struct {
	Do func(why Reason)

	mu      sync.Mutex
	running *sync.WaitGroup // counts its goroutine; nil before Start
	timer   *time.Timer     // of RunAfter
	next    Reason
	busy    bool
	over    bool
	after   func() // the argument of End
}

// Reason describes why a job runs.
type Reason struct {
	Asked bool // Ask was called
	Due   bool // Wake was called, or the delay of RunAfter has passed
}

// Start enables the job. running counts its goroutines.
func (j *Job) Start(running *sync.WaitGroup) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.running = running
}

// Ask runs the job at once, or once more after the current run.
func (j *Job) Ask() { j.begin(Reason{Asked: true}) }

// Wake is like Ask, but for a scheduled run.
func (j *Job) Wake() { j.begin(Reason{Due: true}) }

func (j *Job) begin(why Reason) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.running == nil || j.over {
		return
	}
	j.next.Asked, j.next.Due = j.next.Asked || why.Asked, j.next.Due || why.Due
	if !j.busy {
		j.busy = true
		j.running.Go(j.run)
	}
}

// RunAfter requests a run after a delay. Another call replaces the earlier delay.
func (j *Job) RunAfter(d time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next.Due = false
	if j.over {
		return
	}
	if j.timer == nil {
		j.timer = time.AfterFunc(d, j.Wake)
	} else {
		j.timer.Reset(d)
	}
}

// End prevents further runs, and calls a function, unless that is nil, when no run is in progress.
func (j *Job) End(after func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.over {
		return
	}
	j.over, j.after = true, after
	if j.timer != nil {
		j.timer.Stop()
	}
	if !j.busy && j.running != nil && after != nil {
		j.running.Go(after)
	}
}

// Ended reports whether End was called.
func (j *Job) Ended() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.over
}

// run runs the job until no request remains.
func (j *Job) run() {
	growStack(0)
	for why, more := j.take(); more; why, more = j.take() {
		j.Do(why)
	}
}

// growStack makes the stack of a new goroutine large enough for a probe, while it is cheap to copy.
// Otherwise the stack grows several times in deep calls, which took 9% of the CPU time of a fleet
// with 4,000 servers.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

// take returns the reason for the next run, and whether there is one.
func (j *Job) take() (why Reason, more bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.over && j.after != nil {
		j.running.Go(j.after)
	}
	if !j.over {
		why, j.next = j.next, Reason{}
	}
	j.busy = why != Reason{}
	return why, j.busy
}
