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

// insertIDComment marks the rule that only counts the statements that match usesInsertID. The
// digests have the same information, but an application controls the size of that table.
const insertIDComment = "remora: counts the statements that reuse LAST_INSERT_ID()"

// isOwnRule is the SQL condition for Remora's permanent rules.
var isOwnRule = "comment IN (" + literals([]string{variablesComment, insertIDComment}) + ")"

// checkRule is how often Remora checks whether its rules exist.
const checkRule = time.Minute

// addRules adds the rules that are missing. They come before all others, because ProxySQL may stop
// at one of those.
func (a *Admin) addRules(ctx context.Context) error {
	var inserts []string
	for _, r := range []struct{ pattern, multiplex, comment string }{
		{variablesPattern, "2", variablesComment}, {usesInsertID, "NULL", insertIDComment},
	} {
		rows, err := a.query(ctx, 1, statement{"read query rules", "SELECT 1 FROM runtime_mysql_query_rules " +
			"WHERE error_msg IS NULL AND match_digest = " + literal(r.pattern)})
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			inserts = append(inserts, fmt.Sprintf("INSERT INTO mysql_query_rules (rule_id, active, match_digest, multiplex, "+
				"apply, comment) SELECT MIN(0, COALESCE(MIN(rule_id), 0)) - 1, 1, %s, %s, 0, %s FROM mysql_query_rules",
				literal(r.pattern), r.multiplex, literal(r.comment)))
		}
	}
	if len(inserts) == 0 {
		_, err := a.readInsertIDs(ctx) // anybody's LOAD resets the counter
		return err
	}
	if err := a.readClustering(ctx); err != nil || a.cluster.copies(queryRules) {
		return err
	}
	if pending, err := a.pendingRules(ctx); err != nil || pending {
		return err
	}
	if err := a.execAll(ctx, "add query rules", append(inserts, "LOAD MYSQL QUERY RULES TO RUNTIME")...); err != nil {
		return err
	}
	a.log.Info("query rules added", "rules", len(inserts))
	return nil
}

// readInsertIDs updates usesInsertIDs. isCounted is false if the rule for that is missing.
func (a *Admin) readInsertIDs(ctx context.Context) (isCounted bool, err error) {
	rows, err := a.query(ctx, 1, statement{"read the hits of a query rule", "SELECT COALESCE(hits, 0) FROM " +
		"runtime_mysql_query_rules LEFT JOIN stats_mysql_query_rules USING (rule_id) WHERE comment = " + literal(insertIDComment)})
	for _, r := range rows {
		a.usesInsertIDs = a.usesInsertIDs || r[0] != "0"
	}
	return len(rows) > 0, err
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
