package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/remora-ha/remora/test/lab"
)

// serverSize is what an application has on each server.
type serverSize struct {
	name                                       string
	tables, events, sessions, logs, statements int
}

// statementSize is that of a large statement, in bytes.
const statementSize = 4 << 20

// build fills the primary without logging, and copies its directory to the replicas.
func (x serverSize) build(ctx context.Context, r *Run, db *lab.Topology) error {
	if x.tables == 0 {
		return nil
	}
	primary := db.Primary()
	for _, replica := range db.Replicas() {
		if err := replica.Kill(); err != nil {
			return err
		}
	}
	for _, part := range []struct {
		times     int
		statement string
	}{
		{x.logs, "FLUSH LOCAL BINARY LOGS"},
		{1, "SET GLOBAL innodb_flush_log_at_trx_commit=2"},
		{x.tables, "CREATE TABLE lab.t# (id INT PRIMARY KEY) STATS_PERSISTENT=0"},
		{x.events, "CREATE DEFINER=app EVENT lab.e# ON SCHEDULE AT NOW() + INTERVAL 1 YEAR DISABLE ON SLAVE DO DO 1"},
		{1, "SET GLOBAL innodb_flush_log_at_trx_commit=1"},
		{1, "FLUSH LOCAL TABLES"},
		{1, "FLUSH LOCAL ENGINE LOGS"},
	} {
		r.Progress("%d × %s", part.times, part.statement)
		if err := repeatUnlogged(ctx, primary, part.times, part.statement); err != nil {
			return err
		}
	}
	for _, replica := range db.Replicas() {
		if err := startAsCopy(ctx, replica, primary); err != nil {
			return err
		}
	}
	r.Progress("enabling the events")
	return repeatUnlogged(ctx, primary, x.events, "ALTER DEFINER=app EVENT lab.e# ENABLE")
}

// repeatUnlogged executes a statement with a new number in place of #.
func repeatUnlogged(ctx context.Context, s *lab.Server, times int, statement string) error {
	list := []string{"SET sql_log_bin=0"}
	for n := range times {
		list = append(list, strings.ReplaceAll(statement, "#", strconv.Itoa(n)))
	}
	return s.Exec(ctx, append(list, "SET sql_log_bin=1")...)
}

func startAsCopy(ctx context.Context, replica, primary *lab.Server) error {
	if err := replica.CopyFrom(ctx, primary); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(replica.DataDir(), "auto.cnf")); err != nil { // MySQL's server_uuid
		return err
	}
	if err := replica.Start(ctx); err != nil {
		return err
	}
	if replica.Flavor() == lab.MariaDB {
		if err := replica.Exec(ctx, "SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos"); err != nil {
			return err
		}
	}
	return replica.Replicate(ctx, primary, 0)
}

// connect keeps idle sessions and large running statements on a server, until ctx ends.
func (x serverSize) connect(ctx context.Context, s *lab.Server, running *sync.WaitGroup) error {
	var machine *lab.Host
	db, err := machine.Connect(s.Addr, lab.AppUser)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = db.Close() })
	for range x.sessions {
		conn, err := db.Conn(ctx)
		if err != nil {
			return fmt.Errorf("connect to %s: %w", s.Name, err)
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	statement := "SELECT SLEEP(3600), LENGTH('" + strings.Repeat("x", statementSize) + "') AS n"
	for range x.statements {
		running.Go(func() {
			for wait(ctx, warm) == nil {
				_, _ = db.ExecContext(ctx, statement) // Remora may end the session
			}
		})
	}
	return nil
}
