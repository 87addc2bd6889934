package doctor

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestAHealthyFleetHasNoFindings(t *testing.T) {
	r := Examine(well())
	if len(r.Findings) > 0 || r.Servers != 5 || r.Sidecars != 3 || !slices.Equal(r.Clusters, []string{"main", "shop"}) {
		t.Errorf("%+v", r)
	}
}

var sicknesses = []sick{
	{"server_unreadable", diagnostics.Unknown, "b:3306", "no response within 3s", "", main(1, func(s *Server) { s.State, s.Error = nil, "no response within 3s" })},
	{"server_unreadable", diagnostics.Error, "b:3306", "Remora cannot log in: Access denied", "", main(1, func(s *Server) { s.State, s.Error, s.Denied = nil, "Access denied", true })},
	{"server_unreadable", diagnostics.Error, "b:3306", "because it does not send its password to an unverified server: its key is not configured", "", main(1, func(s *Server) {
		s.State, s.Error, s.Denied, s.SessionsRefused = nil, "refused", true, "its key is not configured"
	})},
	{"irreversible_tables", diagnostics.Hint, "a:3306", "cascades from `shop`.`orders`", "",
		main(0, func(s *Server) { s.Irreversible.Parents = []string{"`shop`.`orders`"} })},
	{"sequence", diagnostics.Error, "b:3306", "sequence s is behind", "", main(1, func(s *Server) { s.LaggingSequences = []string{"s is behind"} })},
	{"node_login", diagnostics.Error, "n2", "x509: certificate has expired", "", logIns(topology.LoginFailures{Servers: topology.Refusals{Count: 1, First: "a:3306", Error: "x509: certificate has expired"}})},
	{"node_login", diagnostics.Error, "n2", "cannot log in with mysql.password to a:3306 and 2 more: denied", "", logIns(topology.LoginFailures{Servers: topology.Refusals{Count: 3, First: "a:3306", Error: "denied"}})},
	{"node_login", diagnostics.Error, "n2", "cannot log in with mysql.replication_password to a:3306: denied", "", logIns(topology.LoginFailures{Replication: topology.Refusals{Count: 1, First: "a:3306", Error: "denied"}})},
	{"proxy_login", diagnostics.Error, "n2's proxy", "cannot open a new connection to this proxy: denied", "", func(f *Facts) { f.Nodes[1].Proxy.LoginError = "denied" }},
	{"server_unreadable", diagnostics.Unknown, "b:3306", "cannot read the status", "", main(1, func(s *Server) { s.ReadErrors = []string{"cannot read the status"} })},
	{"server_unreadable", diagnostics.Unknown, "cluster shop", "Remora has not discovered any servers in this cluster", "", func(f *Facts) { f.Clusters[1].Servers = nil }},
	{"password_protection", diagnostics.Error, "x:3306", "will not send it, because no key", "", shop(0, func(s *Server) { s.SessionsRefused = "no key" })},
	{"discovery", diagnostics.Hint, "d:3306", "does not match discovery.allow", "", func(f *Facts) { f.Clusters[0].NotAllowed = []topology.Addr{"d:3306"} }},
	{"binary_log", diagnostics.Error, "b:3306", "log_bin is off", "", main(1, func(s *Server) { s.State.LogBin = false })},
	{"binary_log", diagnostics.Error, "y:3306", "does not write replicated transactions", "", shop(1, func(s *Server) { s.State.LogReplicaUpdates = false })},
	{"group_member", diagnostics.Error, "b:3306", "is a member of a Galera cluster", "", main(1, func(s *Server) {
		s.State.Group = topology.Galera
		s.Variables["read_only"], s.Origins["read_only"] = "OFF", "COMPILE-TIME" // a member gets no other advice
	})},
	{"binlog_format", diagnostics.Warning, "a:3306", "MIXED", "", main(0, func(s *Server) { s.State.BinlogFormat = "MIXED" })},
	{"binlog_format", diagnostics.Hint, "a:3306", "MINIMAL", "", main(0, variable("binlog_row_image", "MINIMAL"))},
	{"host_blocking", diagnostics.Warning, "a:3306", "after 100 interrupted", "SET GLOBAL max_connect_errors = 1000000", main(0, func(s *Server) {
		variable("skip_name_resolve", "OFF")(s)
		variable("max_connect_errors", "100")(s)
	})},
	{"channel_heartbeat", diagnostics.Warning, "b:3306", "is 30s instead of 0.5 s", "", main(1, func(s *Server) { s.State.Sources[0].HeartbeatPeriod = 30 * second })},
	{"report_host", diagnostics.Warning, "b:3306", "not set", "", main(1, func(s *Server) { s.State.ReportedAs = "" })},
	{"report_host", diagnostics.Warning, "b:3306", "specify other:3306", "", main(1, func(s *Server) { s.State.ReportedAs = "other:3306" })},
	{"read_only_at_boot", diagnostics.Error, "b:3306", "is writable at startup, because read_only is OFF (variable source: compile-time)", "", main(1, func(s *Server) { s.Variables["read_only"], s.Origins["read_only"] = "OFF", "COMPILE-TIME" })},
	{"read_only_at_boot", diagnostics.Error, "x:3306", "because `read_only = OFF` is persisted", "RESET PERSIST IF EXISTS read_only", shop(0, func(s *Server) { s.Persisted = map[string]string{"read_only": "OFF"} })},
	{"read_only_at_boot", diagnostics.Error, "x:3306", "is writable at startup", "", shop(0, func(s *Server) {
		s.Variables["read_only"], s.Origins = "OFF", map[string]string{"read_only": "COMPILED"}
	})},
	{"read_only_at_boot", diagnostics.Hint, "x:3306", "but belongs in the option file", "", shop(0, func(s *Server) { s.Persisted = map[string]string{"read_only": "ON"} })},
	{"read_only_at_boot", diagnostics.Warning, "x:3306", "is set to `never`", "", all(withPolicy(func(p *policy.Policy) { p.Repair.ReadOnlyPrimary = policy.ReadOnlyNever }),
		shop(0, func(s *Server) { s.Persisted = map[string]string{"read_only": "ON"} }))},
	{"super_read_only", diagnostics.Warning, "y:3306", "but super_read_only is OFF", "SET GLOBAL super_read_only = ON", shop(1, func(s *Server) { s.State.SuperReadOnly = false })},
	{"server_id", diagnostics.Error, "c:3306", "this server has the same server_id as a:3306 (server_id = 1)", "", main(2, func(s *Server) { s.State.ServerID = 1 })},
	{"server_id", diagnostics.Error, "y:3306", "server_uuid", "", shop(1, func(s *Server) { s.State.ServerUUID = "x:3306" })},
	{"gtid", diagnostics.Warning, "a:3306", "gtid_strict_mode is off", "", main(0, func(s *Server) { s.State.GTIDStrict = false })},
	{"gtid", diagnostics.Error, "y:3306", "OFF_PERMISSIVE", "", shop(1, func(s *Server) { s.State.GTIDMode = "OFF_PERMISSIVE" })},
	{"gtid", diagnostics.Warning, "y:3306", "WARN", "", shop(1, variable("enforce_gtid_consistency", "WARN"))},
	{"durability", diagnostics.Error, "b:3306", "sync_binlog is 1000", "SET GLOBAL sync_binlog = 1", main(1, unsynced("sync_binlog", "1000", "SQL"))},
	{"durability", diagnostics.Error, "b:3306", "sync_binlog is 0", "SET GLOBAL sync_binlog = 1", main(1, unsynced("sync_binlog", "0", "CONFIG"))},
	{"durability", diagnostics.Warning, "b:3306", "sync_binlog is 0", "SET GLOBAL sync_binlog = 1", all(keeping, main(1, unsynced("sync_binlog", "0", "CONFIG")))},
	{"durability", diagnostics.Error, "b:3306", "commit is 2", "",
		all(keeping, main(1, unsynced("innodb_flush_log_at_trx_commit", "2", "CONFIG")))}, // without SUPER
	{"equal_settings", diagnostics.Warning, "b:3306", "sql_mode is ANSI, but empty on the primary", "",
		all(main(0, variable("sql_mode", "")), main(1, variable("sql_mode", "ANSI")))},
	{"equal_settings", diagnostics.Hint, "b:3306", "other values of max_connections", "",
		all(main(0, variable("max_connections", "500")), main(1, variable("max_connections", "151")))},
	{"equal_definitions", diagnostics.Warning, "b:3306", "column a is bigint", "", func(f *Facts) {
		f.Clusters[0].Readiness.Risks = []model.Risk{{Condition: "equal_definitions", Server: "b:3306", Message: "column a is bigint"}}
	}},
	{"unused_rule", diagnostics.Warning, "policy.servers", `"db9*" matches no server`, "", func(f *Facts) {
		f.Clusters[0].Policy.Servers = []policy.ServerRule{{Match: "y"}, {Match: "db9*", Promotion: policy.MustNot}}
	}},
	{"flush_method", diagnostics.Error, "b:3306", "is nosync", "", main(1, variable("innodb_flush_method", "nosync"))},
	{"binlog_filters", diagnostics.Error, "a:3306", "has filters", "", func(f *Facts) {
		f.Clusters[0].Readiness.Risks = []model.Risk{{Condition: "binlog_filters", Server: "a:3306", Message: "it has filters"}}
	}},
	{"table_engine", diagnostics.Error, "b:3306", "shop.t uses MyISAM", "", main(1, withMyISAM)},
	{"table_engine", diagnostics.Hint, "b:3306", "the policy accepts this", "", all(main(1, withMyISAM),
		withPolicy(func(p *policy.Policy) { p.Exceptions = []policy.Exception{{Condition: "table_engine", Name: "shop.*"}} }))},
	{"table_engine", diagnostics.Hint, "b:3306", "could not check", "", main(1, func(s *Server) { s.Unchecked = []string{"table_engine"} })},
	{"privileged_account", diagnostics.Error, "b:3306", "the account app@%", "", main(1, func(s *Server) {
		s.Privileged = []model.PrivilegedAccount{{User: "app", Host: "%", Role: "dba"},
			{User: "root", Host: "%", Privilege: "SUPER"}}
	})},
	{"doubted", diagnostics.Error, "b:3306", "lacks tables", "", func(f *Facts) {
		f.Clusters[0].Readiness.Risks = []model.Risk{{Condition: "doubted", Server: "b:3306", Message: "b:3306 lacks tables"}}
	}},
	{"foreign_acknowledger", diagnostics.Error, "a:3306", "1 semi-sync client", "", func(f *Facts) {
		f.Clusters[0].Readiness.Risks = []model.Risk{{Condition: "foreign_acknowledger", Server: "a:3306",
			Message: "1 semi-sync client"}}
	}},
	{"durability", diagnostics.Error, "y:3306", "innodb_flush_log_at_trx_commit is 2", "SET PERSIST innodb_flush_log_at_trx_commit = 1",
		all(withPolicy(func(p *policy.Policy) { p.Durability = policy.SemiSync }),
			shop(1, unsynced("innodb_flush_log_at_trx_commit", "2", "DYNAMIC")))},
	{"event_scheduler", diagnostics.Warning, "b:3306", "event_scheduler is OFF on this server but ON on the primary", "", main(0, variable("event_scheduler", "ON"))},
	{"event_scheduler", diagnostics.Error, "b:3306", "events are enabled on this replica (1 in total)", "", main(1, func(s *Server) { s.Variables["event_scheduler"], s.Events = "ON", []string{"EVENT `lab`.`e`"} })},
	{"versions", diagnostics.Warning, "b:3306", "this server runs version 10.6.20", "", main(1, func(s *Server) { s.State.Version = "10.6.20-MariaDB" })},
	{"server_untested", diagnostics.Warning, "b:3306", "MariaDB 12.3, but", "", main(1, func(s *Server) { s.State.Version = "12.3.1-MariaDB" })},
	{"server_untested", diagnostics.Warning, "y:3306", "MySQL 26.7, but", "", shop(1, func(s *Server) { s.State.Version = "26.7.0" })},
	{"binlog_engine", diagnostics.Error, "b:3306", "does not support semi-sync", "", func(f *Facts) {
		f.Clusters[0].Policy.Durability = policy.SemiSync
		f.Clusters[0].Servers[1].Variables["binlog_storage_engine"] = "InnoDB"
	}},
	{"versions", diagnostics.Hint, "y:3306", "this server runs version 8.4.2", "", shop(1, func(s *Server) { s.State.Version = "8.4.2" })},
	{"versions", diagnostics.Error, "b:3306", "this server runs mysql", "", main(1, func(s *Server) {
		s.State.Flavor, s.State.Version, s.State.SuperReadOnly = "mysql", "8.4.3", true
		s.Variables["rpl_semi_sync_source_enabled"], s.Variables["rpl_semi_sync_replica_enabled"] = "", ""
	})},
	{"privileges", diagnostics.Hint, "y:3306", "is missing CLONE_ADMIN", "", shop(1, missing(UseClone, "CLONE_ADMIN"))},
	{"clone", diagnostics.Error, "a:3306", "MariaDB does not support CLONE", "", withPolicy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone })},
	{"clone", diagnostics.Hint, "y:3306", "the clone plugin is not active", "", func(f *Facts) { f.Clusters[1].Policy.Rejoin = policy.RejoinClone }},
	{"clone", diagnostics.Error, "y:3306", "8.0.17 or newer", "", func(f *Facts) {
		f.Clusters[1].Policy.Rejoin = policy.RejoinClone
		for i := range f.Clusters[1].Servers {
			f.Clusters[1].Servers[i].State.Version = "8.0.16"
		}
	}},
	{"clock", diagnostics.Warning, "b:3306", "3s behind", "", main(1, func(s *Server) { s.Clock = &Clock{Ahead: -3 * time.Second} })},
	{"clock", diagnostics.Warning, "b:3306", "3s ahead", "", main(1, func(s *Server) { s.Clock = &Clock{Ahead: 3 * time.Second, Uncertainty: time.Second} })},

	{"channel_retry", diagnostics.Warning, "b:3306", "retry interval is 1m0s", "", main(1, func(s *Server) { s.Channels[0].ConnectRetry = 60 * second })},
	{"channel_retry", diagnostics.Error, "y:3306", "after 5 failed attempts", "", shop(1, func(s *Server) { s.Channels[0].Retries = &number5 })},
	{"channel_failover", diagnostics.Error, "y:3306", "can change its source automatically", "", shop(1, func(s *Server) { s.Channels[0].AutoFailover = true })},
	{"channel_heartbeat", diagnostics.Error, "b:3306", "heartbeats are disabled", "", main(1, func(s *Server) { s.State.Sources[0].HeartbeatPeriod = 0 })},
	{"channel_heartbeat", diagnostics.Error, "y:3306", "heartbeats are disabled", "", shop(1, func(s *Server) { s.State.Sources[0].HeartbeatPeriod = 0 })},
	{"channel_heartbeat", diagnostics.Error, "y:3306", "performance_schema is OFF", "", shop(1, func(s *Server) { s.State.Sources[0].HeartbeatPeriod, s.Variables["performance_schema"] = 0, "OFF" })},
	{"channel_heartbeat", diagnostics.Error, "b:3306", "heartbeat period of 30s", "", main(1, func(s *Server) {
		s.State.Sources[0].HeartbeatPeriod = 30 * second
		s.Variables["slave_net_timeout"] = "20"
	})},
	{"net_timeout", diagnostics.Warning, "b:3306", "slave_net_timeout is 3600 s", "SET GLOBAL slave_net_timeout = 60", main(1, variable("slave_net_timeout", "3600"))},
	{"kill_timeout", diagnostics.Hint, "b:3306", "is 5 s", "", main(1, func(s *Server) {
		s.State.Version, s.Variables["rpl_semi_sync_slave_kill_conn_timeout"] = "11.8.9-MariaDB", "5"
	})},
	{"net_timeout", diagnostics.Warning, "y:3306", "replica_net_timeout is 3600 s", "SET PERSIST replica_net_timeout = 60", shop(1, variable("replica_net_timeout", "3600"))},
	{"appliers", diagnostics.Hint, "b:3306", "1 transaction at a time", "SET GLOBAL slave_parallel_threads = 32", main(1, variable("slave_parallel_threads", "0"))},
	{"appliers", diagnostics.Error, "y:3306", "the 32 applier threads", "SET PERSIST replica_preserve_commit_order = ON", shop(1, variable("replica_preserve_commit_order", "OFF"))},
	{"relay_log", diagnostics.Error, "y:3306", "relay_log_recovery is ON", "", all(withPolicy(func(p *policy.Policy) { p.Durability = policy.SemiSync }), shop(1, variable("relay_log_recovery", "ON")))},
	{"relay_log", diagnostics.Error, "y:3306", "relay_log_recovery is OFF, and this replica does not use GTIDs", "", shop(1, func(s *Server) { s.State.Sources[0].GTID = false })},
	{"candidate", diagnostics.Error, "cluster main", "no replica can be promoted: b lags", "", func(f *Facts) {
		f.Clusters[0].Readiness.Obstacles = []model.Refusal{{Rule: "no_candidate"}, {Rule: "lag", Message: "b lags"}}
	}},
	{"preflight", diagnostics.Error, "cluster main", "cannot open a new connection", "", func(f *Facts) {
		f.Clusters[0].Readiness.Obstacles = []model.Refusal{{Rule: "preflight", Remedy: "renew the certificate",
			Message: "Remora cannot open a new connection to b"}}
	}},
	{"own_semi_sync", diagnostics.Warning, "x:3306", "the policy sets `durability: async`", "", func(f *Facts) {
		f.Clusters[1].Policy.Durability, f.Clusters[1].Servers[0].State.SemiSync.SourceEnabled = policy.Async, true
	}},
	{"unstored_account", diagnostics.Warning, "y:3306", "is not stored", "", func(f *Facts) {
		f.Clusters[1].Servers[1].Channels[0].IsUnstored = true
	}},
	{"paused", diagnostics.Warning, "cluster main", "paused by ann: new disks", "", func(f *Facts) { f.Clusters[0].Paused = &model.Paused{By: "ann", Reason: "new disks"} }},
	{"skipped_errors", diagnostics.Error, "y:3306", "replica_skip_errors is 1062", "", shop(1, variable("replica_skip_errors", "1062"))},
	{"skipped_errors", diagnostics.Error, "b:3306", "IDEMPOTENT", "", main(1, variable("slave_exec_mode", "IDEMPOTENT"))},
	{"replica_start", diagnostics.Warning, "y:3306", "skip_replica_start is ON", "", shop(1, variable("skip_replica_start", "ON"))},
	{"semi_sync_at_start", diagnostics.Error, "y:3306", "is ON at startup", "", all(withPolicy(func(p *policy.Policy) { p.Durability = policy.SemiSync }),
		shop(1, variable("rpl_semi_sync_replica_enabled", "ON")),
		shop(1, func(s *Server) { s.Origins = map[string]string{"rpl_semi_sync_replica_enabled": "GLOBAL"} }))},
	{"discovery", diagnostics.Hint, "cluster main", "discovery.allow is empty", "", func(f *Facts) { f.Clusters[0].AllowsAll = true }},
	{"discovery", diagnostics.Warning, "y:3306", "sends this server no password", "", shop(1, func(s *Server) { s.WithholdPasswords = true })},
	{"semi_sync_plugin", diagnostics.Error, "y:3306", "the semi-sync source plugin is not installed", "", all(withPolicy(func(p *policy.Policy) { p.Durability = policy.SemiSync }),
		shop(1, func(s *Server) { delete(s.Variables, "rpl_semi_sync_source_enabled") }))},

	{"privileges", diagnostics.Error, "a:3306", "is missing PROCESS", "", main(0, missing(UseAlways, "PROCESS"))},
	{"privileges", diagnostics.Warning, "a:3306", "is missing SELECT", "", main(0, missing(UseSave, "SELECT"))},
	{"privileges", diagnostics.Warning, "y:3306", "is missing CLONE_ADMIN", "", all(func(f *Facts) { f.Clusters[1].Policy.Rejoin = policy.RejoinClone },
		shop(0, func(s *Server) { s.Plugins["clone"] = true }), shop(1, func(s *Server) {
			missing(UseClone, "CLONE_ADMIN")(s)
			s.Plugins["clone"] = true
		}))},
	{"privileges", diagnostics.Warning, "y:3306", "is missing EVENT", "", all(func(f *Facts) { f.Clusters[1].Want.Events = true }, shop(1, missing(UseEvents, "EVENT")))},
	{"replication_account", diagnostics.Error, "a:3306", "no replication account is configured", "", func(f *Facts) { f.Clusters[0].Want.ReplicationUser = "" }},
	{"replication_account", diagnostics.Error, "a:3306", "Access denied", "", main(0, func(s *Server) { s.ReplicationRefused = "Error 1045: Access denied" })},
	{"replication_account", diagnostics.Error, "a:3306", "does not exist", "", main(0, func(s *Server) { s.Replication = []Account{} })},
	{"replication_account", diagnostics.Error, "a:3306", "'repl'@'10.%' is missing REPLICATION SLAVE", "", main(0, func(s *Server) {
		s.Replication = []Account{{Name: "'repl'@'10.%'", Missing: map[Use][]string{UseReplicate: {"REPLICATION SLAVE"}},
			Grant: map[Use][]string{UseReplicate: {"GRANT"}}}}
	})},
	{"execute_privilege", diagnostics.Warning, "a:3306", "EXECUTE or ALL on *.*", "",
		main(0, func(s *Server) { s.Account.Executes = []string{"*.*"} })},
	{"account_limits", diagnostics.Error, "a:3306", "is 3 for Remora's account, but Remora needs up to 7", "", main(0, func(s *Server) { s.Account.Limit = number3 })},
	{"tls", diagnostics.Hint, "a:3306", "does not offer TLS", "", func(f *Facts) {
		f.Clusters[0].Want.TLS = "preferred"
		for i := 1; i < 3; i++ {
			f.Clusters[0].Servers[i].Cipher = "TLS_AES_256_GCM_SHA384"
		}
	}},
	{"tls", diagnostics.Warning, "y:3306", "replicates without TLS", "", func(f *Facts) { f.Clusters[1].Want.ReplicationTLS = true }},
	{"tls", diagnostics.Warning, "y:3306", "an old primary would rejoin with {ca: /other.pem}", "", all(tlsWanted, shop(1, func(s *Server) {
		s.Channels[0].TLS, s.Channels[0].Files = true, ChannelFiles{"/ca.pem", "/c.pem", "/k.pem"}
	}))},
	{"tls", diagnostics.Warning, "y:3306", "does not verify", "", all(tlsWanted, func(f *Facts) { f.Clusters[1].Want.Verify = true }, shop(1, func(s *Server) { s.Channels[0].TLS, s.Channels[0].Files.CA = true, "/other.pem" }))},
	{"tls", diagnostics.Hint, "y:3306", "additional TLS options", "", all(tlsWanted, shop(1, func(s *Server) {
		s.Channels[0].TLS, s.Channels[0].Files.CA, s.Channels[0].HasOtherTLS = true, "/other.pem", true
	}))},
	{"tls", diagnostics.Warning, "a:3306", "valid only until 2027-01-20", "", main(0, func(s *Server) { s.Cipher, s.CertificateUntil = "AES", noon.AddDate(0, 0, 12) })},

	{"proxy_unreachable", diagnostics.Unknown, "n2's proxy", "connection refused", "", func(f *Facts) { f.Nodes[1].Proxy = &Proxy{Error: "connection refused"} }},
	{"proxy_conflict", diagnostics.Error, "n2's proxy", "mysql_galera_hostgroups has a row for", "", func(f *Facts) {
		f.Nodes[1].Proxy.HostgroupRules = []HostgroupRule{{"mysql_galera_hostgroups", []int{10, 11, 12, 13}}}
	}},
	{"proxy_conflict", diagnostics.Error, "n2's proxy", "mysql_replication_hostgroups has a row for",
		"",
		func(f *Facts) {
			f.Nodes[1].Proxy.HostgroupRules = []HostgroupRule{{"mysql_replication_hostgroups", []int{10, 11}}}
		}},
	{"proxy_conflict", diagnostics.Error, "n2's proxy", "proxysql_servers has 2 rows",
		"UPDATE global_variables SET variable_value = '0' WHERE variable_name = 'admin-cluster_mysql_servers_diffs_before_sync'; LOAD ADMIN VARIABLES TO RUNTIME; " +
			"REPLACE INTO disk.global_variables VALUES ('admin-cluster_mysql_servers_diffs_before_sync', '0')",
		func(f *Facts) { f.Nodes[1].Proxy.Peers = 2 }},
	{"proxy_kills", diagnostics.Error, "n1's proxy", "disconnect is true", repaired(varKills, "false"), proxy(0, varKills, "true")},
	{"proxy_pools", diagnostics.Warning, "a:3306", "may open 1000 connections to the primary, but max_connections is 151", "",
		func(f *Facts) {
			f.Nodes[0].Proxy.Pools = map[int]int{f.Clusters[0].WriterGroup: 1000}
			for n := range f.Clusters[0].Servers {
				f.Clusters[0].Servers[n].State.MaxConnections = 151 + 1000*n
			}
		}},
	{"proxy_open_files", diagnostics.Warning, "n1's proxy", "only 1024 files", "", func(f *Facts) {
		proxy(0, varClients, "2048")(f)
		f.Nodes[0].Proxy.OpenFiles = 1024
	}},
	{"proxy_hold_time", diagnostics.Warning, "n1's proxy", "is 10000 ms", repaired(varHold, "20000"), proxy(0, varHold, "10000")},
	{"proxy_hold_time", diagnostics.Warning, "n1's proxy", "is 20000 ms", repaired(varHold, "35000"), all(withPolicy(func(p *policy.Policy) { p.Switchover.Timeout = 30 * second }), proxy(1, varHold, "40000"))},
	{"proxy_connect_retries", diagnostics.Warning, "n1's proxy", "is 0", repaired(varConnectRetries, "10"), proxy(0, varConnectRetries, "0")},
	{"proxy_query_retries", diagnostics.Error, "n1's proxy", "is 1", repaired(varQueryRetries, "0"), proxy(0, varQueryRetries, "1")},
	{"proxy_query_retries", diagnostics.Error, "n1's proxy", "is 1 on disk", repaired(varQueryRetries, "0"), func(f *Facts) { f.Nodes[0].Proxy.Disk[varQueryRetries] = "1" }},
	{"proxy_query_retries", diagnostics.Error, "n1's proxy", "is 1", "", all(proxy(0, varQueryRetries, "1"), func(f *Facts) { f.Nodes[0].Proxy.WhyNoLoad = "it is copied" })},
	{"proxy_time_limit", diagnostics.Error, "n1's proxy", "2000 ms", "", func(f *Facts) { f.Nodes[0].Proxy.TimeLimits.Statement = 2000 }},
	{"proxy_retry_rule", diagnostics.Error, "n1's proxy", "query rule 7", "", func(f *Facts) { f.Nodes[0].Proxy.RetryingRules = map[int]int{10: 7, 20: 3} }},
	{"proxy_passwords", diagnostics.Warning, "n1's proxy", "mysql-monitor_password", "", func(f *Facts) { f.Nodes[0].Proxy.DefaultPasswords = []string{"mysql-monitor_password"} }},
	{"proxy_pinned_sessions", diagnostics.Hint, "n1's proxy", "user app that keep their connection", "", func(f *Facts) {
		f.Nodes[0].Proxy.StateUse = map[string]diagnostics.StateUse{"app": {CanPin: true}}
	}},
	{"proxy_stateless_users", diagnostics.Warning, "n1's proxy", "names ap, which is not", "", func(f *Facts) {
		f.Nodes[0].Proxy.StatelessUsers = []string{"ap"}
	}},
	{"proxy_insert_ids", diagnostics.Error, "n1's proxy", "use LAST_INSERT_ID()", "", all(proxy(0, varInsertDelay, "0"), func(f *Facts) {
		f.Nodes[0].Proxy.UsesInsertIDs = true
	})},
	{"proxy_server_version", diagnostics.Warning, "n1's proxy", "is 8.0.11, but a:3306 reports 5.5.5-10.11", repaired(varVersion, "5.5.5-10.11.14-MariaDB-log"),
		proxy(0, varVersion, "8.0.11")},
	{"proxy_server_version", diagnostics.Warning, "n1's proxy", "is 10.11.14-MariaDB, but a:3306 reports 5.5.5-10.11", repaired(varVersion, "5.5.5-10.11.14-MariaDB-log"),
		proxy(0, varVersion, "10.11.14-MariaDB")},
	{"proxy_server_version", diagnostics.Warning, "n1's proxy", "reports 5.5.5-10.11", repaired(varVersion, "5.5.5-10.11.14-MariaDB"),
		all(proxy(0, varVersion, "8.0.11"), main(0, func(s *Server) { s.State.Version = "10.11.14-MariaDB'; DROP TABLE t" }))},
	{"proxy_one_writer", diagnostics.Error, "n1's proxy", "for hostgroup 30 is not 1", "", func(f *Facts) { delete(f.Nodes[0].Proxy.Online, 30) }},
	{"proxy_one_writer", diagnostics.Warning, "n1's proxy", "ProxySQL 2.5.5 ignores", "", func(f *Facts) { f.Nodes[0].Proxy.Version = "2.5.5" }},
	{"proxy_monitor", diagnostics.Warning, "n1's proxy", "cannot log in to a:3306", "", func(f *Facts) { f.Nodes[0].Proxy.MonitorLoginErrors = []string{"a:3306"} }},
	{"proxy_monitor", diagnostics.Warning, "n1's proxy", "is 600", repaired(varShunned, "10"), proxy(0, varShunned, "600")},
	{"proxy_layers", diagnostics.Warning, "n1's proxy", "60000 in memory", "", func(f *Facts) { f.Nodes[0].Proxy.Memory[varHold] = "60000" }},
	{"proxy_layers", diagnostics.Warning, "n1's proxy", "10000 on disk", "", func(f *Facts) { f.Nodes[0].Proxy.Disk[varHold] = "10000" }},
	{"proxy_hostgroups", diagnostics.Error, "n1's proxy", "hostgroup 10 has no servers", "", func(f *Facts) { delete(f.Nodes[0].Proxy.Groups, 10) }},
	{"proxy_users", diagnostics.Warning, "n1's proxy", "uses the reader hostgroup", "", func(f *Facts) { f.Nodes[0].Proxy.Users[0].Group = 20 }},
	{"proxy_users", diagnostics.Warning, "n1's proxy", "hostgroup 99, which has no servers", "", func(f *Facts) { f.Nodes[0].Proxy.Users[0].Group = 99 }},
	{"proxy_users", diagnostics.Warning, "n1's proxy", "transaction_persistent = 0", "", func(f *Facts) { f.Nodes[0].Proxy.Users[0].Persistent = false }},
	{"proxy_admin", diagnostics.Warning, "n1's proxy", "listens on 0.0.0.0:6032", "", proxy(0, varAdmin, "0.0.0.0:6032")},
	{"proxy_admin", diagnostics.Warning, "n1's proxy", "listens on 0.0.0.0:6132", "", proxy(0, varAdminPgSQL, "0.0.0.0:6132")},
	{"proxy_untested", diagnostics.Warning, "n1's proxy", "ProxySQL 3.1, but", "", func(f *Facts) { f.Nodes[0].Proxy.Version = "3.1.2" }},
	{"proxy_vulnerable", diagnostics.Hint, "n1's proxy", "3.0.11 has known vulnerabilities", "", func(f *Facts) { f.Nodes[0].Proxy.Version = "3.0.11" }},
	{"proxy_other_hostgroup", diagnostics.Warning, "n1's proxy", "hostgroup 99 contains the primary a:3306", "", func(f *Facts) { f.Nodes[0].Proxy.Servers = map[topology.Addr][]int{"a:3306": {99}} }},

	{"node_unreachable", diagnostics.Unknown, "n2", "no route", "", func(f *Facts) { f.Nodes[1] = Node{Name: "n2", Error: "no route"} }},
	{"leader", diagnostics.Error, "fleet", "n1 does not know of any leader", "", func(f *Facts) { f.Leader = "" }},
	{"leader", diagnostics.Warning, "n2", "this sidecar reports that the leader is n3, but n1 reports that the leader is n1", "", func(f *Facts) { f.Nodes[1].Raft.Leader = "n3" }},
	{"raft_members", diagnostics.Error, "n2", "n9 was removed, but it is still a Raft voter", "", func(f *Facts) { f.Nodes[1].Raft.Members = append(f.Nodes[1].Raft.Members, RaftMember{Name: "n9"}) }},
	{"raft_members", diagnostics.Error, "n2", "n3 has no vote", "", func(f *Facts) { f.Nodes[1].Raft.Members = f.Nodes[1].Raft.Members[:2] }},
	{"channel_account", diagnostics.Hint, "b:3306", "the replication account old instead of repl", "", func(f *Facts) { f.Clusters[0].Servers[1].Channels[0].User = "old" }},
	{"channel_password", diagnostics.Warning, "b:3306", "does not use the new replication password", "", func(f *Facts) { f.Clusters[0].OldPassword = []topology.Addr{"b:3306"} }},
	{"raft_members", diagnostics.Error, "n2", "has stopped applying the Raft log", "", func(f *Facts) { f.Nodes[1].Raft.Halted = "unknown command" }},
	{"raft_members", diagnostics.Hint, "n1", "this fleet of 2 tolerates no more node failures than a fleet of 1", "", func(f *Facts) {
		f.Nodes = f.Nodes[:2]
		for i := range f.Nodes {
			f.Nodes[i].Raft.Members, f.Nodes[i].Peers = f.Nodes[i].Raft.Members[:2], []Peer{{Name: f.Nodes[1-i].Name}}
		}
	}},
	{"leader", diagnostics.Warning, "n2", "cannot connect to n3 at n3:3031: refused", "", func(f *Facts) { f.Nodes[1].Peers[1].Error = "refused" }},
	{"raft_disk", diagnostics.Error, "n2", "cannot write to data_dir: full", "", func(f *Facts) { f.Nodes[1].Disk.Error = "full" }},
	{"raft_disk", diagnostics.Warning, "n2", "data_dir is 300ms", "", func(f *Facts) { f.Nodes[1].Disk.Median = 300 * second / 1000 }},
	{"raft_disk", diagnostics.Hint, "n2", "no data_dir", "", func(f *Facts) { f.Nodes[1].Disk = nil }},
	{"node_settings", diagnostics.Warning, "n2", "runs version 0.9, but n1 runs 1.0", "", func(f *Facts) { f.Nodes[1].Version = "0.9" }},
	{"node_settings", diagnostics.Warning, "n2", "n1 have different settings in these configuration sections: clusters.main.policy, lease", "", func(f *Facts) { f.Nodes[1].Settings = map[string]string{"lease": "z"} }},
	{"clock", diagnostics.Warning, "n2", "2s ahead", "", func(f *Facts) { f.Nodes[1].Clock.Ahead = 2 * time.Second }},
	{"consul_access", diagnostics.Error, "n2's store east (c:8500)", "denied", "", func(f *Facts) {
		f.Nodes[1].Stores[0] = Store{Name: "east", Agent: "c:8500", Error: "denied", Denied: true}
	}},
	{"consul_access", diagnostics.Unknown, "n2's store east (c:8500)", "did not respond", "", func(f *Facts) { f.Nodes[1].Stores[0].Error = "did not respond" }},
	{"consul_epoch", diagnostics.Error, "n2's store east (c:8500)", "Consul has epoch 70 for cluster main, but the sidecars are at epoch 7", "", func(f *Facts) { f.Nodes[1].Stores[0].Epochs["main"] = 70 }},
}

