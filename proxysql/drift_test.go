package proxysql

import (
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestDriftIsReportedAndRepaired(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		for _, c := range []struct {
			name, by string
			load     bool
			drift    []string
			epoch    uint64 // expected epoch before the repair
		}{
			{"a second writer", "UPDATE mysql_servers SET status='ONLINE' WHERE hostname='db2' AND hostgroup_id=10", true,
				[]string{"db2:3306 in hostgroup 10: status ONLINE, expected OFFLINE_HARD"}, 0},
			{"no writer", "UPDATE mysql_servers SET status='OFFLINE_SOFT' WHERE hostname='db1' AND hostgroup_id=10", true,
				[]string{"db1:3306 in hostgroup 10: status OFFLINE_SOFT, expected ONLINE"}, 5},
			{"a reader's weight", "UPDATE mysql_servers SET weight=77 WHERE hostname='db3'", true,
				[]string{"db3:3306 in hostgroup 11: weight 77, expected 3"}, 5},
			{"an unknown reader", "INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (11, 'db9', 3306)", true,
				[]string{"db9:3306 in hostgroup 11: status ONLINE, expected OFFLINE_HARD"}, 5},
			{"a row gone", "DELETE FROM mysql_servers WHERE hostname='db1' AND hostgroup_id=10", true,
				[]string{"db1:3306 in hostgroup 10: absent, expected ONLINE"}, 5},
			{"memory alone", "UPDATE mysql_servers SET status='ONLINE' WHERE hostname='db2' AND hostgroup_id=10", false,
				[]string{"db2:3306 in hostgroup 10: status ONLINE, expected OFFLINE_HARD (in memory, not loaded)"}, 5},
			{"the limit", "UPDATE mysql_hostgroup_attributes SET max_num_online_servers=9", true,
				[]string{"hostgroup 10: max_num_online_servers is not 1"}, 5},
		} {
			t.Run(c.name, func(t *testing.T) {
				reset(t, b.Proxy)
				b.apply(t, r)
				sqlExec(t, b.Proxy, c.by)
				if c.load {
					sqlExec(t, b.Proxy, "LOAD MYSQL SERVERS TO RUNTIME")
				}
				p := b.status(t, r)
				wantText(t, "drift seen", strings.Join(p.Drift, "\n"), strings.Join(c.drift, "\n"))
				if p.Epoch != c.epoch || (c.epoch == 0 && p.Error == "") {
					t.Errorf("epoch %d, want %d: %+v", p.Epoch, c.epoch, p)
				}
				p = b.apply(t, r)
				if looksLikeHold := c.name == "no writer"; !looksLikeHold {
					wantText(t, "drift repaired", strings.Join(p.Drift, "\n"), strings.Join(c.drift, "\n"))
				}
				if p = b.status(t, r); len(p.Drift) > 0 || p.Epoch != 5 || p.Writer != "db1:3306" {
					t.Errorf("healed: %+v", p)
				}
			})
		}
	})
}

// These rows are logged once, but they are no drift. Otherwise the sidecar would try to repair them
// again and again.
func TestRowsOfOthersAreReportedAndNotChanged(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		var logged strings.Builder
		b.admin.log = slog.New(slog.NewTextHandler(&logged, nil))
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		sqlExec(t, b.Proxy, "INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (50, 'other', 3306)",
			"UPDATE mysql_servers SET weight=0 WHERE hostname='db1' AND hostgroup_id=10")
		for range 2 {
			if p := b.status(t, r); len(p.Drift) > 0 || p.Epoch != 5 {
				t.Errorf("status: %+v", p)
			}
			b.apply(t, r)
		}
		wantText(t, "untouched and not loaded",
			table(t, b.Proxy, "SELECT COUNT(*) FROM runtime_mysql_servers WHERE hostgroup_id=50"), "0")
		for _, says := range []string{"other:3306 in hostgroup 50 has a pending change in memory",
			"db1:3306 in hostgroup 10 has weight 0"} {
			if n := strings.Count(logged.String(), says); n != 1 {
				t.Errorf("%q was logged %d times in\n%s", says, n, logged.String())
			}
		}
	})
}

