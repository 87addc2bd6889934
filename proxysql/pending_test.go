package proxysql

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// layers returns the value of a variable in memory, at runtime and on disk.
func (b *bench) layers(t testing.TB, name string) string {
	t.Helper()
	return table(t, b.Proxy, "SELECT m.variable_value, r.variable_value, d.variable_value FROM main.global_variables m "+
		"JOIN runtime_global_variables r USING (variable_name) JOIN disk.global_variables d USING (variable_name) "+
		"WHERE variable_name = "+literal(name))
}

func TestAValueThatProxySQLComputesIsNoPendingEdit(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		const name = "mysql-server_capabilities"
		before := b.layers(t, name)
		if values := strings.Fields(before); values[0] == values[1] {
			t.Skip("this ProxySQL starts with the value of its memory")
		}
		b.apply(t, route(5, "db1:3306", topology.Open))
		wantText(t, "after the first route", b.required(t), requiredVariables)
		wantText(t, name, b.layers(t, name), before)
	})
}

func TestAnEditThatWasSavedButNotLoadedStaysPending(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "SET mysql-default_query_delay = 7", "SAVE MYSQL VARIABLES TO DISK")
		b.apply(t, route(5, "db1:3306", topology.Open))
		wantText(t, "after the first route", b.required(t), requiredVariables)
		wantText(t, "the edit", b.layers(t, "mysql-default_query_delay"), "7 0 7")

		_, err := b.admin.Release(within(t), route(5, "db1:3306", topology.Open), tens, false)
		must(t, err)
		wantText(t, "after a release", b.required(t), defaultVariables)
		wantText(t, "the edit after a release", b.layers(t, "mysql-default_query_delay"), "7 0 7")
	})
}

func TestAnInterruptedLoadActivatesNoEditAndLosesNone(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		const name = "mysql-default_query_delay"
		statements := loadOnly("MYSQL", queryRetries)
		sqlExec(t, b.Proxy, "SET "+name+" = 7")
		for end := range statements {
			sqlExec(t, b.Proxy, statements[:end]...)
			sqlExec(t, b.Proxy, statements...)
			wantText(t, "after an interruption before "+statements[end], b.layers(t, name), "7 0 0")
		}
	})
}

func TestLeavingProxySQLClusterActivatesNoEdit(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		const name = "admin-refresh_interval"
		sqlExec(t, b.Proxy, keepAdminVariablesLocal, loadAdmin, "SET "+name+" = 3000",
			"INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', 1)", "LOAD PROXYSQL SERVERS TO RUNTIME")
		hg := Hostgroups{Writer: 10, Reader: 11, RemoveConflicts: true}
		_, err := b.admin.Apply(within(t), route(5, "db1:3306", topology.Open), hg)
		must(t, err)
		wantText(t, "the edit", b.layers(t, name), "3000 2000 2000")
	})
}
