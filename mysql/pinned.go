package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// A session that keeps its connection goes on using the old primary while the proxies pause writes.
// After SET read_only, its next write would fail. So Remora ends each such connection before, at a
// moment when it is idle. ProxySQL then closes the client's connection, and a pool that tests it
// takes a new one. A statement can arrive just before the KILL. A global read lock keeps it from
// committing, so its error is safe to retry.
const (
	// pinnedMost limits the time for that, after the open transactions. A session that was never
	// idle then gets an error.
	pinnedMost = 300 * time.Millisecond
	pinnedPoll = time.Millisecond
	// A request often ends with its commit, and often pauses after a read. So a session is ended soon
	// after a write, but not between two statements that follow each other. After restLong, or in the
	// second half of the time, any idle moment will do.
	restLeast, restSoon, restLong = 2 * time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond
	// restForGood is the time after which a session is unlikely to meet read_only before its end.
	restForGood = 2 * time.Second
	// readLockWait limits the wait for the lock, and the age of a statement that it could wait for.
	readLockWait = 100 * time.Millisecond
	// The server ends the session, and so the lock, if the leader falls silent.
	readLock = "SET SESSION wait_timeout=2, lock_wait_timeout=1;FLUSH TABLES WITH READ LOCK"
)

// pinnedSessions ends the sessions that the paused proxies cannot move.
type pinnedSessions struct {
	a       *actor
	ids     []uint64
	began   time.Time            // the start, or the last reading with an awaited transaction
	wroteAt map[uint64]time.Time // when a session was last seen in a write or a transaction
	locker  *session.Session     // nil until it may be needed
}

// pinnedSessions finds them. On MySQL, the lock would wait for each long statement, such as that of
// a backup, and block its tables until its end. So it finds none beside one.
func (a *actor) pinnedSessions(ctx context.Context) *pinnedSessions {
	s := &pinnedSessions{a: a, began: time.Now(), wroteAt: map[uint64]time.Time{}}
	if len(a.limits.Attached) == 0 {
		return s
	}
	list, _ := a.ask(ctx, session.ProcessList) // otherwise they are ended after read_only
	isLong := func(p process) bool { return p.command != "Sleep" && p.age >= 2*time.Second }
	if !slices.ContainsFunc(applicationSessions(list, []string{a.cfg.User, a.cfg.ReplicationUser}), isLong) {
		s.ids = a.attachedIn(list)
	}
	return s
}

func (s *pinnedSessions) stop() { s.locker.Close() }

// giveUp leaves sessions for after read_only, because their transaction has had its time.
func (s *pinnedSessions) giveUp(ids []uint64) {
	s.ids = slices.DeleteFunc(s.ids, func(id uint64) bool { return slices.Contains(ids, id) })
}

func (s *pinnedSessions) among(sessions []process) []process {
	return xslices.Filter(sessions, func(p process) bool { return slices.Contains(s.ids, p.id) })
}

func (s *pinnedSessions) isDue(p process) bool {
	if p.command != "Sleep" || p.open || p.since < restLeast {
		return false
	}
	return time.Since(s.wroteAt[p.id]) <= restSoon || p.since >= restLong || time.Since(s.began) > pinnedMost/2
}

// endIdle ends the sessions that are due, and reports whether it should be called again.
func (s *pinnedSessions) endIdle(ctx context.Context, sessions []process, awaitsTransactions bool) bool {
	if awaitsTransactions {
		s.began = time.Now()
	}
	left := s.among(sessions)
	isInUse := func(p process) bool { return p.age < restForGood }
	if !slices.ContainsFunc(left, isInUse) || time.Since(s.began) > pinnedMost {
		return false
	}
	for _, p := range left {
		if p.open || (p.command != "Sleep" && p.statement != "SELECT") {
			s.wroteAt[p.id] = time.Now()
		}
	}
	delaysLock := func(p process) bool { return p.command != "Sleep" && p.since > readLockWait }
	err := s.connect(ctx)
	if due := xslices.Filter(left, s.isDue); err == nil && len(due) > 0 && !slices.ContainsFunc(sessions, delaysLock) {
		err = s.endUnderLock(ctx, due)
	}
	if err != nil {
		s.a.log.Warn("idle sessions not ended early", "error", err)
		s.abandonLock(ctx)
	}
	return true
}

func (s *pinnedSessions) connect(ctx context.Context) (err error) {
	if s.locker == nil {
		s.locker, err = s.a.open(ctx, nil)
	}
	return err
}

// endUnderLock ends those of some idle sessions that have executed no statement since.
func (s *pinnedSessions) endUnderLock(ctx context.Context, idle []process) error {
	if err := s.a.allowed(ctx); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, readLockWait+s.a.limits.RoundTrip.D())
	defer cancel()
	if _, err := s.locker.Query(bounded, readLock); err != nil {
		return s.a.fail(sqltext.Plain(readLock), err)
	}
	sessions, err := s.a.working(ctx)
	if err != nil {
		return err
	}
	due := xslices.Filter(sessions, func(p process) bool {
		return p.command == "Sleep" && !p.open &&
			slices.ContainsFunc(idle, func(before process) bool { return before.id == p.id && p.since >= before.since })
	})
	if _, err := s.a.end(ctx, s.a.session, due); err != nil {
		return err
	}
	if err := s.awaitEnd(ctx, due); err != nil {
		return err
	}
	return s.locker.Exec(ctx, "UNLOCK TABLES")
}

// awaitEnd waits until no killed session can use the end of the lock.
func (s *pinnedSessions) awaitEnd(ctx context.Context, killed []process) error {
	for began := time.Now(); len(killed) > 0 && time.Since(began) < readLockWait; {
		list, err := s.a.processes(ctx, s.a.session)
		if err != nil {
			return err
		}
		killed = xslices.Filter(killed, func(p process) bool {
			return slices.ContainsFunc(list, func(line sqltext.Row) bool { return uint64(max(line.Integer("Id"), 0)) == p.id })
		})
		if len(killed) > 0 && !async.Sleep(ctx, pinnedPoll) {
			return ctx.Err()
		}
	}
	return nil
}

// abandonLock ends the lock or the wait for it, and leaves the sessions for after read_only.
func (s *pinnedSessions) abandonLock(ctx context.Context) {
	s.ids = nil
	if s.locker != nil {
		_ = s.a.session.Exec(ctx, s.a.session.Dialect.Kill(uint64(s.locker.ID)).SQL) // it may have ended already
		s.locker.Abandon()
		s.locker = nil
	}
}
