package leader

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/sidecar/monitor"
)

const (
	// maxAdopting limits how many clusters without a route are read and examined at the same time.
	// With more, requests to read them wait so long for their turn that they time out.
	maxAdopting = 48
)

// activity measures how much is happening in the fleet while this node is the leader. It also
// limits how much the leader does at the same time.
type activity struct {
	// suspected is the number of clusters whose primary is in doubt.
	suspected atomic.Int32
	// active is the number of clusters of a large fleet that are not idle.
	active    atomic.Int32
	inquiries inquiries
	// examining is taken by each examination in a large fleet. Half of the CPU cores stay free for
	// Raft, leases and the proxy. Examinations without news take `routine` first, so that only a few
	// wait ahead of a recovery.
	examining, routine turn
	adopting           turn // taken by cycles of clusters without a route
}

func newActivity() *activity {
	cores := max(1, runtime.GOMAXPROCS(0)/2)
	return &activity{examining: make(turn, cores), routine: make(turn, cores), adopting: make(turn, maxAdopting)}
}

// examine runs an examination when it has its turn. It does nothing if ctx ends first.
func (a *activity) examine(ctx context.Context, isUrgent bool, do func()) {
	if !isUrgent {
		if !a.routine.take(ctx) {
			return
		}
		defer a.routine.end()
	}
	if a.examining.take(ctx) {
		defer a.examining.end()
		do()
	}
}

// loadFactor is the number of active clusters relative to activeAtOnce, at least 1.
func (a *activity) loadFactor() int32 { return max(1, a.active.Load()/activeAtOnce) }

// askInterval is the minimum time between two requests to other sidecars to read the same cluster.
func (a *activity) askInterval() time.Duration {
	return min(askAgain, askEvery*time.Duration(max(a.suspected.Load()/suspectsAtOnce, a.loadFactor())))
}

// maxReportSilence is how long a node may send no reports before the others watch its share of the
// servers. Under high load reports come late everywhere. If the others then logged in to
// thousands of servers, even more reports would come late.
func (a *activity) maxReportSilence(heartbeat time.Duration) time.Duration {
	beats := monitor.MissedReports * heartbeat
	return max(beats, min(maxUnreadFor, beats*time.Duration(a.loadFactor())))
}

// inquiries limits the number of requests per second. It is safe for concurrent use.
type inquiries struct {
	mu    sync.Mutex
	since time.Time
	n     int
}

// more reports whether another request is allowed now, and counts it.
func (q *inquiries) more(now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now.Sub(q.since) >= time.Second {
		q.since, q.n = now, 0
	}
	q.n++
	return q.n <= inquiriesAtOnce
}
