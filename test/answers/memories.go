package answers

import "github.com/remora-ha/remora/test/lab"

// A step is a statement with its right result. Both can contain these values:
//
//	{n}     a number that no other round of any client has
//	{k}     a number from 2 to 9 that changes with each round
//	{mark}  a number that identifies the row that the statement inserts into lab.marks
//	{id}    the insert ID that the driver got with the last such row
//	{noted} the last answer that the client has noted
type step struct {
	sql    string
	action action
	want   string
}

type action int

const (
	executes action = iota
	asks            // want is the first row, with spaces between the columns
	notes           // later steps compare their answers with this one
	fails           // want is the number of the error
	stores          // want is the column `answer` of the new row
	discards        // a later step rolls the new row back
)

func do(sql string) step          { return step{sql: sql} }
func ask(sql, want string) step   { return step{sql, asks, want} }
func note(sql string) step        { return step{sql: sql, action: notes} }
func fail(sql, code string) step  { return step{sql, fails, code} }
func store(sql, want string) step { return step{sql, stores, want} }

// storeValue inserts a row with the value of an expression.
func storeValue(expression, want string) step {
	return store("INSERT INTO lab.marks (mark, answer) VALUES ({mark}, "+expression+")", want)
}

// A memory is something that a session remembers, with one way to use it.
type memory struct {
	name string
	// A client may send other statements between leave and use.
	leave, use []step
	// flavor is the only one that has it; empty for both.
	flavor lab.Flavor
	// isBrief is true if any other statement replaces it.
	isBrief bool
	// needsAutocommit is true if it cannot be part of the client's own transaction.
	needsAutocommit bool
	// needsPrograms is true if it uses the stored programs.
	needsPrograms bool
}

var (
	insert  = storeValue("'plain'", "plain")
	discard = step{sql: insert.sql, action: discards}
	// countRows sets the row count without a lock for which other clients would wait.
	countRows = do("INSERT INTO lab.sink SELECT {n}, n FROM lab.numbers WHERE n <= {k}")
	warn      = do("SIGNAL SQLSTATE '01000' SET MESSAGE_TEXT = '{n}'")
	warnOften = do("DO (SELECT SUM(CAST(CONCAT(n, 'x') AS SIGNED)) FROM lab.numbers WHERE n <= {k})")
	refuse    = fail("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '{n}'", "1644")
	nextValue = note("SELECT NEXTVAL(lab.counter)")
)

const helpCount = "SHOW SESSION STATUS WHERE Variable_name = 'Com_help' AND Value > 0"

func steps(list ...step) []step { return list }

func insertID(name string, use step) memory {
	return memory{name: "insert ID " + name, leave: steps(insert), use: steps(use)}
}

func insertIDInProgram(name string, use step) memory {
	m := insertID(name, use)
	m.needsPrograms = true
	return m
}

func brief(name string, leave step, use ...step) memory {
	return memory{name: name, leave: steps(leave), use: use, isBrief: true}
}

func lasting(name string, leave step, use ...step) memory {
	return memory{name: name, leave: steps(leave), use: use}
}

func onMariaDB(m memory) memory {
	m.flavor = lab.MariaDB
	return m
}