// Each problem must give exactly one finding, with its place, reason and solution.
func TestEachProblemIsReported(t *testing.T) {
	seen, fixed := map[string]bool{}, map[string]bool{}
	for _, s := range slices.Concat(sicknesses, setupSicknesses) {
		t.Run(s.check+" "+s.says, func(t *testing.T) {
			seen[s.check] = true
			f := well()
			s.spoil(f)
			r := Examine(f)
			i := slices.IndexFunc(r.Findings, func(f diagnostics.Finding) bool {
				return f.Location == s.where && strings.Contains(f.Message, s.says)
			})
			if i < 0 {
				t.Fatalf("%+v", r.Findings)
			}
			got := r.Findings[i]
			if got.Check != s.check || got.Severity != s.severity || got.Reason == "" || got.Advice.IsZero() {
				t.Errorf("%+v", got)
			}
			fix := ""
			if got.Fix != nil {
				fix, fixed[s.check] = got.Fix.String(), true
			}
			if fix != s.fix {
				t.Errorf("its fix is %q, want %q", fix, s.fix)
			}
			for _, other := range r.Findings {
				if other.Check != s.check {
					t.Errorf("it is also said: %+v", other)
				}
			}
			if diff := cmp.Diff(r, Examine(f)); diff != "" {
				t.Errorf("the same facts give another report:\n%s", diff)
			}
		})
	}
	for _, c := range Catalogue() {
		if !seen[c.Name] {
			t.Errorf("no test makes the check %s find anything", c.Name)
		}
		for _, text := range []string{c.Subject().Meaning, c.Subject().Why, c.Subject().Remedy} {
			if !strings.HasSuffix(text, ".") {
				t.Errorf("%s needs a meaning, a reason and an action, in sentences: %q", c.Name, text)
			}
		}
		if c.Fixable != fixed[c.Name] {
			t.Errorf("%s: Fixable is %t, and --fix corrects it: %t", c.Name, c.Fixable, fixed[c.Name])
		}
	}
}

