package lab

import (
	"fmt"
	"strings"
)

// User is an account that every database server of a lab has from its first start, for any host.
type User struct {
	Name, Password string
	// Grants are what follows GRANT and precedes TO, such as "RELOAD, PROCESS ON *.*".
	Grants []string
}

// RemoraPrivileges are what Remora needs on MariaDB 10.5 and later to probe and to act, on *.*.
//
//   - SUPER is not among them. READ_ONLY ADMIN sets read_only, which is part of SUPER only before
//     10.11.
//   - SLAVE MONITOR and BINLOG MONITOR show the replication state and the positions.
//   - REPLICATION SLAVE ADMIN starts, stops and points replication, and sets gtid_slave_pos.
//   - REPLICATION MASTER ADMIN lists the attached replicas and sets the semi-sync variables of a
//     primary.
//   - BINLOG ADMIN covers the position of an old primary that returns.
//   - CONNECTION ADMIN ends application connections, and still gets in when max_connections are
//     taken.
//   - PROCESS sees the connections of others; RELOAD resets logs.
//   - REPLICATION SLAVE reads binary log events, and SELECT the names of columns: what the primary
//     lacks is saved as SQL.
//   - BINLOG REPLAY, INSERT, UPDATE, DELETE and TRIGGER revert such transactions.
//   - EVENT and SET USER let scheduled events run on the primary only.
var RemoraPrivileges = []string{
	"RELOAD", "PROCESS", "READ_ONLY ADMIN", "SLAVE MONITOR", "BINLOG MONITOR", "BINLOG ADMIN", "BINLOG REPLAY",
	"REPLICATION SLAVE", "REPLICATION SLAVE ADMIN", "REPLICATION MASTER ADMIN", "CONNECTION ADMIN",
	"SELECT", "INSERT", "UPDATE", "DELETE", "TRIGGER", "EVENT", "SET USER",
}

// The accounts of a lab. The passwords are fixed: the servers listen on loopback and hold nothing.
var (
	// RootUser has all privileges. Server.DB uses it.
	RootUser = User{Name: "root", Password: "root-secret", Grants: []string{"ALL PRIVILEGES ON *.*"}}
	// RemoraUser is the account with which Remora probes and changes servers.
	RemoraUser = User{Name: "remora", Password: "remora-secret",
		Grants: []string{strings.Join(RemoraPrivileges, ", ") + " ON *.*", "CREATE ON remora.*"}}
	// ReplUser is the account with which replicas connect.
	ReplUser = User{Name: "repl", Password: "repl-secret", Grants: []string{"REPLICATION SLAVE ON *.*"}}
	// AppUser owns the database lab and nothing else; proxies know it.
	AppUser = User{Name: "app", Password: "app-secret", Grants: []string{"ALL PRIVILEGES ON lab.*"}}
	// MonitorUser is the account of ProxySQL's monitor.
	MonitorUser = User{Name: "monitor", Password: "monitor-secret", Grants: []string{"SLAVE MONITOR ON *.*"}}
)

// Users are all accounts that a server gets.
func Users() []User { return []User{RootUser, RemoraUser, ReplUser, AppUser, MonitorUser} }

// createUsers returns the statements that create the accounts, one per line, as the bootstrap mode
// of the server requires.
func createUsers(users []User) []string {
	lines := []string{"FLUSH PRIVILEGES;"}
	for _, u := range users {
		// CREATE OR REPLACE, as root exists already on some hosts.
		lines = append(lines, fmt.Sprintf("CREATE OR REPLACE USER '%s'@'%%' IDENTIFIED BY '%s';", u.Name, u.Password))
		for _, g := range u.Grants {
			line := fmt.Sprintf("GRANT %s TO '%s'@'%%'", g, u.Name)
			if u.Name == RootUser.Name {
				line += " WITH GRANT OPTION"
			}
			lines = append(lines, line+";")
		}
	}
	// The other root accounts have no password and would shadow this one on loopback. Their PROXY
	// grants contain a host name, which causes a warning if name resolution is off.
	return append(lines, "DELETE FROM mysql.proxies_priv;",
		"DELETE FROM mysql.global_priv WHERE User='root' AND Host<>'%';", "FLUSH PRIVILEGES;")
}

// mysqlGrants are the grants of an account on MySQL. They replace those for MariaDB.
func mysqlGrants(u User) []string {
	switch u.Name {
	case RemoraUser.Name:
		return MySQLRemoraGrants
	case MonitorUser.Name:
		return []string{"REPLICATION CLIENT ON *.*"}
	}
	return u.Grants
}

// MySQLRemoraGrants are what Remora needs on MySQL 8.0.18 and later, as in
// docs/reference/privileges.md.
var MySQLRemoraGrants = []string{
	"REPLICATION CLIENT, REPLICATION SLAVE, REPLICATION_SLAVE_ADMIN, SYSTEM_VARIABLES_ADMIN, PROCESS, CONNECTION_ADMIN, SYSTEM_USER, RELOAD ON *.*",
	"REPLICATION_APPLIER, SELECT, INSERT, UPDATE, DELETE, TRIGGER, EVENT /*!80200 , SET_ANY_DEFINER */ ON *.*",
	"CREATE ON remora.*",
}
