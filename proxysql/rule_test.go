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
		b.admin.cfg.QueryRule = true
		_, err := b.admin.AllowSessionMoves(within(t), "main", true)
		must(t, err)
		c := openClient(t, b)
		c.exec(t, "SELECT 1"+strings.Repeat(", @@sql_mode", 3000))
		c.exec(t, "SELECT 1"+strings.Repeat(", 'a@b'", 12000))
		c.exec(t, "SELECT id FROM lab.t WHERE id IN (0"+strings.Repeat(", id", 20000)+")")
		c.exec(t, "INSERT INTO lab.t VALUES (1)"+strings.Repeat(", (2)", 20000))
		_, err = b.admin.AllowSessionMoves(within(t), "main", false)
		must(t, err)
	})
}
