package proxysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// After an INSERT that creates an ID, ProxySQL keeps the session's connection for the next five
// statements, because one of them may use LAST_INSERT_ID(). So an application that inserts all the
// time can never change servers, and a switchover would have to disconnect it. Therefore ProxySQL
// does not keep these connections during a switchover, unless an application is known to use the
// function in a later statement. If an unknown application does so, it gets an error and not a
// wrong ID.
const (
	insertDelay   = "mysql-auto_increment_delay_multiplex"
	insertTimeout = "mysql-auto_increment_delay_multiplex_timeout_ms"
	// usesInsertID finds statements that use the ID; ProxySQL itself answers those that only read it.
	usesInsertID  = `^(INSERT|UPDATE|DELETE|REPLACE|SET|DO|CALL|SELECT .*WHERE) .*(LAST_INSERT_ID|@@.*IDENTITY)`
	insertIDError = "remora: a switchover is in progress, and LAST_INSERT_ID() is not available on the new primary; " +
		"retry the transaction"
)

// easedTo are the values during a switchover. A session returns its connection immediately after an
// INSERT. If the INSERT was before the switchover, the session returns it after its next statement
// and the timeout.
var easedTo = map[string]string{insertDelay: "0", insertTimeout: "100"}

// AllowSessionMoves lets sessions that insert change servers during a switchover of any cluster. It
// does nothing if an application uses LAST_INSERT_ID() in later statements, or if somebody else has
// changed settings without loading them, because LOAD would publish those. It returns whether
// sessions may change servers now.
//
// The query rule exists as long as the variables may be changed, and its comment contains the old
// values. So the next process can restore them after a crash.
func (a *Admin) AllowSessionMoves(ctx context.Context, cluster string, on bool) (eased bool, err error) {
	if !a.cfg.QueryRule {
		return false, nil
	}
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	if on {
		if err := a.addRules(ctx); err != nil {
			return false, err
		}
		a.easing[cluster] = true
	} else {
		delete(a.easing, cluster)
	}
	return a.adjustInserts(ctx)
}

// adjustInserts sets the variables as the current state requires. Status calls it periodically,
// because another tool can save the temporary values during a switchover and load them later.
func (a *Admin) adjustInserts(ctx context.Context) (eased bool, err error) {
	if a.cluster.copies(queryRules, mysqlVariables) {
		return false, nil
	}
	const marked = "_mysql_query_rules WHERE comment LIKE '" + easeComment + "%')"
	rows, err := a.query(ctx, 5, statement{"read auto-increment settings",
		fmt.Sprintf("SELECT variable_name, m.variable_value, r.variable_value, "+
			"(SELECT COUNT(*) FROM main.global_variables x JOIN runtime_global_variables y USING (variable_name) "+
			"WHERE x.variable_value <> y.variable_value AND variable_name LIKE 'mysql-%%'), "+
			"COALESCE((SELECT MAX(comment) FROM %s, (SELECT MAX(comment) FROM runtime%s, '') "+
			"FROM main.global_variables m JOIN runtime_global_variables r USING (variable_name) WHERE variable_name IN ('%s', '%s')",
			strings.TrimPrefix(marked, "_"), marked, insertDelay, insertTimeout)})
	if err != nil || len(rows) == 0 {
		return false, err
	}
	memory, runtime := map[string]string{}, map[string]string{}
	for _, r := range rows {
		memory[r[0]], runtime[r[0]] = r[1], r[2]
	}
	pending, comment := rows[0][3] != "0", rows[0][4]
	switch {
	case len(a.easing) == 0 && comment != "":
		return false, a.restore(ctx, easedValues(comment))
	case len(a.easing) == 0:
		return false, nil
	case comment != "", runtime[insertDelay] == "0":
		return true, nil
	case pending:
		return false, nil
	}
	if isCounted, err := a.readInsertIDs(ctx); !isCounted || a.usesInsertIDs {
		return false, err
	}
	if err := a.ease(ctx, memory); err != nil {
		return false, errors.Join(err, a.restore(ctx, memory))
	}
	return true, nil
}

const easeComment = "remora: during a switchover; "

// easedValues reads the old values from the comment of the rule: "… mysql-a was 5, mysql-b was
// 10000".
func easedValues(comment string) map[string]string {
	values := map[string]string{}
	for _, part := range strings.Split(strings.TrimPrefix(comment, easeComment), ", ") {
		name, value, found := strings.Cut(part, " was ")
		if _, changed := easedTo[name]; found && changed {
			values[name] = value
		}
	}
	return values
}

