package sidecar

import (
	"context"
	"os"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/lease"
)

// leaderlessFile is the file in data_dir that says since when the sidecar has had no leader.
const leaderlessFile = "leaderless.json"

// leaderless knows when a leader last granted this sidecar a lease, also after a restart.
type leaderless struct {
	// before is that time for the previous process; zero: unknown.
	before  time.Time
	started time.Time
}

// load reads when the previous process last had a leader. If it had one until its end, that is the
// time of its last test of the disk.
func (l *leaderless) load(file disk.File) {
	if file.Load(leaderlessFile, &l.before) != nil || l.before.IsZero() {
		if info, err := os.Stat(file.TestPath()); err == nil {
			l.before = info.ModTime().Add(disk.TestInterval)
		}
	}
}

// duration returns for how long the sidecar has had no leader, at least.
func (l *leaderless) duration(holder *lease.Holder) time.Duration {
	if _, ttl := holder.Expiry(); ttl > 0 {
		return ttl - holder.Left()
	}
	if !l.before.IsZero() && l.before.Before(l.started) {
		return time.Since(l.before)
	}
	return time.Since(l.started)
}

// keep saves the start and the end of each time without a leader, until ctx ends.
func (l *leaderless) keep(ctx context.Context, holder *lease.Holder, disk disk.Disk) {
	for wasLed, isSaved := false, false; async.Sleep(ctx, time.Second); {
		isLed, since := holder.Left() > 0, time.Time{}
		if !isLed {
			since = time.Now().Add(-l.duration(holder))
		}
		if isLed != wasLed || !isSaved {
			saved := make(chan error, 1)
			go func() { saved <- disk.Save(leaderlessFile, since) }()
			select {
			case err := <-saved:
				wasLed, isSaved = isLed, err == nil
			case <-ctx.Done():
			}
		}
	}
}
