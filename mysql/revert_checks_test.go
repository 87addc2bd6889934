package mysql

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

func causeOf(err error) binlog.Cause {
	if no, ok := errors.AsType[*binlog.Obstacle](err); ok {
		return no.Cause
	}
	if err != nil {
		return binlog.Cause(err.Error())
	}
	return ""
}

func TestARevertAcceptsOnlyLaterChangesThatAreKnownToBeHarmless(t *testing.T) {
	const errant = "UPDATE lab.leaves SET v=9 WHERE id=1"
	for name, tt := range map[string]struct {
		later     []string
		isRefused bool
	}{
		"everyday work": {later: []string{"UPDATE lab.leaves SET v=9 WHERE id=2", "UPDATE lab.roots SET v=1",
			"INSERT INTO lab.roots VALUES (3, 3)", "CREATE TABLE lab.more (a INT)", "GRANT SELECT ON lab.* TO remora@`%`"}},
		"the same update, which the replica does not log": {[]string{errant}, true},
		"a chain of cascades":                             {[]string{"DELETE FROM lab.roots WHERE id=1"}, true},
		"a cascade of an update":                          {[]string{"UPDATE lab.roots SET id=7 WHERE id=1"}, true},
		"a statement with a cascade": {[]string{"SET binlog_format=STATEMENT", "DELETE FROM lab.roots WHERE id=1",
			"SET binlog_format=ROW"}, true},
		"a foreign key that is gone": {[]string{"DELETE FROM lab.roots WHERE id=1",
			"ALTER TABLE lab.stems DROP FOREIGN KEY to_root"}, true},
		"purged logs": {[]string{"INSERT INTO lab.roots VALUES (3, 3)", "FLUSH BINARY LOGS"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			primary, replica, _ := errantReplica(t, "DO 1")
			must(t, primary.Exec(testContext(t), "CREATE TABLE lab.roots (id INT PRIMARY KEY, v INT)",
				"CREATE TABLE lab.stems (id INT PRIMARY KEY,"+
					" CONSTRAINT to_root FOREIGN KEY (id) REFERENCES lab.roots (id) ON DELETE CASCADE ON UPDATE CASCADE)",
				"CREATE TABLE lab.leaves (id INT PRIMARY KEY, stem INT, v INT,"+
					" FOREIGN KEY (stem) REFERENCES lab.stems (id) ON DELETE SET NULL ON UPDATE CASCADE)",
				"INSERT INTO lab.roots VALUES (1, 1), (2, 2)", "INSERT INTO lab.stems VALUES (1), (2)",
				"INSERT INTO lab.leaves VALUES (1, 1, 1), (2, 2, 2)"))
			write(t, primary, 2)
			hasWritten(t, replica, 2)
			base := look(t, replica).Executed
			whileOpen(t, replica, in(replica, "SET STATEMENT gtid_domain_id=5 FOR ", "")+errant)
			extra := since(t, replica, base)
			must(t, primary.Exec(testContext(t), tt.later...))
			write(t, primary, 3)
			hasWritten(t, replica, 3)
			if name == "purged logs" {
				purgeOlderLogs(t, primary)
			}
			_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
			want := map[bool]binlog.Cause{true: binlog.CauseChangedRow}[tt.isRefused]
			if causeOf(err) != want || look(t, replica).HasUnprovedRevert {
				t.Errorf("the error is %v", err)
			}
		})
	}
}

func purgeOlderLogs(t *testing.T, s *lab.Server) {
	t.Helper()
	eventually(t, "the log to be purged", func() (bool, string) {
		must(t, s.Exec(testContext(t), "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY"))
		oldest, err := s.Row(testContext(t), "SHOW BINARY LOGS")
		must(t, err)
		newest, err := s.Row(testContext(t), since82(t, s, "SHOW MASTER STATUS", "SHOW BINARY LOG STATUS"))
		return oldest["Log_name"] == newest["File"], fmt.Sprint(oldest, err)
	})
}

// One event has both rows, and the flag of the first one.
func TestARoutineCannotHideACascade(t *testing.T) {
	s, _ := everyday{prepare: []string{"CREATE TABLE lab.users (id INT PRIMARY KEY)",
		"CREATE TABLE lab.tokens (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES lab.users (id) ON DELETE CASCADE)",
		"INSERT INTO lab.users VALUES (1), (2)", "INSERT INTO lab.tokens VALUES (2)",
		"CREATE FUNCTION lab.purge_users() RETURNS INT DETERMINISTIC BEGIN SET foreign_key_checks=0;" +
			" DELETE FROM lab.users WHERE id=1; SET foreign_key_checks=1; DELETE FROM lab.users WHERE id=2; RETURN 1; END",
	}}.stage(t)
	s.exec("DO lab.purge_users()")
	s.close()
	if err := s.revertAll(servers(t, testConfig())); causeOf(err) != binlog.CauseCascade {
		t.Errorf("the error is %v", err)
	}
}

