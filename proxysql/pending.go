package proxysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
)

// Memory and runtime can differ without an edit, because ProxySQL computes some values itself.
// Such a difference looks exactly like an edit that was saved but not loaded. So whyNotLoad refuses
// only for an edit that is not saved, and loadOnly keeps every other difference out of the LOAD.

// asideTable has the values that loadOnly has taken out of memory.
const asideTable = "remora_pending"

// differingVariables selects the name, the value in memory and the runtime value of each variable
// of a class where these differ, apart from own.
func differingVariables(class string, own []string) string {
	return fmt.Sprintf("SELECT variable_name, m.variable_value, r.variable_value FROM main.global_variables m "+
		"JOIN runtime_global_variables r USING (variable_name) "+
		"WHERE m.variable_value <> r.variable_value AND variable_name LIKE '%s-%%' AND variable_name NOT IN (%s)",
		strings.ToLower(class), literals(own))
}

// whyNotLoad returns the reason why Remora must not load the variables of a class, which is MYSQL
// or ADMIN. It is empty if Remora may, with [loadOnly]. own are the variables that Remora is about
// to set.
func (a *Admin) whyNotLoad(ctx context.Context, class string, own ...string) (string, error) {
	if a.cluster.copies(strings.ToLower(class) + "_variables") {
		return "ProxySQL Cluster would copy all variables of this proxy to the others", nil
	}
	const isUnsaved = " AND (variable_name, m.variable_value) NOT IN (SELECT variable_name, variable_value " +
		"FROM disk.global_variables)"
	rows, err := a.query(ctx, 3, statement{"compare memory and runtime", differingVariables(class, own) + isUnsaved})
	for _, r := range rows {
		if !diagnostics.MeansProxyValue(r[1], r[2]) {
			return r[0] + " has a pending change in memory that LOAD would activate", nil
		}
	}
	return "", err
}

// loadOnly returns statements that load the variables own of a class, and no others: for these,
// memory has the runtime values during the LOAD. If the statements are interrupted, their next run
// restores the memory.
func loadOnly(class string, own ...string) []string {
	const replace = "UPDATE main.global_variables SET variable_value = (SELECT %s = global_variables.variable_name) " +
		"WHERE (variable_name, variable_value) IN (SELECT name, %s FROM " + asideTable + " WHERE name NOT IN (%s))"
	return []string{
		"CREATE TABLE IF NOT EXISTS " + asideTable + " (name VARCHAR PRIMARY KEY, written VARCHAR, active VARCHAR)",
		"INSERT OR REPLACE INTO " + asideTable + " " + differingVariables(class, own),
		fmt.Sprintf(replace, "r.variable_value FROM runtime_global_variables r WHERE r.variable_name", "written", literals(own)),
		loadAll(class),
		fmt.Sprintf(replace, "written FROM "+asideTable+" WHERE name", "active", literals(own)),
		"DROP TABLE " + asideTable,
	}
}

func loadAll(class string) string { return "LOAD " + class + " VARIABLES TO RUNTIME" }
