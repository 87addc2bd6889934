package mysql

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// tablesInUse lists the tables that a session reads or has locked. A lock can outlast its
// statement: mysqldump locks all tables of a database on a replica until it has written them.
// SHOW has no LIMIT clause.
var tablesInUse = "SET SESSION sql_select_limit=" + strconv.Itoa(tablesTested+1) +
	";SHOW OPEN TABLES WHERE In_use > 0 AND `Database` NOT IN ('mysql', 'information_schema'," +
	" 'performance_schema', 'sys');" + usualSelectLimit

const usualSelectLimit = "SET SESSION sql_select_limit=DEFAULT"

func readTablesInUse(ctx context.Context, s *session.Session) (sqltext.Result, error) {
	used, err := s.QueryOne(ctx, tablesInUse)
	if client.ErrorNumber(err) != 0 { // the server has skipped the last statement
		return nil, cmp.Or(s.Exec(ctx, usualSelectLimit), err)
	}
	return used, err
}

// tablesTested limits the tables that a promotion tests.
const tablesTested = 200

// tableTests returns statements that wait while a session prevents writes to single tables. The
// servers do not report who locked a table, so an empty DELETE tests it: it waits for a lock, but
// not for reads from InnoDB.
func (a *actor) tableTests(ctx context.Context) ([]string, error) {
	used, err := readTablesInUse(ctx, a.session)
	if err != nil && client.ErrorNumber(err) == 0 {
		return nil, a.fail(sqltext.Plain("SHOW OPEN TABLES"), err)
	}
	if err != nil {
		a.log.Warn("locked tables not readable", "error", err)
	}
	return xslices.Map(used[:min(len(used), tablesTested)], func(table sqltext.Row) string {
		return "DELETE FROM " + tableName(table) + " WHERE FALSE"
	}), nil
}

// hasLockedTable reports whether a session's lock on a table makes writes wait. It writes nothing,
// and gives up after a moment.
func (a *actor) hasLockedTable(ctx context.Context) bool {
	used, err := readTablesInUse(ctx, a.session)
	if err != nil || len(used) == 0 {
		return false
	}
	list, err := a.processes(ctx, a.session)
	if used = withoutTablesOfAppliers(used, list); err != nil || len(used) == 0 {
		return false
	}
	test := []string{"SET SESSION lock_wait_timeout=1"}
	for _, table := range used[:min(len(used), tablesTested)] {
		test = append(test, "SELECT 1 FROM "+tableName(table)+" WHERE FALSE FOR UPDATE")
	}
	other, err := session.Dial(ctx, a.addr, a.cfg)
	if err != nil {
		return false
	}
	defer other.Close()
	bounded, cancel := context.WithTimeout(ctx, min(session.TimeLeft(ctx)/3, time.Second/2))
	defer cancel()
	_, err = other.Query(bounded, strings.Join(test, "; "))
	return client.ErrorNumber(err) == 0 && err != nil && isWaiting(ctx, a.session, other.ID)
}

func tableName(table sqltext.Row) string {
	return sqltext.QuoteName(table["Database"]) + "." + sqltext.QuoteName(table["Table"])
}

// withoutTablesOfAppliers leaves out the tables whose lock replication explains: all if no other
// session exists, and otherwise those that a replicated statement is changing.
func withoutTablesOfAppliers(used, processes sqltext.Result) sqltext.Result {
	working := xslices.Filter(processes, func(line sqltext.Row) bool { return isApplier(line) && !waitsForLock(line) })
	if len(applicationSessions(processes, nil)) <= 1 { // that is the session of this test
		return nil
	}
	return xslices.Filter(used, func(table sqltext.Row) bool {
		return !slices.ContainsFunc(working, func(line sqltext.Row) bool {
			return strings.HasPrefix(table["Table"], "#sql") || namesTable(line["Info"], table["Table"])
		})
	})
}

// namesTable reports whether a statement contains a name as a whole word.
func namesTable(statement, table string) bool {
	isBetweenNames := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '$' }
	return strings.Contains(statement, sqltext.QuoteName(table)) ||
		slices.Contains(strings.FieldsFunc(statement, isBetweenNames), table)
}