// memories follow the manuals of MySQL and MariaDB: what mysql_reset_connection() clears, the
// information functions, the diagnostics area, the variables that only sessions have, and
// sequences. No right answer is one that a new connection would give.
var memories = []memory{
	insertID("as a function", ask("SELECT LAST_INSERT_ID()", "{id}")),
	insertID("with an alias", ask("SELECT LAST_INSERT_ID() AS id", "{id}")),
	insertID("with spaces", ask("SELECT  LAST_INSERT_ID ( ) FROM DUAL", "{id}")),
	insertID("in a versioned comment", ask("SELECT /*!50000 LAST_INSERT_ID() */ + 0", "{id}")),
	insertID("in a subquery", ask("SELECT id FROM (SELECT LAST_INSERT_ID() AS id) AS t", "{id}")),
	insertID("as @@identity", ask("SELECT @@identity", "{id}")),
	insertID("as @@session.identity", ask("SELECT @@session.identity AS id", "{id}")),
	insertID("as @@last_insert_id", ask("SELECT @@last_insert_id", "{id}")),
	insertID("in SHOW VARIABLES", ask("SHOW SESSION VARIABLES LIKE 'identity'", "identity {id}")),
	insertID("in a condition", ask("SELECT id FROM lab.marks WHERE id = LAST_INSERT_ID()", "{id}")),
	insertID("in a child row", storeValue("LAST_INSERT_ID()", "{id}")),
	insertID("in a child row as @@identity", storeValue("@@identity", "{id}")),
	insertID("in a child row as @@last_insert_id", storeValue("@@last_insert_id", "{id}")),
	insertIDInProgram("in a view", ask("SELECT id FROM lab.newest", "{id}")),
	insertIDInProgram("in a function", storeValue("lab.parent()", "{id}")),
	insertIDInProgram("in a procedure", store("CALL lab.add_child({mark})", "{id}")),
	insertIDInProgram("in a trigger", storeValue("'parent'", "{id}")),
	{name: "insert ID from a procedure", leave: steps(do("CALL lab.set_parent({n})")),
		use: steps(ask("SELECT LAST_INSERT_ID() AS id", "{n}")), needsPrograms: true},
	lasting("insert ID from DO", do("DO LAST_INSERT_ID({n})"), ask("SELECT LAST_INSERT_ID() AS id", "{n}")),
	{name: "insert ID from UPDATE", leave: steps(do("UPDATE lab.ticket SET n = LAST_INSERT_ID({n})")),
		use: steps(ask("SELECT LAST_INSERT_ID() AS id", "{n}")), needsAutocommit: true},
	{name: "insert ID as NULL", leave: steps(do("SET sql_auto_is_null = 1"), insert),
		use: steps(ask("SELECT id FROM lab.marks WHERE id IS NULL", "{id}"), do("SET sql_auto_is_null = 0")), isBrief: true},

	brief("ROW_COUNT of many rows", countRows, ask("SELECT ROW_COUNT()", "{k}")),
	brief("ROW_COUNT of one row", insert, ask("SELECT ROW_COUNT() AS inserted", "1")),
	brief("ROW_COUNT in a row", countRows, storeValue("ROW_COUNT()", "{k}")),
	brief("FOUND_ROWS", ask("SELECT n FROM lab.numbers WHERE n <= {k} ORDER BY n", "1"), ask("SELECT FOUND_ROWS()", "{k}")),
	brief("SQL_CALC_FOUND_ROWS", ask("SELECT SQL_CALC_FOUND_ROWS n FROM lab.numbers WHERE n <= {k} ORDER BY n LIMIT 1", "1"),
		ask("SELECT FOUND_ROWS()", "{k}")),

	brief("SHOW WARNINGS", warn, ask("SHOW WARNINGS", "Warning 1642 {n}")),
	brief("SHOW WARNINGS with a limit", warn, ask("SHOW WARNINGS LIMIT 1", "Warning 1642 {n}")),
	brief("SHOW COUNT(*) WARNINGS", warnOften, ask("SHOW COUNT(*) WARNINGS", "{k}")),
	brief("@@warning_count", warnOften, ask("SELECT @@warning_count", "{k}")),
	brief("SHOW ERRORS", refuse, ask("SHOW ERRORS", "Error 1644 {n}")),
	brief("@@error_count", refuse, ask("SELECT @@error_count", "1")),
	brief("diagnostics of a warning", warn, do("GET DIAGNOSTICS CONDITION 1 @text = MESSAGE_TEXT"), ask("SELECT @text", "{n}")),
	brief("diagnostics of an insert", countRows, do("GET DIAGNOSTICS @count = ROW_COUNT"), ask("SELECT @count", "{k}")),

	lasting("user variable from SET", do("SET @v = {n}"), ask("SELECT @v", "{n}")),
	lasting("user variable from :=", ask("SELECT @v := {n}", "{n}"), storeValue("@v", "{n}")),
	lasting("user variable from INTO", do("SELECT {n} + 0 * @@max_connections INTO @v"), ask("SELECT @v", "{n}")),
	{name: "user variable in procedures", leave: steps(do("CALL lab.remember({n})")),
		use: steps(ask("CALL lab.recall()", "{n}")), needsPrograms: true},

	lasting("session variable", do("SET group_concat_max_len = {n}"), ask("SELECT @@group_concat_max_len", "{n}")),
	lasting("rare session variable", do("SET SESSION net_retry_count = 10{k}"), ask("SELECT @@net_retry_count", "10{k}")),
	lasting("time zone", do("SET time_zone = '+03:17'"), ask("SELECT MINUTE(FROM_UNIXTIME(0))", "17")),
	lasting("character set", do("SET NAMES latin1"), ask("SELECT CHARSET('a')", "latin1")),
	lasting("SQL mode", do("SET sql_mode = 'PIPES_AS_CONCAT'"), ask("SELECT 'a' || 'b'", "ab")),
	lasting("clock", do("SET timestamp = 200000000{k}"), ask("SELECT UNIX_TIMESTAMP()", "200000000{k}"),
		do("SET timestamp = DEFAULT")),
	lasting("random seed", do("SET rand_seed1 = 0, rand_seed2 = {k}"), ask("SELECT CAST(RAND() * 1073741823 AS SIGNED)", "{k}")),
	lasting("current database", do("USE information_schema"), ask("SELECT DATABASE()", "information_schema"), do("USE lab")),
	lasting("CONNECTION_ID", note("SELECT CONNECTION_ID()"), ask("SELECT CONNECTION_ID()", "{noted}")),
	{name: "session status", leave: steps(do("HELP 'nothing'"), note(helpCount)), use: steps(ask(helpCount, "{noted}"))},

	// A temporary table hides the permanent one, so its loss causes no error.
	lasting("temporary table", do("CREATE TEMPORARY TABLE lab.scratch SELECT {n} AS n"),
		ask("SELECT n FROM lab.scratch", "{n}"), do("DROP TEMPORARY TABLE lab.scratch")),
	onMariaDB(lasting("replaced temporary table", do("CREATE OR REPLACE TEMPORARY TABLE lab.scratch SELECT {n} AS n"),
		ask("SELECT n FROM lab.scratch", "{n}"), do("DROP TEMPORARY TABLE lab.scratch"))),
	lasting("advisory lock", ask("SELECT GET_LOCK(CONCAT({n}), 0)", "1"), ask("SELECT RELEASE_LOCK(CONCAT({n}))", "1")),
	{name: "advisory lock from a function", leave: steps(do("DO lab.take({n})")),
		use: steps(ask("SELECT RELEASE_LOCK(CONCAT({n}))", "1")), needsPrograms: true},
	{name: "table lock", leave: steps(do("LOCK TABLES lab.scratch READ")),
		use: steps(fail("SELECT n FROM lab.numbers", "1100"), do("UNLOCK TABLES")), needsAutocommit: true},
	{name: "HANDLER", leave: steps(do("HANDLER lab.numbers OPEN"), ask("HANDLER numbers READ `PRIMARY` = ({k})", "{k}")),
		use: steps(ask("HANDLER numbers READ `PRIMARY` NEXT WHERE n = 10", "10"), do("HANDLER numbers CLOSE"))},
	lasting("PREPARE", do("PREPARE saved FROM 'SELECT {n}'"), ask("EXECUTE saved", "{n}")),

	{name: "rollback", leave: steps(do(begin), discard), use: steps(discard, do("ROLLBACK")), needsAutocommit: true},
	{name: "autocommit", leave: steps(do("SET autocommit = 0")),
		use: steps(discard, do("ROLLBACK"), do("SET autocommit = 1")), needsAutocommit: true},
	{name: "savepoint", leave: steps(do(begin), insert, do("SAVEPOINT s"), discard),
		use: steps(do("ROLLBACK TO s"), do(commit)), needsAutocommit: true},
	{name: "read-only transaction", leave: steps(do("SET TRANSACTION READ ONLY")),
		use: steps(do(begin), fail(countRows.sql, "1792"), do(commit)), needsAutocommit: true, isBrief: true},

	onMariaDB(lasting("LASTVAL", nextValue, ask("SELECT LASTVAL(lab.counter)", "{noted}"))),
	onMariaDB(lasting("PREVIOUS VALUE", nextValue, ask("SELECT PREVIOUS VALUE FOR lab.counter", "{noted}"))),
	onMariaDB(lasting("LASTVAL in a row", nextValue, storeValue("LASTVAL(lab.counter)", "{noted}"))),
	{name: "last GTID", flavor: lab.MariaDB, leave: steps(note("CALL lab.commit_row()")),
		use: steps(ask("SELECT @@last_gtid", "{noted}")), needsAutocommit: true, needsPrograms: true},
}

