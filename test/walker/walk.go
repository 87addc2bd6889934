package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// The delays after which the process kills itself "during" a step. A step on a server takes some
// round trips, a commit about a millisecond.
const (
	intoAct    = 3 * time.Millisecond
	intoCommit = 500 * time.Microsecond
	// untilStopped is how long the kernel may take to stop all threads.
	untilStopped = 20 * time.Millisecond
)

// walk counts the steps of a recovery.
type walk struct {
	order string // the file

	mu     sync.Mutex
	armed  bool
	struck bool // the step to end at has begun; others may go on beside it
	steps  int
	at     int // the step to end at; 0: the one that is called name
	name   string
	moment string // "after", "during" or "before"
}

// watch wraps the dependencies through which the sidecar makes changes.
func (w *walk) watch(p *external.Ports) {
	p.Consensus = commits{p.Consensus, w}
	inner := p.Adapters
	p.Adapters = func(cluster string) leader.Adapters {
		a := inner(cluster)
		a.Servers = acts{a.Servers, w}
		return a
	}
}

// acts are the acts on servers.
type acts struct {
	runner.Servers
	walk *walk
}

// Do implements sidecar.Servers.
func (a acts) Do(ctx context.Context, step model.Step) error {
	return a.walk.step(step.String(), intoAct, func() error { return a.Servers.Do(ctx, step) })
}

// commits are the commits of a recovery.
type commits struct {
	external.Consensus
	walk *walk
}

// Apply implements external.Consensus.
func (c commits) Apply(ctx context.Context, cmd ledger.Command) (res ledger.Result, err error) {
	what := ""
	switch {
	case cmd.Begin != nil:
		c.walk.begin()
		what = "begin"
	case cmd.Retarget != nil:
		what = "commit retarget"
	case cmd.Anchor != nil:
		what = "commit anchor"
	case cmd.Abort != nil:
		what = "commit abort"
	case cmd.CommitRoute != nil:
		what = "commit route"
	case cmd.Conclude != nil:
		what = "commit " + string(cmd.Conclude.Outcome)
	default:
		return c.Consensus.Apply(ctx, cmd)
	}
	err = c.walk.step(what, intoCommit, func() error {
		res, err = c.Consensus.Apply(ctx, cmd)
		return err
	})
	if cmd.Conclude != nil && err == nil {
		c.walk.end()
	}
	return res, err
}

// begin reads the order, if there is one.
func (w *walk) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	raw, err := os.ReadFile(w.order)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	if err == nil {
		w.moment, w.name, _ = strings.Cut(strings.TrimSpace(string(raw)), " ")
		w.at, _ = strconv.Atoi(w.name)
	}
	if err == nil {
		err = os.Remove(w.order)
	}
	if err != nil {
		panic(fmt.Sprintf("take the order: %v", err))
	}
	w.armed, w.struck, w.steps = true, false, 0
}

// step executes one step, and ends the process if the order says so.
func (w *walk) step(what string, into time.Duration, do func() error) error {
	w.mu.Lock()
	last, moment := false, w.moment
	if w.armed {
		w.steps++
		last = w.steps == w.at || what == w.name
		w.struck = w.struck || last
		w.note(what)
	}
	w.mu.Unlock()
	switch {
	case !last:
		return do()
	case moment == "before":
		w.note("stopped")
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		time.Sleep(untilStopped)
		err := do()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.note(fmt.Sprintf("awake: %v", err))
		w.armed = false // what it does from now on is no part of this recovery
		return err
	case moment == "during":
		go func() { _ = do() }()
		time.Sleep(into)
	default:
		_ = do()
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {} // the result is never reported
}

// end notes that the recovery is over, and had no such step.
func (w *walk) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.armed && !w.struck {
		w.note("end")
		w.armed = false
	}
}

// note writes a line that survives the end of the process.
func (w *walk) note(line string) {
	f, err := os.OpenFile(w.order+".steps", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = fmt.Fprintln(f, line)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		panic(fmt.Sprintf("note a step: %v", err))
	}
}
