package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// WatchdogConfig configures [Watchdog].
type WatchdogConfig struct {
	LeaseFile  string // the file that the sidecar writes, `lease.file`
	Admin      string // host:port of ProxySQL's admin interface
	User       string
	Password   config.Secret
	Grace      time.Duration // how long the lease must be over before the writers are fenced
	Interval   time.Duration // between two checks of the file
	Hostgroups []int         // writer hostgroups to fence in addition to those in the file
	Once       bool          // check once and return
	// Now fences the writers although the lease is valid, because the sidecar is known to have
	// failed. A lease that was renewed since prevents this.
	Now     bool
	TLS     config.TLS
	Fencing []config.Cutoff // how to cut ProxySQL off if its admin interface fails
}

const (
	// watchdogRetry is the interval at which the watchdog checks the writers and repeats a failed
	// fence while the lease is over.
	watchdogRetry = time.Second
	// watchdogStatement limits one admin statement, watchdogFence one attempt to fence a writer.
	watchdogStatement = time.Second
	watchdogFence     = 4 * time.Second
	// watchdogFenceWithCutoff replaces watchdogFence if a cutoff is configured.
	watchdogFenceWithCutoff = 250 * time.Millisecond
	// watchdogRead limits reading the file. A file that cannot be read in time counts as stale.
	watchdogRead = 250 * time.Millisecond
	// watchdogLogIn is the interval at which the watchdog checks its password.
	watchdogLogIn = time.Minute
)

