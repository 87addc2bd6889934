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

// unfinished returns the sessions that are in a transaction or have a short advisory lock, as far
// as the proxy shows that. If sessions also keep their connection after inserts, it shows only
// locks.
func (p *Dependencies) unfinished(ctx context.Context, cluster string) ([]proxysql.AttachedSession, error) {
	list, err := p.Admin.AttachedSessions(ctx, p.Specs().Clusters[cluster].Hostgroups)
	seen := p.Preparing.sessionsOf(cluster)
	return xslices.Filter(list, func(s proxysql.AttachedSession) bool {
		if s.HasLock {
			return !slices.Contains(seen.locks.Long, s.ID)
		}
		return seen.areEased && s.IsIdle
	}), err
}

// awaitFinished waits at most until a time, and returns how many sessions are still unfinished.
func (p *Dependencies) awaitFinished(ctx context.Context, cluster string, until time.Time) (int, error) {
	for {
		list, err := p.unfinished(ctx, cluster)
		if err != nil || len(list) == 0 || !time.Now().Before(until) || !async.Sleep(ctx, transactionPoll) {
			return len(list), err
		}
	}
}

// AwaitTransactions returns when the paused writer has no transaction and no short advisory lock,
// or after the time limit. MariaDB itself does not report a transaction before its first statement.
// ProxySQL does not either, but the session keeps its connection.
func (p *Dependencies) AwaitTransactions(ctx context.Context, cluster string, limit time.Duration) error {
	_, err := p.awaitFinished(ctx, cluster, time.Now().Add(limit))
	return err
}

// MayNeedAttempts reports whether applications take advisory locks, or rest within transactions.
// They may then wait for a second connection, which a pause would hold.
func (p *Local) MayNeedAttempts(ctx context.Context, cluster string) (bool, error) {
	if p.Preparing.sessionsOf(cluster).locks.HasShort {
		return true, nil
	}
	list, err := p.unfinished(ctx, cluster)
	return slices.ContainsFunc(list, func(s proxysql.AttachedSession) bool {
		return s.HasLock || s.Since >= model.RestInTransaction
	}), err
}

// Drain begins a hold, and returns as soon as the writer has no unfinished session. The hold lasts
// for [model.PauseHandover] longer than Drain waits, so that a pause can replace it. isHeld is false
// if the proxy has skipped the hold.
func (p *Local) Drain(ctx context.Context, cluster string, epoch uint64, length time.Duration) (unfinished int,
	isHeld bool, err error) {
	until := time.Now().Add(length - model.PauseHandover)
	r := p.requestHold(cluster, epoch, length)
	select {
	case <-r.began:
		unfinished, err = p.awaitFinished(ctx, cluster, until)
		return unfinished, true, err
	case <-r.ended:
	case <-time.After(length):
	case <-ctx.Done():
	}
	p.holds.pending.CompareAndDelete(cluster, r)
	return 0, false, nil
}