// Remora sets this variable to 0 during a switchover. The doctor must not advise to save this
// value, because applications could then store wrong IDs.
func TestATemporaryInsertDelayIsNotSaved(t *testing.T) {
	f := well()
	for _, layer := range []map[string]string{f.Nodes[0].Proxy.Runtime, f.Nodes[0].Proxy.Memory} {
		layer[varInsertDelay] = "0"
	}
	if r := Examine(f); len(r.Findings) > 0 {
		t.Errorf("%+v", r.Findings)
	}
}

func TestOtherSpellingsInProxySQLAreNoFindings(t *testing.T) {
	f := well()
	for _, layer := range []map[string]string{f.Nodes[0].Proxy.Memory, f.Nodes[0].Proxy.Disk} {
		layer[varMonitor], layer[varKills], layer[varQueryRetries], layer[varHold] = "1", "FALSE", "00", "20000.0"
	}
	if r := Examine(f); len(r.Findings) > 0 {
		t.Errorf("%+v", r.Findings)
	}
}

func TestOnlyNecessaryPrivilegesAreRequired(t *testing.T) {
	f := well()
	missing(UseClone, "SOMETHING")(&f.Clusters[0].Servers[0])
	if r := Examine(f); len(r.Findings) > 0 {
		t.Errorf("%+v", r.Findings)
	}
}