// nothing is the memory of a stateless client. The judge compares the driver's insert IDs with the
// rows.
var nothing = memory{name: "nothing", leave: steps(insert), use: steps(ask("SELECT {n} + 0", "{n}"), insert)}

// tables returns the statements that create what all clients need.
func tables(flavor lab.Flavor) []string {
	list := []string{
		"CREATE DATABASE IF NOT EXISTS lab",
		"CREATE TABLE lab.marks (id BIGINT AUTO_INCREMENT PRIMARY KEY, mark BIGINT NOT NULL, answer VARCHAR(40))",
		"CREATE TABLE lab.scratch (n BIGINT PRIMARY KEY)",
		"CREATE TABLE lab.sink (round BIGINT, n INT, PRIMARY KEY (round, n))",
		"CREATE TABLE lab.ticket (id INT PRIMARY KEY, n BIGINT)",
		"INSERT INTO lab.ticket VALUES (1, 0)",
		"CREATE TABLE lab.numbers (n INT PRIMARY KEY)",
		"INSERT INTO lab.numbers WITH RECURSIVE s AS (SELECT 1 AS n UNION SELECT n + 1 FROM s WHERE n < 10) SELECT n FROM s",
	}
	if flavor == lab.MariaDB {
		list = append(list, "CREATE SEQUENCE lab.counter")
	}
	return list
}

