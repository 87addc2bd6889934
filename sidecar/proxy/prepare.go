package proxy

import (
	"context"
	"sync"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
)

const (
	// MaxSessionWait is how long ProxySQL keeps the connection of an idle session after an INSERT. It
	// includes the second that ProxySQL needs to notice the end of this time.
	MaxSessionWait = 11500 * time.Millisecond
	// minPause is the shortest idle time between two transactions of a session. Pauses within a
	// transaction are usually shorter.
	minPause = 50 * time.Millisecond
	// busyReturnTime is how long a session that is never idle for 100 ms keeps its connection: until
	// it has executed five more statements. Until then Prepare counts every session with a
	// connection.
	busyReturnTime = 600 * time.Millisecond
	// returnTime is how long a session can keep its connection after a statement that it executed
	// since AllowSessionMoves. Later Prepare counts only sessions that have been idle for longer. The
	// others have a long transaction, and waiting does not help.
	returnTime = 1200 * time.Millisecond
	// PinnedSessionsInterval is the interval at which Prepare counts the sessions after returnTime.
	PinnedSessionsInterval = 200 * time.Millisecond
	// transactionPoll is the interval at which open transactions are counted while writes are paused.
	transactionPoll = 5 * time.Millisecond
	// PreparationTimeout is how long ProxySQL stays prepared for a switchover that has not started.
	// The leader first waits up to 16.5 s for the slowest proxy, and then up to 5 s for the replicas.
	PreparationTimeout = 25 * time.Second
	// preparedAfterStart replaces that limit when the switchover starts. ProxySQL also stays prepared
	// until the switchover has ended.
	preparedAfterStart = 5 * time.Second
)

// Preparations contains the clusters whose switchover is about to start. It is safe for concurrent
// use.
type Preparations struct {
	mu    sync.Mutex
	until map[string]time.Time
	eased map[string]bool // sessions return their connections after inserts
}

func (p *Preparations) setEased(cluster string, eased bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.eased == nil {
		p.eased = map[string]bool{}
	}
	p.eased[cluster] = eased
}

func (p *Preparations) isEased(cluster string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.eased[cluster]
}

func (p *Preparations) extend(cluster string, by time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil {
		p.until = map[string]time.Time{}
	}
	p.until[cluster] = time.Now().Add(by)
}

// noteStart shortens the preparation of a cluster whose switchover has started.
func (p *Preparations) noteStart(cluster string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if end := time.Now().Add(preparedAfterStart); p.until[cluster].After(end) {
		p.until[cluster] = end
	}
}

// IsPreparing reports whether the switchover of a cluster is about to start.
func (p *Preparations) IsPreparing(cluster string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.until[cluster])
}

// Prepare lets the sessions of ProxySQL change servers during a switchover that is about to start.
// It returns when they can, or when more waiting does not help. Writes continue meanwhile. If no
// switchover starts, the reconciler reverts the preparation after PreparationTimeout.
func (p *Local) Prepare(ctx context.Context, cluster string) error {
	p.Preparing.extend(cluster, PreparationTimeout)
	eased, err := p.Admin.AllowSessionMoves(ctx, cluster, true)
	p.Preparing.setEased(cluster, eased)
	if err != nil || !eased {
		return err
	}
	easedAt, hg := time.Now(), p.Specs().Clusters[cluster].Hostgroups
	if err := p.awaitIdleSessions(ctx, hg, easedAt); err != nil {
		return err
	}
	for began, before := time.Now(), 1; time.Since(easedAt) <= MaxSessionWait; {
		least, wait := time.Duration(0), minPause
		if passed := time.Since(began); passed >= returnTime {
			least, wait = returnTime, PinnedSessionsInterval
		} else if passed >= busyReturnTime {
			least = minPause
		}
		if async.Sleep(ctx, wait); ctx.Err() != nil {
			return nil //nolint:nilerr // ProxySQL is prepared; only the wait has ended early
		}
		stay, err := p.Admin.CountPinnedSessions(ctx, hg, least)
		// One count misses a session that is just executing a statement.
		if err != nil || (stay == 0 && (least > 0 || before == 0)) {
			return err
		}
		before = stay
	}
	return nil
}

// awaitIdleSessions returns when each pinned session has executed a statement since easedAt, or
// after MaxSessionWait. A session still keeps its connection after that first statement, so
// busyReturnTime and returnTime start only then.
func (p *Local) awaitIdleSessions(ctx context.Context, hg proxysql.Hostgroups, easedAt time.Time) error {
	for wait := minPause; ctx.Err() == nil && time.Since(easedAt) <= MaxSessionWait; async.Sleep(ctx, wait) {
		if n, err := p.Admin.CountPinnedSessions(ctx, hg, time.Since(easedAt)); err != nil || n == 0 {
			return err
		}
		if time.Since(easedAt) >= returnTime {
			wait = PinnedSessionsInterval
		}
	}
	return nil
}

// AwaitTransactions returns when no transaction is open on the paused writer, or after the time
// limit. MariaDB itself does not report a transaction before its first statement. ProxySQL does not
// either, but the session keeps its connection. If sessions also keep it after inserts,
// AwaitTransactions does not wait.
func (p *Dependencies) AwaitTransactions(ctx context.Context, cluster string, limit time.Duration) error {
	if !p.Preparing.isEased(cluster) {
		return nil
	}
	for began := time.Now(); time.Since(began) < limit && ctx.Err() == nil; async.Sleep(ctx, transactionPoll) {
		open, err := p.Admin.CountPinnedSessions(ctx, p.Specs().Clusters[cluster].Hostgroups, 0)
		if err != nil || open == 0 {
			return err
		}
	}
	return nil
}
