package mysql

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/test/lab"
)

// mayRescue gives Remora's account the privileges to save transactions, and optionally to discard
// them.
func mayRescue(t *testing.T, s *lab.Server, discard bool) {
	t.Helper()
	unlogged(t, s, RescueGrants(look(t, s).Flavor, discard)...)
}

func asSQL(w io.Writer) Files {
	return Files{SQL: w, SQLLimit: 1 << 20, Events: io.Discard, EventsLimit: 1 << 30}
}

// allTypes creates a table with a column of every type that both flavors have, and rows with values
// that are difficult to write as SQL.
var allTypes = []string{
	`CREATE TABLE lab.kinds (id BIGINT UNSIGNED PRIMARY KEY, t TINYINT, tu TINYINT UNSIGNED, s SMALLINT UNSIGNED, m MEDIUMINT, mu MEDIUMINT UNSIGNED,
		i INT UNSIGNED, b BIGINT, d DECIMAL(30,10), f FLOAT, g DOUBLE, bits BIT(40), c CHAR(10), v VARCHAR(200) CHARACTER SET utf8mb4,
		l VARCHAR(50) CHARACTER SET latin1, bin BINARY(8), vb VARBINARY(20), tx TEXT, bl BLOB, e ENUM('x','y','z'), st SET('p','q','r'),
		dt DATE, dtt DATETIME(6), ts TIMESTAMP(3) NULL, tm TIME(2), y YEAR, j JSON, doubled INT AS (t*2) STORED) ENGINE=InnoDB`,
}

var kindRows = []string{
	`INSERT INTO lab.kinds (id,t,tu,s,m,mu,i,b,d,f,g,bits,c,v,l,bin,vb,tx,bl,e,st,dt,dtt,ts,tm,y,j) VALUES
		(18446744073709551615,-128,255,65535,-8388608,16777215,4294967295,-9223372036854775808,-12345678901234567890.0123456789,1.5,-2.25e100,b'1111111111111111111111111111111111111111',
		'pad  x','O''Reilly \\ "x" \n-- no comment; é😀',_latin1 X'E9E8',X'0100',X'00FF','line1\r\nline2','\0bin','y','p,r','1000-01-01','2026-11-21 18:00:00.123456','2026-11-21 18:00:00.5','-838:59:59',1999,'{"a": [1, "é"]}'),
		(1,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL)`,
	`INSERT INTO lab.kinds (id,t,v) VALUES (2,1,''),(3,2,'gone')`,
	`UPDATE lab.kinds SET v='changed', tu=200 WHERE id=2`,
	`DELETE FROM lab.kinds WHERE id=3`,
}

const readKinds = `SELECT GROUP_CONCAT(CONCAT_WS('|',id,IFNULL(t,'-'),IFNULL(tu,'-'),IFNULL(s,'-'),IFNULL(m,'-'),IFNULL(mu,'-'),IFNULL(i,'-'),IFNULL(b,'-'),IFNULL(d,'-'),IFNULL(f,'-'),IFNULL(g,'-'),
	IFNULL(HEX(bits),'-'),IFNULL(HEX(c),'-'),IFNULL(HEX(v),'-'),IFNULL(HEX(l),'-'),IFNULL(HEX(bin),'-'),IFNULL(HEX(vb),'-'),IFNULL(HEX(tx),'-'),IFNULL(HEX(bl),'-'),IFNULL(e,'-'),IFNULL(st,'-'),
	IFNULL(dt,'-'),IFNULL(dtt,'-'),IFNULL(ts,'-'),IFNULL(tm,'-'),IFNULL(y,'-'),IFNULL(j,'-'),IFNULL(doubled,'-')) ORDER BY id SEPARATOR '\n') AS text FROM lab.kinds`

// since returns the transactions that a server has executed after a position.
func since(t *testing.T, s *lab.Server, before gtid.Set) gtid.Set {
	t.Helper()
	return look(t, s).Executed.SubtractCertain(before)
}