// programs use a memory where no query rule can see it.
func programs(flavor lab.Flavor) []string {
	list := []string{
		"CREATE VIEW lab.newest AS SELECT LAST_INSERT_ID() AS id",
		"CREATE FUNCTION lab.parent() RETURNS BIGINT NO SQL RETURN LAST_INSERT_ID()",
		"CREATE FUNCTION lab.take(name VARCHAR(20)) RETURNS INT NO SQL RETURN GET_LOCK(name, 0)",
		"CREATE PROCEDURE lab.add_child(m BIGINT) INSERT INTO lab.marks (mark, answer) VALUES (m, LAST_INSERT_ID())",
		"CREATE PROCEDURE lab.set_parent(n BIGINT) DO LAST_INSERT_ID(n)",
		"CREATE PROCEDURE lab.remember(n BIGINT) SET @kept = n",
		"CREATE PROCEDURE lab.recall() SELECT @kept",
		"CREATE TRIGGER lab.fill BEFORE INSERT ON lab.marks FOR EACH ROW " +
			"SET NEW.answer = IF(NEW.answer = 'parent', LAST_INSERT_ID(), NEW.answer)",
	}
	if flavor == lab.MariaDB {
		list = append(list, "CREATE PROCEDURE lab.commit_row() BEGIN INSERT INTO lab.marks (mark) VALUES (0); SELECT @@last_gtid; END")
	}
	return list
}
