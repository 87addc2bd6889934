package mysql

import (
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/workload"
)

// caseServer runs generated cases in the database `work`.
type caseServer struct {
	*lab.Server
	sessions *sql.DB // each connection is new
	reset    []string
}

func newCaseServer(t *testing.T, l *lab.Lab, name string) *caseServer {
	t.Helper()
	server, err := l.Server(testContext(t), lab.ServerOptions{Name: name, Writable: true})
	must(t, err)
	s := &caseServer{Server: server}
	s.sessions, err = sql.Open("mysql", server.DSN(lab.RootUser))
	must(t, err)
	s.sessions.SetMaxIdleConns(0)
	t.Cleanup(func() { s.sessions.Close() })
	driver.RegisterReaderHandler(workload.LoadedName, func() io.Reader { return strings.NewReader(workload.LoadedRows) })
	must(t, s.Exec(testContext(t), "SET GLOBAL sync_binlog=0, innodb_flush_log_at_trx_commit=0, local_infile=1"))
	s.reset = []string{"DROP DATABASE IF EXISTS work", since82(t, server, "RESET MASTER", "RESET BINARY LOGS AND GTIDS"),
		"SET GLOBAL binlog_row_metadata=DEFAULT"}
	if s.Flavor() == lab.MariaDB {
		s.reset = append(s.reset, "SET GLOBAL gtid_slave_pos='', log_bin_compress=0",
			"SET GLOBAL gtid_strict_mode=0") // a sequence takes a GTID of its own when its events are applied
	}
	return s
}

// quietServers is like servers, without a log line for each statement.
func quietServers(t *testing.T) *Servers {
	t.Helper()
	s := NewServers(testConfig().Complete(), slog.New(slog.DiscardHandler))
	t.Cleanup(s.Close)
	return s
}

// inSession runs statements in a new session, and ignores the errors that isExpected accepts.
func (s *caseServer) inSession(t *testing.T, statements []string, isExpected func(uint16) bool) error {
	t.Helper()
	ctx := testContext(t)
	conn, err := s.sessions.Conn(ctx)
	must(t, err)
	defer conn.Close()
	for _, text := range statements {
		_, err := conn.ExecContext(ctx, text)
		if answer, ok := errors.AsType[*driver.MySQLError](err); ok && isExpected != nil && isExpected(answer.Number) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%w, in %.400s", err, text)
		}
	}
	return nil
}

// setUp removes the previous case, and creates the tables of this one.
func (s *caseServer) setUp(t *testing.T, c workload.Case) {
	t.Helper()
	must(t, s.SetWritable(testContext(t), true))
	must(t, s.inSession(t, slices.Concat(s.reset, []string{"CREATE DATABASE work CHARSET utf8mb4", "USE work"},
		c.Setup), nil))
}

func (s *caseServer) work(t *testing.T, c workload.Case) {
	t.Helper()
	for _, tx := range c.Transactions {
		must(t, s.inSession(t, slices.Concat([]string{"USE work"}, tx.Settings, tx.Statements), workload.IsViolation))
	}
}

// tableDump has the sorted rows of each query.
type tableDump map[string][]string

func (d tableDump) differenceFrom(want tableDump) string {
	queries := slices.Concat(slices.Collect(maps.Keys(d)), slices.Collect(maps.Keys(want)))
	slices.Sort(queries)
	for _, query := range queries {
		if slices.Equal(d[query], want[query]) {
			continue
		}
		got, wanted := append(slices.Clone(d[query]), "no more rows"), append(slices.Clone(want[query]), "no more rows")
		for got[0] == wanted[0] {
			got, wanted = got[1:], wanted[1:]
		}
		same := 0
		for same < min(len(got[0]), len(wanted[0])) && got[0][same] == wanted[0][same] {
			same++
		}
		from := max(0, same-80)
		return fmt.Sprintf("%d rows, and %d are expected\n got %.200s\nwant %.200s\n  in %s", len(d[query]), len(want[query]),
			got[0][from:], wanted[0][from:], query)
	}
	return ""
}

// dumper reads values in the bytes of their columns.
type dumper struct {
	t    *testing.T
	conn *sql.Conn
	dump tableDump
}

