// Package process reads the state of processes from the kernel.
package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// StopPoll is the time between two checks whether a process has ended.
const StopPoll = 2 * time.Millisecond

// Process is the state of a process.
type Process struct {
	Name   string
	parent int
	Ended  bool // and nobody has asked for its exit code yet
}

// Read returns the state of a process.
func Read(pid int) (Process, error) {
	raw, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return Process{}, err
	}
	// 4711 (a name, perhaps with ")") S 1 …
	text := string(raw)
	from, to := strings.IndexByte(text, '('), strings.LastIndexByte(text, ')')
	if from < 0 || to < from {
		return Process{}, fmt.Errorf("cannot parse the status of process %d: %q", pid, text)
	}
	fields := strings.Fields(text[to+1:])
	if len(fields) < 2 {
		return Process{}, fmt.Errorf("cannot parse the status of process %d: %q", pid, text)
	}
	parent, err := strconv.Atoi(fields[1])
	return Process{Name: text[from+1 : to], parent: parent, Ended: fields[0] == "Z" || fields[0] == "X"}, err
}

// Children are the running processes with a name that another process started. A ProxySQL in the
// foreground has children with other names, which its scheduler runs.
func Children(pid int, name string) []int {
	var list []int
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		child, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if p, err := Read(child); err == nil && p.parent == pid && !p.Ended && strings.HasPrefix(p.Name, name) {
			list = append(list, child)
		}
	}
	return list
}

// AwaitEnd waits until none of the processes runs.
func AwaitEnd(ctx context.Context, pids []int) error {
	tick := time.NewTicker(StopPoll)
	defer tick.Stop()
	for _, pid := range pids {
		for {
			p, err := Read(pid)
			if (err != nil && errors.Is(err, os.ErrNotExist)) || (err == nil && p.Ended) {
				break
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return fmt.Errorf("process %d has not exited: %w", pid, ctx.Err())
			}
		}
	}
	return nil
}
