package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/dialect"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// Scheduled events run only on the primary. A server disables the events that it receives by
// replication. Remora does the same on a server that is no longer the primary, and enables them on
// the next one.
//
// These changes are not logged: each server has its own state, and a commit would wait for an
// acknowledgement that no replica can send yet. Problems with events do not fail an act.
//
// Events are changed only while read_only blocks the applications. ALTER EVENT contains the
// definer, which was read before: if somebody replaced the event meanwhile, it would run as that
// account.

// runningEvents lists the events that the scheduler of the server executes.
const runningEvents = "SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer" +
	" FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'"

// disableEvents disables the events of a read-only server that was the primary. It does not change
// those of a replica, which somebody may have enabled intentionally.
func (a *actor) disableEvents(ctx context.Context) {
	events, err := a.session.QueryOne(ctx, runningEvents)
	if err != nil || len(events) == 0 {
		return // without the privilege to read events there is none to change them
	}
	r, err := a.read(ctx)
	if err != nil || r.State.IsReplica() {
		return
	}
	d := a.session.dialect
	a.alterEvents(ctx, r, runningEvents, "event disabled", func(e sqltext.Row) (sqltext.Statement, bool) {
		return alterEvent(e, d.Texts().DisableEvent), true
	})
	if !r.State.SuperReadOnly {
		return
	}
	if err := a.do(ctx, d.SetReadOnly(true)); err != nil {
		a.log.Warn("super_read_only not restored", "error", err)
	}
}

// endEvents is disableEvents as a step: it fails if events remain enabled.
func (a *actor) endEvents(ctx context.Context, _ failover.Step) error {
	a.disableEvents(ctx)
	left, err := a.session.QueryOne(ctx, runningEvents)
	if err != nil {
		return a.fail(sqltext.Plain(runningEvents), err)
	}
	if len(left) > 0 {
		return a.failed("scheduled events are still enabled (%d in total, such as %s); grant the privileges that `remora "+
			"doctor` lists, or disable the events manually", len(left), dialect.EventName(left[0]))
	}
	return nil
}

// resumeEvents enables the events that disableEvents has disabled on this server, which becomes
// writable next.
func (a *actor) resumeEvents(ctx context.Context, r *dialect.Reading) {
	query := disabledEvents + " AND ORIGINATOR = @@GLOBAL.server_id"
	a.alterEvents(ctx, r, query, "event enabled", func(e sqltext.Row) (sqltext.Statement, bool) {
		return alterEvent(e, "ENABLE"), true
	})
}

// startEvents enables the events that ran on the old primary, before the new primary becomes
// writable. If they are not known, the configuration defines whether it enables all: an operator
// may have disabled some.
func (a *actor) startEvents(ctx context.Context, r *dialect.Reading, old *topology.Events) {
	query := disabledEvents
	if old == nil && !a.cfg.EnableEvents {
		events, err := a.session.QueryOne(ctx, query)
		if err != nil || len(events) > 0 {
			a.log.Warn("scheduled events left disabled", "events", dialect.EventNames(events), "error", err,
				"reason", "Remora cannot tell which scheduled events were enabled on the old primary; enable the required "+
					"events manually")
		}
		return
	}
	a.alterEvents(ctx, r, query, "event enabled", func(e sqltext.Row) (sqltext.Statement, bool) {
		if old != nil && old.AlteredAt > 0 && int64(e.Integer("altered")) > old.AlteredAt {
			a.log.Warn("scheduled event left disabled", "event", dialect.EventName(e), "reason", "it was changed after "+
				"Remora last read the events of the old primary; enable it manually if it must run")
			return sqltext.Statement{}, false
		}
		return alterEvent(e, "ENABLE"), old == nil || !slices.Contains(old.Idle, dialect.EventName(e))
	})
}

// alterEvents changes the events of a query for which change returns true. It leaves
// super_read_only disabled.
func (a *actor) alterEvents(ctx context.Context, r *dialect.Reading, query, done string,
	change func(sqltext.Row) (st sqltext.Statement, wanted bool)) {
	events, err := a.session.QueryOne(ctx, query)
	if err != nil {
		a.log.Warn("events not readable", "error", err)
		return
	}
	var changes []sqltext.Statement
	for _, e := range events {
		if st, wanted := change(e); wanted {
			changes = append(changes, st)
		}
	}
	switch {
	case len(changes) == 0:
		return
	case !r.State.ReadOnly:
		a.log.Warn("events not changed", "events", len(changes), "reason", "the server is not read-only")
		return
	}
	if r.State.SuperReadOnly {
		if err := a.do(ctx, sqltext.Plain(dialect.SuperReadOnlyOff)); err != nil {
			a.log.Warn("events not changed", "error", err)
			return
		}
	}
	if err := a.session.Exec(ctx, "SET SESSION sql_log_bin=0"); err != nil {
		a.log.Warn("events not changed", "error", err)
		return
	}
	for _, st := range changes {
		if err := a.do(ctx, st); err != nil {
			a.log.Warn("event not changed", "statement", st.Redacted, "error", err)
			continue
		}
		a.log.Info(done, "statement", st.Redacted)
	}
	if err := a.session.Exec(ctx, "SET SESSION sql_log_bin=1"); err != nil {
		a.log.Warn("cannot re-enable sql_log_bin", "error", err)
	}
}

// disabledEvents lists the events that are disabled because the server was a replica. `altered` is
// the Unix time of a replicated ALTER EVENT, which may have disabled the event; otherwise 0.
const disabledEvents = "SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer," +
	" IF(LAST_ALTERED > CREATED AND ORIGINATOR <> @@GLOBAL.server_id, FLOOR(UNIX_TIMESTAMP(LAST_ALTERED)), 0) AS altered" +
	" FROM information_schema.EVENTS WHERE STATUS IN ('REPLICA_SIDE_DISABLED','SLAVESIDE_DISABLED')"

// alterEvent changes the state of an event.
func alterEvent(event sqltext.Row, state string) sqltext.Statement {
	return sqltext.Plain("ALTER %s %s", eventClause(event), state)
}

// eventClause returns the name of an event for ALTER, with its definer: otherwise the event would
// run as the account that changes it.
func eventClause(event sqltext.Row) string {
	name, definer := "EVENT "+sqltext.QuoteName(event["db"])+"."+sqltext.QuoteName(event["name"]), event["definer"]
	at := strings.LastIndex(definer, "@")
	if at < 0 {
		return name
	}
	if at == len(definer)-1 { // a role of MariaDB; with an empty host it would become an account
		return fmt.Sprintf("DEFINER=%s %s", sqltext.QuoteName(definer[:at]), name)
	}
	return fmt.Sprintf("DEFINER=%s@%s %s", sqltext.QuoteName(definer[:at]), sqltext.QuoteName(definer[at+1:]), name)
}
