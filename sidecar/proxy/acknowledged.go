package proxy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/sidecar/config"
)

// With manyRoutes, the file is large. If it has just been written, the next write collects changes
// for collectTime, unless somebody waits for it.
const manyRoutes, collectTime = 16, 300 * time.Millisecond

// Acknowledged contains the newest route of each cluster that this node has applied. A route is on
// disk before its epoch is acknowledged to the leader. So the sidecar never applies an older one,
// and it can confirm this one after a restart without a leader.
//
// A disk that hangs blocks no caller. It only delays the acknowledgement.
type Acknowledged struct {
	// NeedsLeader sets [topology.Route.NeedsLeader] in all routes on disk. Then neither the watchdog
	// nor the next process confirms them.
	NeedsLeader bool
	// save writes all routes. If it is nil, they are lost at a restart.
	save func(routes map[string]topology.Route) error

	mu        sync.Mutex
	want      map[string]topology.Route
	saved     map[string]topology.Route // on disk
	isChanged bool                      // want has changed since the last write began
	writing   chan struct{}             // closed when the current write ends; nil: none
	wroteAt   time.Time                 // when the last write began
	err       error                     // of the last write
}

// NewAcknowledged returns an Acknowledged without routes. If save is nil, nothing survives a
// restart.
func NewAcknowledged(save func(routes map[string]topology.Route) error) *Acknowledged {
	return &Acknowledged{save: save, want: map[string]topology.Route{}, saved: map[string]topology.Route{}}
}

// OpenAcknowledged reads the routes from a file in dir. If dir is "", nothing is saved.
func OpenAcknowledged(dir string) (*Acknowledged, error) {
	if dir == "" {
		return NewAcknowledged(nil), nil
	}
	path := filepath.Join(dir, config.AcknowledgedFile)
	a := NewAcknowledged(func(routes map[string]topology.Route) error { return atomicfile.WriteJSON(path, 0o600, routes) })
	raw, err := atomicfile.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		return a, nil
	}
	if err == nil {
		err = a.parse(raw)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the last applied routes from %s: %w; delete this file, "+
			"unless this node's Raft log is also damaged or missing",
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
		a.saved = map[string]topology.Route{}
	}
	a.want = maps.Clone(a.saved)
	return nil
}

// Restore sets the routes that an earlier process has saved.
func (a *Acknowledged) Restore(routes map[string]topology.Route) {
	maps.Copy(a.saved, routes)
	maps.Copy(a.want, routes)
}

// Note starts to write a route, unless this one or a newer one is already known.
func (a *Acknowledged) Note(route topology.Route) {
	a.mu.Lock()
	defer a.mu.Unlock()
	old := a.want[route.Cluster]
	route.LeaseTTL = cmp.Or(route.LeaseTTL, old.LeaseTTL)
	isRevised := route.LeaseTTL != old.LeaseTTL || old.NeedsLeader
	if route.Epoch > old.Epoch || (route.Epoch == old.Epoch && isRevised) {
		a.want[route.Cluster], a.isChanged = route, true
	}
	if a.save == nil {
		a.saved[route.Cluster] = a.want[route.Cluster]
		return
	}
	if len(a.want) < manyRoutes || !a.isChanged || time.Since(a.wroteAt) >= collectTime {
		a.startWriter()
		return
	}
	time.AfterFunc(collectTime, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.saved[route.Cluster].Epoch < route.Epoch || route.Epoch <= old.Epoch {
			a.startWriter()
		}
	})
}

// startWriter writes the routes in the background if that is necessary. a.mu is held.
func (a *Acknowledged) startWriter() {
	if a.writing != nil || !a.isChanged {
		return
	}
	done := make(chan struct{})
	a.writing, a.isChanged, a.wroteAt = done, false, time.Now()
	now := maps.Clone(a.want)
	for cluster, route := range now {
		route.NeedsLeader = route.NeedsLeader || a.NeedsLeader
		now[cluster] = route
	}
	go func() {
		err := a.save(now)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.err = err
		if err == nil {
			a.saved = now
		}
		a.isChanged = a.isChanged || err != nil
		a.writing = nil
		close(done)
	}()
}

// Retry repeats the last write if it has failed. It waits for the write that is running, and
// returns its error.
func (a *Acknowledged) Retry() error {
	a.mu.Lock()
	if a.err != nil {
		a.startWriter()
	}
	done := a.writing
	a.mu.Unlock()
	if done == nil {
		return nil
	}
	<-done
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// wait returns when the epoch is on disk. It returns an error if writing failed or ctx has ended.
func (a *Acknowledged) wait(ctx context.Context, cluster string, epoch uint64) error {
	return a.await(ctx, cluster, func(saved topology.Route) bool { return saved.Epoch >= epoch })
}

// requireLeader stores that the servers cannot confirm the route of a cluster. It returns when that
// is on disk.
func (a *Acknowledged) requireLeader(ctx context.Context, cluster string) error {
	a.mu.Lock()
	if route := a.want[cluster]; !route.NeedsLeader {
		route.Cluster, route.NeedsLeader = cluster, true
		a.want[cluster], a.isChanged = route, true
		if a.save == nil {
			a.saved[cluster] = route
		}
	}
	a.mu.Unlock()
	return a.await(ctx, cluster, func(saved topology.Route) bool { return saved.NeedsLeader })
}

func (a *Acknowledged) await(ctx context.Context, cluster string, isSaved func(topology.Route) bool) error {
	for tried := false; ; {
		a.mu.Lock()
		if isSaved(a.saved[cluster]) {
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
			return fmt.Errorf("cannot write %s: the disk is not responding (%w)", config.AcknowledgedFile, ctx.Err())
		}
	}
}

// epoch returns the newest epoch of a cluster that is on disk.
func (a *Acknowledged) epoch(cluster string) uint64 { return a.savedRoute(cluster).Epoch }

func (a *Acknowledged) savedRoute(cluster string) topology.Route {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.saved[cluster]
}

// Route returns the newest route of a cluster, even if it is not on disk yet.
func (a *Acknowledged) Route(cluster string) topology.Route {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.want[cluster]
}

// All returns the newest epochs on disk, by cluster.
func (a *Acknowledged) All() map[string]uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	epochs := make(map[string]uint64, len(a.saved))
	for cluster, route := range a.saved {
		epochs[cluster] = route.Epoch
	}
	return epochs
}
