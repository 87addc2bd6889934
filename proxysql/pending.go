package proxysql

import (
	"context"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
)

// whyNotLoad returns the reason why Remora must not load the variables of a class, which is MYSQL
// or ADMIN. It is empty if Remora may. own are the variables that Remora is about to set.
func (a *Admin) whyNotLoad(ctx context.Context, class string, own ...string) (string, error) {
	class = strings.ToLower(class)
	if a.cluster.copies(class + "_variables") {
		return "ProxySQL Cluster would copy all variables of this proxy to the others", nil
	}
	rows, err := a.query(ctx, 3, statement{"compare memory and runtime", fmt.Sprintf(
		"SELECT variable_name, m.variable_value, r.variable_value FROM main.global_variables m "+
			"JOIN runtime_global_variables r USING (variable_name) "+
			"WHERE m.variable_value <> r.variable_value AND variable_name LIKE '%s-%%' AND variable_name NOT IN (%s)",
		class, literals(own))})
	for _, r := range rows {
		if !diagnostics.MeansProxyValue(r[0], r[1], r[2]) {
			return r[0] + " has a pending change in memory that LOAD would activate", nil
		}
	}
	return "", err
}
