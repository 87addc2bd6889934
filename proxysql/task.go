package proxysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// kind is the next operation for a task.
type kind int

const (
	fencing kind = iota // fence a writer hostgroup
	looking             // read the cluster, for an Apply or a Status
	ending              // end sessions, or check that they have ended
	writing             // execute the plan
	saving              // write the copy on disk
)

// task is a request that a caller waits for. Except for its input, it belongs to the goroutine that
// executes the rounds.
type task struct {
	subject
	ctx      context.Context
	what     string // description for errors: "cannot fence cluster main"
	kind     kind
	given    topology.Route
	route    topology.Route // given, with the names that the servers have in the last reading
	apply    bool           // apply the route; false: only read
	observes bool           // change nothing in this ProxySQL, and report what Apply would change
	hard     bool           // hard fence
	stage    kind           // the operation that is being executed
	alone    bool           // execute separately, because ProxySQL refused a statement for several tasks
	asked    time.Time
	status   topology.Proxy // result
	n        int            // result: number of ended sessions
	err      error
	finished bool
	done     chan struct{} // closed when the result is available

	// The following fields belong to Apply.
	state   *state
	plan    plan
	written int      // number of executed plans
	settled bool     // the route was read back
	drift   []string // changes by other tools
	// wasWriterIdle is true if the route ends a pause in which the old writer had no sessions left.
	// The reading that showed this has also closed its idle connections.
	wasWriterIdle bool

	// The following fields belong to tasks that end sessions.
	addrs []topology.Addr // servers whose sessions must end; "": all
	ended map[string]bool
	since time.Time // start of ending the sessions; zero: not started
}

func newTask(k kind, what string, x subject) *task {
	return &task{subject: x, what: what, kind: k, asked: time.Now(), done: make(chan struct{}), ended: map[string]bool{}}
}

// finish answers the caller.
func (t *task) finish(err error) {
	if !t.finished {
		t.finished, t.err = true, err
		close(t.done)
	}
}

// ask submits a task and waits for its answer, or until ctx ends. Then the present statement
// continues if other callers wait for it, and no other one starts. It returns false without an
// answer. The end of ctx also ends the statement, and which error arrives first is chance. So that
// does not count as an answer.
func (a *Admin) ask(ctx context.Context, t *task) bool {
	t.ctx = ctx
	a.askedAt.Store(new(time.Now()))
	a.mu.Lock()
	a.waiting = append(a.waiting, t)
	if !a.working {
		a.working = true
		a.worker.Go(a.work)
	}
	a.mu.Unlock()
	select {
	case a.arrived <- struct{}{}:
	default:
	}
	select {
	case <-t.done:
	case <-ctx.Done():
	}
	select {
	case <-t.done: // perhaps both happened at the same time
		return ctx.Err() == nil || !errors.Is(t.err, ErrUnreachable)
	default:
		return false
	}
}

// abandoned returns the error for a caller that does not wait any longer.
func (a *Admin) abandoned(ctx context.Context, t *task) error {
	at := a.answeredAt.Load()
	hasJustAnswered := at != nil && time.Since(*at) < a.cfg.Timeout/2
	if hasJustAnswered || a.isListingWithin(longestListing) {
		return fmt.Errorf("proxysql %s: %s: %w; %w (%w)", a.cfg.Addr, t.what, ErrUnreachable, ErrBusy,
			context.Cause(ctx))
	}
	return fmt.Errorf("proxysql %s: %s: %w (%w)", a.cfg.Addr, t.what, ErrUnreachable, context.Cause(ctx))
}

// work executes rounds until nobody waits. A round handles all tasks that wait at its start, one
// kind after the other, with fences in between. A reading answers only tasks that were submitted
// before it. Tasks that arrive later belong to the next round. Only if many clusters change at once
// do tasks wait for others, see [Admin.gather]. Changes are verified before the disk is updated.
func (a *Admin) work() {
	for a.hasWaiting() {
		a.gather()
		began := time.Now()
		for _, s := range []struct {
			kind kind
			do   func(context.Context, []*task)
		}{{looking, a.look}, {ending, a.end}, {writing, a.write}, {looking, a.look}, {ending, a.end}, {saving, a.save}} {
			a.stage(fencing, a.fence)
			a.stage(s.kind, s.do)
		}
		a.lastRound = time.Since(began)
		a.waitForSessions()
	}
}

const (
	// manyChanges is how many routes must be written within a second before rounds collect tasks. A
	// few simultaneous failovers or switchovers do not reach it.
	manyChanges = 8
	// Such a round waits until no task has arrived for gatherTime, or one is as old as longestGather.
	gatherTime, longestGather = 120 * time.Millisecond, 500 * time.Millisecond
	// routineGather is how long a round that only reads or saves waits for the other clusters.
	routineGather = 10 * time.Millisecond
)

