package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

// storedPrograms counts the triggers, routines and views that may read what an earlier statement of
// their session has left, and those whose text the account cannot see.
const storedPrograms = "SELECT COALESCE(SUM(UPPER(body) REGEXP '" + diagnostics.StateWords + "'), 0) AS stateful," +
	" COALESCE(SUM(COALESCE(body, '') = ''), 0) AS hidden, COALESCE(SUM(is_view AND COALESCE(body, '') = ''), 0) AS views" +
	" FROM (SELECT CONVERT(ACTION_STATEMENT USING utf8mb4) AS body, 0 AS is_view FROM information_schema.TRIGGERS" +
	" WHERE TRIGGER_SCHEMA NOT IN ('sys', 'mysql') UNION ALL " +
	"SELECT CONVERT(ROUTINE_DEFINITION USING utf8mb4), 0 FROM information_schema.ROUTINES" +
	" WHERE ROUTINE_SCHEMA NOT IN ('sys', 'mysql') UNION ALL " +
	"SELECT CONVERT(VIEW_DEFINITION USING utf8mb4), 1 FROM information_schema.VIEWS" +
	" WHERE TABLE_SCHEMA NOT IN ('sys', 'mysql')) programs"

// StoredPrograms looks for triggers, routines and views that are not stateless.
func (s *Servers) StoredPrograms(ctx context.Context, addr topology.Addr) (found diagnostics.StoredPrograms, err error) {
	err = s.as(ctx, "read stored programs", addr, func(ctx context.Context, a *actor) (err error) {
		found, err = a.readPrograms(ctx, a.session.Limited(ctx, storedPrograms))
		return err
	})
	return found, err
}

func (a *actor) readPrograms(ctx context.Context, query string) (diagnostics.StoredPrograms, error) {
	res, err := a.ask(ctx, query)
	return diagnostics.StoredPrograms{WereRead: err == nil && len(res) == 1, Stateful: res.First().Integer("stateful"),
		Hidden: res.First().Integer("hidden"), HiddenViews: res.First().Integer("views")}, err
}

// programs reads only a server without a source, because replicas have the same ones.
func (e *examiner) programs(ctx context.Context, r *dialect.Reading) error {
	if r.DefaultChannel() == nil {
		e.found.Programs, _ = e.readPrograms(ctx, e.session.Dialect.Limited(storedPrograms, time.Second)) // see WereRead
	}
	return nil
}