// Without data, a check must give no finding except that the data are missing.
func TestMissingDataGiveNoOtherFinding(t *testing.T) {
	f := &Facts{Node: "n1", Leader: "n1", Nodes: []Node{{Name: "n1", Error: "gone"}},
		Clusters: []Cluster{{Name: "main", Writer: "a:3306", Epoch: 1, Policy: policy.Default(),
			Servers: []Server{{Addr: "a:3306", Error: "gone"}, {Addr: "b:3306"}}}}}
	for _, x := range Examine(f).Findings {
		if x.Severity != diagnostics.Unknown {
			t.Errorf("%+v", x)
		}
	}
}

// The advice is to run a GRANT once on the primary only if every replica can apply it. Otherwise it
// must run on the server itself, without logging.
func TestTheAdviceForGrantsStopsNoReplica(t *testing.T) {
	all3 := func(f *Facts) {
		for i := range 3 {
			main(i, missing(UseAlways, "PROCESS"))(f)
		}
	}
	once, here := "primary a:3306: GRANT PROCESS",
		"server b:3306: SET SESSION sql_log_bin = 0; GRANT PROCESS; SET SESSION sql_log_bin = 1"
	for name, tc := range map[string]struct {
		spoil func(*Facts)
		want  string // for b
	}{
		"all lack it":                      {all3, once},
		"the primary has it":               {main(1, missing(UseAlways, "PROCESS")), here},
		"it does not replicate":            {all(all3, main(1, func(s *Server) { s.State.Sources = nil })), here},
		"its replication is stopped":       {all(all3, main(1, func(s *Server) { s.State.Sources[0].SQL = topology.ThreadNo })), here},
		"the primary is not known":         {all(all3, func(f *Facts) { f.Clusters[0].Writer = "" }), here},
		"the primary was not read":         {all(all3, main(0, func(s *Server) { s.State, s.Error = nil, "gone" })), here},
		"another replica was not read":     {all(all3, main(2, func(s *Server) { s.State, s.Error = nil, "gone" })), here},
		"another replica has no such name": {all(all3, main(2, func(s *Server) { s.Account.Name = "'remora'@'10.%'" })), here},
		"another release":                  {all(all3, main(2, func(s *Server) { s.State.Version = "10.5.1-MariaDB" })), here},
		"it is super_read_only": {all(main(1, func(s *Server) { s.State.SuperReadOnly = true }), main(1, missing(UseAlways, "PROCESS"))),
			"server b:3306: SET SESSION sql_log_bin = 0; SET GLOBAL super_read_only = OFF; GRANT PROCESS; SET GLOBAL super_read_only = ON; SET SESSION sql_log_bin = 1"},
	} {
		t.Run(name, func(t *testing.T) {
			f := well()
			tc.spoil(f)
			found := Examine(f).Findings
			i := slices.IndexFunc(found, func(x diagnostics.Finding) bool {
				return x.Check == "privileges" &&
					x.Location == "b:3306"
			})
			if i < 0 {
				t.Fatalf("%+v", found)
			}
			if a := found[i].Advice; string(a.Place)+" "+a.Target+": "+a.String() != tc.want {
				t.Errorf("%s %s: %s; want %s", a.Place, a.Target, a, tc.want)
			}
		})
	}
}

