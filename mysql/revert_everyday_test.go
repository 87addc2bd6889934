package mysql

import (
	"bytes"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

// everyday has the rows of one application table before and after an old primary's last commit.
type everyday struct {
	name    string
	flavor  lab.Flavor // empty: both
	prepare []string
	commit  []string
	read    string
}

func (e everyday) stage(t *testing.T) (s *stage, rows func() string) {
	t.Helper()
	if e.flavor != "" {
		only(t, e.flavor, e.name)
	}
	s = &stage{t: t, Server: alone(t, lab.ServerOptions{})}
	mayRescue(t, s.Server, true)
	s.exec(e.prepare...)
	s.base = look(t, s.Server).Executed
	return s, func() string {
		t.Helper()
		row, err := s.Row(testContext(t), "SELECT IFNULL(GROUP_CONCAT(x ORDER BY x), '') AS x FROM ("+e.read+") AS r")
		must(t, err)
		return row["x"]
	}
}

var (
	versionedTable = []string{
		"CREATE TABLE lab.accounts (id INT PRIMARY KEY, v INT," +
			" since TIMESTAMP(6) GENERATED ALWAYS AS ROW START, till TIMESTAMP(6) GENERATED ALWAYS AS ROW END," +
			" PERIOD FOR SYSTEM_TIME(since, till)) ENGINE=InnoDB WITH SYSTEM VERSIONING",
		"INSERT INTO lab.accounts (id, v) VALUES (1, 10), (2, 20)",
	}
	deleteOfVersioned = everyday{"a DELETE in a system-versioned table", lab.MariaDB, versionedTable,
		[]string{"DELETE FROM lab.accounts WHERE id=1"}, "SELECT CONCAT(id, '=', v) AS x FROM lab.accounts"}
	withSavepoint = everyday{"a transaction with a savepoint", "",
		[]string{"CREATE TABLE lab.orders (id INT PRIMARY KEY) ENGINE=InnoDB"},
		[]string{"BEGIN", "INSERT INTO lab.orders VALUES (1)", "SAVEPOINT s1", "INSERT INTO lab.orders VALUES (2)",
			"RELEASE SAVEPOINT s1", "COMMIT"}, "SELECT id AS x FROM lab.orders"}
)

// MariaDB logs the DELETE as an update of the end of the row.
func TestDiscardRestoresVersionedRows(t *testing.T) {
	s, rows := deleteOfVersioned.stage(t)
	want := rows()
	s.exec(deleteOfVersioned.commit...)
	extra := since(t, s.Server, s.base)
	s.close()
	sv := servers(t, testConfig())
	var file bytes.Buffer
	saved, err := sv.SaveTransactions(testContext(t), addr(s.Server), extra, asSQL(&file))
	must(t, err)
	if !bytes.Contains(file.Bytes(), []byte("\nDELETE FROM")) {
		t.Errorf("the file (%+v) lacks the DELETE:\n%s", saved, &file)
	}
	done, err := sv.Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra})
	if got := rows(); err != nil || got != want {
		t.Errorf("the rows are %q and were %q: %+v, %v", got, want, done, err)
	}
}

// Django, Rails and Laravel send a savepoint for a nested transaction. It changes no row.
func TestDiscardRevertsATransactionWithASavepoint(t *testing.T) {
	s, rows := withSavepoint.stage(t)
	want := rows()
	s.exec(withSavepoint.commit...)
	extra := since(t, s.Server, s.base)
	s.close()
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra})
	must(t, err)
	if got := rows(); got != want {
		t.Errorf("the rows are %q and were %q", got, want)
	}
}

func TestSavedTransactionWithASavepointCanBeApplied(t *testing.T) {
	s, rows := withSavepoint.stage(t)
	s.exec(withSavepoint.commit...)
	want := rows()
	var file bytes.Buffer
	saved, err := servers(t, testConfig()).SaveTransactions(testContext(t), addr(s.Server), since(t, s.Server, s.base),
		asSQL(&file))
	must(t, err)
	t.Logf("%+v\n%s", saved, &file)
	s.exec("DELETE FROM lab.orders")
	replay(t, s.Server, file.String())
	if got := rows(); got != want {
		t.Errorf("after the file the rows are %q, and were %q", got, want)
	}
}

// A trigger has already written its rows into the binary log, and fires again when the file runs.
func TestSavedTransactionWithATriggerSaysWhatItRepeats(t *testing.T) {
	s, rows := everyday{prepare: []string{"CREATE TABLE lab.orders (id INT PRIMARY KEY) ENGINE=InnoDB",
		"CREATE TABLE lab.bookings (id CHAR(36) PRIMARY KEY, amount INT) ENGINE=InnoDB",
		"CREATE TRIGGER lab.book AFTER INSERT ON lab.orders FOR EACH ROW INSERT INTO lab.bookings VALUES (UUID(), 100)"},
		read: "SELECT amount AS x FROM lab.bookings"}.stage(t)
	s.exec("INSERT INTO lab.orders VALUES (1)")
	want := rows()
	var file bytes.Buffer
	saved, err := servers(t, testConfig()).SaveTransactions(testContext(t), addr(s.Server), since(t, s.Server, s.base),
		asSQL(&file))
	must(t, err)
	s.exec("DELETE FROM lab.orders", "DELETE FROM lab.bookings")
	replay(t, s.Server, file.String())
	if got := rows(); got != want || !strings.Contains(saved.Why, "triggers") {
		t.Errorf("the file says %q, and makes the bookings %q instead of %q:\n%s", saved.Why, got, want, &file)
	}
}

// An INSERT cannot cascade, and the revert skips the checks of foreign keys.
func TestDiscardRevertsAnInsertIntoAReferencedTable(t *testing.T) {
	s, rows := everyday{prepare: []string{"CREATE TABLE lab.users (id INT PRIMARY KEY) ENGINE=InnoDB",
		"CREATE TABLE lab.posts (id INT PRIMARY KEY, u INT, FOREIGN KEY (u) REFERENCES lab.users (id) ON DELETE CASCADE)"},
		read: "SELECT id AS x FROM lab.users"}.stage(t)
	t.Cleanup(func() { _ = s.Exec(testContext(t), "SET GLOBAL read_only=0", "DROP TABLE lab.posts") })
	s.exec("INSERT INTO lab.users VALUES (1)")
	extra := since(t, s.Server, s.base)
	s.close()
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra})
	must(t, err)
	if got := rows(); got != "" {
		t.Errorf("the rows are %q", got)
	}
}

func TestDiscardRestoresAnInvalidDate(t *testing.T) {
	s, rows := everyday{prepare: []string{"SET SESSION sql_mode='ALLOW_INVALID_DATES'",
		"CREATE TABLE lab.dates (id INT PRIMARY KEY, d DATE)", "INSERT INTO lab.dates VALUES (1, '2021-02-30')"},
		read: "SELECT CONCAT_WS('=', id, d) AS x FROM lab.dates"}.stage(t)
	want := rows()
	s.exec("DELETE FROM lab.dates")
	extra := since(t, s.Server, s.base)
	s.close()
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra})
	if got := rows(); err != nil || got != want {
		t.Errorf("the rows are %q and were %q: %v", got, want, err)
	}
}
