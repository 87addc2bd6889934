package binlog

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
)

// statementKinds has statements with their keywords in upper case, and a space between all words.
var statementKinds = map[statementKind][]string{
	begins:               {"BEGIN"},
	commits:              {"COMMIT"},
	setsSavepoint:        {"SAVEPOINT `s1`"},
	rollsBackToSavepoint: {"ROLLBACK TO `s1`"},
	isIdle: {"FLUSH SLOW LOGS", "ANALYZE TABLE t", "ANALYZE LOCAL TABLES t , old", "OPTIMIZE NO_WRITE_TO_BINLOG TABLE t",
		"REPAIR TABLE shop.t", "REPAIR TABLES `t` , shop.t QUICK", "CREATE DATABASE IF NOT EXISTS `remora`",
		"CREATE TABLE IF NOT EXISTS `remora`.`heartbeat` ( cluster INT ) ENGINE = InnoDB"},
	isVolatile: {"DROP TEMPORARY TABLE IF EXISTS `shop`.`x`", "CREATE TEMPORARY TABLE x ( a INT )", "TRUNCATE TABLE `shop`.`m`",
		"DELETE FROM `shop`.`m`"},
	rollsBack: {"ROLLBACK"},
	0: {"REPAIR TABLE missing", "REPAIR TABLE t , old", "REPAIR TABLE t USE_FRM", "ANALYZE DELETE FROM t", "FLUSHED",
		"ROLLBACK AND CHAIN",
		"CREATE TABLE IF NOT EXISTS `remora` ( a INT )", "CREATE TEMPORARY TABLE x AS SELECT charge ( 1 )", "DROP TABLE t",
		"TRUNCATE TABLE `shop`.`t`", "DELETE FROM `shop`.`m` WHERE i = 1", "BEGIN NOT ATOMIC DELETE FROM t ; END", "XA END X'61'"},
}

func kindOfText(t *testing.T, text string) statementKind {
	t.Helper()
	d := knownTables(&table{name: "`shop`.`t`", engine: "InnoDB"}, &table{name: "`shop`.`old`", engine: "MyISAM"},
		&table{name: "`shop`.`m`", engine: "MEMORY"})
	event := &replication.QueryEvent{Query: []byte(text), Schema: []byte("shop")}
	kind, err := d.kindOfStatement(t.Context(), newStatement(event, 0))
	must(t, err)
	return kind
}

// respelled returns the words of a statement with random gaps, and its keywords in a random case.
func respelled(random *rand.Rand, text string) (parts []string) {
	gaps := []string{" ", "\n\t", "\r\n", "/**/", "/* a * b, 'c */", " -- DROP TABLE t\n", "# it's\n", "/*+ HINT(t) */", "/***/"}
	for word := range strings.FieldsSeq(text) {
		if word == strings.ToUpper(word) && random.IntN(2) == 0 {
			word = strings.ToLower(word)
		}
		parts = append(parts, gaps[random.IntN(len(gaps))], word)
	}
	return append(parts, gaps[random.IntN(len(gaps))])
}

func TestOnlyTheWordsOfAStatementMatter(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for want, texts := range statementKinds {
		for _, text := range texts {
			for range 200 {
				parts := respelled(random, text)
				if got := kindOfText(t, strings.Join(parts, "")); got != want {
					t.Fatalf("%q has the kind %d instead of %d", strings.Join(parts, ""), got, want)
				}
				parts[2*random.IntN(len(parts)/2+1)] = []string{"/*! , old */", "/*M!100000 x */", "/*!50000 DROP TABLE t */"}[random.IntN(3)]
				if got := kindOfText(t, strings.Join(parts, "")); got != 0 {
					t.Fatalf("%q has the kind %d in spite of its executable comment", strings.Join(parts, ""), got)
				}
			}
		}
	}
	if got := kindOfText(t, "DROP /*!40005 TEMPORARY */ TABLE IF EXISTS `x`"); got != isVolatile {
		t.Errorf("the statement of a server has the kind %d", got)
	}
}

// In each text, a server may execute a query that a simpler reading takes for a comment or a
// string.
func TestNoQueryHidesInATextThatServersSplitDifferently(t *testing.T) {
	for _, rest := range []string{
		"(a INT DEFAULT (1--1)) SELECT f()",
		"(a INT) --\x0b'\nSELECT f() -- '",
		"(a INT) AUTO_INCREMENT=1e1SELECT f()",
		"(a INT) AUTO_INCREMENT=1.SELECT f()",
		`(a INT) COMMENT 'a\' SELECT f() -- '`,
		"([a'] INT) SELECT f() AS [']",
		"(a INT) /*M! SELECT f() */",
		"(a INT) /* SELECT f()",
	} {
		if kind := kindOfText(t, "CREATE TEMPORARY TABLE x "+rest); kind != 0 {
			t.Errorf("%q has the kind %d", rest, kind)
		}
	}
	const sjis = "\x04\x0d\x00\x0d\x00\x0d\x00" // in which \x83` is one character
	text := "CREATE TEMPORARY TABLE `\x83`` SELECT f() AS `\x83``"
	if s := newStatement(&replication.QueryEvent{Query: []byte(text), StatusVars: []byte(sjis)}, 0); s.kind != 0 {
		t.Errorf("%q has the kind %d", text, s.kind)
	}
}
