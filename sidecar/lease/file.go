package lease

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// Record is the content of the lease file: how long this node may route writes, and what the
// watchdog must fence afterwards. It contains no secrets.
type Record struct {
	Node             string         `json:"node"`
	WriterHostgroups map[string]int `json:"writer_hostgroups"` // by cluster
	// ObservedHostgroups are the writer hostgroups that an operator or another tool controls.
	ObservedHostgroups []int `json:"observed_hostgroups,omitempty"`
	// ConfirmedNs are later ends than UntilBoottimeNs, for clusters whose servers confirm the route.
	ConfirmedNs map[string]time.Duration `json:"confirmed_ns,omitempty"`
	// Servers are the servers of each cluster. If ProxySQL hangs, the watchdog blocks its
	// connections to them.
	Servers         map[string][]topology.Addr `json:"servers,omitempty"`
	BootID          string                     `json:"boot_id"`           // of the kernel that Until refers to
	UntilBoottimeNs time.Duration              `json:"until_boottime_ns"` // time since that boot, including suspends
	TTLNs           time.Duration              `json:"ttl_ns"`            // the duration of a lease
	FenceTimeNs     time.Duration              `json:"fence_time_ns"`     // the time limit for fencing after the end
	// the interval at which a running sidecar writes the file
	ReportIntervalNs time.Duration `json:"report_interval_ns"`
	// At is when the file was written. It shows whether a clock jumped since then.
	At Instant `json:"at,omitzero"`
}

// BootID returns the boot ID of the running kernel.
func BootID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("boot id: %w", err)
	}
	return strings.TrimSpace(string(id)), nil
}

// Errors of lease files; use errors.Is.
var (
	ErrExpired = errors.New("the lease has expired")
	ErrUnknown = errors.New("the lease file does not contain a valid lease")
)

// ParseRecord parses the text of a lease file. The text can be damaged.
func ParseRecord(raw []byte) (Record, error) {
	var n Record
	if err := json.Unmarshal(raw, &n); err != nil {
		return Record{}, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	for cluster, hg := range n.WriterHostgroups {
		if hg < 0 {
			return Record{}, fmt.Errorf("%w: hostgroup %d of %s", ErrUnknown, hg, cluster)
		}
	}
	return n, nil
}

// Check returns nil if the lease is valid at the boot time `now`. It returns ErrExpired after the
// end. It returns ErrUnknown if the file is from another boot or contains an impossible end.
func (n *Record) Check(boot string, now time.Duration) error {
	switch {
	case n.BootID == "" || n.BootID != boot:
		return fmt.Errorf("%w: it was written before the last boot", ErrUnknown)
	case n.UntilBoottimeNs > now && n.UntilBoottimeNs-now > min(n.TTLNs, config.LongestLease.D()):
		return fmt.Errorf("%w: its expiry time is too far in the future", ErrUnknown)
	case n.UntilBoottimeNs <= now:
		return ErrExpired
	}
	return nil
}

// Until returns the end of the lease of a cluster, as a time since the boot.
func (n *Record) Until(cluster string) time.Duration {
	return max(n.UntilBoottimeNs, min(n.ConfirmedNs[cluster], n.At.Boot+min(n.TTLNs, config.LongestLease.D())))
}

// File writes the lease of this node to a file, which the watchdog reads. It uses its own
// goroutine, because a disk that hangs must not prevent the renewal of the lease.
type File struct {
	// SpecsChanged makes Keep write at once. The watchdog fences a cluster that has a route and no
	// file.
	SpecsChanged async.Signal
	Save         func(Record) error
	Lease        *Holder
	Servers      func(cluster string) []topology.Addr
	Specs        func() *ledger.Specs
	Record       Record // the fields that never change
	// Observes reports whether another tool controls a cluster, so that the watchdog must not fence
	// it. It may be nil.
	Observes func(cluster string) bool
}

// SaveTo returns a function that replaces a lease file atomically. Every user can read the file,
// because the watchdog can run as another user, and the file contains no secrets.
func SaveTo(path string) func(Record) error {
	return func(r Record) error { return atomicfile.WriteVolatileJSON(path, 0o644, r) }
}

// NewFile returns the lease file of a node. `servers` returns the servers of a cluster. `boot` is
// the ID of the running kernel.
func NewFile(cfg *config.Config, l *Holder, specs func() *ledger.Specs,
	servers func(cluster string) []topology.Addr, boot string) *File {
	return &File{Save: SaveTo(cfg.Lease.File), Lease: l, Servers: servers, Specs: specs,
		Record: Record{Node: cfg.Node, TTLNs: cfg.Lease.TTL.D(), FenceTimeNs: cfg.Lease.FenceTime.D(), BootID: boot,
			ReportIntervalNs: cfg.Lease.ReportInterval.D()}}
}

// Keep writes the file once per report until ctx ends. It first waits for a lease, for as
// long as the file of the previous process may still be valid.
func (f *File) Keep(ctx context.Context, heartbeat time.Duration, log *slog.Logger) {
	renewed, stop := f.Lease.renewed.Watch()
	defer stop()
	changed, stopChanged := f.SpecsChanged.Watch()
	defer stopChanged()
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	var failed string
	select {
	case <-ctx.Done():
		return
	case <-renewed:
	case <-time.After(f.Record.TTLNs):
	}
	for {
		var now string
		if err := f.Write(); err != nil {
			now = err.Error()
		}
		if now != failed && now != "" {
			log.Warn("lease file not written", "effect", "the watchdog must query the database servers itself", "error", now)
		} else if now != failed {
			log.Info("lease file written again")
		}
		failed = now
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-changed:
		}
	}
}

