package tables

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"modernc.org/sqlite"
)

const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "

func open(t *testing.T, queryTime time.Duration) *DB {
	t.Helper()
	db, err := Load(t.Context(), &Data{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	db.queryTime = queryTime
	return db
}

func wantLimit(t *testing.T, err error, limit string) {
	t.Helper()
	if !errors.Is(err, ErrLimit) || !strings.Contains(err.Error(), limit) {
		t.Errorf("got %v, want the limit %q", err, limit)
	}
}

func TestAQueryEndsAtTheLimitThatItExceeds(t *testing.T) {
	const rows, value, result, memory = "200000 rows", "larger than 16 MiB", "larger than 64 MiB", "256 MiB of memory"
	const wide = "SELECT i, zeroblob(100000) || i AS b FROM n"
	for name, c := range map[string]struct{ query, limit string }{
		"endless rows":      {endless + "SELECT i FROM n", rows},
		"large rows":        {endless + wide, result},
		"a long name":       {endless + "SELECT i AS " + strings.Repeat("a", 100_000) + " FROM n", result},
		"zeroblob":          {"SELECT zeroblob(900000000)", value},
		"randomblob":        {"SELECT length(randomblob(900000000))", value},
		"group_concat":      {endless + "SELECT group_concat(hex(zeroblob(1000))) FROM (SELECT i FROM n LIMIT 20000)", value},
		"doubling":          {"WITH RECURSIVE d(s) AS (SELECT 'a' UNION ALL SELECT s || s FROM d) SELECT count(*) FROM d", value},
		"many large values": {"SELECT " + strings.Repeat("zeroblob(16000000) || random(), ", 100) + "1", memory},
		"a sort":            {endless + wide + " ORDER BY i DESC", memory},
		"a temporary table": {endless + ", m AS MATERIALIZED (" + wide + ") SELECT count(b) FROM m", memory},
		"a raised limit": {"PRAGMA hard_heap_limit = 0; PRAGMA hard_heap_limit = 9000000000; " + endless + wide +
			" ORDER BY i DESC", memory},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := open(t, time.Minute).Query(t.Context(), c.query)
			wantLimit(t, err, c.limit)
		})
	}
}

func TestAResultAtTheLimitsIsComplete(t *testing.T) {
	db := open(t, time.Minute)
	res, err := db.Query(t.Context(), fmt.Sprint(endless, "SELECT i FROM n LIMIT ", maxRows))
	if err != nil || len(res.Rows) != maxRows || res.CheckAligned() != nil {
		t.Errorf("%d rows: %v", len(res.Rows), err)
	}
	res, err = db.Query(t.Context(), fmt.Sprintf("SELECT zeroblob(%d)", maxValue))
	if err != nil || len(Format(res.Rows[0][0])) != maxValue {
		t.Errorf("the largest value: %v", err)
	}
}

func TestAQueryWithoutRowsEndsAtTheTimeLimit(t *testing.T) {
	_, err := open(t, 50*time.Millisecond).Query(t.Context(), endless+"SELECT count(*) FROM n")
	wantLimit(t, err, "more than 50ms")
}

// stall is what the SQL function stall() does.
var stall = make(chan func(), 1)

func init() {
	sqlite.MustRegisterScalarFunction("stall", 0, func(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) {
		(<-stall)()
		return int64(0), nil
	})
}

func TestAQueryThatCannotBeInterruptedDoesNotKeepTheCommand(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	stall <- func() {
		interrupt()
		<-t.Context().Done()
	}
	db := open(t, time.Minute)
	if _, err := db.Query(ctx, "SELECT 1 UNION ALL SELECT stall()"); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	db.Close()
}

func TestOneWideValueCannotMultiplyTheTable(t *testing.T) {
	res, err := open(t, time.Minute).Query(t.Context(), endless+"SELECT iif(i = 1, zeroblob(1000000), ''), i FROM n LIMIT 1000")
	if err != nil {
		t.Fatal(err)
	}
	wantLimit(t, res.CheckAligned(), "larger than 64 MiB")
}

func TestTheTextOfAQueryIsLimited(t *testing.T) {
	padded := "SELECT 1" + strings.Repeat(" ", maxQuery-len("SELECT 1"))
	if query, err := ReadQuery(strings.NewReader(padded)); query != "SELECT 1" || err != nil {
		t.Errorf("got %.20q, %v", query, err)
	}
	_, err := ReadQuery(strings.NewReader(padded + " WHERE 0"))
	wantLimit(t, err, "longer than 1 MiB")
}
