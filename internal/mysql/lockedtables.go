package mysql

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/mysql/client"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// tablesInUse lists the tables that a session reads or has locked. A lock can outlast its
// statement: mysqldump locks all tables of a database on a replica until it has written them.
const tablesInUse = "SHOW OPEN TABLES WHERE In_use > 0 AND `Database` NOT IN ('mysql', 'information_schema'," +
	" 'performance_schema', 'sys')"

// tablesTested limits the tables that a promotion tests.
const tablesTested = 200

// unlockTables ends the sessions that prevent writes to single tables. The servers do not report
// who locked a table, so an empty DELETE tests it: it waits for a lock, but not for reads from
// InnoDB.
func (a *actor) unlockTables(ctx context.Context) error {
	used, err := a.session.QueryOne(ctx, tablesInUse)
	if err != nil && client.ErrorNumber(err) == 0 {
		return a.fail(sqltext.Plain(tablesInUse), err)
	}
	if err != nil {
		a.log.Warn("locked tables not readable", "error", err)
	}
	if len(used) == 0 {
		return nil
	}
	test := slices.Clone(testSession)
	for _, table := range used[:min(len(used), tablesTested)] {
		test = append(test, "DELETE FROM "+tableName(table)+" WHERE FALSE")
	}
	return a.withNewConnection(ctx, func(ctx context.Context, other *actor) error {
		err := other.commitRow(ctx, strings.Join(test, "; "))
		if n := client.ErrorNumber(err); n != 0 && n != client.LockWaitTimeout { // the DELETE may also fail for other reasons
			a.log.Warn("table locks not tested", "error", err)
			return nil
		}
		return err
	})
}

// hasLockedTable says that a lock on a table makes writes wait. It writes nothing, and gives up
// after a moment.
func (a *actor) hasLockedTable(ctx context.Context) bool {
	used, err := a.session.QueryOne(ctx, tablesInUse)
	if err != nil || len(used) == 0 {
		return false
	}
	test := []string{"SET SESSION lock_wait_timeout=1"}
	for _, table := range used[:min(len(used), tablesTested)] {
		test = append(test, "SELECT 1 FROM "+tableName(table)+" WHERE FALSE FOR UPDATE")
	}
	other, err := dial(ctx, a.addr, a.cfg)
	if err != nil {
		return false
	}
	defer other.Close()
	bounded, cancel := context.WithTimeout(ctx, min(timeLeft(ctx)/3, time.Second/2))
	defer cancel()
	_, err = other.Query(bounded, strings.Join(test, "; "))
	return client.ErrorNumber(err) == 0 && err != nil && isWaiting(ctx, a.session, other.ID)
}

func tableName(table sqltext.Row) string {
	return sqltext.QuoteName(table["Database"]) + "." + sqltext.QuoteName(table["Table"])
}
