package proxysql

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// statement is an admin statement with a name for errors and tests.
type statement struct {
	name string
	text string
}

// literal quotes a string for SQLite. Backslashes need no escape there.
func literal(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// Remora's table in the memory of the admin interface. `applied` is the verified epoch; `ticket`
// identifies the operation that may write.
const createTable = "CREATE TABLE IF NOT EXISTS remora_epoch (cluster TEXT PRIMARY KEY, " +
	"epoch INT NOT NULL, applied INT NOT NULL DEFAULT 0, ticket TEXT NOT NULL DEFAULT '')"

const loadServers = "LOAD MYSQL SERVERS TO RUNTIME"

// guard is the condition under which a statement may change a cluster.
type guard struct {
	subject
	epoch  uint64
	ticket string
}

// guards contains the conditions for all clusters of a statement. The statement changes only those
// clusters where no other operation has taken a new ticket.
type guards []guard

// row returns the guard as an SQL row. The row starts with the hostgroup, if one is given.
func (g guard) row(hostgroup ...int) string {
	return "(" + strings.Join(append(xslices.Map(hostgroup, strconv.Itoa), literal(g.cluster),
		strconv.FormatUint(g.epoch, 10), literal(g.ticket)), ", ") + ")"
}

// rows returns the guards as SQL rows.
func (gs guards) rows() string {
	return xslices.Join(gs, ", ", func(g guard) string { return g.row() })
}

// held selects the hostgroups of clusters whose ticket is still valid. With writersOnly it selects
// only the writer hostgroups.
func (gs guards) held(writersOnly bool) string {
	var list []string
	for _, g := range gs {
		list = append(list, g.row(g.hg.Writer))
		if !writersOnly {
			list = append(list, g.row(g.hg.Reader))
		}
	}
	return "SELECT g.column1 AS hostgroup FROM (VALUES " + strings.Join(list, ", ") + ") AS g JOIN remora_epoch AS e " +
		"ON e.cluster = g.column2 AND e.epoch = g.column3 AND e.ticket = g.column4"
}

// raise takes the tickets and sets the epochs, except for clusters with a newer epoch.
func (gs guards) raise() statement {
	return statement{"raise the epoch", "INSERT INTO remora_epoch (cluster, epoch, ticket) VALUES " + gs.rows() +
		" ON CONFLICT (cluster) DO UPDATE SET epoch = excluded.epoch, ticket = excluded.ticket WHERE remora_epoch.epoch <= excluded.epoch"}
}

// seize takes the tickets regardless of the epochs, and deletes the applied epochs. The epochs of
// the guards are 0.
func (gs guards) seize() statement {
	return statement{"void the epoch", "INSERT INTO remora_epoch (cluster, epoch, ticket) VALUES " + gs.rows() +
		" ON CONFLICT (cluster) DO UPDATE SET applied = 0, ticket = excluded.ticket"}
}

// confirm records that the epochs were read back, and that no operation is under way.
func (gs guards) confirm() statement {
	return statement{"confirm the epoch",
		"UPDATE remora_epoch SET applied = epoch, ticket = '' WHERE (cluster, epoch, ticket) IN (VALUES " + gs.rows() + ")"}
}

// insert adds rows. All of them are OFFLINE_HARD until update sets their status.
func (gs guards) insert(rows []row) statement {
	return statement{"insert rows",
		fmt.Sprintf("INSERT OR IGNORE INTO mysql_servers (%s) SELECT * FROM (VALUES %s) WHERE column1 IN (%s)",
			columns, xslices.Join(rows, ", ", row.values), gs.held(false))}
}

// values returns a row in SQL, with the status OFFLINE_HARD.
func (r row) values() string {
	return fmt.Sprintf("(%d, %s, %d, %d, '%s', %d, %d, %d, %d, %d, %d, %s)", r.Hostgroup, literal(r.Host), r.Port,
		r.GTIDPort, offlineHard, r.Weight, r.Compression, r.MaxConnections, r.MaxReplicationLag, r.UseSSL,
		r.MaxLatencyMS, literal(r.Comment))
}

// update sets status and weight of every row of the hostgroups at once: as in `want`, and
// OFFLINE_HARD for other rows.
func (gs guards) update(want []row) statement {
	readers := map[int]bool{}
	for _, g := range gs {
		readers[g.hg.Reader] = true
	}
	var groups []int // in the order of want
	statuses, weights := map[int]string{}, map[int]string{}
	for _, r := range want {
		if _, known := statuses[r.Hostgroup]; !known {
			groups = append(groups, r.Hostgroup)
		}
		match := fmt.Sprintf(" WHEN hostname = %s AND port = %d THEN ", literal(r.Host), r.Port)
		statuses[r.Hostgroup] += "" // an entry is necessary even if no row is in use
		if r.Status != offlineHard {
			statuses[r.Hostgroup] += match + "'" + string(r.Status) + "'"
		}
		if readers[r.Hostgroup] && r.Status == online && r.Weight != keepWeight {
			weights[r.Hostgroup] += match + strconv.Itoa(r.Weight)
		}
	}
	set := "status = " + inputOf(groups, statuses, "'"+string(offlineHard)+"'")
	if len(weights) > 0 {
		set += ", weight = " + inputOf(groups, weights, "weight")
	}
	return statement{"update servers",
		fmt.Sprintf("UPDATE mysql_servers SET %s WHERE hostgroup_id IN (%s)", set, gs.held(false))}
}

// inputOf returns an SQL expression whose value depends on hostgroup and server.
func inputOf(groups []int, whens map[int]string, otherwise string) string {
	var all strings.Builder
	for _, hostgroup := range groups {
		if whens[hostgroup] != "" {
			fmt.Fprintf(&all, " WHEN %d THEN CASE%s ELSE %s END", hostgroup, whens[hostgroup], otherwise)
		}
	}
	if all.Len() == 0 {
		return otherwise
	}
	return "CASE hostgroup_id" + all.String() + " ELSE " + otherwise + " END"
}

// release deletes the rows of a table in claimTables that name the hostgroups. This affects
// ProxySQL's monitor after the next LOAD.
func (gs guards) release(table string, columns []string) statement {
	return statement{"release hostgroups", "DELETE FROM " + table + " WHERE " + names(columns, gs.held(false))}
}

// limitWriters stops all traffic to writer hostgroups that have too many ONLINE servers. A
// hostgroup with attributes ignores the global variables, so a new row starts with their values.
func (gs guards) limitWriters(missing bool, online int) statement {
	if !missing {
		return statement{"limit writers", fmt.Sprintf(
			"UPDATE mysql_hostgroup_attributes SET max_num_online_servers = %d WHERE hostgroup_id IN (%s)", online, gs.held(true))}
	}
	variable := func(name, expr, otherwise string) string {
		return fmt.Sprintf("COALESCE((SELECT %s FROM runtime_global_variables WHERE variable_name = '%s'), %s)", expr,
			name, otherwise)
	}
	number := "CAST(variable_value AS INTEGER)"
	return statement{"limit writers", fmt.Sprintf("INSERT OR IGNORE INTO mysql_hostgroup_attributes "+
		"(hostgroup_id, max_num_online_servers, free_connections_pct, connection_warming, throttle_connections_per_sec, "+
		"comment) SELECT held.hostgroup, %d, %s, %s, %s, '"+ownRow+"' FROM (%s) AS held", online, variable("mysql-free_connections_pct", number, "10"),
		variable("mysql-connection_warming", "CASE lower(variable_value) WHEN 'true' THEN 1 WHEN '1' THEN 1 ELSE 0 END",
			"0"),
		variable("mysql-throttle_connections_per_sec_to_hostgroup", number, "1000000"), gs.held(true))}
}

// fence fences writer hostgroups. A soft fence sets ONLINE rows to OFFLINE_SOFT.
func fence(writers string, hard bool) statement {
	set := "'" + string(offlineHard) + "'"
	if !hard {
		set = fmt.Sprintf("CASE WHEN upper(status) IN ('%s', '%s') THEN '%s' ELSE '%s' END", online, offlineSoft,
			offlineSoft, offlineHard)
	}
	return statement{"fence the writer",
		fmt.Sprintf("UPDATE mysql_servers SET status = %s WHERE hostgroup_id IN (%s)", set, writers)}
}

// where is the clause that selects only this row.
func (r row) where() string {
	return fmt.Sprintf("WHERE hostgroup_id = %d AND hostname = %s AND port = %d", r.Hostgroup, literal(r.Host), r.Port)
}
