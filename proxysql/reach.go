package proxysql

import (
	"context"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// This file finds the ways to a cluster other than the default hostgroups of its users.

const readDestinations = "SELECT DISTINCT destination_hostgroup, username FROM runtime_mysql_query_rules " +
	"WHERE destination_hostgroup IS NOT NULL LIMIT 10000"

// rulesByReach selects each hostgroup that a query rule r with a condition can reach, and the first
// such rule. A rule without a destination leaves the choice to the user's default and to other
// rules, and so does one for which ignoresDestination holds. A rule without `apply` leaves it to
// later rules, and to the fast routing, whose table can be too large to read.
func rulesByReach(condition, ignoresDestination string) string {
	return "SELECT target.hostgroup, MIN(r.rule_id) FROM runtime_mysql_query_rules r JOIN (" +
		"SELECT rule_id, username, destination_hostgroup AS hostgroup FROM runtime_mysql_query_rules " +
		"WHERE destination_hostgroup IS NOT NULL UNION SELECT NULL, username, default_hostgroup FROM runtime_mysql_users " +
		"UNION SELECT 1e18, NULL, hostgroup_id FROM mysql_servers WHERE EXISTS (SELECT 1 FROM mysql_query_rules_fast_routing)" +
		") target ON target.rule_id = r.rule_id OR (COALESCE(r.username = target.username, 1) AND " +
		"(r.destination_hostgroup IS NULL OR (r.apply = 0 AND target.rule_id > r.rule_id) OR (" + ignoresDestination + "))) " +
		"WHERE " + condition + " GROUP BY 1"
}

// readRuleUsers returns, for each hostgroup, those of the sorted users whom a query rule can send
// there.
func (a *Admin) readRuleUsers(ctx context.Context, users []string) (map[int][]string, error) {
	rows, err := a.query(ctx, 2, statement{"read the destinations of query rules", readDestinations})
	reach, isForAll := map[int][]string{}, map[int]bool{}
	for _, r := range rows {
		group := ints(r[:1])[0]
		_, isUser := slices.BinarySearch(users, r[1])
		if r[1] == "" {
			reach[group], isForAll[group] = users, true
		} else if isUser && !isForAll[group] {
			reach[group] = append(reach[group], r[1])
		}
	}
	return reach, err
}

// ruleUsersOf returns [topology.Proxy.RuleUsers].
func (e *experience) ruleUsersOf(hg Hostgroups, reported []string) []string {
	users := slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.ruleUsers[hg.Writer], e.ruleUsers[hg.Reader]))))
	users = slices.DeleteFunc(users, func(user string) bool { return slices.Contains(reported, user) })
	if len(users) == 0 {
		return nil
	}
	return users[:min(len(users), maxUsers)]
}

// otherHostgroups returns [topology.Proxy.OtherHostgroups].
func (e *experience) otherHostgroups(route topology.Route, hg Hostgroups) []int {
	return xslices.Filter(e.foreignGroups(route.Writer, hg), func(group int) bool { return e.users[group] != nil })
}

// sharedServers returns [topology.Proxy.SharedServers].
func (e *experience) sharedServers(route topology.Route, hg Hostgroups) map[topology.Addr][]int {
	shared := map[topology.Addr][]int{}
	for _, a := range route.Servers {
		if groups := e.foreignGroups(a, hg); len(groups) > 0 {
			shared[a] = groups
		}
	}
	if len(shared) == 0 {
		return nil
	}
	return shared
}

// foreignGroups returns the sorted hostgroups that use a server, apart from those of its cluster.
func (e *experience) foreignGroups(a topology.Addr, hg Hostgroups) []int {
	groups := xslices.Filter(e.groupsOf[a], func(group int) bool { return group != hg.Writer && group != hg.Reader })
	slices.Sort(groups)
	return groups
}
