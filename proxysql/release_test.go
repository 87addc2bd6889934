package proxysql

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// settings returns what Remora may change, in memory and on disk.
func (b *bench) settings(t *testing.T) string {
	var all []string
	for _, db := range []string{"main", "disk"} {
		for _, name := range []string{"mysql_servers", "mysql_replication_hostgroups", "mysql_hostgroup_attributes"} {
			all = append(all, db+"."+name+": "+table(t, b.Proxy, "SELECT * FROM "+db+"."+name+" ORDER BY 1, 2"))
		}
	}
	return strings.Join(all, "\n")
}

func TestAReleaseRestoresTheOperatorsSettings(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "DROP TABLE IF EXISTS "+undoTable,
			"INSERT INTO mysql_servers (hostgroup_id, hostname, weight, max_connections) "+
				"VALUES (10, 'one.example', 5, 70), (11, 'two.example', 9, 70), (11, 'db3', 7, 70), (30, 'other', 1, 1)",
			"INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup, comment) VALUES (10, 11, 'ann''s')",
			"LOAD MYSQL SERVERS TO RUNTIME", "SAVE MYSQL SERVERS TO DISK")
		before, hg := b.settings(t), tens
		hg.RemoveConflicts = true
		r := route(5, "db1:3306", topology.Open)
		r.Readers = []topology.Reader{{Addr: "db2:3306"}, {Addr: "db3:3306"}}
		r.Rows = []topology.Row{{Name: "one.example:3306", Server: "db1:3306"}, {Name: "two.example:3306",
			Server: "db2:3306"}}

		p, err := b.admin.Observe(within(t), r, hg)
		if must(t, err); p.Conflict != "" || p.Writer != r.Writer || !strings.Contains(p.Drift[0], "delete the row in") {
			t.Errorf("observed: %+v", p)
		}
		wantText(t, "after Observe", b.settings(t), before)
		_, err = b.admin.Apply(within(t), r, hg)
		must(t, err)
		must(t, b.admin.Save(within(t), hg))
		managed := b.settings(t)
		if strings.Contains(managed, "db1") || strings.Contains(managed, "db2") || strings.Contains(managed, "ann") {
			t.Errorf("managed:\n%s", managed)
		}
		_, err = b.admin.Release(within(t), r, hg, true)
		must(t, err)
		wantText(t, "after a dry run", b.settings(t), managed)
		for range 2 {
			_, err = b.admin.Release(within(t), r, hg, false)
			must(t, err)
			wantText(t, "after a release", b.settings(t), before)
		}
	})
}