// Write replaces the file atomically.
func (f *File) Write() error {
	note, specs := f.Record, f.Specs()
	if specs.Version == 0 && len(specs.Clusters) == 0 {
		return nil // the file of the previous process still tells the watchdog what to fence
	}
	until, ttl := f.Lease.Expiry()
	note.UntilBoottimeNs, note.TTLNs, note.ConfirmedNs = until, cmp.Or(ttl, note.TTLNs), f.Lease.confirmedUntil()
	note.At = f.Lease.Clock()
	note.WriterHostgroups, note.Servers = map[string]int{}, map[string][]topology.Addr{}
	for cluster, spec := range specs.Clusters {
		if hg := spec.Hostgroups.Writer; f.Observes != nil && f.Observes(cluster) {
			note.ObservedHostgroups = append(note.ObservedHostgroups, hg)
		} else {
			note.WriterHostgroups[cluster], note.Servers[cluster] = hg, f.Servers(cluster)
		}
	}
	return f.Save(note)
}

// PreviousLeaseEnd returns the end of the previous process's lease, according to the file that it
// left. It returns 0 if the end is unknown or the lease is over.
func PreviousLeaseEnd(path string, cfg *config.Config, clock Clock, boot string) time.Duration {
	raw, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	note, err := ParseRecord(raw)
	now := clock()
	if err != nil || note.Node != cfg.Node || note.Check(boot, now.Boot) != nil {
		return 0
	}
	if note.At.Wall.IsZero() || jumped(note.At, now) != "" { // the host may have been suspended
		return 0
	}
	if cfg.Lease.FenceTime.D() > note.FenceTimeNs {
		return 0 // the leader does not know the new, longer fence time yet
	}
	return note.UntilBoottimeNs
}

// WatchdogFile returns the file next to a lease file in which the watchdog records until when the
// servers have confirmed each route. It contains a [Record] without a lease of the leader.
func WatchdogFile(leaseFile string) string { return leaseFile + ".watchdog" }

// Left returns for how long the record still permits the writes of a cluster. It is at most 0 after
// the end, after a reboot, and if a clock has jumped since the file was written.
func (n *Record) Left(cluster, boot string, now Instant) time.Duration {
	if n.BootID != boot || n.At.Boot > now.Boot || jumped(n.At, now) != "" {
		return 0
	}
	return min(n.Until(cluster), n.At.Boot+config.LongestLease.D()) - now.Boot
}
