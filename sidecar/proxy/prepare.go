package proxy

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/proxysql"
)

const (
	// MaxSessionWait is how long ProxySQL keeps the connection of an idle session after an INSERT. It
	// includes the second that ProxySQL needs to notice the end of this time.
	MaxSessionWait = 11500 * time.Millisecond
	// returnTime is how long a session that works can keep its connection without a transaction: until
	// it has executed five more statements, or ProxySQL has noticed a pause between them.
	returnTime = 2400 * time.Millisecond
	// The sessions are read at first after firstSessionsPoll, and then less and less often.
	firstSessionsPoll = 10 * time.Millisecond
	// PinnedSessionsInterval is the longest time between two such readings.
	PinnedSessionsInterval = 200 * time.Millisecond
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
	seen  map[string]preparedSessions
}

// preparedSessions is what the last preparation has found.
type preparedSessions struct {
	areInsertsReleased bool // sessions return their connections after inserts
	locks              proxysql.Locks
	// hasTransactions is true if clients may use them, also if none was open at that moment.
	hasTransactions bool
}

func (p *Preparations) setSessions(cluster string, s preparedSessions) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seen == nil {
		p.seen = map[string]preparedSessions{}
	}
	p.seen[cluster] = s
}

func (p *Preparations) sessionsOf(cluster string) preparedSessions {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen[cluster]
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

// Prepare reads the sessions of ProxySQL for a switchover that is about to start. Unless
// keepsInserts is set, it lets those of stateless users change servers, and returns when they can,
// or when more waiting does not help. Writes continue meanwhile. If no switchover starts, the
// reconciler reverts the preparation after PreparationTimeout.
func (p *Local) Prepare(ctx context.Context, cluster string, keepsInserts bool) (err error) {
	var seen preparedSessions
	defer func() { p.Preparing.setSessions(cluster, seen) }()
	if !keepsInserts {
		p.Preparing.extend(cluster, PreparationTimeout)
		seen.areInsertsReleased, err = p.Admin.AllowSessionMoves(ctx, cluster, true)
		if err != nil {
			return err
		}
	}
	releasedAt, hg := time.Now(), p.Specs().Clusters[cluster].Hostgroups
	hasTransactions, err := p.Admin.HasSeenTransactions(ctx)
	seen.hasTransactions = hasTransactions || err != nil
	list, err := p.Admin.AttachedSessions(ctx, hg)
	if slices.ContainsFunc(list, func(s proxysql.AttachedSession) bool { return s.HasLock }) {
		seen.locks, err = p.Admin.AdvisoryLocks(ctx)
	}
	if !seen.areInsertsReleased {
		return err
	}
	list = slices.DeleteFunc(list, func(s proxysql.AttachedSession) bool { return s.IsKept || s.HasLock || s.IsHidden })
	awaited := xslices.Map(list, func(s proxysql.AttachedSession) keptSession { return keptSession{last: s} })
	for err == nil && len(awaited) > 0 && time.Since(releasedAt) <= MaxSessionWait {
		if !async.Sleep(ctx, min(firstSessionsPoll+time.Since(releasedAt)/10, PinnedSessionsInterval)) {
			return nil // ProxySQL is prepared; only the wait has ended early
		}
		list, err = p.Admin.AttachedSessions(ctx, hg)
		awaited = stillKept(awaited, list, time.Now())
	}
	return err
}

// keptSession is a session that has had the same connection at each reading since ProxySQL was
// prepared. No reading shows why: an INSERT before that, a transaction, or chance.
type keptSession struct {
	last     proxysql.AttachedSession
	workedAt time.Time // when it was first seen to work; zero: never
}

// stillKept returns the sessions for which waiting can still help. A session can change servers if
// it was seen without its connection. One that has worked for returnTime has a transaction.
func stillKept(awaited []keptSession, list []proxysql.AttachedSession, now time.Time) []keptSession {
	byID := map[int]proxysql.AttachedSession{}
	for _, s := range list {
		byID[s.ID] = s
	}
	var left []keptSession
	for _, k := range awaited {
		s, isAttached := byID[k.last.ID]
		if !isAttached || s.Connection != k.last.Connection {
			continue
		}
		if k.workedAt.IsZero() && (!s.IsIdle || s.Since < k.last.Since) {
			k.workedAt = now
		}
		if k.workedAt.IsZero() || now.Sub(k.workedAt) < returnTime {
			left = append(left, keptSession{last: s, workedAt: k.workedAt})
		}
	}
	return left
}
