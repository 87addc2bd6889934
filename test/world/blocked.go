package world

import (
	"context"
	"errors"
	"time"
)

// lock is a lock on a whole server, as of a backup. Meanwhile, neither clients nor replication can
// commit.
type lock struct {
	since time.Time
	keeps bool // its session may not be ended
}

// errCrowded is the error for a client when readers use all connections.
var errCrowded = errors.New("1040: too many connections")

// errLocked is why a server is not promoted.
var errLocked = errors.New("a test write did not commit: a session that may not be ended holds a lock")

// block takes the lock, or all connections, until the returned function is called.
func (s *server) block(kind FaultKind) (end func()) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if kind == TakeConnections {
		s.crowded = time.Now()
		return s.freeConnections
	}
	held := &lock{since: time.Now(), keeps: kind == KeepLock}
	s.lock = held
	return func() {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		if s.lock == held {
			s.unlock()
		}
	}
}

func (s *server) freeConnections() {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.crowded = time.Time{}
	s.notify()
}

// unlock releases the lock and wakes its waiters; the caller holds the mutex.
func (s *server) unlock() {
	s.lock = nil
	s.apply()
	s.notify()
}

// unlocked waits until nothing keeps a client or a heartbeat from writing.
func (s *server) unlocked(ctx context.Context, isClient bool) bool {
	for {
		s.w.mu.Lock()
		isBlocked := s.lock != nil || s.isStalled() || (isClient && s.suffers(ChangeSchema))
		free, changed := !isBlocked || !s.up, s.changed
		s.w.mu.Unlock()
		if free {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// admitWrites is the first part of a promotion: it removes what prevents writes, and commits a test
// write. The caller holds the mutex.
func (s *server) admitWrites() error {
	s.crowded = time.Time{}
	if s.isStalled() {
		return context.DeadlineExceeded
	}
	if s.lock != nil && s.lock.keeps {
		return errLocked
	}
	if s.lock != nil {
		s.unlock()
	}
	return nil
}

// blockedSince is the time since which clients cannot write to a server that is not read-only; zero
// if they can.
func (s *server) blockedSince() time.Time {
	if s.lock != nil {
		return s.lock.since
	}
	return s.crowded
}

// eventEvery is how often the cluster's scheduled event writes.
const eventEvery = time.Second

// schedule runs the event on every server where it is enabled. Its account ignores read_only, so on
// an old primary it would write errant transactions.
func (w *World) schedule() {
	for sleep(w.ctx, eventEvery) {
		w.mu.Lock()
		for _, s := range w.servers {
			if s.up && s.event && s.readOnly && s.closed {
				w.failLocked("events: one runs on %s, which is the primary no more", s.addr)
				s.event = false
			}
		}
		w.mu.Unlock()
	}
}
