package applications

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// errWrongData means that a statement succeeded but returned data of another session.
var errWrongData = errors.New("wrong data")

// readMark is the comment of statements that the proxies send to the readers' hostgroup.
const readMark = "/* reader */"

// onOneSession runs work on a dedicated connection.
func onOneSession(work func(ctx context.Context, c *sql.Conn, args ...any) error) func(context.Context, *sql.DB,
	...any) error {
	return func(ctx context.Context, db *sql.DB, args ...any) error {
		c, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		return work(ctx, c, args...)
	}
}

// insertID looks for the row that it inserted by the id that the server remembers for the session.
func insertID(ctx context.Context, c *sql.Conn, args ...any) error {
	if _, err := c.ExecContext(ctx, insertRow, args...); err != nil {
		return err
	}
	own := false
	err := c.QueryRowContext(ctx,
		"SELECT COUNT(*) = 1 FROM app WHERE id = LAST_INSERT_ID() AND client = ? AND worker = ? AND seq = ?",
		args...).Scan(&own)
	if err == nil && !own {
		return errWrongData
	}
	return nil // an error of the second statement does not affect the write
}

// sessionVariable sets one that the proxy has to set on each connection that the session gets.
func sessionVariable(ctx context.Context, c *sql.Conn, args ...any) error {
	if _, err := c.ExecContext(ctx, "SET time_zone = '+03:00'"); err != nil {
		return err
	}
	if _, err := c.ExecContext(ctx, insertRow, args...); err != nil {
		return err
	}
	minutes := 0
	err := c.QueryRowContext(ctx, "SELECT ROUND(TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW()) / 60)").Scan(&minutes)
	if err == nil && minutes != 180 {
		return errWrongData
	}
	return err
}

// splitReads writes, and reads from a replica.
func splitReads(ctx context.Context, db *sql.DB, args ...any) error {
	if err := insert(ctx, db, args...); err != nil {
		return err
	}
	n := 0
	return db.QueryRowContext(ctx, "SELECT "+readMark+" COUNT(*) FROM app WHERE client = 'none'").Scan(&n)
}

// lateStatement begins a transaction, and executes its first statement some time later.
func lateStatement(ctx context.Context, db *sql.DB, args ...any) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	rest(ctx, 100*time.Millisecond, 400*time.Millisecond)
	if _, err := tx.ExecContext(ctx, insertRow, args...); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// report reads for a second from the primary, after a write.
func report(ctx context.Context, db *sql.DB, args ...any) error {
	if err := insert(ctx, db, args...); err != nil {
		return err
	}
	interrupted := 0
	if err := db.QueryRowContext(ctx, "SELECT SLEEP(1)").Scan(&interrupted); err != nil {
		return err
	}
	if interrupted != 0 {
		return errors.New("the report was interrupted")
	}
	return nil
}

// batch is a transaction of 2 s now and then.
func batch(ctx context.Context, db *sql.DB, args ...any) error {
	rest(ctx, 500*time.Millisecond, 4*time.Second)
	return lasting(1999*time.Millisecond, 2*time.Second)(ctx, db, args...)
}

// alter changes a table of each worker, not more often than replicas can follow.
func alter(ctx context.Context, db *sql.DB, args ...any) error {
	rest(ctx, 100*time.Millisecond, 500*time.Millisecond)
	table := fmt.Sprint("altered_", args[1])
	if _, err := db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS "+table+" (id INT PRIMARY KEY, v INT)"); err != nil {
		return err
	}
	if _, err := db.ExecContext(ctx,
		fmt.Sprintf("ALTER TABLE %s MODIFY v %s", table, []string{"INT", "BIGINT"}[args[2].(int)%2])); err != nil {
		return err
	}
	return insert(ctx, db, args...)
}

// sysbench reports one write for each second, because it uses its own tables.
func sysbench(ctx context.Context, at target, tell func(write)) error {
	if _, err := exec.LookPath("sysbench"); err != nil {
		return &missingError{"sysbench"}
	}
	host, port := at.host()
	args := []string{
		"oltp_read_write", "--mysql-host=" + host, "--mysql-port=" + port, "--mysql-user=" + lab.AppUser.Name,
		"--mysql-password=" + lab.AppUser.Password,
		"--mysql-db=lab", "--table-size=100000", fmt.Sprint("--threads=", workers), "--rate=20", "--time=0",
		"--report-interval=1", "--mysql-ignore-errors=all",
	}
	_ = exec.CommandContext(ctx, "sysbench", append(args, "cleanup")...).Run()
	if out, err := exec.CommandContext(ctx, "sysbench", append(args, "prepare")...).CombinedOutput(); err != nil {
		return fmt.Errorf("sysbench prepare: %w: %s", err, out)
	}
	for seq := 0; ctx.Err() == nil; { // errors end sysbench, also those that it is told to ignore
		c := exec.CommandContext(ctx, "sysbench", append(args, "run")...)
		stdout, err := c.StdoutPipe()
		if err != nil {
			return err
		}
		if err := c.Start(); err != nil {
			return err
		}
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			// An example of a line: [ 5s ] thds: 2 tps: 19.99 qps: 400.06 (r/w/o: 280.04/80.01/40.01) lat
			// (ms,95%): 9.91 err/s: 0.00 reconn/s: 0.00
			if _, failures, found := strings.Cut(lines.Text(), "err/s: "); found {
				seq++
				tell(write{seq: seq, elsewhere: true, failure: strings.TrimSuffix(failures, "0.00 reconn/s: 0.00")})
			}
		}
		if err := c.Wait(); ctx.Err() == nil {
			seq++
			tell(write{seq: seq, elsewhere: true, failure: fmt.Sprintf("sysbench ended: %v", err)})
		}
	}
	return nil
}