// gather waits for more tasks while many clusters change. A round takes a ProxySQL with hundreds of
// rows about 40 ms of CPU time, for one cluster or a hundred. Local fences that also end sessions
// do not wait. At least one task must be waiting.
func (a *Admin) gather() {
	wait, isUrgent := min(longestGather, a.cfg.Timeout/2), (*task).isFence
	if !a.hasManyChanges() {
		if len(a.warned) < manyChanges { // it has an entry for each cluster
			return
		}
		wait, isUrgent = routineGather, (*task).isUrgent
	}
	a.mu.Lock()
	oldest := slices.MinFunc(a.waiting, func(x, y *task) int { return x.asked.Compare(y.asked) })
	a.mu.Unlock()
	limit := time.After(wait - time.Since(oldest.asked))
	for !a.isWaiting(isUrgent) {
		select {
		case <-limit:
			return
		case <-time.After(gatherTime - time.Since(*a.askedAt.Load())):
			return
		case <-a.arrived:
		}
	}
}

func (a *Admin) hasManyChanges() bool {
	return a.applying.Load() >= manyChanges || time.Since(a.recent[0]) < time.Second+2*a.lastRound
}

// maxPostponed is for how long after its last reading the check of a cluster yields to changes.
const maxPostponed = 3 * time.Second

// postponesCheck reports whether many clusters are changing, and this one was read a moment ago.
// Its caller could not apply a new route while it waits for a round.
func (a *Admin) postponesCheck(cluster string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.applying.Load() >= manyChanges && time.Since(a.readAt[cluster]) < maxPostponed
}

func (t *task) isUrgent() bool { return t.apply || t.isFence() }

func (t *task) isFence() bool { return t.kind == fencing || (t.kind == ending && !t.apply) }

func (a *Admin) isWaiting(which func(*task) bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.waiting, which)
}

// hasWaiting reports whether tasks are waiting. If not, work ends.
func (a *Admin) hasWaiting() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.working = len(a.waiting) > 0
	return a.working
}

// waitForSessions waits if all remaining tasks only check whether sessions have ended.
func (a *Admin) waitForSessions() {
	a.mu.Lock()
	idle := len(a.waiting) > 0 && !slices.ContainsFunc(a.waiting, func(t *task) bool {
		return t.kind != ending || t.since.IsZero()
	})
	a.mu.Unlock()
	if !idle {
		return
	}
	select {
	case <-time.After(sessionPoll):
	case <-a.arrived:
	}
}

// maxTogether limits the clusters in one statement, because SQLite limits the length of its text.
const maxTogether = 250

// stage executes the waiting tasks of one kind: all together, except those that must be executed
// alone.
func (a *Admin) stage(k kind, do func(context.Context, []*task)) {
	var alone, together []*task
	for _, t := range a.take(k) {
		t.stage = k
		t.alone = t.alone || a.refused[t.refusal()]
		if t.alone {
			alone = append(alone, t)
		} else {
			together = append(together, t)
		}
	}
	for group := range slices.Chunk(together, maxTogether) {
		a.try(group, do)
	}
	for group := range slices.Chunk(alone, 1) {
		a.try(group, do)
	}
}

// refusal identifies an operation that ProxySQL refused for a cluster. If ProxySQL refuses only to
// save its rows, the cluster is still fenced and read together with others.
type refusal struct {
	stage  kind
	writer int
}

func (t *task) refusal() refusal { return refusal{t.stage, t.hg.Writer} }

// gone reports whether the caller has stopped waiting.
func (t *task) gone() bool { return t.ctx.Err() != nil }

// take removes the waiting tasks of one kind and returns them. It also discards tasks whose callers
// have stopped waiting.
func (a *Admin) take(k kind) []*task {
	a.mu.Lock()
	defer a.mu.Unlock()
	var taken []*task
	a.waiting = slices.DeleteFunc(a.waiting, func(t *task) bool {
		switch {
		case t.ctx.Err() != nil:
			return true
		case t.kind == k:
			taken = append(taken, t)
			return true
		}
		return false
	})
	return taken
}

// try executes an operation for tasks. It stops when no caller waits any longer. Unfinished tasks
// wait for their next operation.
func (a *Admin) try(tasks []*task, do func(context.Context, []*task)) {
	ctx, stop := anyOf(tasks)
	defer stop()
	if end, err := a.begin(ctx); err != nil {
		a.fail(tasks, err)
	} else {
		do(ctx, tasks)
		a.prepareOpening(ctx, tasks)
		end()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range tasks {
		switch {
		case !t.finished:
			a.waiting = append(a.waiting, t)
		case t.err == nil:
			delete(a.refused, t.refusal())
			if t.apply {
				delete(a.refused, refusal{writing, t.hg.Writer})
			}
		}
	}
}

// anyOf returns a context that ends when the contexts of all tasks have ended.
func anyOf(tasks []*task) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	var there atomic.Int64
	there.Store(int64(len(tasks)))
	stops := make([]func() bool, len(tasks))
	for i, t := range tasks {
		stops[i] = context.AfterFunc(t.ctx, func() {
			if there.Add(-1) == 0 {
				cancel(context.Cause(t.ctx))
			}
		})
	}
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		cancel(nil)
	}
}

// fail ends tasks with an error. If ProxySQL refused a statement for several tasks, one of them may
// be the cause. Then each is repeated alone, until it succeeds.
func (a *Admin) fail(tasks []*task, err error) {
	several := len(tasks) > 1 && !errors.Is(err, ErrUnreachable)
	for _, t := range tasks {
		if t.finished {
			continue
		}
		if several {
			t.alone = true
		} else {
			if !errors.Is(err, ErrUnreachable) {
				a.refused[t.refusal()] = true
			}
			t.finish(err)
		}
	}
}
