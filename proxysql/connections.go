package proxysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// A session can have one connection in each hostgroup. The plain process list shows only that of
// its last statement, and not whether it has a transaction. The extended list shows all that, but
// takes about twenty times as long. So Remora turns it on only for a moment, if the plain list
// leaves a doubt. ConnUsed of the pool counts all connections, and so shows how many a list hides.
const (
	extendedList = "mysql-show_processlist_extended"
	// extendedFor is how long the extended list stays on after its last use.
	extendedFor = 10 * time.Second
	// extendedCost is how many times as long it takes for each session.
	extendedCost = 20
	// mostExtended is the highest number of clients with which Remora turns it on.
	mostExtended = 1000
	// mostListed limits a list of connections, which begins with those that have a lock.
	mostListed = 5000
)

const advisoryLock = 0x40

// connectionFlags are the bits of status_flags that make a session keep its connection, with their
// names in the extended list.
var connectionFlags = []struct {
	flag      int
	name, why string
}{
	{userVariable, "user_variable", "system or user variable"},
	{0x8, "prepared_statement", "PREPARE"},
	{0x10, "lock_tables", "LOCK TABLES"},
	{0x20, "temporary_table", "temporary table"},
	{advisoryLock, "get_lock", "GET_LOCK"},
	{0x80, "no_multiplex", "SET statement that ProxySQL does not track"},
	{0x100, "sql_log_bin", "sql_log_bin=0"}, // only in the plain list
	{0x200, "found_rows", "SQL_CALC_FOUND_ROWS"},
	{0x400, "no_multiplex_HG", "multiplexing is off for the hostgroup"},
}

const userVariable = 0x4

// connection is a connection to a server that a session has.
type connection struct {
	topology.Connection

	session, hostgroup int
	client             string
	server             topology.Addr
	flags              int  // those of connectionFlags
	isIdle             bool // the session executes no statement
	isNeverShared      bool // multiplexing is off, or the session is in fast forward
	since              time.Duration
	// isExtended is true if the other two are known.
	isExtended, isInTransaction, hasInsertID bool
}

func (c connection) hasLock() bool { return c.flags&advisoryLock != 0 }

// scope is an SQL condition for the columns hostgroup, srv_host and srv_port.
type scope string

const anyHostgroup scope = "1"

func inHostgroup(id int) scope { return scope(fmt.Sprintf("hostgroup = %d", id)) }

// onWriter includes the connections that the writer has as a reader.
func onWriter(hg Hostgroups) scope {
	return scope(fmt.Sprintf("(hostgroup = %d OR hostgroup = %d AND (srv_host, srv_port) IN (SELECT hostname, port FROM "+
		"mysql_servers WHERE hostgroup_id = %[1]d AND status <> '%[3]s'))", hg.Writer, hg.Reader, offlineHard))
}

// connectionsQuery gives both forms of the process list the same columns. Only the connection of
// the last statement has a local address.
var connectionsQuery = func() string {
	field := func(path string) string { return "json_extract(b.value, '$." + path + "')" }
	isLast := "COALESCE(" + field("hostgroup_id") + " = p.hostgroup, 1)"
	flags := "0"
	for _, k := range connectionFlags {
		flags += fmt.Sprintf(" | (%d * COALESCE(%s, %s AND status_flags & %[1]d > 0, 0))", k.flag, field("conn.status."+k.name), isLast)
	}
	return "SELECT * FROM (SELECT SessionID, COALESCE(" + field("hostgroup_id") + ", p.hostgroup) AS hostgroup, " +
		flags + " AS flags, command = 'Sleep' AS idle, time_ms, " +
		"command = 'Fast forward' OR user IN (SELECT username FROM mysql_users WHERE fast_forward = 1) OR EXISTS (SELECT 1 " +
		"FROM global_variables WHERE variable_name = 'mysql-multiplexing' AND variable_value IN ('false', '0')), " +
		"extended_info IS NOT NULL, " + field("conn.mysql.server_status") + " & 1, " +
		field("conn.auto_increment_delay_token") + " > 0, " + field("conn.mysql.thread_id") + ", " +
		"CASE WHEN " + isLast + " THEN l_srv_port END, " +
		"CASE WHEN " + isLast + " THEN p.srv_port ELSE " + field("conn.mysql.port") + " END AS srv_port, " +
		"CASE WHEN " + isLast + " THEN p.srv_host ELSE " + field("conn.mysql.host") + " END AS srv_host, " +
		"l_srv_host, user, cli_host FROM stats_mysql_processlist p LEFT JOIN json_each(extended_info, '$.backends') b " +
		"WHERE CASE WHEN extended_info IS NULL THEN p.srv_host <> '' ELSE " + field("conn.address") + " IS NOT NULL END)"
}()

// listConnections reads the process list in the form that it has.
func (a *Admin) listConnections(ctx context.Context, in scope) ([]connection, error) {
	const numbers, texts = 12, 4
	rows, err := a.listSessions(ctx, numbers+texts, statement{"read the connections of sessions", fmt.Sprintf(
		"%s WHERE %s ORDER BY flags & %d DESC, idle DESC, time_ms DESC LIMIT %d", connectionsQuery, in, advisoryLock, mostListed)})
	return xslices.Map(rows, func(r []string) connection {
		n, text := ints(r[:numbers]), r[numbers:]
		return connection{
			session: n[0], hostgroup: n[1], flags: n[2], isIdle: n[3] == 1, since: time.Duration(n[4]) * time.Millisecond,
			isNeverShared: n[5] == 1, isExtended: n[6] == 1, isInTransaction: n[7] == 1, hasInsertID: n[8] == 1,
			Connection: topology.Connection{ID: uint64(max(n[9], 0)), Port: n[10], Host: text[1], User: text[2]},
			server:     row{Host: text[0], Port: n[11]}.addr(), client: text[3],
		}
	}), err
}

