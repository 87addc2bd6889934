package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// A batch is a request with several statements that change a server. It must not run after another
// leader has read that server. So a session sends batches only if it took a named lock before a
// quorum round, and the next leader ends the session that has this lock.

const (
	opLock = "open the session for steps"
	// lockQuery also prepares the session for a long time, in which the defaults may change. It reads
	// the holder first, or a holder that is just ending could leave neither the lock nor its ID.
	lockQuery = "SET SESSION wait_timeout=86400;SET SESSION TRANSACTION READ WRITE;" +
		"SELECT IS_USED_LOCK('remora.leader') AS holder, GET_LOCK('remora.leader', 0) AS got"
	// holderWait limits the wait for the end of a killed holder, on loopback. It may finish one
	// statement, but begins no other.
	holderWait = 200 * time.Millisecond
	// resetSession reverts what a step changes in its session.
	resetSession = "SET SESSION lock_wait_timeout=DEFAULT"
)

// lockedSteps are the steps for which clients can be waiting. They share one session for each
// server.
var lockedSteps = []model.StepKind{model.SetReadOnly, model.StopReceiving, model.ApplyRelayLog, model.CatchUp,
	model.Detach, model.Promote, model.Repoint, model.SetWritable, model.StartReplica,
	model.RelaxSyncing, model.RestoreSyncing, model.ConfigureApplier}

// Lock opens the session that the next steps on a server use, unless one was opened after
// notBefore. It ends the session that has the leader's lock, and takes the lock. After a success,
// no batch of a former leader can run there. Errors are of type [*Error].
func (s *Servers) Lock(ctx context.Context, addr topology.Addr, notBefore time.Time) error {
	if s.held.isOpenSince(addr, notBefore) {
		return nil
	}
	return s.as(ctx, opLock, addr, func(ctx context.Context, a *actor) error {
		end, ok := s.takeTurn(ctx, addr)
		if !ok {
			return a.failed("a step is still running: %w", ctx.Err())
		}
		defer end()
		if s.held.isOpenSince(addr, notBefore) {
			return nil
		}
		s.held.take(addr).Close()
		err := s.takeLockFromOldLeader(ctx, a)
		if err == nil && a.session.HasLock {
			s.held.put(addr, a.session)
			a.session = nil
		}
		return err
	})
}

// Release closes the sessions of [Servers.Lock] that no step uses.
func (s *Servers) Release() { s.held.close() }

// takeTurn waits for the right to take and use the leader's lock on a server. ok is false if ctx
// ended first.
func (s *Servers) takeTurn(ctx context.Context, addr topology.Addr) (end func(), ok bool) {
	known, _ := s.turns.LoadOrStore(addr, make(chan struct{}, 1))
	turn := known.(chan struct{})
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, true
	case <-ctx.Done():
		return func() {}, false
	}
}

// takeLockFromOldLeader ends the holder of the lock, and then tries to get it. A session that gets
// it first, or that Remora may not end, is not that of a former leader.
func (s *Servers) takeLockFromOldLeader(ctx context.Context, a *actor) error {
	holder, err := s.tryLock(ctx, a)
	if holder == 0 || err != nil {
		return err
	}
	switch err := a.do(ctx, a.session.Dialect.Kill(holder)); client.ErrorNumber(err) {
	case client.KillDenied:
		return nil
	case client.NoSuchThread:
	default:
		if err != nil {
			return err
		}
	}
	limit := max(holderWait, a.cfg.MinTimeout.D())
	for killed := time.Now(); ; async.Sleep(ctx, strayPoll) {
		if now, err := s.tryLock(ctx, a); err != nil || now != holder || time.Since(killed) > limit {
			return err
		}
	}
}

// tryLock takes the lock if it is free, or returns the session that has it. On a server without
// named locks, no session sends batches.
func (s *Servers) tryLock(ctx context.Context, a *actor) (holder uint64, err error) {
	res, err := a.session.QueryOne(ctx, lockQuery)
	switch {
	case client.ErrorNumber(err) == client.NotSupported:
		return 0, nil
	case err != nil:
		return 0, a.fail(sqltext.Plain("GET_LOCK"), err)
	case !res.First().On("got"):
		return uint64(res.First().Integer("holder")), nil
	}
	if s.Verify != nil {
		if err := s.Verify(ctx); err != nil {
			return 0, a.failed("this node may no longer be the leader: %w", err)
		}
	}
	a.session.HasLock = true
	return 0, nil
}

// borrow gives a step the session of [Servers.Lock], if there is one. mayLock says that no other
// act of this leader uses the lock. The caller calls end when the step has returned its session.
func (s *Servers) borrow(ctx context.Context, a *actor) (mayLock bool, end func()) {
	if !slices.Contains(lockedSteps, model.StepKind(a.op)) && !a.limits.LowersWait {
		return false, func() {}
	}
	const replacing = 20 * time.Millisecond // and some round trips: Lock is replacing the session
	waiting, cancel := context.WithTimeout(ctx, replacing+5*a.limits.RoundTrip.D())
	defer cancel()
	end, mayLock = s.takeTurn(waiting, a.addr)
	if !mayLock {
		return false, end
	}
	a.session = s.held.take(a.addr)
	if a.session != nil {
		a.session.Prelude = resetSession
	}
	return true, end
}

// foreignLockHolder returns the session of another account that has the leader's lock; nil if there
// is none, or if that cannot be read.
func (a *actor) foreignLockHolder(ctx context.Context) *model.ServerSession {
	rows, err := a.session.QueryOne(ctx, "SELECT IS_USED_LOCK('remora.leader') AS holder")
	id := rows.First().Integer("holder")
	if err != nil || id == 0 {
		return nil
	}
	rows, err = a.session.QueryOne(ctx,
		fmt.Sprintf("SELECT USER AS user, HOST AS host FROM information_schema.PROCESSLIST"+
			" WHERE ID = %d AND USER <> %s", id, sqltext.Quote(a.cfg.User)))
	if err != nil || len(rows) == 0 {
		return nil
	}
	return &model.ServerSession{ID: uint64(id),
		Description: phrase.Clip(fmt.Sprintf("session %d from %s@%s", id, rows[0]["user"], rows[0]["host"]), 200)}
}