// All statements must come from a remedy, because a test executes each remedy on real servers. So
// the advice text must contain no statement.
func TestStatementsHaveAPlace(t *testing.T) {
	statement := regexp.MustCompile(
		`\b(SET (GLOBAL|PERSIST|SESSION)|RESET PERSIST|GRANT [A-Z]|(ALTER|CREATE) (USER|EVENT)|(START|STOP|CHANGE) (SLAVE|REPLICA|MASTER)|INSTALL PLUGIN|FLUSH|UPDATE [a-z]|DELETE FROM)\b`)
	seen, remedies := map[diagnostics.Remedy]bool{},
		slices.Concat(diagnostics.ServerRemedies(), diagnostics.ProxyRemedies())
	for _, s := range sicknesses {
		f := well()
		s.spoil(f)
		for _, x := range Examine(f).Findings {
			a := x.Advice
			seen[a.Remedy] = true
			if statement.MatchString(a.Text) {
				t.Errorf("%s: a statement without a place: %s", x.Check, a.Text)
			}
			if len(a.Statements) > 0 && (a.Place == "" || a.Target == "" || !slices.Contains(remedies, a.Remedy)) {
				t.Errorf("%s: %+v", x.Check, a)
			}
		}
	}
	for _, r := range remedies {
		if !seen[r] {
			t.Errorf("no test makes the doctor advise to %s", r)
		}
	}
}
