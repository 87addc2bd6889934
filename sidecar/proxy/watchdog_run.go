package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// WatchdogConfig configures [RunWatchdog].
type WatchdogConfig struct {
	LeaseFile string // the file that the sidecar writes, `lease.file`
	// OtherLeaseFile is read while LeaseFile does not exist, because the default of `lease.file`
	// depends on the environment of the sidecar.
	OtherLeaseFile string
	DataDir        string // of the sidecar; "": unknown
	Admin          string // host:port of ProxySQL's admin interface
	User           string
	Password       config.Secret
	TLS            config.TLS
	Fencing        []config.Cutoff // how to cut ProxySQL off if its admin interface fails
	// Confirmer, Hostgroups, TTL and Grace are those of [Watchdog].
	Confirmer  *lease.Confirmer
	Hostgroups map[string]int
	TTL, Grace time.Duration
	Interval   time.Duration // between two checks of the file
	// Once ends the watchdog as soon as nothing is due. UntilRenewed ends it when the sidecar has
	// renewed its lease.
	Once, UntilRenewed bool
	// IsSupervising is true if the watchdog starts together with an agent and its ProxySQL. It ends
	// with an error if a running ProxySQL could not be fenced twice.
	IsSupervising bool
}

const (
	// watchdogStatement limits one admin statement.
	watchdogStatement = time.Second
	// watchdogRead limits reading a file.
	watchdogRead = 250 * time.Millisecond
	// watchdogLogIn is the interval at which the watchdog checks its password.
	watchdogLogIn = time.Minute
)

// RunWatchdog runs a [Watchdog] until ctx ends. With Once, it returns an error if a writer had to
// be fenced and could not be.
func RunWatchdog(ctx context.Context, cfg WatchdogConfig, log *slog.Logger) error {
	switch {
	case cfg.LeaseFile == "":
		return errors.New("watchdog: a lease file is required")
	case cfg.Interval <= 0:
		return errors.New("watchdog: the interval must be positive")
	case cfg.Grace < 0:
		return errors.New("watchdog: the grace period must not be negative")
	}
	if groups := slices.Sorted(maps.Values(cfg.Hostgroups)); len(groups) > 0 && groups[0] < 0 {
		return fmt.Errorf("watchdog: invalid hostgroups %v; a hostgroup must not be negative", groups)
	}
	password, err := cfg.Password.Read()
	if err != nil {
		return fmt.Errorf("watchdog: password: %w", err)
	}
	boot, err := lease.BootID()
	if err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	cutoff, err := NewCutoff(cfg.Fencing, cfg.Admin, "", log)
	if err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	encryption, _, err := cfg.TLS.For(topology.Addr(cfg.Admin))
	if err != nil {
		return fmt.Errorf("watchdog: proxysql.tls: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	admin := proxysql.New(proxysql.Config{Addr: cfg.Admin, User: cfg.User, Password: password, TLS: encryption,
		LatestLogin: followPassword(ctx, cfg, password), Timeout: watchdogStatement}, nil, nil)
	defer admin.Close()
	if cfg.Confirmer != nil {
		defer cfg.Confirmer.Disconnect()
	}
	w := &Watchdog{
		Proxy: admin, Cutoff: cutoff, Confirmer: cfg.Confirmer, Hostgroups: cfg.Hostgroups, TTL: cfg.TTL, Grace: cfg.Grace,
		Clock: lease.SystemClock, Boot: boot, Log: log, StartsEmpty: cfg.IsSupervising,
		ReadLease: withTimeLimit(cfg.LeaseFile, func() (lease.Record, error) {
			if _, err := os.Stat(cfg.LeaseFile); errors.Is(err, os.ErrNotExist) && cfg.OtherLeaseFile != "" {
				return readLease(cfg.OtherLeaseFile)
			}
			return readLease(cfg.LeaseFile)
		}),
		ReadStore: withTimeLimit(cfg.DataDir, func() (Store, error) { return ReadStore(cfg.DataDir) }),
	}
	w.SaveConfirmed = inBackground(lease.SaveTo(lease.WatchdogFile(cfg.LeaseFile)), log)
	if !cfg.Once {
		go watchLogIn(ctx, admin.LoginRefused, log)
		log.Info("watchdog started", "file", cfg.LeaseFile, "grace", cfg.Grace, "proxysql", cfg.Admin)
	}
	return w.run(ctx, cfg)
}

// followPassword returns the current login for ProxySQL. It reads the password in the background
// until ctx ends, so that a disk that hangs cannot delay a fence. It keeps the last password if the
// file cannot be read.
func followPassword(ctx context.Context, cfg WatchdogConfig, first string) func() (user, password string) {
	var current atomic.Pointer[string]
	current.Store(&first)
	go func() {
		for ; ctx.Err() == nil; async.Sleep(ctx, time.Second) {
			if password, err := cfg.Password.Read(); err == nil && password != "" {
				current.Store(&password)
			}
		}
	}()
	return func() (string, string) { return cfg.User, *current.Load() }
}

