package templates

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/remora-ha/remora/internal/async"
)

// workerPoll is the interval at which the Runner checks for new workers after a reload.
const workerPoll = 10 * time.Millisecond

// A worker from before a reload accepts no new writer, so its waiting connections would fail. A
// reload is therefore postponed after a switch: for waitLimit, after which connections stop waiting
// in the shipped template, or for settleTime if there is a writer. They reach it in that time, and
// a switchover usually pauses writes within that time after its first route.
const waitLimit, settleTime = 10 * time.Second, time.Second

// switched is what HAProxy got last through its socket.
type switched struct {
	Assignment
	reloadAt time.Time // the earliest time of a reload
}

// ErrOlder is returned by Runner.Switch, which already knows a newer assignment.
var ErrOlder = errors.New("a newer route already exists")

// Switch sets the committed route of a cluster. From now on no file with another epoch is rendered:
// older ones are held back, and newer ones until Switch confirms them. If HAProxy's socket is
// configured, HAProxy is switched at once, within Config.SocketTimeout. After an error only the
// file does that.
func (r *Runner) Switch(ctx context.Context, a Assignment) error {
	r.mu.Lock()
	known, ok := r.committed[a.Cluster]
	if ok && (known.Epoch > a.Epoch || (known.Epoch == a.Epoch && known.Writer != a.Writer)) {
		r.mu.Unlock()
		return fmt.Errorf("did not switch cluster %s to %s: %w (%s)", a.Cluster, a, ErrOlder, known)
	}
	delete(r.fenced, a.Cluster)
	if !ok || known != a {
		r.committed[a.Cluster] = a
		close(r.news)
		r.news = make(chan struct{})
	}
	r.mu.Unlock()
	return r.socketSwitch(ctx, a)
}

// Fence prevents writes to a cluster in HAProxy and ends its sessions until the next Switch. Use it
// when the committed route is unknown. The file stays unchanged, so this does not affect an HAProxy
// without a socket, or one that restarts.
func (r *Runner) Fence(ctx context.Context, cluster string) error {
	r.mu.Lock()
	r.fenced[cluster] = true
	known := r.committed[cluster]
	r.mu.Unlock()
	known.Cluster = cluster
	return r.socketSwitch(ctx, known)
}

// allowed returns an assignment as HAProxy may get it. It returns false if another one is
// committed.
func (r *Runner) allowed(a Assignment) (Assignment, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fenced[a.Cluster] {
		return Assignment{Cluster: a.Cluster}, true
	}
	known, ok := r.committed[a.Cluster]
	return a, !ok || known == a
}

// noteSwitch postpones the next reload if an assignment is new to HAProxy.
func (r *Runner) noteSwitch(a Assignment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, ok := r.switched[a.Cluster]
	isNewAssignment := last.Assignment != a && (ok || a.Writer == "")
	if isNewAssignment {
		switch {
		case r.fenced[a.Cluster]: // a new worker would open the writer of the file
			last.reloadAt = time.Now().Add(math.MaxInt64)
		case a.Writer == "":
			last.reloadAt = time.Now().Add(waitLimit)
		default:
			last.reloadAt = time.Now().Add(settleTime)
		}
	}
	last.Assignment = a
	r.switched[a.Cluster] = last
	if r.isReloadDue {
		r.reloadTimer.Reset(r.untilReload())
	}
}

// untilReload returns the time until HAProxy may be reloaded. The caller holds r.mu.
func (r *Runner) untilReload() (wait time.Duration) {
	for _, s := range r.switched {
		wait = max(wait, time.Until(s.reloadAt))
	}
	return wait
}

// postponeReload returns false if HAProxy may be reloaded now. Otherwise the file is rendered again
// when it may.
func (r *Runner) postponeReload() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := r.untilReload()
	r.isReloadDue = wait > 0 && !r.isOnce
	if r.isReloadDue {
		r.reloadTimer.Reset(wait)
	} else {
		r.reloadTimer.Stop()
	}
	return r.isReloadDue
}

// known returns the committed assignments, and a channel that is closed when they change.
func (r *Runner) known() (committed map[string]Assignment, news <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.committed), r.news
}

// socketSwitch switches HAProxy through its socket, one call at a time. It does nothing if another
// assignment is committed. A fenced cluster stays fenced.
func (r *Runner) socketSwitch(ctx context.Context, a Assignment) error {
	if r.cfg.Socket == "" {
		return nil
	}
	r.socket.Lock()
	defer r.socket.Unlock()
	a, ok := r.allowed(a)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, r.cfg.SocketTimeout,
		fmt.Errorf("no response within %v", r.cfg.SocketTimeout))
	defer cancel()
	err := Switch(ctx, r.cfg.Socket, a)
	if err == nil {
		r.noteSwitch(a)
	}
	return err
}

// switchAhead switches HAProxy through its socket before the new file is in place. That is faster,
// and ends the sessions to the old writer, which a reload does not do. After an error the new file
// is used nevertheless.
func (r *Runner) switchAhead(ctx context.Context, old, now []Assignment) {
	writers := map[string]string{}
	for _, a := range old {
		writers[a.Cluster] = a.Writer
	}
	for _, a := range now {
		if before, ok := writers[a.Cluster]; !ok || before == a.Writer {
			continue
		}
		if err := r.socketSwitch(ctx, a); err != nil {
			r.cfg.Log.Warn("HAProxy runtime not switched", "cluster", a.Cluster, "error", err)
		}
	}
}

// newWorkers waits until HAProxy runs with new workers. HAProxy ignores a reload during another
// one, and would continue with the older file.
func (r *Runner) newWorkers(ctx context.Context, before string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, r.cfg.ReloadTimeout,
		fmt.Errorf("HAProxy did not start a new worker within %v", r.cfg.ReloadTimeout))
	defer cancel()
	for {
		now, err := r.workers(ctx)
		switch {
		case err == nil && now != before:
			return nil
		case async.Sleep(ctx, workerPoll):
			continue
		case err != nil:
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		default:
			return context.Cause(ctx)
		}
	}
}

// workers returns a text that identifies HAProxy's present workers.
func (r *Runner) workers(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.cfg.SocketTimeout,
		fmt.Errorf("no response within %v", r.cfg.SocketTimeout))
	defer cancel()
	return (&haproxy{socket: r.cfg.Socket}).generation(ctx)
}

// switchAgain switches HAProxy again after a reload, because a newer route may have been committed
// since the file was written.
func (r *Runner) switchAgain(ctx context.Context, file []Assignment) {
	known, _ := r.known()
	for _, a := range file {
		if want, ok := known[a.Cluster]; ok && want.Epoch > a.Epoch {
			a = want
		}
		if err := r.socketSwitch(ctx, a); err != nil {
			r.cfg.Log.Warn("HAProxy not switched after reload", "cluster", a.Cluster, "error", err)
		}
	}
}
