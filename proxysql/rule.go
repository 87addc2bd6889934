package proxysql

import (
	"context"
	"fmt"
	"time"
)

// ProxySQL reserves a connection for a session that reads a system variable. Most drivers do that
// when they connect, and such a session cannot move to another server. A query rule prevents it for
// statements that contain no other @ than that of system variables.
//
// The pattern limits the repetitions of a group: ProxySQL's regular expressions are recursive, and
// a long statement would crash the process.
const (
	variablesPattern = "^SELECT [^@]*@@([^@]+@@){0,50}[^@]*$"
	variablesComment = "remora: a session that reads a system variable can still use any connection"
)

// checkRule is how often Remora checks whether the rule exists.
const checkRule = time.Minute

// shareReaders adds the rule if it is missing. It comes before all others, because ProxySQL may
// stop at one of them.
func (a *Admin) shareReaders(ctx context.Context) error {
	rows, err := a.query(ctx, 1, statement{"read query rules",
		"SELECT COUNT(*) FROM runtime_mysql_query_rules WHERE match_digest = " + literal(variablesPattern)})
	if err != nil || len(rows) != 1 || rows[0][0] != "0" {
		return err
	}
	if err := a.readClustering(ctx); err != nil || a.cluster.copies(queryRules) {
		return err
	}
	if pending, err := a.pendingRules(ctx); err != nil || pending {
		return err
	}
	insert := fmt.Sprintf("INSERT INTO mysql_query_rules (rule_id, active, match_digest, multiplex, apply, comment) "+
		"SELECT MIN(0, COALESCE(MIN(rule_id), 0)) - 1, 1, %s, 2, 0, %s FROM mysql_query_rules", literal(variablesPattern),
		literal(variablesComment))
	if err := a.exec(ctx, statement{"add a query rule", insert},
		statement{"load query rules", "LOAD MYSQL QUERY RULES TO RUNTIME"}); err != nil {
		return err
	}
	a.log.Info("query rule added", "match_digest", variablesPattern, "multiplex", 2)
	return nil
}

// pendingRules reports whether a LOAD of the query rules would publish changes by others, or take
// long.
func (a *Admin) pendingRules(ctx context.Context) (bool, error) {
	rows, err := a.query(ctx, 1, statement{"compare query rules",
		"SELECT (SELECT COUNT(*) FROM mysql_query_rules_fast_routing) + " +
			"(SELECT COUNT(*) FROM (SELECT * FROM mysql_query_rules WHERE active = 1 EXCEPT SELECT * FROM runtime_mysql_query_rules)) + " +
			"(SELECT COUNT(*) FROM (SELECT * FROM runtime_mysql_query_rules EXCEPT SELECT * FROM mysql_query_rules))"})
	return err == nil && len(rows) == 1 && rows[0][0] != "0", err
}
