package proxysql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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
	// Two rules for each user only count. The digests have the same information, but an
	// application controls the size of that table.
	countComment = "remora: counts the statements of this user that are not stateless"
	pinComment   = "remora: counts the statements of this user that can reserve a connection"
	pinPattern   = "(INSERT|REPLACE) |@@"
	// mostCounted limits the users with these rules, because each statement passes all of them.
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
	isPermanentRule = "(comment IN (" + literals([]string{statelessComment, countComment, pinComment}) + ") OR " +
		isEarlierRule + ")"
	isOwnRule = "(" + isPermanentRule + " OR " + isGuard + ")"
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
		list = append(list, "add two query rules for each user that only count statements, for the advice about "+
			"proxysql.stateless_users; they change no statement, route or connection")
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
		"(SELECT COUNT(*) FROM runtime_mysql_query_rules WHERE %s AND %s), "+
		"(SELECT MAX(comment) FROM runtime_mysql_query_rules WHERE comment LIKE '%s%%')",
		anyRule(isUnwanted), isPermanentRule, isWanted, earlierGuard)})
	if err != nil || len(rows) != 1 {
		return err
	}
	if values := oldValues(rows[0][2]); len(values) > 0 {
		if err := a.execAll(ctx, "restore variables", loadValues(values)...); err != nil {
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
		wanted = append(wanted, ownRule{comment: countComment, user: user, digest: diagnostics.StateWords},
			ownRule{comment: pinComment, user: user, digest: pinPattern})
	}
	return wanted, err
}

func (a *Admin) readUserNames(ctx context.Context) ([]string, error) {
	rows, err := a.query(ctx, 1, statement{"read users",
		"SELECT DISTINCT username FROM runtime_mysql_users WHERE active = 1 AND frontend = 1 ORDER BY 1"})
	return xslices.Map(rows, func(r []string) string { return r[0] }), err
}

// readStateUse updates stateUse. A rule behind one of a person may miss statements.
func (a *Admin) readStateUse(ctx context.Context) error {
	rows, err := a.query(ctx, 3, statement{"read the hits of query rules", fmt.Sprintf(
		"SELECT username, comment, COALESCE(hits, 0) FROM runtime_mysql_query_rules LEFT JOIN stats_mysql_query_rules "+
			"USING (rule_id) WHERE comment IN (%s) AND rule_id < "+
			"(SELECT COALESCE(MIN(rule_id), 0) FROM runtime_mysql_query_rules WHERE %s IS NOT 1)",
		literals([]string{countComment, pinComment}), isOwnRule)})
	if err != nil {
		return err
	}
	maps.DeleteFunc(a.stateUse, func(user string, use diagnostics.StateUse) bool {
		return !use.IsSeen && !slices.ContainsFunc(rows, func(r []string) bool { return r[0] == user })
	})
	for _, r := range rows {
		use, hasHits := a.stateUse[r[0]], r[2] != "0"
		use.CountedSince = cmp.Or(use.CountedSince, time.Now())
		use.IsSeen = use.IsSeen || (hasHits && r[1] == countComment)
		use.CanPin = use.CanPin || (hasHits && r[1] == pinComment)
		a.stateUse[r[0]] = use
	}
	return nil
}