// rows returns the names of the columns, and the rows. NULL is a nil value.
func (d *dumper) rows(query string) (names []string, all [][][]byte) {
	d.t.Helper()
	rows, err := d.conn.QueryContext(d.t.Context(), query)
	if err != nil {
		d.t.Fatalf("%s: %v", query, err)
	}
	defer rows.Close()
	names, err = rows.Columns()
	must(d.t, err)
	for rows.Next() {
		values, targets := make([][]byte, len(names)), make([]any, len(names))
		for i := range values {
			targets[i] = &values[i]
		}
		must(d.t, rows.Scan(targets...))
		all = append(all, values)
	}
	must(d.t, rows.Err())
	return names, all
}

// add adds the result of a query to the dump, and returns it.
func (d *dumper) add(query string) [][][]byte {
	d.t.Helper()
	names, all := d.rows(query)
	lines := make([]string, len(all))
	for i, row := range all {
		var line strings.Builder
		for column, value := range row {
			if value == nil {
				fmt.Fprintf(&line, "%s=NULL ", names[column])
			} else {
				fmt.Fprintf(&line, "%s=%q ", names[column], value)
			}
		}
		lines[i] = line.String()
	}
	slices.Sort(lines)
	d.dump[query] = lines
	return all
}

func backquoted(name []byte) string { return "`" + strings.ReplaceAll(string(name), "`", "``") + "`" }

// dump reads all tables: their columns, their rows with the history, and each index.
func (s *caseServer) dump(t *testing.T) tableDump {
	t.Helper()
	conn, err := s.sessions.Conn(testContext(t))
	must(t, err)
	defer conn.Close()
	d := &dumper{t: t, conn: conn, dump: tableDump{}}
	d.rows("USE work")
	d.rows("SET character_set_results=NULL, time_zone='+00:00', sql_mode='ALLOW_INVALID_DATES'")
	for _, table := range d.add("SHOW FULL TABLES WHERE Table_type <> 'VIEW'") {
		name, source := backquoted(table[0]), backquoted(table[0])
		var columns []string
		for _, column := range d.add("SHOW COLUMNS FROM " + name) {
			columns = append(columns, exactly(backquoted(column[0]), string(column[1]))...)
		}
		if string(table[1]) == "SYSTEM VERSIONED" {
			source += " FOR SYSTEM_TIME ALL"
			if _, create := d.rows("SHOW CREATE TABLE " + name); !strings.Contains(string(create[0][1]), "ROW START") {
				columns = append(columns, "row_start", "row_end")
			}
		}
		d.add("SELECT " + strings.Join(columns, ", ") + " FROM " + source)
		d.addIndexes(name, source)
		d.add("CHECK TABLE " + name)
	}
	return d.dump
}

// exactly returns expressions that show all that a column stores.
func exactly(column, definition string) []string {
	switch kind, _, _ := strings.Cut(strings.Fields(definition)[0], "("); kind {
	case "float", "double": // the text of a FLOAT is rounded
		return []string{"CONCAT(" + column + ")", "CONCAT(CAST(" + column + " AS DOUBLE))"}
	case "enum", "set":
		return []string{column, "CAST(" + column + " AS UNSIGNED)"}
	case "json": // the text does not show whether a number is a decimal
		return []string{column, "JSON_TYPE(" + column + ")", "JSON_TYPE(JSON_EXTRACT(" + column + ", '$.d'))"}
	}
	return []string{column}
}

func (d *dumper) addIndexes(table, source string) {
	d.t.Helper()
	const nameField, columnField, typeField = 2, 4, 10
	_, parts := d.rows("SHOW INDEX FROM " + table)
	columns := map[string][]string{}
	for _, part := range parts {
		index, column := backquoted(part[nameField]), backquoted(part[columnField])
		switch kind := string(part[typeField]); {
		case kind == "FULLTEXT":
			for _, word := range workload.Words {
				d.add(fmt.Sprintf("SELECT * FROM %s WHERE MATCH (%s) AGAINST ('%s' IN BOOLEAN MODE)", table, column, word))
			}
		case kind == "SPATIAL":
			d.add(fmt.Sprintf("SELECT * FROM %s FORCE INDEX (%s) WHERE MBRIntersects(%s, LINESTRING(POINT(0,0), POINT(1e3,1e3)))",
				table, index, column))
		case part[columnField] == nil: // of an expression, which CHECK TABLE reads
		case kind == "BTREE" && index != "`PRIMARY`":
			columns[index] = append(columns[index], column)
		}
	}
	for index, list := range columns {
		d.add(fmt.Sprintf("SELECT %s FROM %s FORCE INDEX (%s) ORDER BY %[1]s", strings.Join(list, ", "), source, index))
	}
}
