package proxysql

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ProxySQL crashes if a pattern repeats a group without a limit and the statement is long. These
// statements have up to 100 KB.
func TestProxySQLAppliesItsRulesToLongStatements(t *testing.T) {
	s := database(t)
	must(t, s.Exec(within(t), "CREATE TABLE lab.t (id BIGINT)"))
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open})
		sqlExec(t, b.Proxy,
			"UPDATE global_variables SET variable_value = '1048576' WHERE variable_name = 'mysql-query_digests_max_digest_length'",
			"LOAD MYSQL VARIABLES TO RUNTIME")
		b.asSidecar(strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))...)
		b.checkNow(t)
		b.allowMoves(t, "main", true, true)
		c := openClient(t, b)
		c.exec(t, "SELECT 1"+strings.Repeat(", @@sql_mode", 3000))
		c.exec(t, "SELECT 1"+strings.Repeat(", 'a@b'", 12000))
		c.exec(t, "SELECT id FROM lab.t WHERE id IN (0"+strings.Repeat(", id", 20000)+")")
		c.exec(t, "INSERT INTO lab.t VALUES (1)"+strings.Repeat(", (2)", 20000))
	})
}

// ruleLayers returns the IDs of some rules at runtime, in memory and on disk.
func (b *bench) ruleLayers(t *testing.T, where string) string {
	t.Helper()
	ids := func(layer string) string {
		return strings.Join(strings.Fields(table(t, b.Proxy, "SELECT rule_id FROM "+layer+"mysql_query_rules WHERE "+where)), ",")
	}
	return "runtime: " + ids("runtime_") + " memory: " + ids("main.") + " disk: " + ids("disk.")
}

func TestOnlyADeclaredUserGetsTheRuleThatSharesConnections(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "INSERT INTO mysql_query_rules (rule_id, active, comment) VALUES (1, 1, ''), (2, 1, ''), (3, 1, '')",
			loadRules)
		sharing := func() string {
			return table(t, b.Proxy, "SELECT username FROM runtime_mysql_query_rules WHERE multiplex IS NOT NULL UNION "+
				"SELECT username FROM disk.mysql_query_rules WHERE multiplex IS NOT NULL")
		}
		for _, declared := range [][]string{nil, {"app"}, {"o'ther"}, nil} {
			b.asSidecar(declared...)
			b.checkNow(t)
			wantText(t, "the users with the rule", sharing(), strings.Join(declared, ""))
			sqlExec(t, b.Proxy, "SAVE MYSQL QUERY RULES TO DISK")
		}
	})
}

// The rules are those of a sidecar that was killed in a switchover. A person's edit is pending.
func TestTheRulesOfAnEarlierReleaseAreRemoved(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "SAVE MYSQL VARIABLES TO DISK",
			"INSERT INTO mysql_query_rules (rule_id, active, multiplex, comment) VALUES (1, 1, 2, NULL), "+
				"(-1, 1, 2, 'remora: a session that reads a system variable can still use any connection'), "+
				"(-2, 1, NULL, 'remora: counts the statements that reuse LAST_INSERT_ID()'), "+
				"(-3, 1, NULL, 'remora: during a switchover; "+insertDelay+" was 5, "+insertTimeout+" was 10000')",
			loadRules, "SAVE MYSQL QUERY RULES TO DISK", "SET "+insertDelay+" = 0", "LOAD MYSQL VARIABLES TO RUNTIME",
			"UPDATE mysql_query_rules SET rule_id = 2 WHERE rule_id = 1")
		b.admin.cfg.Rules = func() Rules { return Rules{} }
		b.checkNow(t)
		wantText(t, "the rules", b.ruleLayers(t, "1"), "runtime: 1 memory: 2 disk: 1")
		wantText(t, "the variables", b.insertSettings(t), "5 5 5, guards: 0")
	})
}