func (w *Watchdog) run(ctx context.Context, cfg WatchdogConfig) error {
	started, logged := w.Clock().Boot, ""
	for {
		isPending, err := w.Check(ctx)
		switch {
		case ctx.Err() != nil, cfg.UntilRenewed && w.Renewal() > started:
			return nil //nolint:nilerr // an interrupted check has not failed
		case cfg.Once && (err != nil || !isPending), cfg.IsSupervising && err != nil && w.failedFences >= 2:
			return err
		case err != nil && err.Error() != logged:
			logged = err.Error()
			w.Log.Error("writers not fenced", "error", err)
		case len(w.clusters) == 0 && err == nil:
			logged = ""
		}
		async.Sleep(ctx, cfg.Interval)
	}
}

func readLease(file string) (lease.Record, error) {
	raw, err := atomicfile.Read(file)
	if err != nil {
		return lease.Record{}, fmt.Errorf("%w: %w", lease.ErrUnknown, err)
	}
	return lease.ParseRecord(raw)
}

// inBackground returns a function that saves a record without waiting for the disk. It drops
// records while an earlier one is being saved.
func inBackground(save func(lease.Record) error, log *slog.Logger) func(lease.Record) {
	var saving sync.Mutex
	var warning sync.Once
	return func(record lease.Record) {
		if !saving.TryLock() {
			return
		}
		go func() {
			defer saving.Unlock()
			if err := save(record); err != nil {
				warning.Do(func() {
					log.Warn("watchdog cannot save its state",
						"effect", "writes will pause briefly the next time the sidecar starts",
						"error", err)
				})
			}
		}()
	}
}

// ReadConfirmed returns a function that reads what the watchdog of a lease file has confirmed. If
// the file is missing or cannot be read in time, the record is empty. The function is safe for
// concurrent use, and reads the file at most once per [LedgerCheckInterval].
func ReadConfirmed(leaseFile string) func() lease.Record {
	file := lease.WatchdogFile(leaseFile)
	read := withTimeLimit(file, func() (lease.Record, error) { return readLease(file) })
	var mu sync.Mutex
	var record lease.Record
	var readAt time.Time
	return func() lease.Record {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(readAt) >= LedgerCheckInterval {
			record, _ = read()
			readAt = time.Now()
		}
		return record
	}
}

// SpecsFile is the file in data_dir that contains [StoredSpecs].
const SpecsFile = "clusters.json"

// StoredSpecs is a node's copy of the clusters' configuration. With it, the node can fence its
// proxy and confirm its routes before it has loaded the ledger.
type StoredSpecs struct {
	Fleet string        `json:"fleet"`
	Specs *ledger.Specs `json:"specs"`
}

// ReadSpecs reads the configuration of the clusters from a data_dir.
func ReadSpecs(dir string) (stored StoredSpecs, err error) {
	raw, err := atomicfile.Read(filepath.Join(dir, SpecsFile))
	if err != nil {
		return stored, err
	}
	if err = json.Unmarshal(raw, &stored); err == nil && stored.Specs == nil {
		err = errors.New("it contains no clusters")
	}
	return stored, err
}

// ReadStore reads the routes, the clusters and the overrides in a data_dir.
func ReadStore(dir string) (Store, error) {
	store := Store{Overrides: &Overrides{Dir: dir}, Specs: &ledger.Specs{}}
	if dir == "" {
		return store, errors.New("the sidecar's data_dir is unknown")
	}
	stored, err := OpenAcknowledged(dir)
	if err != nil {
		return store, err
	}
	store.Routes = stored.saved
	if known, err := ReadSpecs(dir); err == nil { // without them, the watchdog opens no route
		store.Specs = known.Specs
	}
	_ = store.Overrides.Load() // a damaged override does not count
	return store, nil
}

// withTimeLimit returns a function that reads a file but does not wait for a disk that hangs. It
// starts no second reading while one hangs.
func withTimeLimit[T any](file string, read func() (T, error)) func() (T, error) {
	type result struct {
		value T
		err   error
	}
	var reading chan result
	return func() (none T, _ error) {
		if reading == nil {
			answer := make(chan result, 1)
			reading = answer
			go func() {
				value, err := read()
				answer <- result{value, err}
			}()
		}
		timer := time.NewTimer(watchdogRead)
		defer timer.Stop()
		select {
		case r := <-reading:
			reading = nil
			return r.value, r.err
		case <-timer.C:
			return none, fmt.Errorf("%s could not be read within %s", file, watchdogRead)
		}
	}
}

// watchLogIn logs when ProxySQL refuses the watchdog's password, so that operators can correct it
// before the watchdog is needed.
func watchLogIn(ctx context.Context, refused func(context.Context) string, log *slog.Logger) {
	said := ""
	for ctx.Err() == nil {
		now := refused(ctx)
		if now != said && ctx.Err() == nil {
			if now != "" {
				log.Error("watchdog cannot log in to ProxySQL", "error", now)
			} else {
				log.Info("watchdog can log in again")
			}
		}
		said = now
		async.Sleep(ctx, watchdogLogIn)
	}
}
