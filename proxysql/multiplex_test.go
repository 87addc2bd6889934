package proxysql

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// During a switchover, sessions that insert can change servers. Remora does not do this if it would
// load changes that another tool has prepared.
func TestEaseLetsInsertingSessionsChangeServers(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		b.admin.cfg.QueryRule = true
		delay := func() string {
			return strings.ReplaceAll(table(t, b.Proxy,
				"SELECT variable_value FROM runtime_global_variables WHERE variable_name LIKE 'mysql-auto_increment_delay_multiplex%' ORDER BY variable_name"), "\n", " ")
		}
		rules := func() string {
			return table(t, b.Proxy, "SELECT COUNT(*) FROM runtime_mysql_query_rules WHERE comment LIKE 'remora: during%'")
		}
		ease := func(cluster string, on, want bool) {
			t.Helper()
			eased, err := b.admin.AllowSessionMoves(within(t), cluster, on)
			must(t, err)
			if eased != want {
				t.Errorf("eased: %v", eased)
			}
		}
		ease("main", true, true)
		ease("other", true, true)
		ease("main", false, true)
		if delay() != "0 100" || rules() != "1" {
			t.Errorf("during a switchover the delay is %s, with %s rules", delay(), rules())
		}
		ease("other", false, false)
		if delay() != "5 10000" || rules() != "0" {
			t.Errorf("afterwards the delay is %s, with %s rules", delay(), rules())
		}
		// A process that ended between two statements has left the variable at 0, also in memory.
		ease("main", true, true)
		sqlExec(t, b.Proxy,
			"UPDATE global_variables SET variable_value = '0' WHERE variable_name = 'mysql-auto_increment_delay_multiplex'",
			"LOAD MYSQL VARIABLES TO RUNTIME")
		ease("main", false, false)
		if delay() != "5 10000" || rules() != "0" {
			t.Errorf("after an interruption the delay is %s, with %s rules", delay(), rules())
		}
		// Another tool saves the rules during a switchover and loads them later.
		ease("main", true, true)
		sqlExec(t, b.Proxy, "SAVE MYSQL QUERY RULES TO DISK")
		ease("main", false, false)
		sqlExec(t, b.Proxy, "LOAD MYSQL QUERY RULES FROM DISK", "LOAD MYSQL QUERY RULES TO RUNTIME")
		end, err := b.admin.begin(within(t))
		must(t, err)
		b.admin.ruleChecked = time.Time{}
		must(t, b.admin.check(within(t), true))
		end()
		if rules() != "0" {
			t.Error("the rule of a switchover stays")
		}
		sqlExec(t, b.Proxy, "UPDATE global_variables SET variable_value = '7' WHERE variable_name = 'mysql-shun_on_failures'")
		ease("main", true, false)
		if delay() != "5 10000" {
			t.Errorf("the delay is %s, though another variable is not loaded", delay())
		}
		ease("main", false, false)
	})
}

func TestSessionsKeepTheirConnectionsIfAnApplicationReusesInsertIDs(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open}
		b.admin.cfg.QueryRule = true
		b.apply(t, r)
		b.status(t, r)
		client := openClient(t, b)
		eventually(t, "ProxySQL has counted the statement", func() (bool, string) {
			client.exec(t, "DO LAST_INSERT_ID() + 1")
			hits := table(t, b.Proxy, "SELECT SUM(hits) FROM stats_mysql_query_rules")
			return hits != "0", hits
		})
		if eased, err := b.admin.AllowSessionMoves(within(t), "main", true); err != nil || eased {
			t.Errorf("eased: %v, error: %v", eased, err)
		}
	})
}
