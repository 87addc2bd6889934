package mysql

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// withdrawLimit limits the cleanup after a step that failed.
	withdrawLimit = 500 * time.Millisecond
	// strayPoll is the first time between two checks whether a session has ended. It increases,
	// because a rollback may take hours.
	strayPoll = 5 * time.Millisecond
)

// lostStatements contains sessions with statements that were not answered and could not be ended.
// The server may still execute such a statement: it may wait for a lock, or the server or the
// network may not respond.
type lostStatements struct {
	mu    sync.Mutex
	left  map[topology.Addr][]lostStatement
	ended map[topology.Addr]time.Time // when the last one ended
}

// lostStatement is one such session.
type lostStatement struct {
	id    uint32
	shown string // the statement
}

func (s *lostStatements) at(a topology.Addr) []lostStatement {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.left[a])
}

func (s *lostStatements) add(a topology.Addr, one lostStatement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.left == nil {
		s.left = map[topology.Addr][]lostStatement{}
	}
	// A session without an answer receives no further statement.
	if !slices.ContainsFunc(s.left[a], func(o lostStatement) bool { return o.id == one.id }) {
		s.left[a] = append(s.left[a], one)
	}
}

func (s *lostStatements) remove(a topology.Addr, one lostStatement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left[a] = slices.DeleteFunc(s.left[a], func(o lostStatement) bool { return o == one })
	if s.ended == nil {
		s.ended = map[topology.Addr]time.Time{}
	}
	s.ended[a] = time.Now()
}

// StatementsEnded reports whether the server can no longer execute any statement of a step that has
// ended, and since when: the state that was read before may have changed. The time is zero if there
// was never such a statement.
func (s *Servers) StatementsEnded(a topology.Addr) (since time.Time, ok bool) {
	s.lost.mu.Lock()
	defer s.lost.mu.Unlock()
	return s.lost.ended[a], len(s.lost.left[a]) == 0
}

// noteUnanswered stores a statement that the server has not answered: executed late, it would
// change the result of the next step.
func (a *actor) noteUnanswered(s *session.Session, st sqltext.Statement, err error) {
	if err == nil || client.ErrorNumber(err) != 0 {
		return
	}
	a.hasLost = true
	a.lost.add(a.addr, lostStatement{s.ID, st.Redacted})
}

// cleanUp ends the statements that the step has left on the server, also after its time limit. If
// the step stopped replication to change a setting, cleanUp starts it again. If that fails, a
// repair does it; see [actor.announce].
func (a *actor) cleanUp(ctx context.Context) {
	if !a.hasLost && a.restart == (sqltext.Statement{}) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.allow(withdrawLimit))
	defer cancel()
	other := &actor{op: a.op, addr: a.addr, cfg: a.cfg, lost: a.lost, log: a.log, confirm: a.confirm}
	err := other.connect(ctx)
	if err == nil {
		defer func() { other.session.Close() }()
		err = other.endLostStatements(ctx)
	}
	if err != nil && a.hasLost {
		a.log.Warn("cannot kill statement", "error", err, "effect", "Remora will kill the statement before the "+
			"next operation on this server")
	}
	if a.restart == (sqltext.Statement{}) {
		return
	}
	if err == nil {
		err = other.do(ctx, a.restart)
	}
	if err != nil {
		a.log.Warn("replication not started again", "error", err)
	}
}

// endLostStatements ends the sessions that earlier acts have left on the server, and waits until
// they are gone from the process list.
func (a *actor) endLostStatements(ctx context.Context) error {
	lost := a.lost.at(a.addr)
	if a.blocksWrites && len(lost) > 0 { // STOP SLAVE ignores KILL while an applier waits for a lock
		defer a.endLockHolders(ctx)()
	}
	for _, s := range lost {
		killed := false
		for delay := strayPoll; ; delay = min(2*delay, pollMost) {
			there, err := a.sessionExists(ctx, s)
			if killed && ctx.Err() != nil { // the time limit may also end the query
				return a.stillRunning(s)
			}
			if err != nil {
				return err
			}
			if !there {
				break
			}
			if kill := a.session.Dialect.Kill(uint64(s.id)); !killed {
				killed = true
				if err := a.session.Exec(ctx, kill.SQL); err != nil && client.ErrorNumber(err) != client.NoSuchThread {
					return a.fail(kill, err)
				}
			}
			if !async.Sleep(ctx, delay) {
				return a.stillRunning(s)
			}
		}
		a.lost.remove(a.addr, s)
	}
	return nil
}

func (a *actor) stillRunning(s lostStatement) error {
	return a.failed("the statement %q from a cancelled operation is still running in session %d and could take "+
		"effect later, so Remora did not start this operation. Remora has sent KILL to the session and will "+
		"retry", s.shown, s.id)
}

// sessionExists reports whether the session of a lost statement still exists. After a restart of
// the server, its ID may belong to another session. Only sessions of Remora's account are ended for
// that reason, and they connect again.
func (a *actor) sessionExists(ctx context.Context, s lostStatement) (bool, error) {
	list, err := a.processes(ctx, a.session)
	if err != nil {
		return false, err
	}
	return s.id != a.session.ID && slices.ContainsFunc(list, func(line sqltext.Row) bool {
		switch line["Command"] {
		case "Query", "Sleep", "Killed", "Quit":
			return line["User"] == a.cfg.User && line["Id"] == strconv.FormatUint(uint64(s.id), 10)
		}
		return false
	}), nil
}
