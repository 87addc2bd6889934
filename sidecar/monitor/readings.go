package monitor

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
)

const (
	// readingsFile is the name of the file in data_dir.
	readingsFile = "readings.json"
	// saveReadings is the interval at which the readings are saved. With thousands of primaries the
	// file has a size of some megabytes.
	saveReadings = 10 * time.Second
)

// savedReading is the last reading of a primary on the disk of this node. After a power failure of
// all hosts, only these files say which transactions a lost primary had acknowledged.
type savedReading struct {
	State *topology.State `json:"state"`
	At    time.Time       `json:"at"`
}

// loadReadings returns the readings that an earlier process saved. It ignores those with a time in
// the future, because the clock was wrong when they were saved.
func (o *Monitor) loadReadings() map[topology.Addr]savedReading {
	var saved map[topology.Addr]savedReading
	if o.disk == nil {
		return nil
	}
	if err := o.disk.Load(readingsFile, &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.log.Warn("saved readings not loaded", "file", readingsFile, "error", err)
		return nil
	}
	for a, r := range saved {
		if r.State == nil || r.At.After(time.Now()) {
			delete(saved, a)
		}
	}
	return saved
}

// KeepReadings saves the readings of the primaries until ctx ends. Then it returns immediately,
// even if the disk hangs.
func (o *Monitor) KeepReadings(ctx context.Context) {
	var saved map[topology.Addr]savedReading
	var at time.Time
	failed := false
	for ; ctx.Err() == nil; async.Sleep(ctx, time.Second) {
		primaries := o.primaries()
		if time.Since(at) < saveReadings && len(o.readingsOf(without(primaries, saved))) == 0 {
			continue
		}
		now := o.readingsOf(primaries)
		if len(now) == 0 {
			continue
		}
		done := make(chan error, 1)
		go func() { done <- o.disk.Save(readingsFile, now) }()
		select {
		case err := <-done:
			switch {
			case err == nil:
				saved = now
			case !failed:
				o.log.Warn("readings not saved", "file", readingsFile, "error", err)
			}
			failed, at = err != nil, time.Now()
		case <-ctx.Done():
		}
	}
}

// without returns the primaries that have no saved reading.
func without(primaries []topology.Addr, saved map[topology.Addr]savedReading) []topology.Addr {
	return slices.DeleteFunc(slices.Clone(primaries), func(a topology.Addr) bool {
		_, ok := saved[a]
		return ok
	})
}

// primaries returns the primaries of all clusters, according to the ledger. It includes the last
// failed primary if that may return with a truncated binary log.
func (o *Monitor) primaries() []topology.Addr {
	clusters := o.ledger.State().Clusters
	list := make([]topology.Addr, 0, len(clusters))
	for _, cl := range clusters {
		if cl.Route.Writer != "" {
			list = append(list, cl.Route.Writer)
		}
		if last := cl.Last(); last != nil && last.Intent.WasUnsynced {
			list = append(list, last.Intent.From)
		}
	}
	return list
}

// readingsOf returns the last readings of the primaries that this sidecar probes.
func (o *Monitor) readingsOf(primaries []topology.Addr) map[topology.Addr]savedReading {
	list := map[topology.Addr]savedReading{}
	for _, v := range o.Views(primaries) {
		if v.State != nil {
			list[v.Server] = savedReading{v.State, v.StateAt}
		}
	}
	return list
}
