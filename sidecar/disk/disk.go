package disk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/proxy"
)

const (
	// TestInterval is the time between two tests of the disk.
	TestInterval = time.Second
	// Timeout is how long a test may take before the disk counts as hung.
	Timeout = 2 * time.Second
	// leastFree is the free space below which the disk counts as full, in bytes. The test file needs
	// none, but the log of Raft grows in steps of up to 16 MiB.
	leastFree = 20 << 20
)

// File tests the disk of the data directory with a small file. It does not write to Raft's log,
// which must not grow while nothing is decided.
type File struct {
	Dir     string
	HasRaft bool
}

// TestPath is the file that Try writes.
func (f File) TestPath() string { return filepath.Join(f.Dir, "disk-test") }

// Try implements Disk. Raft writes to an existing file, but each route needs a new one.
func (f File) Try() error {
	path := f.TestPath()
	if err := writeTestFile(path); err != nil {
		return &consensus.FileError{Path: path, Err: err}
	}
	if err := createAndRemove(path + ".new"); err != nil {
		return &consensus.FileError{Path: path + ".new", Err: err}
	}
	if free, ok := freeBytes(f.Dir); ok && f.HasRaft && free < leastFree {
		return fmt.Errorf("%s has only %d MiB free, but Raft needs at least %d MiB", f.Dir, free>>20, leastFree>>20)
	}
	return nil
}

const diskTestText = "remora writes this file once a second to test the disk\n"

func writeTestFile(path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(diskTestText)
	return cmp.Or(err, file.Sync(), file.Close())
}

// createAndRemove needs a free inode and a free block. The doctor may remove the same file first.
func createAndRemove(path string) error {
	written := os.WriteFile(path, []byte(diskTestText), 0o600)
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return cmp.Or(written, err)
	}
	return written
}

// freeBytes returns the free space in the file system of a directory.
func freeBytes(dir string) (free uint64, ok bool) {
	free, total, err := host.DiskSpace(dir)
	return free, err == nil && total > 0
}

// Save implements Disk.
func (f File) Save(name string, document any) error {
	return atomicfile.WriteJSON(filepath.Join(f.Dir, name), 0o600, document)
}

// Load implements Disk.
func (f File) Load(name string, document any) error {
	raw, err := os.ReadFile(filepath.Join(f.Dir, name))
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, document)
}

// Health is the result of the last tests of the disk.
type Health struct {
	mu     sync.Mutex
	began  time.Time              // start of the running test; zero if none is running
	failed error                  // error of the last finished test
	Free   atomic.Pointer[uint64] // bytes, at the last test; nil: unknown
}

func (h *Health) begin(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began = now
}

func (h *Health) end(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began, h.failed = time.Time{}, err
}

// Trouble describes the problem with the disk; empty if there is none.
func (h *Health) Trouble(now time.Time) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.began.IsZero() && now.Sub(h.began) >= Timeout:
		return fmt.Sprintf("its disk has not responded for %s", now.Sub(h.began).Round(100*time.Millisecond))
	case h.failed != nil:
		return fmt.Sprintf("its disk is not writable: %v", h.failed)
	}
	return ""
}

// Test tests the disk repeatedly until ctx ends. It does not wait for a test that hangs then.
// A route that cannot be stored fails the test too, whatever the cause is.
func (h *Health) Test(ctx context.Context, disk Disk, routes *proxy.Acknowledged, log *slog.Logger) {
	logged := ""
	for ctx.Err() == nil {
		done := make(chan error, 1)
		h.begin(time.Now())
		go func() {
			if file, ok := disk.(File); ok {
				if free, ok := freeBytes(file.Dir); ok {
					h.Free.Store(&free)
				}
			}
			done <- cmp.Or(disk.Try(), routes.Retry())
		}()
		slow := time.NewTimer(Timeout)
		for trying := true; trying; {
			select {
			case <-ctx.Done():
				trying = false
			case err := <-done:
				h.end(err)
				trying = false
			case <-slow.C:
			}
			if now := h.Trouble(time.Now()); ctx.Err() == nil && (now == "") != (logged == "") {
				logged = now
				if now == "" {
					log.Info("data_dir usable again")
				} else {
					log.Error("data_dir not usable", "trouble", now)
				}
			}
		}
		slow.Stop()
		async.Sleep(ctx, TestInterval)
	}
}

// Disk stores data that must survive a restart of this node.
type Disk interface {
	// Try writes and syncs a small file. It returns when that is done, even if it takes very long.
	Try() error
	// Save replaces a document atomically: after a crash, either the old or the new one is complete.
	Save(name string, document any) error
	Load(name string, document any) error
}
