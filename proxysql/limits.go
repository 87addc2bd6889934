package proxysql

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"

	"github.com/remora-ha/remora/failover/model/topology"
)

// This file reads the time limits at which ProxySQL sends KILL. docs/reference/proxysql.md lists
// all its reasons for a KILL.

const (
	statementLimit   = "mysql-default_query_timeout"
	transactionLimit = "mysql-max_transaction_time"
	// ProxySQL ignores a limit of a hostgroup outside of this range of milliseconds.
	leastLimit, mostLimit = 1000, 20 * 24 * 3600 * 1000

	// A transaction stays in its hostgroup whatever the destination of a rule is, but gets the rule's
	// timeout. So only a rule that is written for reads, or for one digest, spares its COMMIT.
	ruleText       = "COALESCE(r.match_digest, '') || COALESCE(r.match_pattern, '')"
	mayMatchCommit = "r.digest IS NULL AND (r.negate_match_pattern OR " + ruleText + " NOT LIKE '%SELECT%' OR " +
		ruleText + " LIKE '%COMMIT%')"
)

var (
	readLimitingRules = rulesByReach(fmt.Sprint("r.timeout > 0 AND r.timeout < ", topology.LongLimit.Milliseconds()),
		mayMatchCommit)
	// hasHostgroupLimits matches the releases since 3.0.10 and 3.1.10. Earlier ones ignore that key.
	hasHostgroupLimits = regexp.MustCompile(`^[3-9]\.\d+\.\d\d`)
)

// readLimits reads the limits of query rules and hostgroups. [Admin.withVariables] adds the rest.
func (a *Admin) readLimits(ctx context.Context) (limits topology.TimeLimits, err error) {
	limits.Rules, err = a.byGroup(ctx, readLimitingRules)
	if err != nil || !a.tables["runtime_"+attributesTable] || !hasHostgroupLimits.MatchString(a.version) {
		return limits, err
	}
	rows, err := a.query(ctx, 2, statement{"read the settings of hostgroups",
		"SELECT hostgroup_id, hostgroup_settings FROM runtime_" + attributesTable + " WHERE hostgroup_settings <> ''"})
	limits.Hostgroups = map[int]int{}
	for _, r := range rows {
		var settings map[string]json.RawMessage
		_ = json.Unmarshal([]byte(r[1]), &settings) // other JSON than an object sets nothing
		if ms, _ := strconv.Atoi(string(settings["default_query_timeout"])); ms >= leastLimit && ms <= mostLimit {
			limits.Hostgroups[ints(r[:1])[0]] = ms
		}
	}
	return limits, err
}

// withVariables adds the limits of the last reading of the variables.
func (a *Admin) withVariables(limits topology.TimeLimits) topology.TimeLimits {
	limits.Statement, _ = strconv.Atoi(a.variables[statementLimit])
	limits.Transaction, _ = strconv.Atoi(a.variables[transactionLimit])
	return limits
}
