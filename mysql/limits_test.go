package mysql

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

// replayInClient runs a file in the client of MariaDB, if one is installed and can log in.
func replayInClient(t *testing.T, s *lab.Server, text string) {
	t.Helper()
	client, err := exec.LookPath("mariadb")
	if err != nil || s.Flavor() != lab.MariaDB {
		replay(t, s, text)
		return
	}
	at := addr(s)
	cmd := exec.CommandContext(testContext(t), client, "--no-defaults", "--host="+at.Host(),
		"--port="+strconv.Itoa(at.Port()), "--user="+lab.RootUser.Name)
	cmd.Env, cmd.Stdin = append(os.Environ(), "MYSQL_PWD="+lab.RootUser.Password), strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("the client says %q: %v", out, err)
	}
}

// The saved file must never contain a statement that the client or the server reads as two
// statements. Here the second one would drop a database.
func TestSavedStatementsDoNothingElse(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	mayRescue(t, s, false)
	run := func(statements ...string) { t.Helper(); must(t, s.Exec(testContext(t), statements...)) }
	run("CREATE DATABASE prod")
	before := look(t, s).Executed
	run("CREATE TABLE lab.x (id INT PRIMARY KEY, `u\nDROP DATABASE IF EXISTS prod;"+
		" -- x` VARCHAR(50) CHARACTER SET utf8mb4)",
		"INSERT INTO lab.x VALUES (1, 'a\nDROP DATABASE prod;')",
		"CREATE TABLE lab.y (a INT COMMENT '; DROP DATABASE prod; -- ') -- the end")
	conn, err := s.DB().Conn(testContext(t))
	must(t, err)
	defer conn.Close()
	for _, statement := range []string{"SET SESSION sql_mode='NO_BACKSLASH_ESCAPES'",
		`CREATE TABLE lab.z (a INT COMMENT '\', b INT COMMENT ') ; DROP DATABASE prod; -- ')`} {
		_, err := conn.ExecContext(testContext(t), statement)
		must(t, err)
	}
	var b strings.Builder
	saved, err := servers(t, testConfig()).SaveTransactions(testContext(t), addr(s), since(t, s, before), asSQL(&b))
	must(t, err)
	if saved.Transactions != 4 || saved.Comments != 0 {
		t.Errorf("saved %+v", saved)
	}
	t.Log(b.String())
	run("DROP TABLE lab.x, lab.y, lab.z")
	replayInClient(t, s, "SET NAMES utf8mb4;\nSET sql_mode='NO_AUTO_VALUE_ON_ZERO';\n"+b.String())
	row, err := s.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.COLUMNS WHERE TABLE_SCHEMA='lab'"+
		" AND TABLE_NAME IN ('x','y','z')")
	must(t, err)
	if row["n"] != "5" {
		t.Errorf("%s columns instead of 5", row["n"])
	}
	run("USE prod")
}