// keepAdminVariablesLocal lets Remora load admin variables on a member of a ProxySQL Cluster.
var keepAdminVariablesLocal = "UPDATE global_variables SET variable_value='0'" +
	" WHERE variable_name='" + syncLimitOf(adminVariables) + "'"

// A LOAD would make all other members copy the table of this one.
func TestNothingIsLoadedThatProxySQLClusterCopies(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', 1)",
			"LOAD PROXYSQL SERVERS TO RUNTIME")
		defer sqlExec(t, b.Proxy, "DELETE FROM proxysql_servers", "LOAD PROXYSQL SERVERS TO RUNTIME")
		b = newBench(t, b.Proxy)
		b.asSidecar("app")
		before, rules := variables(t, b.Proxy), table(t, b.Proxy, "SELECT rule_id FROM mysql_query_rules")
		mine := tens
		mine.RemoveConflicts = true
		r := route(5, "db1:3306", topology.Open)
		_, err := b.admin.Apply(within(t), r, mine)
		wantErr(t, err, ErrConflict)
		b.status(t, r)
		fix := diagnostics.Fix{Proxy: "n1", Settings: []model.Setting{{Name: "mysql-connect_timeout_server_max",
			Value: "20000"}}}
		if err := b.admin.ApplyFix(within(t), fix); err == nil || !strings.Contains(err.Error(), "ProxySQL Cluster") {
			t.Errorf("a fix: %v", err)
		}
		if !maps.Equal(before, variables(t, b.Proxy)) {
			t.Error("variables were changed")
		}
		wantText(t, "rules", table(t, b.Proxy, "SELECT rule_id FROM mysql_query_rules"), rules)
	})
}

func TestAConflictIsRefusedOrTakenOver(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		mine := tens
		mine.RemoveConflicts = true
		cluster := "UPDATE global_variables SET variable_value='%' WHERE " +
			"variable_name='admin-cluster_mysql_servers_diffs_before_sync'"
		for _, c := range []struct {
			name, says string
			by, undo   []string
		}{
			{"replication hostgroups", "mysql_replication_hostgroups has a row (writer_hostgroup 10, reader_hostgroup 11) that uses hostgroup 10",
				[]string{"INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (10, 11)",
					"LOAD MYSQL SERVERS TO RUNTIME"}, nil},
			{"not yet loaded", "mysql_replication_hostgroups has a row (writer_hostgroup 7, reader_hostgroup 10)",
				[]string{"INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (7, 10)"}, nil},
			{"gone from memory only", "runtime_mysql_replication_hostgroups has a row",
				[]string{"INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (10, 11)",
					"LOAD MYSQL SERVERS TO RUNTIME", "DELETE FROM mysql_replication_hostgroups"}, nil},
			{"ProxySQL Cluster", "admin-cluster_mysql_servers_diffs_before_sync is 3",
				[]string{"INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', 1)",
					"LOAD PROXYSQL SERVERS TO RUNTIME", strings.Replace(cluster, "%", "3", 1), keepAdminVariablesLocal,
					"LOAD ADMIN VARIABLES TO RUNTIME"},
				[]string{"DELETE FROM proxysql_servers", "LOAD PROXYSQL SERVERS TO RUNTIME"}},
		} {
			t.Run(c.name, func(t *testing.T) {
				reset(t, b.Proxy)
				defer sqlExec(t, b.Proxy, c.undo...)
				b := newBench(t, b.Proxy) // a new Admin, because the old one checks ProxySQL Cluster again only after seconds
				sqlExec(t, b.Proxy, c.by...)
				r := route(5, "db1:3306", topology.Open)
				p, err := b.admin.Apply(within(t), r, tens)
				wantErr(t, err, ErrConflict)
				if !strings.Contains(p.Conflict, c.says) {
					t.Errorf("conflict: %s, want %s", p.Conflict, c.says)
				}
				if p := b.status(t, r); p.Conflict == "" {
					t.Errorf("status: %+v", p)
				}
				wantText(t, "refused", servers(t, b.Proxy, "mysql_servers"), "")

				p, err = b.admin.Apply(within(t), r, mine)
				must(t, err)
				if p.Conflict != "" || p.Writer != "db1:3306" || p.Epoch != 5 {
					t.Errorf("taken over: %+v", p)
				}
				if p := b.status(t, r); p.Conflict != "" {
					t.Errorf("status: %+v", p)
				}
				sqlExec(t, b.Proxy,
					"INSERT OR IGNORE INTO disk.mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (10, 7), (20, 21)")
				must(t, b.admin.Save(within(t), mine))
				wantText(t, "disk", table(t, b.Proxy, "SELECT writer_hostgroup FROM disk.mysql_replication_hostgroups"), "20")
			})
		}
	})
}

