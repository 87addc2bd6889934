package hostile

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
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

// listening returns the TCP addresses on which a process listens. It knows only IPv4, like the lab.
func listening(pid int) (addrs []string, err error) {
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid))
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	sockets := xslices.Map(files, func(file string) string { target, _ := os.Readlink(file); return target })
	const local, state, inode, listen = 1, 3, 9, "0A"
	for line := range strings.Lines(string(table)) {
		var a, b, c, d byte
		var port int
		if f := strings.Fields(line); f[state] == listen && slices.Contains(sockets, "socket:["+f[inode]+"]") {
			_, _ = fmt.Sscanf(f[local], "%02X%02X%02X%02X:%X", &d, &c, &b, &a, &port)
			addrs = append(addrs, fmt.Sprintf("%d.%d.%d.%d:%d", a, b, c, d, port))
		}
	}
	return addrs, err
}
