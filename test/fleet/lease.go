package fleet

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// LeaseFile is where sidecar i, from 0, writes its lease.
func (f *Fleet) LeaseFile(i int) string {
	return filepath.Join(f.Lab.Dir(), nodeName(i), "lease")
}

// LeaseHolds reports whether sidecar i, from 0, has a lease: its end, which the sidecar writes into
// a file, has not passed.
func (f *Fleet) LeaseHolds(i int) bool { return leaseHolds(f.LeaseFile(i)) }

// LeaseHolds is [Fleet.LeaseHolds] for an agent.
func (a Agent) LeaseHolds() bool { return leaseHolds(a.leaseFile) }

func leaseHolds(file string) bool {
	var lease struct {
		Until time.Duration `json:"until_boottime_ns"`
	}
	// The clock comes first. Otherwise a stall of this process would look like an expired lease.
	var now unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) != nil {
		return false
	}
	raw, err := os.ReadFile(file)
	return err == nil && json.Unmarshal(raw, &lease) == nil && lease.Until > time.Duration(now.Nano())
}
