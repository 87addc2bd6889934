package proxysql

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// The methods in this file prepare the end of ProxySQL. Nothing reverts or saves their changes.

// emptyHostgroup has no servers, so statements wait there.
const emptyHostgroup = "2147483646"

// CountClients counts the client sessions, and those that are running a statement or waiting for a
// server. Statements that HoldStatements has stopped are not running.
func (a *Admin) CountClients(ctx context.Context) (all, running int, err error) {
	end, err := a.begin(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer end()
	rows, err := a.query(ctx, 2, statement{"count clients",
		"SELECT COUNT(*), COALESCE(SUM(command NOT IN ('Sleep', 'Delay') AND hostgroup <> " + emptyHostgroup + "), 0) " +
			"FROM stats_mysql_processlist"})
	if err != nil {
		return 0, 0, err
	}
	if len(rows) != 1 {
		return 0, 0, fmt.Errorf("proxysql %s: count clients: got %d rows instead of one", a.cfg.Addr, len(rows))
	}
	counts := ints(rows[0])
	return counts[0], counts[1], nil
}

// CloseIdleClients makes ProxySQL close each session that has been idle for longer than a time, and
// has no transaction. Unlike KILL CONNECTION, that never interrupts a statement. ProxySQL 2.7 looks
// for such sessions once a second, if its threads wake up (ProcessAllSessions_MaintenanceLoop).
func (a *Admin) CloseIdleClients(ctx context.Context, idle time.Duration) error {
	end, err := a.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	return a.changeLocally(ctx, "close idle clients", loadValues(map[string]string{
		"mysql-wait_timeout": strconv.FormatInt(idle.Milliseconds(), 10), "mysql-poll_timeout": "100",
	})...)
}

// HoldStatements prevents new commits, except for users with fast_forward. The delay holds text
// statements, also COMMIT. Prepared statements ignore it, and go to an empty hostgroup instead.
// ProxySQL 2.7.1 crashes if it answers a prepared statement with the error_msg of a rule, or with
// the error that the session is locked to another hostgroup. So neither must occur.
func (a *Admin) HoldStatements(ctx context.Context) error {
	end, err := a.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	return a.changeLocally(ctx, "hold statements", append(loadValues(map[string]string{"mysql-set_query_lock_on_hostgroup": "0"}),
		"INSERT INTO mysql_query_rules (rule_id, active, delay, destination_hostgroup, apply) "+
			"SELECT MIN(0, COALESCE(MIN(rule_id), 0)) - 1, 1, 1800000, "+emptyHostgroup+", 1 FROM mysql_query_rules",
		loadRules)...)
}

// changeLocally does nothing if ProxySQL Cluster would copy the change to the other proxies.
func (a *Admin) changeLocally(ctx context.Context, purpose string, statements ...string) error {
	if err := a.readClustering(ctx); err != nil || a.cluster.copies(queryRules, mysqlVariables) {
		return err
	}
	return a.execAll(ctx, purpose, statements...)
}
