package proxysql

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestAShortTimeLimitIsReportedIfItCanReachTheWriter(t *testing.T) {
	variable := func(name, ms string) string { return "SET " + name + " = " + ms }
	hostgroup := func(id, ms string) string {
		return "REPLACE INTO mysql_hostgroup_attributes (hostgroup_id, hostgroup_settings) VALUES (" + id +
			`, '{"default_query_timeout": ` + ms + `}')`
	}
	rules := func(rows string) string {
		return "INSERT INTO mysql_query_rules (active, rule_id, username, match_digest, destination_hostgroup, timeout, apply) " +
			"SELECT 1, * FROM (VALUES " + rows + ")"
	}
	const fastRouting = "INSERT INTO mysql_query_rules_fast_routing VALUES ('other', 'shop', 0, 10, '')"
	cases := []struct {
		name, want string
		statements []string
	}{
		{"the defaults", "", nil},
		{"the variable", "mysql-default_query_timeout is 3599999 ms", []string{variable(statementLimit, "3599999")}},
		{"an hour", "", []string{variable(statementLimit, "3600000"), variable(transactionLimit, "3600000"),
			rules("(1, NULL, NULL, 10, 3600000, 1)")}},
		{"transactions", "mysql-max_transaction_time is 5000 ms", []string{variable(transactionLimit, "5000"),
			hostgroup("10", "3600000")}},
		{"idle sessions", "", []string{variable("mysql-max_transaction_idle_time", "5000")}},
		{"the writer hostgroup", "hostgroup 10 is 1000 ms", []string{hostgroup("10", "1000")}},
		{"the reader hostgroup", "", []string{hostgroup("11", "1000")}},
		{"a long limit of the writer", "", []string{variable(statementLimit, "1000"), hostgroup("10", "3600000")}},
		{"an invalid limit of the writer", statementLimit, []string{variable(statementLimit, "1000"), hostgroup("10", `"3600000"`)}},
		{"a rule for a user", "query rule 1", []string{rules("(1, 'app', NULL, NULL, 1, 0)")}},
		{"a rule without a limit", "", []string{rules("(1, 'app', NULL, 10, 0, 1)")}},
		{"a rule for reads", "", []string{rules("(1, NULL, '^SELECT', 11, 1000, 1)")}},
		{"a rule before one for the writer", "query rule 1",
			[]string{rules("(1, NULL, '^SELECT', 11, 1000, 0), (2, NULL, 'FOR UPDATE', 10, NULL, 1)")}},
		{"a rule for the reader that matches COMMIT", "query rule 2",
			[]string{rules("(1, NULL, '^(BEGIN|INSERT)', 10, NULL, 1), (2, NULL, '.', 11, 1000, 1)")}},
		{"a rule for another cluster", "", []string{rules("(1, 'other', NULL, NULL, 1000, 0)")}},
		{"fast routing", "query rule 1", []string{rules("(1, 'other', NULL, NULL, 1000, 0)"), fastRouting}},
	}
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		sqlExec(t, b.Proxy, "INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('other', 'x', 30)",
			"LOAD MYSQL USERS TO RUNTIME")
		for _, c := range cases {
			sqlExec(t, b.Proxy, variable(statementLimit, "86400000"), variable(transactionLimit, "14400000"),
				"DELETE FROM mysql_query_rules", "UPDATE mysql_hostgroup_attributes SET hostgroup_settings = '{}'")
			sqlExec(t, b.Proxy, c.statements...)
			sqlExec(t, b.Proxy, "LOAD MYSQL VARIABLES TO RUNTIME", "LOAD MYSQL QUERY RULES TO RUNTIME", loadServers)
			fresh := newBench(t, b.Proxy)
			got := fresh.status(t, r).ShortLimit
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
			wantText(t, c.name+", for the doctor", fresh.admin.Examine(within(t)).TimeLimits.DescribeShort(10), got)
		}
	})
}
