package doctor

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

func TestOnlyListedSettingsAreFixed(t *testing.T) {
	server := func(how model.SetMethod, name, value string) diagnostics.Fix {
		return diagnostics.Fix{Server: "a:3306", Settings: []model.Setting{{Method: how, Name: name, Value: value}}}
	}
	onProxy := func(name, value string) diagnostics.Fix {
		return diagnostics.Fix{Proxy: "n1", Settings: []model.Setting{{Name: name, Value: value}}}
	}
	for _, f := range []diagnostics.Fix{
		server(model.SetGlobal, "sync_binlog", "1"), server(model.SetPersist, "innodb_flush_log_at_trx_commit", "1"),
		server(model.SetGlobal, "super_read_only", "ON"),
		server(model.ResetPersist, "read_only", ""), server(model.ResetPersist, "super_read_only", ""),
		server(model.SetPersist, "replica_net_timeout", "4"),
		server(model.SetGlobal, "slave_net_timeout", "60"),
		onProxy("mysql-connect_timeout_server_max", "20000"), onProxy("admin-cluster_mysql_servers_diffs_before_sync", "0"),
	} {
		if why := f.Refused().String(); why != "" {
			t.Errorf("%s is refused: %s", f, why)
		}
	}
	for _, f := range []diagnostics.Fix{
		{}, {Server: "a:3306"}, {Server: "a:3306", Proxy: "n1", Settings: []model.Setting{{Method: model.SetGlobal, Name: "sync_binlog", Value: "1"}}},
		server(model.SetGlobal, "sync_binlog", "0"), server(model.SetGlobal, "sync_binlog", "01"),
		server(model.SetGlobal, "sync_binlog", "1; STOP SLAVE"),
		server(model.SetGlobal, "innodb_flush_log_at_trx_commit", "2"),
		server(model.SetGlobal, "read_only", "OFF"), server(model.SetPersist, "read_only", "ON"),
		server(model.SetPersist, "super_read_only", "ON"),
		server(model.SetGlobal, "super_read_only", "OFF"),
		server(model.SetGlobal, "slave_net_timeout", "3"), server(model.SetGlobal, "slave_net_timeout", "3600"),
		server("", "sync_binlog", "1"),
		server("global persist", "sync_binlog", "1"),
		server(model.SetGlobal, "gtid_strict_mode", "ON"), server(model.SetGlobal, "rpl_semi_sync_master_enabled", "0"),
		server(model.ResetPersist, "sync_binlog", ""), server(model.ResetPersist, "read_only", "ON"),
		server(model.SetGlobal, "mysql-connect_timeout_server_max", "20000"), onProxy("sync_binlog", "1"),
		onProxy("mysql-connect_timeout_server_max", "1000"),
		onProxy("mysql-kill_backend_connection_when_disconnect", "true"), onProxy("mysql-monitor_enabled", "false"),
		onProxy("mysql-shun_recovery_time_sec", "10' OR 1"),
		{Server: "a:3306", Settings: []model.Setting{{Method: model.SetGlobal, Name: "sync_binlog", Value: "1"}, {Method: model.SetGlobal, Name: "sync_binlog", Value: "0"}}},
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
		f.Settings = []model.Setting{{
			Method: model.SetMethod(rapid.SampledFrom([]string{"", "global", "persist", "reset", "persist_only"}).Draw(t,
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
