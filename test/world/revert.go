package world

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql"
)

// revertPhase is how far a revert has changed a server. A restart keeps it.
type revertPhase int

const (
	notReverting revertPhase = iota
	rowsReverted
	logsDeleted // the server reports no GTIDs, and still has its rows
)

// revertPause lies between the phases, so that faults can happen there.
const revertPause = 50 * time.Millisecond

// Revert has the phases and the announcements of [mysql.Servers.Revert].
func (m measurements) Revert(ctx context.Context, r mysql.RevertRequest) (mysql.RevertResult, error) {
	var proved model.ProvedRevert
	var refusal error
	err := m.query(ctx, r.Server, func(s *server) {
		if !r.IsDry {
			proved, refusal = s.revertRows(r)
		}
	})
	if err = errors.Join(err, refusal); err != nil || r.IsDry {
		return mysql.RevertResult{}, err
	}
	ended := proved
	ended.HasEnded = true
	change := func(do func(*server)) func() error {
		return func() error {
			if !sleep(ctx, revertPause) {
				return ctx.Err()
			}
			return m.query(ctx, r.Server, do)
		}
	}
	for _, next := range []func() error{
		func() error { return r.Announce(model.Change{Revert: &proved}) },
		change(func(s *server) { s.deleteLogs(r.Set) }),
		change(func(s *server) { s.revertPhase = notReverting; s.notify() }),
		func() error { return r.Announce(model.Change{Revert: &ended}) },
	} {
		if err := next(); err != nil {
			return mysql.RevertResult{}, err
		}
	}
	return mysql.RevertResult{}, nil
}

// revertRows begins a revert, or continues one. The caller holds the mutex.
func (s *server) revertRows(r mysql.RevertRequest) (model.ProvedRevert, error) {
	hasSome := slices.ContainsFunc(s.log, func(t *txn) bool { return r.Set.Contains(s.idOf(t)) })
	switch {
	case !s.readOnly:
		return model.ProvedRevert{}, errors.New("it is not read-only")
	case r.Earlier.IsOpen() && !hasSome:
		return *r.Earlier, nil
	case !hasSome:
		return model.ProvedRevert{}, errors.New("the transactions are not in the binary logs")
	case s.revertPhase == notReverting:
		s.checkRevert(r.Set)
		s.checkLogsUnneeded(r.Set)
	}
	s.w.eventLocked("%s reverts %s", s.addr, r.Set)
	s.forget()
	s.revertPhase = rowsReverted
	return model.ProvedRevert{Set: r.Set, Before: s.set(), Position: s.set().Subtract(r.Set)}, nil
}

func (s *server) deleteLogs(extra gtid.Set) {
	isReverted := func(t *txn) bool { return extra.Contains(s.idOf(t)) }
	kept := slices.DeleteFunc(slices.Clone(s.log), isReverted)
	s.reverted = append(s.reverted, xslices.Filter(s.log, isReverted)...)
	s.log, s.at, s.counted, s.heads, s.synced = nil, map[*txn]int{}, 0, nil, len(kept)
	for _, t := range kept {
		s.append(t)
	}
	s.revertPhase = logsDeleted
	s.notify()
}

// checkRevertHasEnded is for a step that attaches or opens a server. The caller holds the mutex.
func (s *server) checkRevertHasEnded(step model.Step) {
	if s.revertPhase != notReverting {
		s.w.failLocked("invariant 19: the revert on %s has not ended before %q", s.addr, step)
	}
}

// reserve takes the removed GTIDs of a server that becomes writable. It checks that the server
// would give no reverted GTID to a new transaction. The caller holds the mutex.
func (s *server) reserve(step model.Step) {
	s.checkRevertHasEnded(step)
	const most = 1000 // more than any run removes
	last := s.nextSeq() - 1
	for seq := last + 1; !step.Removed.Empty() && seq < last+most; seq++ {
		t := &txn{origin: s.id, seq: seq}
		if !step.Removed.Contains(s.idOf(t)) {
			continue
		}
		if !s.w.options.MySQL {
			t.seq++
		}
		if s.w.options.MySQL || !step.Removed.Contains(s.idOf(t)) {
			s.append(t)
		}
	}
	for _, t := range s.reverted {
		if t.origin == s.id && t.seq >= s.nextSeq() {
			s.w.failLocked("invariant 19: %s becomes writable, and would use the reverted GTID %s again", s.addr, t.gtid())
		}
	}
}

// inject commits empty transactions, without a wait for replicas.
func (s *server) inject(_ context.Context, step model.Step) error {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.readOnly {
		return errReadOnly
	}
	missing := step.Until.Subtract(s.set())
	for seq := uint64(1); !missing.Empty() && seq < 100_000; seq++ {
		for _, origin := range s.w.servers {
			if t := (&txn{origin: origin.id, seq: seq}); missing.Contains(s.idOf(t)) {
				missing = missing.Subtract(s.idOf(t))
				s.append(t)
			}
		}
	}
	return nil
}
