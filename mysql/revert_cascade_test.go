package mysql

import (
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

// A person deletes a row on a replica. Later the application deletes its parent on the primary, and
// the foreign key removes the row there. No binary log has that change.
func TestARevertRestoresNoRowThatALaterCascadeHasRemoved(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	for _, s := range top.Servers {
		mayRescue(t, s, true)
	}
	primary, replica := top.Servers[0], top.Servers[1]
	if primary.Flavor() == lab.MySQL && isOf(t, primary, 90600) {
		t.Skip("MySQL 9.6 logs the rows of a cascade, so the replica stops at the missing one")
	}
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.users (id INT PRIMARY KEY) ENGINE=InnoDB",
		"CREATE TABLE lab.tokens (id INT PRIMARY KEY, user_id INT NOT NULL,"+
			" FOREIGN KEY (user_id) REFERENCES lab.users (id) ON DELETE CASCADE) ENGINE=InnoDB",
		"INSERT INTO lab.users VALUES (1)", "INSERT INTO lab.tokens VALUES (10, 1)"))
	write(t, primary, 1)
	hasWritten(t, replica, 1)
	base := look(t, replica).Executed
	// In the primary's domain, gtid_strict_mode would stop replication.
	whileOpen(t, replica, in(replica, "SET STATEMENT gtid_domain_id=5 FOR ", "")+"DELETE FROM lab.tokens WHERE id=10")
	extra := since(t, replica, base)
	must(t, primary.Exec(testContext(t), "DELETE FROM lab.users WHERE id=1"))
	write(t, primary, 2)
	hasWritten(t, replica, 2)

	done, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
	count := func(s *lab.Server) string {
		row, err := s.Row(testContext(t), "SELECT COUNT(*) AS n FROM lab.tokens")
		must(t, err)
		return row["n"]
	}
	if got, want := count(replica), count(primary); got != want {
		t.Errorf("the replica has %s tokens and the primary %s; the revert returned %+v, %v; GTIDs: %s and %s",
			got, want, done, err, look(t, replica).Executed, look(t, primary).Executed)
	}
}
