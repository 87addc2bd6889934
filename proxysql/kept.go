package proxysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/internal/xslices"
)

// maxKeptGroups limits the number of listed groups of sessions.
const maxKeptGroups = 100

// PinnedSessions lists the idle sessions that keep their connection to a server, by account, client
// and cause, and also busy ones with a long advisory lock. They cannot move to another server.
// It changes nothing.
func (a *Admin) PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error) {
	locks, err := a.AdvisoryLocks(ctx)
	if err != nil {
		return nil, err
	}
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	rows, err := a.listSessions(ctx, 5, statement{"read idle sessions",
		"SELECT user, cli_host, hostgroup, status_flags, COUNT(*) FROM stats_mysql_processlist " +
			fmt.Sprintf("WHERE (command = 'Sleep' AND (status_flags & %d) = 0 OR SessionID IN (%s)) AND srv_host <> '' "+
				"GROUP BY 1, 2, 3, 4 ORDER BY status_flags & %[1]d DESC, 5 DESC LIMIT %[3]d", advisoryLock,
				xslices.Join(locks.Long, ", ", strconv.Itoa), maxKeptGroups)})
	if err != nil {
		return nil, err
	}
	var list []diagnostics.PinnedSessions
	for _, r := range rows {
		n := ints(r[2:])
		why := keptFor(n[1])
		if why == "" && a.cluster.copies(queryRules, mysqlVariables) { // Remora cannot let such a session move
			why = "recent INSERT with an auto-increment ID (temporary)"
		}
		list = append(list, diagnostics.PinnedSessions{User: r[0], Client: r[1], Hostgroup: n[0], Reason: why, Count: n[2],
			HasLock: n[1]&advisoryLock != 0})
	}
	return list, nil
}

const advisoryLock = 0x40

// connectionFlags are the bits of status_flags that make a session keep its connection, from
// include/mysql_connection.h of ProxySQL 2.7.
var connectionFlags = []struct {
	flag int
	why  string
}{
	{0x4, "user variable"},
	{0x8, "PREPARE"},
	{0x10, "LOCK TABLES"},
	{0x20, "temporary table"},
	{advisoryLock, "GET_LOCK"},
	{0x80, "SET statement that ProxySQL does not track"},
	{0x100, "sql_log_bin=0"},
	{0x200, "SQL_CALC_FOUND_ROWS"},
	{0x400, "multiplexing is off for the hostgroup"},
}

// keptFor returns why a session keeps its connection. It returns "" if the reason is temporary: an
// INSERT with a new ID, a warning, or a transaction with or without savepoints.
func keptFor(flags int) string {
	var words []string
	for _, k := range connectionFlags {
		if flags&k.flag != 0 {
			words = append(words, k.why)
		}
	}
	return strings.Join(words, ", ")
}