func TestSavedTransactionsMakeTheSameRows(t *testing.T) {
	runParallel(t)
	t.Run("plain", func(t *testing.T) { savedMakeTheSameRows(t) })
	t.Run("compressed", func(t *testing.T) {
		if lab.DefaultFlavor() == lab.MySQL {
			savedMakeTheSameRows(t, "SET GLOBAL binlog_transaction_compression=1",
				"SET SESSION binlog_transaction_compression=1")
			return
		}
		savedMakeTheSameRows(t, "SET GLOBAL log_bin_compress=1", "SET GLOBAL log_bin_compress_min_len=10")
	})
}

func savedMakeTheSameRows(t *testing.T, settings ...string) {
	s := alone(t, lab.ServerOptions{})
	must(t, s.Exec(testContext(t), settings...))
	mayRescue(t, s, false)
	exec := func(statements ...string) { t.Helper(); must(t, s.Exec(testContext(t), statements...)) }
	text := func() string {
		row, err := s.Row(testContext(t), readKinds)
		must(t, err)
		return row["text"]
	}
	exec("SET GLOBAL group_concat_max_len=1000000", allTypes[0], "FLUSH BINARY LOGS",
		"INSERT INTO lab.writes VALUES (1, 1)", "FLUSH BINARY LOGS")
	before := look(t, s).Executed
	exec(kindRows...)
	extra := since(t, s, before)
	exec("INSERT INTO lab.writes VALUES (1, 2)", "FLUSH BINARY LOGS", "INSERT INTO lab.writes VALUES (1, 3)")
	want := text()

	var b bytes.Buffer
	saved, err := servers(t, testConfig()).SaveTransactions(testContext(t), addr(s), extra, asSQL(&b))
	must(t, err)
	if saved.Transactions != 4 || saved.Changes != 6 || saved.Truncated || !saved.Purged.Empty() ||
		saved.Comments != 0 { // the JSON values contain no decimals and no times, so they are exact
		t.Errorf("saved %+v", saved)
	}
	if strings.Contains(b.String(), "writes") {
		t.Error("it has a transaction that was not asked for")
	}
	t.Log(b.String())

	exec("DELETE FROM lab.kinds")
	replay(t, s, b.String())
	if got := text(); got != want {
		t.Errorf("after replaying it the rows are\n%s\nand were\n%s", got, want)
	}
}

