package tables

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// The limits of a query. Sizes are in bytes.
const (
	maxQuery  = 1 << 20
	maxRows   = 200_000
	maxValue  = 16 << 20
	maxResult = 64 << 20
	// maxMemory is for all that SQLite allocates, including the tables.
	maxMemory = 256 << 20
	maxTime   = 10 * time.Second
)

// ErrLimit means that a query has exceeded one of its limits.
var ErrLimit = errors.New("the query exceeds a limit")

func exceeds(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrLimit, fmt.Sprintf(format, args...))
}

// SQLite enforces its heap limit only if it counts its memory. The driver is built without that,
// and SQLite accepts the setting only before its first use in the process.
func init() {
	tls := libc.NewTLS()
	defer tls.Close()
	args := libc.NewVaList(int32(1))
	defer libc.Xfree(tls, args)
	if code := sqlite3.Xsqlite3_config(tls, sqlite3.SQLITE_CONFIG_MEMSTATUS, args); code != sqlite3.SQLITE_OK {
		panic(fmt.Sprintf("enable the memory statistics of SQLite: error %d", code))
	}
}

// ReadQuery reads the text of a query.
func ReadQuery(r io.Reader) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxQuery+1))
	if len(raw) > maxQuery {
		return "", exceeds("its text is longer than %d MiB", maxQuery>>20)
	}
	return strings.TrimSpace(string(raw)), err
}

// Result contains the rows of a query. A value is nil, int64, float64 or string.
type Result struct {
	Columns []string
	Rows    [][]any
}

// Format returns a value of a [Result] as text. NULL is empty.
func Format(value any) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// Query runs a statement. Changes are errors, so that nobody expects them to reach the fleet. It
// cannot open files. After an error, the caller must only close the database.
func (d *DB) Query(ctx context.Context, query string) (Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, d.queryTime, exceeds("it runs for more than %s", d.queryTime))
	defer cancel()
	type outcome struct {
		res Result
		err error
	}
	// The driver can interrupt a query only until its first row, and never within a function such as
	// instr. Such a query ends with the process.
	done := make(chan outcome, 1)
	go func() {
		res, err := d.run(ctx, query)
		done <- outcome{res, err}
	}()
	select {
	case <-ctx.Done():
	case o := <-done:
		if ctx.Err() == nil {
			return o.res, withLimit(o.err)
		}
	}
	return Result{}, context.Cause(ctx)
}

func (d *DB) run(ctx context.Context, query string) (Result, error) {
	conn, err := d.db.Conn(ctx)
	if err != nil {
		return Result{}, err
	}
	defer conn.Close()
	// VACUUM INTO attaches a database too.
	for id, limit := range map[int]int{sqlite3.SQLITE_LIMIT_ATTACHED: 0, sqlite3.SQLITE_LIMIT_LENGTH: maxValue} {
		before, err := sqlite.Limit(conn, id, limit)
		if err != nil {
			return Result{}, err
		}
		defer sqlite.Limit(conn, id, before) //nolint:errcheck // it has just worked
	}
	// In temporary files, a sort would fill the disk instead of reaching the limit.
	settings := fmt.Sprintf("PRAGMA query_only = ON; PRAGMA temp_store = MEMORY; PRAGMA hard_heap_limit = %d", maxMemory)
	if _, err := conn.ExecContext(ctx, settings); err != nil {
		return Result{}, err
	}
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return Result{}, err
	}
	defer rows.Close()
	return collect(rows)
}

// withLimit names the limit that has caused an error of SQLite.
func withLimit(err error) error {
	failure, ok := errors.AsType[*sqlite.Error](err)
	switch {
	case ok && failure.Code() == sqlite3.SQLITE_NOMEM:
		return exceeds("it needs more than %d MiB of memory", maxMemory>>20)
	case ok && failure.Code() == sqlite3.SQLITE_TOOBIG:
		return exceeds("a value is larger than %d MiB", maxValue>>20)
	}
	return err
}

func collect(rows *sql.Rows) (res Result, err error) {
	res.Columns, err = rows.Columns()
	if err != nil {
		return Result{}, err
	}
	size := 0
	for rows.Next() {
		if len(res.Rows) == maxRows {
			return Result{}, exceeds("its result has more than %d rows; add WHERE or LIMIT", maxRows)
		}
		row, err := scan(rows, len(res.Columns))
		if err != nil {
			return Result{}, err
		}
		for n, value := range row {
			const overhead = 32 // of each value in memory
			text, _ := value.(string)
			size += overhead + len(res.Columns[n]) + len(text) // JSON repeats the name in each row
		}
		if size > maxResult {
			return Result{}, exceeds("its result is larger than %d MiB; select fewer rows or columns", maxResult>>20)
		}
		res.Rows = append(res.Rows, row)
	}
	return res, rows.Err()
}

func scan(rows *sql.Rows, columns int) ([]any, error) {
	row, targets := make([]any, columns), make([]any, columns)
	for n := range row {
		targets[n] = &row[n]
	}
	if err := rows.Scan(targets...); err != nil {
		return nil, err
	}
	for n, v := range row {
		if blob, ok := v.([]byte); ok {
			row[n] = string(blob)
		}
	}
	return row, nil
}

// CheckAligned returns an error if the result is too large as a table. There, one long value makes
// its column wide in all rows.
func (r Result) CheckAligned() error {
	lineWidth := 0
	for n := range len(r.Columns) - 1 { // the last column is not padded
		width := utf8.RuneCountInString(r.Columns[n])
		for _, row := range r.Rows {
			text, _ := row[n].(string)
			width = max(width, utf8.RuneCountInString(text))
		}
		lineWidth += width
	}
	if lineWidth*len(r.Rows) > maxResult {
		return exceeds("as a table, its result is larger than %d MiB; use --csv or --json", maxResult>>20)
	}
	return nil
}
