package proxysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// ProxySQL reserves a connection for a session that reads a system variable. Most drivers do that
// when they connect, and such a session cannot move to another server. Applications rely on that
// connection without knowing it. So only a user that is declared stateless gets the rule that
// prevents it, for statements that contain no other @ than that of system variables.
//
// The pattern limits the repetitions of a group: ProxySQL's regular expressions are recursive, and
// a long statement would crash the process.
const (
	variablesPattern = "^(/[*][^@]*[*]/ ?)?SELECT [^@]*@@([^@]+@@){0,50}[^@]*$"
	statelessComment = "remora: this user is declared stateless, so reading a system variable reserves no connection"
	// countComment marks the rules that only count. The digests have the same information, but an
	// application controls the size of that table.
	countComment = "remora: counts the statements of this user that are not stateless"
	// mostCounted limits these rules, because each statement passes all of them.
	mostCounted = 100
	// checkRule is how often Remora checks its rules.
	checkRule = time.Minute
)

// The rules of earlier releases, which can be on ProxySQL's disk. One of them changes results.
const (
	earlierGuard  = "remora: during a switchover; "
	isEarlierRule = "comment LIKE '" + earlierGuard + "%' OR comment IN (" +
		"'remora: a session that reads a system variable can still use any connection', " +
		"'remora: counts the statements that reuse LAST_INSERT_ID()')"
)

// The SQL conditions for Remora's rules without the guard, and with it.
var (
	isPermanentRule = "(comment IN (" + literals([]string{statelessComment, countComment}) + ") OR " + isEarlierRule + ")"
	isOwnRule       = "(" + isPermanentRule + " OR " + isGuard + ")"
)

func (a *Admin) rules() Rules {
	if a.cfg.Rules == nil {
		return Rules{}
	}
	return a.cfg.Rules()
}

// isManaged reports whether this process is the sidecar, and has applied a route to this ProxySQL.
func (a *Admin) isManaged() bool { return a.cfg.Rules != nil && a.tables["remora_epoch"] }

// describeRules says what keepRules would add.
func (a *Admin) describeRules() (list []string) {
	if a.rules().CountsStatements {
		list = append(list, "add a query rule for each user that counts the statements with LAST_INSERT_ID(), "+
			"ROW_COUNT() or a similar word; it changes no statement, route or connection")
	}
	if users := a.rules().StatelessUsers; len(users) > 0 {
		list = append(list, fmt.Sprintf("add a query rule for %s (proxysql.stateless_users): after `SELECT @@…`, the next "+
			"statement of such a session can use another connection", phrase.Clip(phrase.List(users), 200)))
	}
	return list
}

// keepRules removes each permanent rule of Remora that is not wanted, and adds the missing ones if
// it may.
func (a *Admin) keepRules(ctx context.Context, choices Rules) error {
	if err := a.readStateUse(ctx); err != nil { // a LOAD resets the counters
		return err
	}
	wanted, err := a.wantedRules(ctx, choices)
	if err != nil {
		return err
	}
	isWanted := "(comment, COALESCE(username, ''), COALESCE(match_digest, '')) IN (VALUES ('', '', '')" +
		xslices.Join(wanted, "", func(r ownRule) string { return ", (" + literals([]string{r.comment, r.user, r.digest}) + ")" }) + ")"
	isUnwanted := fmt.Sprintf("(%s AND NOT %s)", isPermanentRule, isWanted)
	rows, err := a.query(ctx, 3, statement{"read query rules", fmt.Sprintf("SELECT %s, "+
		"(SELECT COUNT(*) FROM runtime_mysql_query_rules WHERE %s), "+
		"(SELECT MAX(comment) FROM runtime_mysql_query_rules WHERE comment LIKE '%s%%')", anyRule(isUnwanted), isWanted, earlierGuard)})
	if err != nil || len(rows) != 1 {
		return err
	}
	if values := oldValues(rows[0][2]); len(values) > 0 {
		if err := a.loadValues(ctx, values); err != nil {
			return err
		}
	}
	if rows[0][0] != "0" || a.hasRulesAside() {
		if err := a.removeRules(ctx, isUnwanted); err != nil {
			return err
		}
	}
	if ints(rows[0][:2])[1] >= len(wanted) {
		return nil
	}
	if why, err := a.whyNoRules(ctx); why != "" || err != nil {
		return err
	}
	if err := a.replaceRules(ctx, isPermanentRule, wanted); err != nil {
		return err
	}
	a.log.Info("query rules added", "rules", len(wanted))
	return a.readStateUse(ctx)
}

// wantedRules returns the permanent rules. Without digests, a counting rule would match each
// statement, and ProxySQL reserves no connection after a variable.
func (a *Admin) wantedRules(ctx context.Context, choices Rules) (wanted []ownRule, err error) {
	rows, err := a.query(ctx, 1, statement{"read mysql-query_digests",
		"SELECT 1 FROM runtime_global_variables WHERE variable_name = 'mysql-query_digests' AND variable_value IN ('false', '0')"})
	if err != nil || len(rows) > 0 {
		return nil, err
	}
	for _, user := range slices.Compact(slices.Sorted(slices.Values(choices.StatelessUsers))) {
		wanted = append(wanted, ownRule{comment: statelessComment, user: user, digest: variablesPattern, sharesConnections: true})
	}
	if !choices.CountsStatements {
		return wanted, nil
	}
	users, err := a.readUserNames(ctx)
	for _, user := range users[:min(len(users), mostCounted)] {
		wanted = append(wanted, ownRule{comment: countComment, user: user, digest: diagnostics.StateWords})
	}
	return wanted, err
}

func (a *Admin) readUserNames(ctx context.Context) ([]string, error) {
	rows, err := a.query(ctx, 1, statement{"read users",
		"SELECT DISTINCT username FROM runtime_mysql_users WHERE active = 1 AND frontend = 1 ORDER BY 1"})
	return xslices.Map(rows, func(r []string) string { return r[0] }), err
}

// readStateUse updates stateUse. A rule behind one of a person counts nothing for certain.
func (a *Admin) readStateUse(ctx context.Context) error {
	rows, err := a.query(ctx, 2, statement{"read the hits of query rules", fmt.Sprintf(
		"SELECT username, COALESCE(hits, 0) FROM runtime_mysql_query_rules r LEFT JOIN stats_mysql_query_rules USING (rule_id) "+
			"WHERE comment = %s AND NOT EXISTS (SELECT 1 FROM runtime_mysql_query_rules WHERE rule_id < r.rule_id AND %s IS NOT 1)",
		literal(countComment), isOwnRule)})
	if err != nil {
		return err
	}
	before := a.stateUse
	a.stateUse = map[string]diagnostics.StateUse{}
	for user, use := range before {
		if use.IsSeen {
			a.stateUse[user] = use
		}
	}
	for _, r := range rows {
		use := before[r[0]]
		if use.CountedSince.IsZero() {
			use.CountedSince = time.Now()
		}
		use.IsSeen = use.IsSeen || r[1] != "0"
		a.stateUse[r[0]] = use
	}
	return nil
}