// countConnections returns ConnUsed by hostgroup, where it is above 0. Reading the pool also closes
// the free connections to servers that are not ONLINE.
func (a *Admin) countConnections(ctx context.Context, in scope) (map[int]int, error) {
	return a.byGroup(ctx, fmt.Sprintf(
		"SELECT hostgroup, SUM(ConnUsed) FROM stats_mysql_connection_pool WHERE %s AND ConnUsed > 0 GROUP BY 1", in))
}

// unlisted returns by hostgroup how many of the counted connections a list lacks.
func unlisted(used map[int]int, list []connection) map[int]int {
	hidden := map[int]int{}
	for group, n := range used {
		if n -= len(xslices.Filter(list, func(c connection) bool { return c.hostgroup == group })); n > 0 {
			hidden[group] = n
		}
	}
	return hidden
}

// readConnections lists the connections that sessions have, and counts by hostgroup those that
// ProxySQL does not show.
func (a *Admin) readConnections(ctx context.Context, in scope) (list []connection, hidden map[int]int, err error) {
	began := time.Now()
	before, err := a.countConnections(ctx, in)
	if err != nil || len(before) == 0 {
		return nil, nil, err
	}
	anyQuery := time.Since(began)
	if list, err = a.listConnections(ctx, in); err != nil {
		return nil, nil, err
	}
	forSessions := time.Since(began) - 2*anyQuery
	if len(list) > 0 && len(list) < mostListed && list[0].isExtended {
		a.temporary.listedAt = time.Now()
		return list, nil, nil
	}
	used, err := a.countConnections(ctx, in)
	if err != nil {
		return nil, nil, err
	}
	for group := range used { // statements begin and end between the readings
		used[group] = min(used[group], before[group])
	}
	hidden = unlisted(used, list)
	hasUnknownReason := func(c connection) bool { return c.isIdle && !c.isNeverShared }
	if len(hidden) == 0 && !slices.ContainsFunc(list, hasUnknownReason) {
		return list, nil, nil
	}
	if forSessions*extendedCost > a.cfg.Timeout { // the admin interface would seem to hang
		return list, hidden, nil
	}
	if isOn, err := a.extendList(ctx); err != nil || !isOn {
		return list, hidden, err
	}
	list, err = a.listConnections(ctx, in)
	return list, nil, err
}

// extendList turns the extended process list on for a moment, if Remora may.
func (a *Admin) extendList(ctx context.Context) (isOn bool, err error) {
	if !a.isManaged() {
		return false, nil
	}
	rows, err := a.query(ctx, 1, statement{"count clients", fmt.Sprintf("SELECT 1 FROM stats_mysql_global WHERE "+
		"Variable_Name = 'Client_Connections_connected' AND CAST(Variable_Value AS INTEGER) <= %d", mostExtended)})
	if err != nil || len(rows) == 0 {
		return false, err
	}
	if why, err := a.whyNotSet(ctx, extendedList); why != "" || err != nil {
		return false, err
	}
	a.temporary.listedAt = time.Now()
	return true, a.setTemporarily(ctx, map[string]string{extendedList: "1"})
}

// idleChecks is how often awaitIdleWriter looks at least, so that running statements of a few
// milliseconds end.
const idleChecks = 4

// awaitIdleWriter waits, up to a limit, until no session has a connection to a server of the writer
// hostgroup. It also returns the connections to the paused writer that remain. If these are not all
// known, the users of the cluster stand for them.
func (a *Admin) awaitIdleWriter(ctx context.Context, hg Hostgroups, limit time.Duration) (isIdle bool, _ []topology.Connection) {
	users := a.experience.usersOf(hg)
	unknown := topology.ConnectionsOf(append(a.experience.ruleUsersOf(hg, users), users...))
	var used map[int]int
	for began, n := time.Now(), 0; n < idleChecks || time.Since(began) < limit; n++ {
		if n >= idleChecks {
			async.Sleep(ctx, limit/20)
		}
		if a.hasManyChanges() { // other clusters are waiting
			return false, unknown
		}
		var err error
		if used, err = a.countConnections(ctx, onWriter(hg)); err != nil {
			return false, unknown
		}
		if used[hg.Writer] == 0 {
			break
		}
	}
	if len(used) == 0 {
		return true, nil
	}
	attached, isComplete := a.listPaused(ctx, hg, used)
	if !isComplete {
		attached = append(attached, unknown...)
	}
	return used[hg.Writer] == 0, topology.LimitConnections(attached, topology.MaxAttached)
}

// listPaused lists the connections to a paused writer. That gets no new ones, so a list that is as
// long as an earlier count is complete.
func (a *Admin) listPaused(ctx context.Context, hg Hostgroups, used map[int]int) (_ []topology.Connection, isComplete bool) {
	list, err := a.listConnections(ctx, onWriter(hg))
	if err == nil && len(unlisted(used, list)) > 0 { // some may have ended, or need the extended list
		if used, err = a.countConnections(ctx, onWriter(hg)); err == nil {
			list, _, err = a.readConnections(ctx, onWriter(hg))
		}
	}
	return xslices.Map(list, func(c connection) topology.Connection { return c.Connection }),
		err == nil && len(unlisted(used, list)) == 0
}