func TestATableWithItsOwnDocumentIDsIsRefused(t *testing.T) {
	s, _ := everyday{prepare: []string{
		"CREATE TABLE lab.articles (FTS_DOC_ID BIGINT UNSIGNED NOT NULL PRIMARY KEY, body TEXT, FULLTEXT (body))",
		"INSERT INTO lab.articles VALUES (1, 'meadow'), (2, 'pebble')"}}.stage(t)
	s.exec("DELETE FROM lab.articles WHERE FTS_DOC_ID=1")
	s.close()
	if err := s.revertAll(servers(t, testConfig())); causeOf(err) != binlog.CauseColumnType {
		t.Errorf("the error is %v", err)
	}
}

func TestARevertThatWouldScanATableForEachRowIsRefused(t *testing.T) {
	const numbers = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 199) "
	for name, tt := range map[string]struct {
		index string
		rows  int
		want  binlog.Cause
	}{
		"few rows":             {"", 3, ""},
		"many rows":            {"", 2000, binlog.CauseSize},
		"a selective index":    {", KEY (a)", 2000, ""},
		"an index of constant": {", KEY (b)", 2000, binlog.CauseSize},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := everyday{prepare: []string{"CREATE TABLE lab.heap (a INT, b INT" + tt.index + ")",
				"INSERT INTO lab.heap " + numbers + "SELECT x.i * 200 + y.i, 0 FROM n x, n y", "ANALYZE TABLE lab.heap"}}.stage(t)
			s.exec(fmt.Sprintf("INSERT INTO lab.heap SELECT a + 40000, 0 FROM lab.heap LIMIT %d", tt.rows))
			s.close()
			began := time.Now()
			if err := s.revertAll(servers(t, testConfig())); causeOf(err) != tt.want {
				t.Errorf("the error is %v", err)
			}
			t.Logf("it took %v", time.Since(began))
		})
	}
}

func TestARevertOpensOnlyItsOwnTables(t *testing.T) {
	suite.Long(t, "it creates 2,000 tables")
	const tables, changed = 2000, 20
	s, _ := everyday{}.stage(t)
	s.exec("CREATE TABLE lab.t0 (id INT PRIMARY KEY)")
	for n := 1; n < tables; n++ {
		s.exec(fmt.Sprintf("CREATE TABLE lab.t%d (id INT PRIMARY KEY, up INT,"+
			" FOREIGN KEY (up) REFERENCES lab.t%d (id) ON UPDATE CASCADE)", n, n/100*100-min(1, n/100)))
	}
	s.base = look(t, s.Server).Executed
	for n := range changed {
		s.exec(fmt.Sprintf("INSERT INTO lab.t%d (id) VALUES (1)", n*90))
	}
	s.close()
	opened := func() int {
		row, err := s.Row(testContext(t), "SHOW GLOBAL STATUS LIKE 'Opened_tables'")
		must(t, err)
		n, err := strconv.Atoi(row["Value"])
		must(t, err)
		return n
	}
	sv, before, began := servers(t, testConfig()), opened(), time.Now()
	_, err := sv.SaveTransactions(t.Context(), addr(s.Server), since(t, s.Server, s.base), asSQL(&bytes.Buffer{}))
	must(t, err)
	_, err = sv.Revert(t.Context(), RevertRequest{Server: addr(s.Server), Set: since(t, s.Server, s.base)})
	must(t, err)
	t.Logf("it took %v", time.Since(began))
	if n := opened() - before; n >= tables {
		t.Errorf("it has opened %d tables", n)
	}
}

// The file is cut as by a crash during the write of the second commit: within its last event,
// before that event, and within its first one.
func TestTransactionsBeforeAnInterruptedWriteAreSavedAndReverted(t *testing.T) {
	only(t, lab.MariaDB, "MySQL removes the rest of such a write")
	const commitSize = 31
	for name, cut := range map[string]func(start, end int64) int64{
		"last event":  func(_, end int64) int64 { return end - 9 },
		"whole event": func(_, end int64) int64 { return end - commitSize },
		"first event": func(start, _ int64) int64 { return start + 25 },
	} {
		t.Run(name, func(t *testing.T) {
			s := &stage{t: t, Server: startUnused(t, lab.Spec{Servers: 1}).Primary()}
			mayRescue(t, s.Server, true)
			write(t, s.Server, 1)
			s.base = look(t, s.Server).Executed
			s.exec("BEGIN", "INSERT INTO lab.writes VALUES (1, 2)", "SAVEPOINT a", "INSERT INTO lab.writes VALUES (1, 3)", "COMMIT")
			end := func() (string, int64) {
				row, err := s.Row(testContext(t), "SHOW MASTER STATUS")
				must(t, err)
				at, err := strconv.ParseInt(row["Position"], 10, 64)
				must(t, err)
				return filepath.Join(s.DataDir(), row["File"]), at
			}
			_, start := end()
			write(t, s.Server, 4)
			file, size := end()
			must(t, s.Kill())
			must(t, os.Truncate(file, cut(start, size)))
			must(t, s.Start(testContext(t)))
			s.close()
			var text bytes.Buffer
			sv := servers(t, testConfig())
			saved, err := sv.SaveTransactions(testContext(t), addr(s.Server), since(t, s.Server, s.base), asSQL(&text))
			if err != nil || saved.Transactions != 1 || saved.Irreversible > 0 || strings.Count(text.String(), "\nINSERT") != 2 {
				t.Fatalf("%+v, %v\n%s", saved, err, &text)
			}
			must(t, s.revertAll(sv))
		})
	}
}
