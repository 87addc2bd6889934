package mysql

import (
	"context"
	"errors"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// querySession makes the server end a query after 2 s, so that no sessions pile up there.
const querySession = "SET SESSION lock_wait_timeout=2 /*M! , max_statement_time=2 */" +
	" /*!80000 , max_execution_time=2000 */;START TRANSACTION READ ONLY"

// QueryValue runs an operator's query in a read-only transaction. The query must return at most one
// value. The result is empty for NULL, and without a row.
func (s *Servers) QueryValue(ctx context.Context, addr topology.Addr, query string) (value string, err error) {
	err = s.as(ctx, "run a query", addr, func(ctx context.Context, a *actor) error {
		shown := sqltext.Plain("the query")
		if err := a.session.Exec(ctx, querySession); err != nil {
			return a.fail(shown, err)
		}
		res, err := a.session.QueryOne(ctx, query)
		if err := errors.Join(err, a.session.Exec(ctx, "ROLLBACK")); err != nil {
			return a.fail(shown, err)
		}
		if len(res) > 1 || len(res.First()) > 1 {
			return a.failed("the query must return at most one row with one column")
		}
		for _, text := range res.First() {
			value = text
		}
		return nil
	})
	return value, err
}
