package hostile

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

// Usage is what an attack did to one sidecar. Memory is resident, in bytes.
type Usage struct {
	Name                   string
	Before, Highest, After int64
	LostLeases             int
}

// watch measures until ctx ends. A lease is lost when its end, which the sidecar writes
// into its lease file, has passed.
func (u *Usage) watch(ctx context.Context, pid int, leaseHolds func() bool) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for isLost := false; ctx.Err() == nil; {
		u.After = memory(pid)
		u.Highest = max(u.Highest, u.After)
		was := isLost
		if isLost = !leaseHolds(); isLost && !was {
			u.LostLeases++
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// memory is the resident memory of a process; 0 when it has ended.
func memory(pid int) int64 {
	raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(raw), "VmRSS:")
	var kilobytes int64
	_, _ = fmt.Sscan(rest, &kilobytes)
	return kilobytes << 10
}
