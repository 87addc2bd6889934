package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/internal/host"
)

const (
	// diskTestInterval is the time between two tests of the disk.
	diskTestInterval = time.Second
	// diskTimeout is how long a test may take before the disk counts as hung.
	diskTimeout = 2 * time.Second
	// leastFree is the free space below which the disk counts as full, in bytes. The test file needs
	// none, but the log of Raft grows in steps of up to 16 MiB.
	leastFree = 20 << 20
)

// diskFile tests the disk of the data directory with a small file. It does not write to Raft's log,
// which must not grow while nothing is decided.
type diskFile string

// Try implements Disk.
func (f diskFile) Try() error {
	file, err := os.OpenFile(string(f), os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = file.WriteString("remora writes this file once a second to test the disk\n")
		err = cmp.Or(err, file.Sync(), file.Close())
	}
	if err != nil {
		return &consensus.FileError{Path: string(f), Err: err}
	}
	if free, ok := freeBytes(filepath.Dir(string(f))); ok && free < leastFree {
		return fmt.Errorf("%s has only %d MiB free, but Raft needs at least %d MiB", filepath.Dir(string(f)), free>>20,
			leastFree>>20)
	}
	return nil
}

// freeBytes returns the free space in the file system of a directory.
func freeBytes(dir string) (free uint64, ok bool) {
	free, total, err := host.DiskSpace(dir)
	return free, err == nil && total > 0
}

// Save implements Disk.
func (f diskFile) Save(name string, document any) error {
	return atomicfile.WriteJSON(filepath.Join(filepath.Dir(string(f)), name), 0o600, document)
}

// Load implements Disk.
func (f diskFile) Load(name string, document any) error {
	raw, err := os.ReadFile(filepath.Join(filepath.Dir(string(f)), name))
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, document)
}

// newDiskFile returns the test file in a directory.
func newDiskFile(dir string) diskFile { return diskFile(filepath.Join(dir, "disk-test")) }

// diskHealth is the result of the last tests of the disk.
type diskHealth struct {
	mu     sync.Mutex
	began  time.Time              // start of the running test; zero if none is running
	failed error                  // error of the last finished test
	free   atomic.Pointer[uint64] // bytes, at the last test; nil: unknown
}

func (h *diskHealth) begin(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began = now
}

func (h *diskHealth) end(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began, h.failed = time.Time{}, err
}

// trouble describes the problem with the disk; empty if there is none.
func (h *diskHealth) trouble(now time.Time) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.began.IsZero() && now.Sub(h.began) >= diskTimeout:
		return fmt.Sprintf("its disk has not responded for %s", now.Sub(h.began).Round(100*time.Millisecond))
	case h.failed != nil:
		return fmt.Sprintf("its disk is not writable: %v", h.failed)
	}
	return ""
}

// test tests the disk repeatedly until ctx ends. It does not wait for a test that hangs then.
func (h *diskHealth) test(ctx context.Context, disk Disk, log *slog.Logger) {
	logged := ""
	for ctx.Err() == nil {
		done := make(chan error, 1)
		h.begin(time.Now())
		go func() {
			if file, ok := disk.(diskFile); ok {
				if free, ok := freeBytes(filepath.Dir(string(file))); ok {
					h.free.Store(&free)
				}
			}
			done <- disk.Try()
		}()
		slow := time.NewTimer(diskTimeout)
		for trying := true; trying; {
			select {
			case <-ctx.Done():
				trying = false
			case err := <-done:
				h.end(err)
				trying = false
			case <-slow.C:
			}
			if now := h.trouble(time.Now()); ctx.Err() == nil && (now == "") != (logged == "") {
				if logged = now; now == "" {
					log.Info("data_dir usable again")
				} else {
					log.Error("data_dir not usable, cannot lead", "trouble", now)
				}
			}
		}
		slow.Stop()
		async.Sleep(ctx, diskTestInterval)
	}
}

// troubles returns the problems that prevent this node from leading.
func (s *Sidecar) troubles() []string {
	if words := cmp.Or(s.diskHealth.trouble(time.Now()), s.ports.Consensus.Stats().Halted); words != "" {
		return []string{words}
	}
	return nil
}
