package accounts

import (
	"github.com/remora-ha/remora/failover/model/gtid"
)

// MariaDBBasic are the privileges that a recovery needs on MariaDB, each with its purpose.
var MariaDBBasic = []string{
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

// MySQLBasic are those for MySQL.
var MySQLBasic = []string{
	"REPLICATION CLIENT",      // SHOW REPLICA STATUS
	"REPLICATION SLAVE",       // SHOW REPLICAS
	"REPLICATION_SLAVE_ADMIN", // STOP, START, RESET REPLICA, CHANGE REPLICATION SOURCE
	"SYSTEM_VARIABLES_ADMIN",  // semi-sync, super_read_only
	"PROCESS",
	"CONNECTION_ADMIN", // KILL, super_read_only, and a connection when all are taken
	"SYSTEM_USER",      // KILL of root's sessions, and of an SQL thread that waits for the rest of a transaction
	"RELOAD",           // RESET REPLICA
}

// TablePrivileges are the privileges that Remora needs for a table.
type TablePrivileges struct {
	Name       string // with its schema
	Privileges []string
}

// heartbeatSchema are the objects of the heartbeat table. Remora works without them, but measures
// less.
const heartbeatSchema = "remora.*"

// TestTable gets the test writes.
const TestTable = "mysql.innodb_table_stats"

// TablesOf returns the tables that Remora uses.
func TablesOf(flavor string) []TablePrivileges {
	tables := []TablePrivileges{
		{TestTable, []string{"SELECT", "INSERT", "DELETE"}}, // test writes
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
		tables = append(tables, TablePrivileges{"performance_schema." + name, []string{"SELECT"}})
	}
	return tables
}

// MySQLTag is the privilege to set GTIDs with tags.
const MySQLTag = "TRANSACTION_GTID_TAG"

// The further privileges to save transactions, to clone a server, and to revert transactions.
var (
	MariaDBSave = []string{
		"REPLICATION SLAVE", // the binary logs' contents
		"BINLOG MONITOR",    // their names
		"SELECT",            // the names and types of columns
	}
	MySQLSave  = []string{"SELECT"}
	MySQLClone = []string{"CLONE_ADMIN", "BACKUP_ADMIN", "INSERT"} // INSERT: on mysql.plugin, to install it
)

// firstApplier is the first release of MySQL that has the privilege REPLICATION_APPLIER.
const firstApplier = 80018

// RevertPrivileges returns what a revert needs in addition to SELECT. The first one permits BINLOG
// statements. Without the others, information_schema hides triggers and foreign keys.
func RevertPrivileges(flavor string) []string {
	apply := "REPLICATION_APPLIER"
	if flavor == string(gtid.MariaDB) {
		apply = "BINLOG REPLAY"
	}
	return []string{apply, "INSERT", "UPDATE", "DELETE", "TRIGGER"}
}

// The privileges for scheduled events in addition to the basic ones: to read and change them with
// their definers, and on MariaDB to do it without logging.
var (
	MariaDBEvents       = []string{"EVENT", "SET USER", "BINLOG ADMIN"}
	MySQLEvents         = []string{"EVENT", "SET_ANY_DEFINER"}
	MySQLEventsBefore82 = []string{"EVENT", "SET_USER_ID"}
)
