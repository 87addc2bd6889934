package proxysql

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// ProxySQL marks a session at its first GET_LOCK, and RELEASE_LOCK does not remove the mark. So
// only the end of a session shows that its lock has ended.

const (
	// ShortLock is the longest time after which the session of a short advisory lock has ended.
	ShortLock = 1500 * time.Millisecond
	lockPoll  = 50 * time.Millisecond
)

// Locks are the sessions that have taken an advisory lock.
type Locks struct {
	// Long are the IDs of those that have lasted for ShortLock.
	Long []int
	// HasShort is true if another one has ended within that time.
	HasShort bool
}

// AdvisoryLocks watches the sessions with an advisory lock until they have ended, at most for
// ShortLock.
func (a *Admin) AdvisoryLocks(ctx context.Context) (Locks, error) {
	first, err := a.lockingSessions(ctx)
	long := first
	for began := time.Now(); err == nil && len(long) > 0 && time.Since(began) < ShortLock; {
		if !async.Sleep(ctx, lockPoll) {
			return Locks{}, ctx.Err()
		}
		var now []int
		now, err = a.lockingSessions(ctx)
		long = xslices.Filter(long, func(id int) bool { return slices.Contains(now, id) })
	}
	return Locks{Long: long, HasShort: len(long) < len(first)}, err
}

func (a *Admin) lockingSessions(ctx context.Context) ([]int, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	list, _, err := a.readConnections(ctx, anyHostgroup)
	list = xslices.Filter(list, connection.hasLock)
	return xslices.Map(list, func(c connection) int { return c.session }), err
}
