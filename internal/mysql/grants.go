package mysql

import (
	"strings"

	"github.com/remora-ha/remora/failover/gtid"
)

// Grants returns the statements that grant Remora's account and the replication account all
// privileges that they need, and no others. The flavor is "mariadb" (from 10.5 on) or "mysql" (from
// 8.0 on). The accounts `remora`@`%` and `repl`@`%` must exist; you may change the names.
//
// The list is complete for MariaDB 10.11 and MySQL 9.7, on which the tests use it. MariaDB before
// 10.5.9 has no SLAVE MONITOR; REPLICATION SLAVE ADMIN replaces it. Before 10.11, SUPER includes
// READ_ONLY ADMIN: applications must have neither, or read_only does not apply to them. Scheduled
// events need more privileges.
func Grants(flavor string) []string {
	const account = " TO `remora`@`%`"
	statements := []string{"GRANT " + strings.Join(mariadbPrivileges, ", ") + " ON *.*" + account}
	if flavor == string(gtid.MySQL) {
		statements = []string{"GRANT " + strings.Join(mysqlPrivileges, ", ") + " ON *.*" + account}
	}
	for _, t := range tablesOf(flavor) {
		statements = append(statements, "GRANT "+strings.Join(t.privileges, ", ")+" ON "+t.name+account)
	}
	return append(statements, "GRANT REPLICATION SLAVE ON *.* TO `repl`@`%`")
}

// Each privilege with its purpose.
var mariadbPrivileges = []string{
	"SLAVE MONITOR",            // SHOW ALL SLAVES STATUS
	"REPLICATION SLAVE ADMIN",  // STOP, START, RESET SLAVE, CHANGE MASTER, gtid_slave_pos, rpl_semi_sync_slave_enabled
	"REPLICATION MASTER ADMIN", // SHOW SLAVE HOSTS, rpl_semi_sync_master_enabled
	"READ_ONLY ADMIN",          // read_only
	"PROCESS",                  // the sessions of others
	"CONNECTION ADMIN",         // KILL, and a connection when all are taken
	"RELOAD",                   // RESET SLAVE
	"BINLOG MONITOR",           // the filters of the binary log; without GTID also its ends and events
	"BINLOG ADMIN",             // test writes that are not logged
}

var mysqlPrivileges = []string{
	"REPLICATION CLIENT",      // SHOW REPLICA STATUS
	"REPLICATION SLAVE",       // SHOW REPLICAS
	"REPLICATION_SLAVE_ADMIN", // STOP, START, RESET REPLICA, CHANGE REPLICATION SOURCE
	"SYSTEM_VARIABLES_ADMIN",  // semi-sync, super_read_only
	"PROCESS",
	"CONNECTION_ADMIN", // KILL, super_read_only, and a connection when all are taken
	"SYSTEM_USER",      // KILL of root's sessions, and of an SQL thread that waits for the rest of a transaction
	"RELOAD",           // RESET REPLICA
}

// tablePrivileges are the privileges that Remora needs for a table.
type tablePrivileges struct {
	name       string // with its schema
	privileges []string
}

// heartbeatSchema are the objects of the heartbeat table. Remora works without them, but measures
// less.
const heartbeatSchema = "remora.*"

// tablesOf returns the tables that Remora uses.
func tablesOf(flavor string) []tablePrivileges {
	tables := []tablePrivileges{
		{testTable, []string{"SELECT", "INSERT", "DELETE"}}, // test writes
		{heartbeatSchema, []string{"CREATE", "SELECT", "INSERT", "DELETE"}},
	}
	if flavor != string(gtid.MySQL) {
		return tables
	}
	for _, name := range []string{
		"replication_connection_configuration", "replication_connection_status", // whether a source still sends heartbeats
		"replication_applier_status_by_worker", // the errors of parallel workers
		"replication_applier_configuration",    // the checks that a new channel gets
		"replication_group_members",            // whether the server takes part in Group Replication
	} {
		tables = append(tables, tablePrivileges{"performance_schema." + name, []string{"SELECT"}})
	}
	return tables
}

// RescueGrants returns the privileges that Remora's account needs in addition to [Grants] to save
// transactions as SQL, and with `discard` to revert them, which changes tables.
func RescueGrants(flavor string, discard bool) []string {
	const account = " TO `remora`@`%`"
	privileges := mariadbRescue
	if flavor == string(gtid.MySQL) {
		privileges = mysqlRescue
	}
	if discard {
		privileges = append(privileges[:len(privileges):len(privileges)], discardPrivileges...)
		if flavor == string(gtid.MariaDB) {
			privileges = append(privileges, "BINLOG ADMIN") // sql_log_bin
		}
	}
	return []string{"GRANT " + strings.Join(privileges, ", ") + " ON *.*" + account}
}

// TagGrants returns the privileges that Remora's account needs on MySQL from 8.3 on to inject or
// revert transactions whose GTIDs have tags.
func TagGrants() []string { return []string{"GRANT " + mysqlTag + " ON *.* TO `remora`@`%`"} }

// CloneGrants returns the privileges that Remora's account needs in addition to [Grants] for
// MySQL's CLONE, on both servers.
func CloneGrants() []string {
	return []string{
		"GRANT " + strings.Join(mysqlClone, ", ") + " ON *.* TO `remora`@`%`",
		// Whether a rejected clone had started to delete data. The table exists only with the
		// plugin, so naming it would stop replication to every server without the plugin.
		"GRANT SELECT ON performance_schema.* TO `remora`@`%`",
	}
}

// mysqlTag is the privilege to set GTIDs with tags.
const mysqlTag = "TRANSACTION_GTID_TAG"

var (
	mariadbRescue = []string{
		"REPLICATION SLAVE", // the binary logs' contents
		"BINLOG MONITOR",    // their names
		"SELECT",            // the names and types of columns
	}
	mysqlRescue = []string{"SELECT"}
	mysqlClone  = []string{"CLONE_ADMIN", "BACKUP_ADMIN", "INSERT"} // INSERT: on mysql.plugin, to install it
	// in addition to SELECT; TRIGGER: to read triggers
	discardPrivileges = []string{"INSERT", "UPDATE", "DELETE", "TRIGGER"}
)

// The privileges for scheduled events in addition to [Grants]: to read and change them with their
// definers, and on MariaDB to do it without logging.
var (
	mariadbEvents       = []string{"EVENT", "SET USER", "BINLOG ADMIN"}
	mysqlEvents         = []string{"EVENT", "SET_ANY_DEFINER"}
	mysqlEventsBefore82 = []string{"EVENT", "SET_USER_ID"}
)