func TestTheRowOfAGroupIsNeverRemoved(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "INSERT INTO mysql_galera_hostgroups "+
			"(writer_hostgroup, backup_writer_hostgroup, reader_hostgroup, offline_hostgroup) VALUES (7, 8, 9, 11)")
		mine := tens
		mine.RemoveConflicts = true
		p, err := b.admin.Apply(within(t), route(5, "db1:3306", topology.Open), mine)
		wantErr(t, err, ErrConflict)
		if !strings.Contains(p.Conflict, "mysql_galera_hostgroups has a row") {
			t.Errorf("conflict: %s", p.Conflict)
		}
		wantText(t, "the row", table(t, b.Proxy, "SELECT writer_hostgroup FROM mysql_galera_hostgroups"), "7")
	})
}

func TestALoadKeepsTheMonitorsChoiceInOtherHostgroups(t *testing.T) {
	const others = " WHERE hostgroup_id > 100 ORDER BY 1, 2"
	onProxies(t, func(t *testing.T, b *bench) {
		// The runtime table has one writer, as after a check of the monitor. Memory has all members.
		sqlExec(t, b.Proxy, "INSERT INTO mysql_servers (hostgroup_id, hostname) VALUES (110, 'g1'), (111, 'g2')", loadServers,
			"UPDATE mysql_servers SET hostgroup_id = 110", "INSERT INTO mysql_galera_hostgroups (writer_hostgroup, "+
				"backup_writer_hostgroup, reader_hostgroup, offline_hostgroup, active) VALUES (110, 111, 112, 113, 0)")
		rows := func(from string) string { return table(t, b.Proxy, "SELECT hostgroup_id, hostname FROM "+from+others) }
		runtime, memory := rows("runtime_mysql_servers"), rows("mysql_servers")
		r := route(5, "db1:3306", topology.Open)
		_, err := b.admin.Apply(within(t), r, tens)
		must(t, err)
		must(t, b.admin.Fence(within(t), r.Cluster, tens, true))
		wantText(t, "runtime", rows("runtime_mysql_servers"), runtime)
		wantText(t, "memory", rows("mysql_servers"), memory)
	})
}

// variables returns the global variables of a proxy by name.
func variables(t testing.TB, p *lab.Proxy) map[string]string {
	t.Helper()
	rows, err := p.Admin().QueryContext(within(t), "SELECT variable_name, variable_value FROM global_variables")
	must(t, err)
	defer rows.Close()
	all := map[string]string{}
	for rows.Next() {
		var name, value string
		must(t, rows.Scan(&name, &value))
		all[name] = value
	}
	must(t, rows.Err())
	return all
}

// A sidecar has died between the statements of a hold.
func TestAnInterruptedChangeOfRemoraIsNotThatOfAnotherTool(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		const hold = "UPDATE mysql_servers SET status = 'OFFLINE_SOFT' WHERE hostgroup_id = 10 AND hostname = 'db1'"
		sqlExec(t, b.Proxy, guards{{ours, r.Epoch, "dead-1"}}.raise().text, hold)
		next := newBench(t, b.Proxy)
		if p := next.status(t, r); !p.IsUnconfirmed {
			t.Error("the interruption is not seen")
		}
		if p := next.apply(t, r); len(p.Drift) > 0 || p.IsUnconfirmed {
			t.Errorf("after the interruption: %+v", p)
		}
		sqlExec(t, b.Proxy, hold)
		if p := next.apply(t, r); len(p.Drift) != 1 {
			t.Errorf("after the same change by a person: %+v", p)
		}
	})
}
