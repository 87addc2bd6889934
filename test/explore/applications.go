package explore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/workload"
)

// applicationPace is the time between two transactions of all applications together.
const applicationPace = 60 * time.Millisecond

// applications write to tables in the styles of real applications during a soak. Remora must be
// able to revert each of their transactions.
type applications struct {
	mu                sync.Mutex
	stream            *workload.Stream
	completed, failed int
}

// createApplications creates the tables on the primary.
func createApplications(ctx context.Context, primary *component) (*applications, error) {
	version, err := query(ctx, primary, "SELECT VERSION()")
	if err != nil {
		return nil, err
	}
	var major, minor int
	if _, err := fmt.Sscanf(version[0][0], "%d.%d", &major, &minor); err != nil {
		return nil, fmt.Errorf("read the version %q: %w", version[0][0], err)
	}
	a := &applications{stream: workload.NewStream(1,
		workload.Server{MariaDB: primary.db.Flavor() == lab.MariaDB, Release: major*10000 + minor*100})}
	if err := runSession(ctx, primary.db.DB(), a.stream.Setup); err != nil {
		return nil, fmt.Errorf("create the tables of the applications: %w", err)
	}
	return a, nil
}

// send runs the next transaction.
func (a *applications) send(ctx context.Context, db *sql.DB) {
	a.mu.Lock()
	next := a.stream.Next()
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	err := runSession(ctx, db, next.Statements)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		a.completed++
	} else {
		a.failed++
	}
}

// runSession runs statements in the database lab. It then closes the connection, so that no
// transaction stays open after an error.
func runSession(ctx context.Context, db *sql.DB, statements []string) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }()
	for _, text := range append([]string{"USE lab"}, statements...) {
		_, err := conn.ExecContext(ctx, text)
		if answer, ok := errors.AsType[*mysql.MySQLError](err); err != nil && (!ok || !workload.IsViolation(answer.Number)) {
			return err
		}
	}
	return nil
}

// figure is a line for the report.
func (a *applications) figure() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return fmt.Sprintf("the applications completed %d transactions, and %d failed", a.completed, a.failed)
}

// differInApplications compares the rows of all tables of the applications. CHECKSUM TABLE would
// also compare how MySQL stores a JSON value, which may differ.
func differInApplications(ctx context.Context, primary, c *component) string {
	tables, err := query(ctx, primary, "SELECT table_name FROM information_schema.tables WHERE table_schema='lab'"+
		" AND table_name NOT IN ('writes', 'large', 'other') ORDER BY 1")
	if err != nil {
		return "the tables cannot be listed: " + err.Error()
	}
	for _, table := range tables {
		copies := map[string]int{}
		for server, sign := range map[*component]int{primary: 1, c: -1} {
			rows, err := query(ctx, server, "SELECT * FROM lab."+table[0])
			if err != nil {
				return fmt.Sprintf("the table %s cannot be read on %s: %v", table[0], server.Name, err)
			}
			for _, row := range rows {
				copies[strings.Join(row, "\x00|")] += sign
			}
		}
		different := 0
		for _, n := range copies {
			different += max(n, -n)
		}
		if different > 0 {
			return fmt.Sprintf("%d rows of the table %s are only there or only on the primary %s", different, table[0], primary.Name)
		}
	}
	return ""
}