// Watchdog fences the writers of a ProxySQL whose sidecar is dead or hangs. It does so when the
// lease in the file has been over for longer than the grace time. Only the sidecar removes the
// fence, after it has a lease again. Watchdog runs until ctx ends. With Once it checks one time,
// and returns an error if the writers had to be fenced and could not be.
func Watchdog(ctx context.Context, cfg WatchdogConfig, log *slog.Logger) error {
	if cfg.LeaseFile == "" || cfg.Interval <= 0 || cfg.Grace < 0 {
		return errors.New("watchdog: a lease file is required, the interval must be positive, and the grace period must " +
			"not be negative")
	}
	if slices.ContainsFunc(cfg.Hostgroups, func(hg int) bool { return hg < 0 }) {
		return fmt.Errorf("watchdog: hostgroups %v must not be negative", cfg.Hostgroups)
	}
	cfg.Once = cfg.Once || cfg.Now
	password, err := cfg.Password.Read()
	if err != nil {
		return fmt.Errorf("watchdog: password: %w", err)
	}
	boot, err := lease.BootID()
	if err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	cutoff, err := NewCutoff(cfg.Fencing, cfg.Admin, log)
	if err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	encryption, _, err := cfg.TLS.For(topology.Addr(cfg.Admin))
	if err != nil {
		return fmt.Errorf("watchdog: proxysql.tls: %w", err)
	}
	proxy := proxysql.New(proxysql.Config{Addr: cfg.Admin, User: cfg.User, Password: password, TLS: encryption,
		Timeout: watchdogStatement}, nil, nil)
	defer proxy.Close()
	w := newWatchdog(cfg, proxy, lease.SystemClock, boot, log)
	w.cutoff = cutoff
	if cfg.Once {
		return w.look(ctx)
	}
	go watchLogIn(ctx, proxy.LoginRefused, log)
	log.Info("watchdog started", "file", cfg.LeaseFile, "grace", cfg.Grace, "proxysql", cfg.Admin)
	tick := time.NewTicker(cfg.Interval)
	defer tick.Stop()
	for {
		_ = w.look(ctx) // look has logged the error and will be repeated
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// watchLogIn logs when ProxySQL refuses the watchdog's password, so that operators can correct it
// before the watchdog is needed.
func watchLogIn(ctx context.Context, refused func(context.Context) string, log *slog.Logger) {
	said := ""
	for ctx.Err() == nil {
		now := refused(ctx)
		switch {
		case now == said || ctx.Err() != nil:
		case now != "":
			log.Error("watchdog cannot log in to ProxySQL", "error", now)
		default:
			log.Info("watchdog can log in again")
		}
		said = now
		async.Sleep(ctx, watchdogLogIn)
	}
}

// errSidecarFailed is the reason for the fence if the lease is ignored.
var errSidecarFailed = errors.New("the sidecar has failed")

// watchdog is the state that one check leaves for the next.
type watchdog struct {
	cfg     WatchdogConfig
	proxy   Admin
	cutoff  Cutoff // nil: none
	clock   lease.Clock
	boot    string // id of the running kernel
	log     *slog.Logger
	reading chan fileText  // the result of a read that has not ended; nil: none
	writers map[string]int // last known writer hostgroups, by cluster
	servers map[string][]topology.Addr
	cut     map[string]CutoffResult // by cluster, since the lease ended
	until   time.Duration           // end of the lease in the file
	since   time.Duration           // when the lease ended or the file became unreadable; 0: neither
	tried   time.Duration           // when the writers were last checked; 0: not since the lease ended
	failed  bool                    // the last attempt failed
	logged  string
}

type fileText struct {
	raw []byte
	err error
}

func newWatchdog(cfg WatchdogConfig, proxy Admin, clock lease.Clock, boot string, log *slog.Logger) *watchdog {
	w := &watchdog{cfg: cfg, proxy: proxy, clock: clock, boot: boot, log: log, writers: map[string]int{},
		cut: map[string]CutoffResult{}}
	for _, hg := range cfg.Hostgroups {
		w.writers[placeholder(hg)] = hg
	}
	return w
}

// placeholder returns a name for the unknown cluster of a configured hostgroup.
func placeholder(hg int) string { return fmt.Sprintf("hostgroup %d", hg) }

// look reads the file and fences the writers if that is due. It returns an error if it could not
// fence them.
func (w *watchdog) look(ctx context.Context) error {
	stale := w.check()
	if w.cfg.Now && stale == nil {
		stale = errSidecarFailed
	}
	now := w.clock().Boot
	if stale == nil {
		if w.since != 0 && w.logged != "" {
			w.logOnce(slog.LevelInfo, "lease renewed")
		}
		w.since, w.tried, w.logged = 0, 0, ""
		clear(w.cut) // the sidecar releases the cutoff
		return nil
	}
	if now-w.since <= w.cfg.Grace && !(w.cfg.Once && !errors.Is(stale, lease.ErrExpired)) {
		return nil
	}
	if w.tried != 0 && now-w.tried < watchdogRetry {
		return nil
	}
	w.tried = now
	closed, err := w.fence(ctx)
	before := w.failed
	w.failed = err != nil
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		err = fmt.Errorf("no valid lease (%w), and writes could not be blocked: %w", stale, err)
		if !w.cfg.Once { // otherwise the command prints the error
			w.logOnce(slog.LevelError, "writers not fenced", "error", err)
		}
		return err
	case closed != "":
		w.logged = "" // log it again, because another tool had removed the fence
		w.logOnce(slog.LevelWarn, "no valid lease, writer hostgroups fenced", "reason", stale, "fenced", closed)
	case (w.logged == "" || before) && !w.cfg.Once:
		w.logOnce(slog.LevelWarn, "writer hostgroups already fenced", "reason", stale)
	}
	return nil
}

// check returns nil while the lease is valid. Otherwise it sets w.since: to the end of the lease,
// or to now if the file became unreadable.
func (w *watchdog) check() error {
	raw, err := w.read()
	var note lease.Record
	if err == nil {
		note, err = lease.ParseRecord(raw)
	} else {
		err = fmt.Errorf("%w: %w", lease.ErrUnknown, err)
	}
	now := w.clock().Boot
	if err == nil {
		for cluster, hg := range note.WriterHostgroups {
			delete(w.writers, placeholder(hg)) // Fence deletes the epoch of the given cluster, so it needs the real name
			w.writers[cluster] = hg
		}
		w.servers, w.until = note.Servers, note.UntilBoottimeNs
		err = note.Check(w.boot, now)
	}
	switch {
	case err == nil:
	case errors.Is(err, lease.ErrExpired):
		w.since = max(note.UntilBoottimeNs, 1)
	case w.since == 0:
		w.since = now
	}
	return err
}

// read reads the file, but does not wait for a disk that hangs.
func (w *watchdog) read() ([]byte, error) {
	if w.reading == nil {
		answer := make(chan fileText, 1)
		w.reading = answer
		go func() {
			raw, err := os.ReadFile(w.cfg.LeaseFile)
			answer <- fileText{raw, err}
		}()
	}
	timer := time.NewTimer(watchdogRead)
	defer timer.Stop()
	select {
	case text := <-w.reading:
		w.reading = nil
		return text.raw, text.err
	case <-timer.C:
		return nil, fmt.Errorf("%s could not be read within %s", w.cfg.LeaseFile, watchdogRead)
	}
}

// fence fences all writers and returns the hostgroups that were not fenced before.
func (w *watchdog) fence(ctx context.Context) (closed string, err error) {
	if len(w.writers) == 0 {
		return "", fmt.Errorf("%s lists no hostgroups, and --hostgroup is not set", w.cfg.LeaseFile)
	}
	bound := watchdogFence
	if w.cutoff != nil {
		bound = watchdogFenceWithCutoff
	}
	var names []string
	var failed []error
	done := map[int]bool{}
	for _, cluster := range slices.Sorted(maps.Keys(w.writers)) {
		writer := w.writers[cluster]
		if done[writer] {
			continue
		}
		done[writer] = true
		bounded, cancel := context.WithTimeout(ctx, bound)
		until := w.until
		did, err := w.fenceOne(bounded, cluster, writer)
		cancel()
		how := ""
		switch {
		case err == nil:
		case w.renewed(until):
			err = nil // the sidecar reverts what the watchdog did
		default:
			how, err = w.cutOff(ctx, cluster, err)
		}
		switch {
		case err != nil:
			failed = append(failed, err)
		case how != "":
			names = append(names, fmt.Sprintf("hostgroup %d (%s, because fencing through the admin interface failed)",
				writer, how))
		case did:
			names = append(names, fmt.Sprintf("hostgroup %d", writer))
		}
	}
	return strings.Join(names, ", "), errors.Join(failed...)
}

// fenceOne fences the writer of one cluster if necessary. It also ends the sessions on the writer,
// because one with an open transaction could still commit it.
func (w *watchdog) fenceOne(ctx context.Context, cluster string, writer int) (did bool, err error) {
	hg := proxysql.Hostgroups{Writer: writer, Reader: writer + 1} // Status needs a reader hostgroup, which is not changed
	until := w.until
	p, err := w.proxy.Status(ctx, topology.Route{Cluster: cluster}, hg)
	if err != nil || p.Mode != topology.Fenced {
		if w.renewed(until) {
			return false, nil
		}
		if err := w.proxy.Fence(ctx, cluster, hg, true); err != nil {
			return false, err
		}
		did = true
	}
	_, err = w.proxy.EndSessions(ctx, hg, "")
	return did, err
}

// renewed reports whether the sidecar has renewed its lease since the file contained `until`. The
// sidecar can then already have opened the writer again.
func (w *watchdog) renewed(until time.Duration) bool {
	return w.check() == nil && !(w.cfg.Now && w.until == until)
}

// cutOff cuts ProxySQL off after its admin interface failed to fence a writer. It returns how; ""
// if it was cut off before. The error explains why the writer is not fenced.
func (w *watchdog) cutOff(ctx context.Context, cluster string, cause error) (how string, err error) {
	switch last := w.cut[cluster]; {
	case last.UntilReleased, last.Method != "" && isRefused(cause):
		return "", nil
	case w.cutoff == nil || ctx.Err() != nil || isRefused(cause):
		return "", cause
	}
	cut, err := w.cutoff.Disconnect(context.Background(), cluster, w.servers[cluster])
	if w.cut[cluster] = cut; err != nil {
		return "", fmt.Errorf("%w; external fencing also failed: %w", cause, err)
	}
	return cut.Method, nil
}

// logOnce logs a message unless it equals the last one.
func (w *watchdog) logOnce(level slog.Level, message string, fields ...any) {
	if now := fmt.Sprint(message, fields); now != w.logged {
		w.logged = now
		w.log.Log(context.Background(), level, message, fields...)
	}
}
