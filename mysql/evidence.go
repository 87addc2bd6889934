package mysql

import (
	"context"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// While clients can write, a step ends only the sessions that are known to block it, see
// [model.Limits].

// lockingTransactions lists the sessions with row locks, which would block an applier.
const lockingTransactions = "SELECT trx_mysql_thread_id AS id FROM information_schema.INNODB_TRX" +
	" WHERE trx_rows_modified > 0 OR trx_rows_locked > 0"

// sessionIDs returns the column `id` of a query; nothing if it fails.
func sessionIDs(ctx context.Context, s *session.Session, query string) []uint64 {
	rows, _ := s.QueryOne(ctx, query) // without an answer there is no evidence
	return xslices.Map(rows, func(row sqltext.Row) uint64 { return uint64(row.Integer("id")) })
}

// blockers returns those of the sessions that the server names as the reason why the step waits.
func (a *actor) blockers(ctx context.Context, helper *session.Session, sessions []process) []process {
	ids := sessionIDs(ctx, helper, fmt.Sprintf(dialect.LockOwners, a.session.ID))
	return xslices.Filter(sessions, func(p process) bool { return slices.Contains(ids, p.id) })
}

// atomicStatements change either everything or nothing in InnoDB tables. CALL does not.
var atomicStatements = []string{"INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "WITH", "ALTER", "CREATE", "OPTIMIZE"}

// interruptWrites ends what delays read_only, if that leaves no change behind: the statements that
// the server can undo, and idle sessions that hold a lock. A statement is interrupted without its
// session, so that its client learns the true result.
func (a *actor) interruptWrites(ctx context.Context, helper *session.Session) error {
	list, err := a.processes(ctx, helper)
	if err != nil {
		return err
	}
	sessions, canUndo := applicationSessions(list, a.keep()), usesOnlyInnoDB(ctx, helper)
	for _, p := range sessions {
		leavesNoChange := p.waitsForTable || (canUndo && !p.waits)
		if p.commits || !slices.Contains(atomicStatements, p.statement) || !leavesNoChange {
			continue
		}
		if err := a.allowed(ctx); err != nil {
			return err
		}
		if err := helper.Exec(ctx, fmt.Sprintf("KILL QUERY %d", p.id)); err == nil {
			a.log.Info("statement interrupted", "id", p.id, "user", p.user, "from", p.host, "statement", p.statement)
		}
	}
	_, err = a.end(ctx, helper, xslices.Filter(a.blockers(ctx, helper, sessions), func(p process) bool {
		return p.command == "Sleep"
	}))
	return err
}

// usesOnlyInnoDB reports whether statements use tables, and all of them have transactions.
func usesOnlyInnoDB(ctx context.Context, s *session.Session) bool {
	used, err := readTablesInUse(ctx, s)
	if err != nil || len(used) == 0 || len(used) > tablesTested {
		return false
	}
	return !slices.ContainsFunc(used, func(table sqltext.Row) bool {
		rows, err := s.QueryOne(ctx, fmt.Sprintf("SELECT ENGINE AS engine FROM information_schema.TABLES"+
			" WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s", sqltext.Quote(table["Database"]), sqltext.Quote(table["Table"])))
		return err != nil || (len(rows) > 0 && rows.First()["engine"] != "InnoDB")
	})
}

// sparedSessions returns which sessions stay connected when the server is read-only; nil for all.
func (a *actor) sparedSessions(ctx context.Context) func(process) bool {
	if !a.limits.KeepsClients {
		// A read may finish in a planned change. ProxySQL sends no further statements.
		return func(p process) bool { return a.planned && p.command != "Sleep" && p.statement == "SELECT" }
	}
	due := a.attachedSessions(ctx)
	if !a.isIdle {
		due = append(due, sessionIDs(ctx, a.session, lockingTransactions)...)
	}
	if len(due)+len(a.limits.PrivilegedUsers) == 0 {
		return nil
	}
	return func(p process) bool {
		return p.statement == "SELECT" || (!slices.Contains(due, p.id) && !slices.Contains(a.limits.PrivilegedUsers, p.user))
	}
}

// attachedSessions returns the sessions that the paused proxies still use. It reads the process
// list, because MySQL's performance_schema has no ports.
func (a *actor) attachedSessions(ctx context.Context) []uint64 {
	if len(a.limits.Attached) == 0 {
		return nil
	}
	list, _ := a.ask(ctx, session.ProcessList) // otherwise the proxies end them with the next route
	return a.attachedIn(list)
}

func (a *actor) attachedIn(list sqltext.Result) (ids []uint64) {
	for _, p := range applicationSessions(list, a.keep()) {
		if slices.ContainsFunc(a.limits.Attached, func(c topology.Connection) bool { return c.Is(p.id, p.user, p.host) }) {
			ids = append(ids, p.id)
		}
	}
	return ids
}
