package doctor

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/api/diagnostics"
)

func TestOnlyListedSettingsAreFixed(t *testing.T) {
	server := func(how diagnostics.SetMethod, name, value string) diagnostics.Fix {
		return diagnostics.Fix{Server: "a:3306", Settings: []diagnostics.Setting{{Method: how, Name: name, Value: value}}}
	}
	onProxy := func(name, value string) diagnostics.Fix {
		return diagnostics.Fix{Proxy: "n1", Settings: []diagnostics.Setting{{Name: name, Value: value}}}
	}
	for _, f := range []diagnostics.Fix{
		server(diagnostics.Global, "sync_binlog", "1"), server(diagnostics.Persist, "innodb_flush_log_at_trx_commit", "1"),
		server(diagnostics.Global, "super_read_only", "ON"),
		server(diagnostics.Reset, "read_only", ""), server(diagnostics.Reset, "super_read_only", ""),
		server(diagnostics.Persist, "replica_net_timeout", "4"),
		server(diagnostics.Global, "slave_net_timeout", "60"),
		onProxy("mysql-connect_timeout_server_max", "20000"), onProxy("admin-cluster_mysql_servers_diffs_before_sync", "0"),
	} {
		if why := f.Refused().String(); why != "" {
			t.Errorf("%s is refused: %s", f, why)
		}
	}
	for _, f := range []diagnostics.Fix{
		{}, {Server: "a:3306"}, {Server: "a:3306", Proxy: "n1", Settings: []diagnostics.Setting{{Method: diagnostics.Global, Name: "sync_binlog", Value: "1"}}},
		server(diagnostics.Global, "sync_binlog", "0"), server(diagnostics.Global, "sync_binlog", "01"),
		server(diagnostics.Global, "sync_binlog", "1; STOP SLAVE"),
		server(diagnostics.Global, "innodb_flush_log_at_trx_commit", "2"),
		server(diagnostics.Global, "read_only", "OFF"), server(diagnostics.Persist, "read_only", "ON"),
		server(diagnostics.Persist, "super_read_only", "ON"),
		server(diagnostics.Global, "super_read_only", "OFF"),
		server(diagnostics.Global, "slave_net_timeout", "3"), server(diagnostics.Global, "slave_net_timeout", "3600"),
		server("", "sync_binlog", "1"),
		server("global persist", "sync_binlog", "1"),
		server(diagnostics.Global, "gtid_strict_mode", "ON"), server(diagnostics.Global, "rpl_semi_sync_master_enabled", "0"),
		server(diagnostics.Reset, "sync_binlog", ""), server(diagnostics.Reset, "read_only", "ON"),
		server(diagnostics.Global, "mysql-connect_timeout_server_max", "20000"), onProxy("sync_binlog", "1"),
		onProxy("mysql-connect_timeout_server_max", "1000"),
		onProxy("mysql-kill_backend_connection_when_disconnect", "true"), onProxy("mysql-monitor_enabled", "false"),
		onProxy("mysql-shun_recovery_time_sec", "10' OR 1"),
		{Server: "a:3306", Settings: []diagnostics.Setting{{Method: diagnostics.Global, Name: "sync_binlog", Value: "1"}, {Method: diagnostics.Global, Name: "sync_binlog", Value: "0"}}},
	} {
		if why := f.Refused().String(); why == "" {
			t.Errorf("%s (%+v) is allowed", f, f)
		}
	}
}

// Every allowed fix consists of a few kinds of statements. A value must not add a second statement.
func TestNoFixIsMoreThanASetting(t *testing.T) {
	var names []string
	for name := range diagnostics.Safe {
		names = append(names, name)
	}
	rapid.Check(t, func(t *rapid.T) {
		f := diagnostics.Fix{Server: "a:3306"}
		if rapid.Bool().Draw(t, "proxy") {
			f = diagnostics.Fix{Proxy: "n1"}
		}
		f.Settings = []diagnostics.Setting{{
			Method: diagnostics.SetMethod(rapid.SampledFrom([]string{"", "global", "persist", "reset", "persist_only"}).Draw(t,
				"how")),
			Name: rapid.SampledFrom(names).Draw(t, "name"),
			Value: rapid.OneOf(rapid.SampledFrom([]string{"", "0", "1", "2", "ON", "OFF", "true", "false", "60", "30000", "1; x",
				"1'"}), rapid.StringMatching(`[0-9]{1,6}`)).Draw(t, "value"),
		}}
		if f.Refused() != nil {
			return
		}
		for _, s := range f.Statements() {
			fits := false
			for _, begins := range []string{"SET GLOBAL ", "SET PERSIST ", "RESET PERSIST IF EXISTS ",
				"UPDATE global_variables SET variable_value = '", "LOAD MYSQL VARIABLES TO RUNTIME",
				"LOAD ADMIN VARIABLES TO RUNTIME", "REPLACE INTO disk.global_variables VALUES ('"} {
				fits = fits || strings.HasPrefix(s, begins)
			}
			if !fits || strings.ContainsAny(s, ";\\") || strings.Count(s, "'")%2 != 0 {
				t.Errorf("%q", s)
			}
		}
	})
}
