package survey

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/monitor"
)

const (
	// MaxAdopting limits how many clusters without a route are read and examined at the same time.
	// With more, requests to read them wait so long for their turn that they time out.
	MaxAdopting = 48
)

// Activity measures how much is happening in the fleet while this node is the leader. It also
// limits how much the leader does at the same time.
type Activity struct {
	// Suspected is the number of clusters whose primary is in doubt.
	Suspected atomic.Int32
	// Active is the number of clusters of a large fleet that are not idle.
	Active    atomic.Int32
	inquiries inquiries
	// examining is taken by each examination in a large fleet. Half of the CPU cores stay free for
	// Raft, leases and the proxy. Examinations without news take `routine` first, so that only a few
	// wait ahead of a recovery.
	examining, routine async.Turn
	adopting           async.Turn // taken by cycles of clusters without a route
}

// NewActivity returns the activity at the start of a term.
func NewActivity() *Activity {
	cores := max(1, runtime.GOMAXPROCS(0)/2)
	return &Activity{examining: make(async.Turn, cores), routine: make(async.Turn, cores), adopting: make(async.Turn, MaxAdopting)}
}

// Examine runs an examination when it has its turn. It does nothing if ctx ends first.
func (a *Activity) Examine(ctx context.Context, isUrgent bool, do func()) {
	if !isUrgent {
		if !a.routine.Take(ctx) {
			return
		}
		defer a.routine.End()
	}
	if a.examining.Take(ctx) {
		defer a.examining.End()
		do()
	}
}

// LoadFactor is the number of active clusters relative to ActiveAtOnce, at least 1.
func (a *Activity) LoadFactor() int32 { return max(1, a.Active.Load()/ActiveAtOnce) }

// AskInterval is the minimum time between two requests to other sidecars to read the same cluster.
func (a *Activity) AskInterval() time.Duration {
	return min(AskAgain, AskEvery*time.Duration(max(a.Suspected.Load()/suspectsAtOnce, a.LoadFactor())))
}

// MaxReportSilence is how long a node may send no reports before the others watch its share of the
// servers. Under high load reports come late everywhere. If the others then logged in to
// thousands of servers, even more reports would come late.
func (a *Activity) MaxReportSilence(heartbeat time.Duration) time.Duration {
	beats := monitor.MissedReports * heartbeat
	return max(beats, min(MaxUnreadFor, beats*time.Duration(a.LoadFactor())))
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