func (a *Admin) ease(ctx context.Context, memory map[string]string) error {
	if pending, err := a.pendingRules(ctx); err != nil || pending {
		return err
	}
	was := xslices.Map(slices.Sorted(maps.Keys(memory)), func(name string) string { return name + " was " + memory[name] })
	statements := []string{
		fmt.Sprintf(
			"INSERT INTO mysql_query_rules (rule_id, active, match_digest, error_msg, apply, comment) SELECT MIN(0, COALESCE(MIN(rule_id), 0)) - 1, 1, %s, %s, 1, %s FROM mysql_query_rules",
			literal(usesInsertID), literal(insertIDError), literal(easeComment+strings.Join(was, ", "))),
		"LOAD MYSQL QUERY RULES TO RUNTIME",
	}
	statements = append(statements, setVariables(easedTo)...)
	statements = append(statements, "LOAD MYSQL VARIABLES TO RUNTIME")
	return a.execAll(ctx, "enable multiplexing after INSERT statements", append(statements,
		setVariables(memory)...)...)
}

// restore reverts ease, even if only some of its statements were executed.
func (a *Admin) restore(ctx context.Context, values map[string]string) error {
	return a.execAll(ctx, "restore multiplexing settings", append(setVariables(values), "LOAD MYSQL VARIABLES TO RUNTIME",
		"DELETE FROM mysql_query_rules WHERE comment LIKE '"+easeComment+"%'", "LOAD MYSQL QUERY RULES TO RUNTIME")...)
}

func setVariables(values map[string]string) (statements []string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		statements = append(statements,
			fmt.Sprintf("UPDATE global_variables SET variable_value = %s WHERE variable_name = %s", literal(values[name]),
				literal(name)))
	}
	return statements
}

// AttachedSession is a session that has a connection to a writer.
type AttachedSession struct {
	ID         int
	Connection int  // the local port of that connection
	IsIdle     bool // it executes no statement
	HasLock    bool // it has called GET_LOCK
	// Since is how long it has been in this state at least. The clock of a thread of ProxySQL stands
	// still until the thread has work, for up to a second.
	Since time.Duration
}

// AttachedSessions lists the sessions that have a connection to a writer only for a time: during a
// statement or a transaction, after an INSERT, or with an advisory lock. It leaves out others that
// always keep their connection, such as all without multiplexing, and those in fast forward.
func (a *Admin) AttachedSessions(ctx context.Context, hg Hostgroups) ([]AttachedSession, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	mask := 0
	for _, k := range connectionFlags {
		mask |= k.flag
	}
	rows, err := a.listSessions(ctx, 5, statement{"read sessions with a connection",
		fmt.Sprintf("SELECT SessionID, COALESCE(l_srv_port, 0), command = 'Sleep', time_ms, status_flags & %d "+
			"FROM stats_mysql_processlist "+
			"WHERE srv_host <> '' AND hostgroup = %d AND (status_flags & %[1]d OR (status_flags & %[3]d) = 0 "+
			"AND command <> 'Fast forward' AND user NOT IN (SELECT username FROM mysql_users WHERE fast_forward = 1) "+
			"AND NOT EXISTS "+
			"(SELECT 1 FROM global_variables WHERE variable_name = 'mysql-multiplexing' AND variable_value IN ('false', '0'))) "+
			"ORDER BY 3 DESC, 4 DESC LIMIT %d", advisoryLock, hg.Writer, mask, mostAttached)})
	return xslices.Map(rows, func(row []string) AttachedSession {
		n := ints(row)
		return AttachedSession{ID: n[0], Connection: n[1], IsIdle: n[2] == 1, HasLock: n[4] != 0,
			Since: time.Duration(n[3]) * time.Millisecond}
	}), err
}

// HasSeenTransactions reports whether a client has sent COMMIT since ProxySQL has started.
func (a *Admin) HasSeenTransactions(ctx context.Context) (bool, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	rows, err := a.query(ctx, 1, statement{"count commits",
		"SELECT 1 FROM stats_mysql_commands_counters WHERE Command = 'COMMIT' AND Total_cnt > 0"})
	return len(rows) > 0, err
}

// mostAttached limits that list, which begins with the sessions that have been idle longest.
const mostAttached = 1000

func (a *Admin) execAll(ctx context.Context, name string, statements ...string) error {
	return a.exec(ctx, xslices.Map(statements, func(text string) statement { return statement{name, text} })...)
}

// IsPoolFull reports whether a writer has as many connections in use as its row allows. Sessions
// may then be waiting for one.
func (a *Admin) IsPoolFull(ctx context.Context, hg Hostgroups) (bool, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	rows, err := a.query(ctx, 1, statement{"read the connection pool", fmt.Sprintf(
		"SELECT COUNT(*) FROM stats_mysql_connection_pool p JOIN mysql_servers s ON p.hostgroup = s.hostgroup_id AND "+
			"p.srv_host = s.hostname AND p.srv_port = s.port WHERE p.hostgroup = %d AND p.ConnUsed >= s.max_connections",
		hg.Writer)})
	return len(rows) != 1 || rows[0][0] != "0", err
}
