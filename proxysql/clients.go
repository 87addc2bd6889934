package proxysql

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// The methods in this file prepare the end of ProxySQL. Nothing reverts or saves their changes.

const stoppingError = "remora: this proxy is stopping, and did not execute the statement; connect again"

// CountClients counts the client sessions, and those that are running a statement or waiting for a
// server.
func (a *Admin) CountClients(ctx context.Context) (all, running int, err error) {
	end, err := a.begin(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer end()
	rows, err := a.query(ctx, 2, statement{"count clients",
		"SELECT COUNT(*), COALESCE(SUM(command <> 'Sleep'), 0) FROM stats_mysql_processlist"})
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
	set := setVariables(map[string]string{
		"mysql-wait_timeout": strconv.FormatInt(idle.Milliseconds(), 10), "mysql-poll_timeout": "100",
	})
	return a.execAll(ctx, "close idle clients", append(set, "LOAD MYSQL VARIABLES TO RUNTIME")...)
}

// RejectStatements answers all new statements with an error. It has no effect on users with
// fast_forward.
func (a *Admin) RejectStatements(ctx context.Context) error {
	end, err := a.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	return a.execAll(ctx, "reject statements", fmt.Sprintf("INSERT INTO mysql_query_rules (rule_id, active, error_msg, apply) "+
		"SELECT MIN(0, COALESCE(MIN(rule_id), 0)) - 1, 1, %s, 1 FROM mysql_query_rules", literal(stoppingError)),
		"LOAD MYSQL QUERY RULES TO RUNTIME")
}