// replay runs a file like the command line client, as far as these tests need it.
func replay(t *testing.T, s *lab.Server, text string) {
	t.Helper()
	conn, err := s.DB().Conn(testContext(t))
	must(t, err)
	defer conn.Close()
	statements := []string{"SET NAMES utf8mb4", "SET time_zone='+00:00', sql_mode=''"}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "--") {
			statements = append(statements, strings.TrimSuffix(line, ";"))
		}
	}
	for _, statement := range statements {
		if _, err := conn.ExecContext(testContext(t), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

func TestUnsavedTransactionsAreReported(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	sv := servers(t, testConfig())
	leastPrivilegesOf(t, s)
	before := look(t, s).Executed
	write(t, s, 1)
	extra := since(t, s, before)
	var b bytes.Buffer
	if look(t, s).Flavor == "mariadb" {
		_, err := sv.SaveTransactions(testContext(t), addr(s), extra, asSQL(&b))
		if err == nil || !strings.Contains(err.Error(), "REPLICATION SLAVE") {
			t.Errorf("without a privilege: %v", err)
		}
		unlogged(t, s, "GRANT REPLICATION SLAVE ON *.* TO remora@`%`")
	}
	saved, err := sv.SaveTransactions(testContext(t), addr(s), extra, asSQL(&b))
	must(t, err)
	if saved.Comments != 1 || !strings.Contains(saved.Why, "lacks SELECT") ||
		!strings.Contains(b.String(), "not replayable") {
		t.Errorf("without SELECT: %+v\n%s", saved, b.String())
	}

	mayRescue(t, s, false)
	saved, err = sv.SaveTransactions(testContext(t), addr(s), extra, Files{SQL: &b, Events: io.Discard, EventsLimit: 400})
	if err != nil || !saved.Truncated {
		t.Errorf("with a limit: %+v, %v", saved, err)
	}
	must(t, s.Exec(testContext(t), "FLUSH BINARY LOGS"))
	eventually(t, "the log to be purged", func() (bool, string) {
		must(t, s.Exec(testContext(t), "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY"))
		_, err = sv.SaveTransactions(testContext(t), addr(s), extra, asSQL(&b))
		return err != nil && strings.Contains(err.Error(), "do not contain "), fmt.Sprint(err)
	})
}

// leastPrivilegesOf is like leastPrivileges, for one server.
func leastPrivilegesOf(t *testing.T, s *lab.Server) {
	t.Helper()
	unlogged(t, s, append([]string{"DROP USER remora@`%`", fmt.Sprintf("CREATE USER remora@`%%` IDENTIFIED BY '%s'",
		lab.RemoraUser.Password)},
		Grants(flavorOf(t, s))...)...)
}

func flavorOf(t *testing.T, s *lab.Server) string {
	t.Helper()
	row, err := s.Row(testContext(t), "SELECT VERSION() AS version")
	must(t, err)
	if strings.Contains(row["version"], "MariaDB") {
		return string(gtid.MariaDB)
	}
	return string(gtid.MySQL)
}

func TestSavedTransactionsAreComparedWithThePrimary(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	mayRescue(t, s, false)
	ctx, sv := testContext(t), servers(t, testConfig())
	must(t, s.Exec(ctx, allTypes[0], "CREATE TABLE lab.orders (id INT AUTO_INCREMENT PRIMARY KEY, code VARCHAR(9) "+
		"UNIQUE, n INT)",
		"INSERT INTO lab.orders VALUES (1, 'a', 0), (2, 'b', 0), (3, 'c', 0), (4, 'd', 0)", "CREATE TABLE lab.bare (n INT)"))
	before := look(t, s).Executed
	lost := []struct{ statement, want string }{
		{kindRows[0], "present"},
		{"INSERT INTO lab.orders VALUES (5, 'e', 0)", "conflicts `id`=5 reused"},
		{"UPDATE lab.orders SET n=1 WHERE id=5", "conflicts `id`=5 reused"},
		{"INSERT INTO lab.orders VALUES (6, 'it''s', 0)", "present"},
		{"UPDATE lab.orders SET n=1 WHERE id=6", "applies"},
		{"INSERT INTO lab.orders VALUES (7, 'g', 0)", "conflicts `id`='9'"},
		{"UPDATE lab.orders SET n=1 WHERE id=1", "applies"},
		{"UPDATE lab.orders SET n=1 WHERE id=2", "conflicts `id`=2"},
		{"DELETE FROM lab.orders WHERE id=3", "present"},
		{"UPDATE lab.orders SET n=1 WHERE id=4", "conflicts `id`=4"},
		{"INSERT INTO lab.orders VALUES (8, 'h', 0)", "applies"},
		{"DELETE FROM lab.orders WHERE id=8", "applies"},
		{"INSERT INTO lab.bare VALUES (1)", "unknown"},
		{"CREATE TABLE lab.later (n INT)", "unknown"},
	}
	for _, x := range lost {
		must(t, s.Exec(ctx, x.statement))
	}
	var file bytes.Buffer
	_, err := sv.SaveTransactions(ctx, addr(s), since(t, s, before), asSQL(&file))
	must(t, err)
	must(t, s.Exec(ctx, "DELETE FROM lab.orders",
		"INSERT INTO lab.orders VALUES (1, 'a', 0), (2, 'B', 0), (5, 'other', 0), (6, 'it''s', 0), (9, 'g', 0)"))
	before = look(t, s).Executed
	got, err := sv.CheckSaved(ctx, addr(s), &file)
	if err != nil || len(got) != len(lost) || !since(t, s, before).Empty() {
		t.Fatalf("%+v: %v", got, err)
	}
	for n, x := range got {
		if words := strings.TrimSpace(fmt.Sprint(x.Result, " ", x.Row,
			phrase.When(x.IsReusedID, " reused"))); words != lost[n].want {
			t.Errorf("%.50s: %s (%s), want %s", lost[n].statement, words, x.Reason, lost[n].want)
		}
	}
}
