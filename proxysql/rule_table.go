package proxysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// The functions in this file change Remora's rows in mysql_query_rules. They never activate an edit
// that a person has not loaded.

const loadRules = "LOAD MYSQL QUERY RULES TO RUNTIME"

// ownRule is a query rule of Remora. It routes nothing, and ends no search for other rules.
type ownRule struct {
	comment, user     string
	flagIn            int
	digest, pattern   string // match_digest and match_pattern
	sharesConnections bool   // multiplex = 2
	message           string // error_msg
}

// anyRule is the SQL condition that runtime, memory or the disk has a rule.
func anyRule(condition string) string {
	return "(" + xslices.Join([]string{"runtime_", "main.", "disk."}, " OR ", func(layer string) string {
		return fmt.Sprintf("EXISTS (SELECT 1 FROM %smysql_query_rules WHERE %s)", layer, condition)
	}) + ")"
}

// whyNoRules returns why Remora must not add a rule; empty if it may.
func (a *Admin) whyNoRules(ctx context.Context) (string, error) {
	if err := a.readClustering(ctx); err != nil {
		return "", err
	}
	if a.cluster.copies(queryRules) {
		return "ProxySQL Cluster would copy Remora's query rules to the other proxies", nil
	}
	if isPending, err := a.pendingRules(ctx); !isPending {
		return "", err
	}
	return "mysql_query_rules has an edit that is not loaded, or mysql_query_rules_fast_routing has rows", nil
}

// pendingRules reports whether a LOAD of the query rules would publish changes by others, or take
// long.
func (a *Admin) pendingRules(ctx context.Context) (bool, error) {
	rows, err := a.query(ctx, 1, statement{"compare query rules",
		"SELECT 1 WHERE EXISTS (SELECT 1 FROM mysql_query_rules_fast_routing) OR " + isEdited(ruleTables[0])})
	return len(rows) > 0, err
}

// isEdited is the SQL condition that a person's rows of a table differ in memory and at runtime.
func isEdited(table string) string {
	where := ""
	if table == ruleTables[0] {
		where = " WHERE active = 1 AND " + isOwnRule + " IS NOT 1"
	}
	return fmt.Sprintf("(EXISTS (%s EXCEPT %s) OR EXISTS (%[2]s EXCEPT %[1]s))",
		"SELECT * FROM main."+table+where, "SELECT * FROM runtime_"+table+where)
}

// replaceRules puts rules in the place of those that meet a condition. They come before all others,
// because ProxySQL may stop at one of those. Ask whyNoRules first.
func (a *Admin) replaceRules(ctx context.Context, condition string, rules []ownRule) error {
	var values []string
	for n, r := range rules {
		values = append(values, fmt.Sprintf("(%d, %d, %t, %s)", n+1, r.flagIn, r.sharesConnections,
			literals([]string{r.user, r.digest, r.pattern, r.message, r.comment})))
	}
	return a.execAll(ctx, "add query rules", "DELETE FROM main.mysql_query_rules WHERE "+condition,
		"INSERT INTO mysql_query_rules (rule_id, active, apply, flagIN, multiplex, username, match_digest, match_pattern, "+
			"error_msg, comment) SELECT (SELECT MIN(0, COALESCE(MIN(rule_id), 0)) FROM mysql_query_rules) - column1, 1, 0, "+
			"column2, CASE WHEN column3 THEN 2 END, NULLIF(column4, ''), NULLIF(column5, ''), NULLIF(column6, ''), "+
			"NULLIF(column7, ''), column8 FROM (VALUES "+strings.Join(values, ", ")+")",
		loadRules)
}

// ruleTables are what LOAD MYSQL QUERY RULES loads. While removeRules keeps a person's edits aside,
// each has a copy whose name begins with asidePrefix.
var ruleTables = []string{"mysql_query_rules", "mysql_query_rules_fast_routing"}

const asidePrefix = "remora_edited_"

// hasRulesAside reports whether removeRules was interrupted.
func (a *Admin) hasRulesAside() bool {
	return slices.ContainsFunc(ruleTables, func(table string) bool { return a.tables[asidePrefix+table] })
}

// removeRules removes rules from the disk, memory and runtime, whatever else is pending.
func (a *Admin) removeRules(ctx context.Context, condition string) error {
	var before, after []string
	for _, table := range ruleTables {
		aside := asidePrefix + table
		rows, err := a.query(ctx, 1, statement{"compare query rules", "SELECT 1 WHERE " + isEdited(table)})
		if err != nil {
			return err
		}
		if len(rows) == 0 && !a.tables[aside] {
			continue
		}
		a.tables[aside] = true
		before = append(before, fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s AS SELECT * FROM main.%s", aside, table),
			"DELETE FROM main."+table, fmt.Sprintf("INSERT INTO main.%s SELECT * FROM runtime_%[1]s", table))
		after = append(after, "DELETE FROM main."+table, fmt.Sprintf("INSERT INTO main.%s SELECT * FROM %s", table, aside),
			"DROP TABLE "+aside)
	}
	remove := "DELETE FROM main.mysql_query_rules WHERE " + condition
	statements := slices.Concat([]string{"DELETE FROM disk.mysql_query_rules WHERE " + condition, remove}, before,
		[]string{remove, loadRules}, after)
	if err := a.execAll(ctx, "remove query rules", statements...); err != nil {
		return err
	}
	for _, table := range ruleTables {
		delete(a.tables, asidePrefix+table)
	}
	a.log.Info("query rules removed")
	return nil
}
