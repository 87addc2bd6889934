package mysql

import (
	"context"
	"strings"

	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// endAckWait ends a wait for an acknowledgement that delays read_only: on MySQL a session continues
// to wait after it was killed.
//
// Without semi-sync the waiting transactions are committed, as after a crash, and their clients are
// told so. So endAckWait does this only if all of these sessions, and with them their clients, were
// ended before.
//
// It is for a server that becomes read-only. If that fails, the server has to wait for
// acknowledgements again; see resumeSemiSync.
func (a *actor) endAckWait(ctx context.Context, s *session.Session) error {
	r, err := s.Read(ctx)
	if err != nil {
		return a.fail(sqltext.Plain("status query"), err)
	}
	off, on, ok := s.Dialect.SwitchAckWait(r)
	if !ok || r.State.SemiSync.Waiting == 0 {
		return nil
	}
	list, err := a.processes(ctx, s)
	if err != nil {
		return err
	}
	for _, line := range list {
		if strings.HasPrefix(line["State"], "Waiting for semi-sync ACK") && line["Command"] != "Killed" {
			return nil
		}
	}
	if err := a.allowed(ctx); err != nil {
		return a.fail(off, err)
	}
	a.enableAcks = on // also without an answer
	if err := s.Exec(ctx, off.SQL); err != nil {
		a.noteUnanswered(s, off, err)
		return a.fail(off, err)
	}
	a.log.Warn("semi-sync disabled to set read_only", "sessions", r.State.SemiSync.Waiting)
	return nil
}

// resumeSemiSync enables semi-sync again if endAckWait disabled it and the server did not become
// read-only: the server remains the primary, and must not confirm transactions that no replica has.
// It continues after the end of the step, but only while this leader may change servers; otherwise
// the next leader decides.
func (a *actor) resumeSemiSync(ctx context.Context) {
	on := a.enableAcks
	if on.SQL == "" {
		return
	}
	if err := a.withNewConnection(ctx, func(ctx context.Context, other *actor) error {
		return other.do(ctx, on)
	}); err != nil {
		a.log.Error("cannot re-enable semi-sync", "statement", on.Redacted, "error", err,
			"effect", "a failover may lose the transactions that this server commits")
		return
	}
	a.enableAcks = sqltext.Statement{}
	a.log.Warn("semi-sync enabled again")
}

// withNewConnection does something over another connection, because that of the step waits or is
// broken. It first ends statements that were not answered, and may take longer than the step.
func (a *actor) withNewConnection(ctx context.Context, do func(context.Context, *actor) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.allow(withdrawLimit))
	defer cancel()
	other := &actor{op: a.op, addr: a.addr, cfg: a.cfg, confirm: a.confirm, lost: a.lost, limits: a.limits, log: a.log}
	if err := other.connect(ctx); err != nil {
		return err
	}
	defer func() { other.session.Close() }()
	if err := other.endLostStatements(ctx); err != nil {
		return err
	}
	err := do(ctx, other)
	a.hasLost = a.hasLost || other.hasLost
	return err
}

// processes reads the process list of the server.
func (a *actor) processes(ctx context.Context, s *session.Session) (sqltext.Result, error) {
	res, err := s.QueryOne(ctx, session.ProcessList)
	return res, a.fail(sqltext.Plain(session.ProcessList), err)
}
