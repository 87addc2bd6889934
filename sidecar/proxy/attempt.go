package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/proxysql"
)

// transactionPoll is the interval at which open transactions are counted while writes wait.
const transactionPoll = 5 * time.Millisecond

// doubtfulWait is how long a pause waits for sessions that may have a lock or a transaction.
// Usually they have only inserted a row, and then they would outlast any wait.
const doubtfulWait = 200 * time.Millisecond

// unfinished returns the sessions that are in a transaction or have a short advisory lock. The
// plain process list leaves a doubt: it hides connections, and does not say why an idle session has
// one.
func (p *Dependencies) unfinished(ctx context.Context, cluster string) (_ []proxysql.AttachedSession, hasDoubt bool, _ error) {
	list, err := p.Admin.AttachedSessions(ctx, p.Specs().Clusters[cluster].Hostgroups)
	seen := p.Preparing.sessionsOf(cluster)
	hasDoubt = slices.ContainsFunc(list, func(s proxysql.AttachedSession) bool {
		return s.IsHidden || (!s.IsExact && s.IsIdle && !s.IsKept)
	})
	return xslices.Filter(list, func(s proxysql.AttachedSession) bool {
		switch {
		case s.IsHidden:
			return seen.locks.HasShort
		case s.HasLock:
			return !slices.Contains(seen.locks.Long, s.ID)
		case s.IsExact:
			return s.IsInTransaction
		}
		return seen.areInsertsReleased && s.IsIdle && !s.IsKept
	}), hasDoubt, err
}

// awaitFinished waits at most until a time, and returns how many sessions were unfinished at each
// reading. A session that keeps its connection can begin new transactions while writes wait. A
// failed reading shows no end.
func (p *Dependencies) awaitFinished(ctx context.Context, cluster string, until time.Time) (int, error) {
	var awaited []int
	for began, isFirst := time.Now(), true; ; {
		list, hasDoubt, err := p.unfinished(ctx, cluster)
		if err == nil {
			awaited = xslices.Map(xslices.Filter(list, func(s proxysql.AttachedSession) bool {
				return isFirst || s.HasLock || slices.Contains(awaited, s.ID)
			}), func(s proxysql.AttachedSession) int { return s.ID })
			isFirst = false
		}
		isFinished := err == nil && len(awaited) == 0 && (!hasDoubt || time.Since(began) > doubtfulWait)
		if isFinished || !time.Now().Before(until) || !async.Sleep(ctx, transactionPoll) {
			return len(awaited), err
		}
	}
}

// AwaitTransactions returns when the paused writer has no transaction and no short advisory lock,
// or after the time limit. MariaDB itself does not report a transaction before its first statement.
func (p *Dependencies) AwaitTransactions(ctx context.Context, cluster string, limit time.Duration) error {
	_, err := p.awaitFinished(ctx, cluster, time.Now().Add(limit))
	return err
}

// MayNeedAttempts reports whether applications use transactions or advisory locks.
// They may then wait for a second connection, which a pause would hold.
func (p *Local) MayNeedAttempts(ctx context.Context, cluster string) (bool, error) {
	if seen := p.Preparing.sessionsOf(cluster); seen.hasTransactions || seen.locks.HasShort {
		return true, nil
	}
	list, hasDoubt, err := p.unfinished(ctx, cluster)
	return len(list) > 0 || hasDoubt, err
}

// AttemptPause begins a hold, and then waits at most for a time until the writer has no unfinished
// session. The hold then lasts until a pause replaces it, [Local.EndAttempt] is called, or
// [model.PauseHandover] is over. If sessions remain, it ends at once. isHeld is false if the proxy
// has skipped the hold.
func (p *Local) AttemptPause(ctx context.Context, cluster string, epoch uint64, length time.Duration) (unfinished int,
	isHeld bool, err error) {
	r := p.requestHold(cluster, epoch, length+model.PauseHandover)
	p.holds.attempts.Store(cluster, r)
	select {
	case <-r.began:
		isHeld = true
		unfinished, err = p.awaitFinished(ctx, cluster, time.Now().Add(length))
	case <-r.ended:
	case <-time.After(model.HoldStart):
	case <-ctx.Done():
	}
	if !isHeld || unfinished > 0 || err != nil {
		p.EndAttempt(cluster)
	}
	return unfinished, isHeld, err
}

// EndAttempt ends the hold of the last [Local.AttemptPause].
func (p *Local) EndAttempt(cluster string) {
	if r, exists := p.holds.attempts.LoadAndDelete(cluster); exists {
		p.holds.pending.CompareAndDelete(cluster, r)
		r.(*holdRequest).isCancelled.Store(true)
		p.holds.changed.Notify(cluster)
	}
}
