package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
)

const (
	// finishPoll is the time between two readings of the sessions.
	finishPoll = 5 * time.Millisecond
	// idleLeast is the time without a statement after which a session is idle.
	idleLeast = 30 * time.Millisecond
	// idleMost limits the wait for that. Sessions that ProxySQL does not move, and those without a
	// proxy, continue to work.
	idleMost = 150 * time.Millisecond
	// readsMost limits the wait for a statement that only reads: read_only does not affect it.
	readsMost = time.Second
)

// finish waits, at most for `patience`, until the transactions on a primary have ended, before a
// planned change sets it read-only. The proxies send new ones only on the connections that sessions
// keep. It ends these while they are idle, which can take a little longer. Unless the proxies are
// idle, it also waits for other sessions to become idle.
func (a *actor) finish(ctx context.Context, patience time.Duration, areProxiesIdle bool) error {
	pinned := a.pinnedSessions(ctx)
	defer pinned.stop()
	var working []uint64 // sessions that have worked without a pause since the start
	for began, first := time.Now(), true; ; first = false {
		sessions, err := a.working(ctx)
		if client.ErrorNumber(err) != 0 && !areProxiesIdle { // transactions may be open, so they get their time
			async.Sleep(ctx, patience-time.Since(began))
		}
		if err != nil {
			return err
		}
		moving := false
		var still []uint64
		for _, p := range sessions {
			works := p.isWorking()
			if works && (first || slices.Contains(working, p.id)) {
				still = append(still, p.id)
			}
			moving = moving || works || p.since < idleLeast
		}
		a.isIdle = areProxiesIdle && !slices.ContainsFunc(sessions, process.isWorking)
		working = still
		isOverdue := time.Since(began) >= patience
		if isOverdue && time.Since(began) > idleMost {
			pinned.giveUp(working)
		}
		poll := finishPoll
		isQuiet := areProxiesIdle || !moving || time.Since(began) > idleMost
		if pinned.endIdle(ctx, sessions, len(working) > 0 && !isOverdue) {
			poll = pinnedPoll
		} else if isOverdue || (len(working) == 0 && isQuiet) {
			return nil
		}
		if !async.Sleep(ctx, poll) {
			return nil
		}
	}
}

const (
	// shortMost is the age of a transaction that others can wait for.
	shortMost = 100 * time.Millisecond
	shortPoll = 20 * time.Millisecond
)

// AwaitShortTransactions returns when all transactions and statements of applications on a server
// are younger than 0.1 s, so that a switchover can pause writes until they end.
func (s *Servers) AwaitShortTransactions(ctx context.Context, addr topology.Addr) error {
	return s.as(ctx, "wait for transactions", addr, func(ctx context.Context, a *actor) error {
		began := map[uint64]time.Time{} // zero: not known, because it was open at the start
		for first := true; ; first = false {
			sessions, err := a.working(ctx)
			if err != nil {
				return err
			}
			now, short := map[uint64]time.Time{}, true
			for _, p := range sessions {
				if !p.isWorking() {
					continue
				}
				since, known := began[p.id]
				if !known && !first {
					since = time.Now()
				}
				now[p.id] = since
				short = short && time.Since(since) < shortMost
			}
			if short {
				return nil
			}
			began = now
			if !async.Sleep(ctx, shortPoll) {
				return ctx.Err()
			}
		}
	})
}

// OpenTransactions returns the sessions of applications that have a transaction, and counts those
// of them that execute no statement.
func (s *Servers) OpenTransactions(ctx context.Context, addr topology.Addr) (open []uint64, idle int, err error) {
	err = s.as(ctx, "read transactions", addr, func(ctx context.Context, a *actor) error {
		began := time.Now()
		sessions, err := a.working(ctx)
		took := time.Since(began)
		for _, p := range sessions {
			if p.open && p.isWorking() {
				open = append(open, p.id)
			}
			if p.isIdleInTransaction(took) {
				idle++
			}
		}
		return err
	})
	return open, idle, err
}

// isIdleInTransaction judges a session from a reading that took some time. The server lists the
// transactions before the sessions. So a single statement that ends between the two also looks
// like an idle transaction, but one that has rested only for a moment.
func (p process) isIdleInTransaction(took time.Duration) bool {
	const longestGap = 20 * time.Millisecond // the rest of a longer reading is probably the network
	return p.open && p.command == "Sleep" && p.sinceAtMost > min(took, longestGap)
}

// isWorking reports whether a session has a transaction or executes a statement, except a read that
// takes long.
func (p process) isWorking() bool {
	if p.command == "Sleep" {
		return p.open
	}
	return p.statement != "SELECT" || p.since < readsMost
}

// working lists the sessions of applications with their transactions.
func (a *actor) working(ctx context.Context) ([]process, error) {
	d := a.session.Dialect
	query, withTransaction := d.OpenTransactions()
	a.askAhead(ctx, query, session.ProcessList, d.Texts().Sessions) // see [actor.sessions]
	defer a.session.KeepAnswers(nil, nil)
	res, err := a.ask(ctx, query)
	if err != nil {
		return nil, err
	}
	open := withTransaction(res)
	sessions, err := a.sessions(ctx)
	for i := range sessions {
		sessions[i].open = open == nil || open[sessions[i].id] // nil: unknown
	}
	return sessions, err
}

// sessions lists the sessions of applications, with the time since their last statement.
func (a *actor) sessions(ctx context.Context) ([]process, error) {
	list, err := a.ask(ctx, a.session.Dialect.Texts().Sessions)
	if (err == nil && len(list) == 0) || client.LacksPrivilege(err) { // MySQL may keep these times off or private
		list, err = a.processes(ctx, a.session)
	}
	if err != nil {
		return nil, err
	}
	return applicationSessions(list, a.keep()), nil
}
