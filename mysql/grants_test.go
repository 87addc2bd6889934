package mysql

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/test/lab"
)

func TestTheServerAcceptsAllGrants(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	for _, grant := range slices.Concat(Grants(string(s.Flavor())), RescueGrants(string(s.Flavor()), true),
		cloneGrantsOf(t, s)) {
		if err := s.Exec(testContext(t), grant); err != nil {
			t.Errorf("[%s]: %v", grant, err)
		}
	}
}

func cloneGrantsOf(t *testing.T, s *lab.Server) []string {
	switch {
	case s.Flavor() == lab.MariaDB:
		return nil
	case isOf(t, s, tagsSince):
		return append(CloneGrants(), TagGrants()...)
	default:
		return CloneGrants()
	}
}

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
	statements := []string{"GRANT " + strings.Join(accounts.MariaDBBasic, ", ") + " ON *.*" + account}
	if flavor == string(gtid.MySQL) {
		statements = []string{"GRANT " + strings.Join(accounts.MySQLBasic, ", ") + " ON *.*" + account}
	}
	for _, t := range accounts.TablesOf(flavor) {
		statements = append(statements, "GRANT "+strings.Join(t.Privileges, ", ")+" ON "+t.Name+account)
	}
	return append(statements, "GRANT REPLICATION SLAVE ON *.* TO `repl`@`%`")
}

// RescueGrants returns the privileges that Remora's account needs in addition to [Grants] to save
// transactions as SQL, and with `discard` to revert them, which changes tables.
func RescueGrants(flavor string, discard bool) []string {
	const account = " TO `remora`@`%`"
	privileges := accounts.MariaDBSave
	if flavor == string(gtid.MySQL) {
		privileges = accounts.MySQLSave
	}
	if discard {
		privileges = append(privileges[:len(privileges):len(privileges)], accounts.RevertPrivileges(flavor)...)
		if flavor == string(gtid.MariaDB) {
			privileges = append(privileges, "BINLOG ADMIN") // sql_log_bin
		}
	}
	return []string{"GRANT " + strings.Join(privileges, ", ") + " ON *.*" + account}
}

// TagGrants returns the privileges that Remora's account needs on MySQL from 8.3 on to inject or
// revert transactions whose GTIDs have tags.
func TagGrants() []string { return []string{"GRANT " + accounts.MySQLTag + " ON *.* TO `remora`@`%`"} }

// CloneGrants returns the privileges that Remora's account needs in addition to [Grants] for
// MySQL's CLONE, on both servers.
func CloneGrants() []string {
	return []string{
		"GRANT " + strings.Join(accounts.MySQLClone, ", ") + " ON *.* TO `remora`@`%`",
		// Whether a rejected clone had started to delete data. The table exists only with the
		// plugin, so naming it would stop replication to every server without the plugin.
		"GRANT SELECT ON performance_schema.* TO `remora`@`%`",
	}
}
