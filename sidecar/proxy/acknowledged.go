package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/sidecar/config"
)

// Acknowledged contains the newest epoch of each cluster that this node has acknowledged to the
// leader. An epoch is on disk before it is acknowledged, so a sidecar that loses its ledger never
// applies an older route.
//
// A disk that hangs blocks no caller. It only delays the acknowledgement.
type Acknowledged struct {
	// save writes all epochs. If it is nil, they are lost at a restart.
	save func(epochs map[string]uint64) error

	mu      sync.Mutex
	want    map[string]uint64
	saved   map[string]uint64 // on disk
	writing chan struct{}     // closed when the current write ends; nil: none
	err     error             // of the last write
}

// NewAcknowledged returns an Acknowledged without epochs. If save is nil, nothing survives a
// restart.
func NewAcknowledged(save func(epochs map[string]uint64) error) *Acknowledged {
	return &Acknowledged{save: save, want: map[string]uint64{}, saved: map[string]uint64{}}
}

// OpenAcknowledged reads the epochs from a file in dir. If dir is "", nothing is saved.
func OpenAcknowledged(dir string) (*Acknowledged, error) {
	if dir == "" {
		return NewAcknowledged(nil), nil
	}
	path := filepath.Join(dir, config.AcknowledgedFile)
	a := NewAcknowledged(func(epochs map[string]uint64) error { return atomicfile.WriteJSON(path, 0o600, epochs) })
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return a, nil
	}
	if err == nil {
		err = a.parse(raw)
	}
	if err != nil {
		return nil, fmt.Errorf("read the acknowledged epochs from %s: %w; if this node's ledger is intact, delete this file",
			path, err)
	}
	return a, nil
}

// parse reads the content of the file.
func (a *Acknowledged) parse(raw []byte) error {
	if err := json.Unmarshal(raw, &a.saved); err != nil {
		return err
	}
	if a.saved == nil {
		a.saved = map[string]uint64{}
	}
	a.want = maps.Clone(a.saved)
	return nil
}

// Note starts to write an epoch, unless it is already on disk.
func (a *Acknowledged) Note(cluster string, epoch uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.want[cluster] = max(a.want[cluster], epoch)
	if a.save == nil {
		a.saved[cluster] = a.want[cluster]
		return
	}
	a.startWriter()
}

// startWriter writes the epochs in the background if that is necessary. a.mu is held.
func (a *Acknowledged) startWriter() {
	if a.writing != nil || maps.Equal(a.want, a.saved) {
		return
	}
	done := make(chan struct{})
	a.writing = done
	now := maps.Clone(a.want)
	go func() {
		err := a.save(now)
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.err = err; err == nil {
			a.saved = now
		}
		a.writing = nil
		close(done)
	}()
}

// wait returns when the epoch is on disk. It returns an error if writing failed or ctx has ended.
func (a *Acknowledged) wait(ctx context.Context, cluster string, epoch uint64) error {
	for tried := false; ; {
		a.mu.Lock()
		if a.saved[cluster] >= epoch {
			a.mu.Unlock()
			return nil
		}
		if a.writing == nil && tried {
			defer a.mu.Unlock()
			return fmt.Errorf("write %s: %w", config.AcknowledgedFile, a.err)
		}
		tried = tried || a.writing == nil // a write that was already running can fail for a reason that is gone by now
		a.startWriter()
		done := a.writing
		a.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
			return fmt.Errorf("write %s: the disk is not responding: %w", config.AcknowledgedFile, ctx.Err())
		}
	}
}

// epoch returns the newest epoch of a cluster that is on disk.
func (a *Acknowledged) epoch(cluster string) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.saved[cluster]
}

// All returns the newest epochs on disk, by cluster.
func (a *Acknowledged) All() map[string]uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.saved)
}
