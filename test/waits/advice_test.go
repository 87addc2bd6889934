package waits

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
)

// The doctor advises max_statement_time in the place of a time limit in ProxySQL.
func TestTheAdvisedLimitEndsNoWaitForAReplica(t *testing.T) {
	if lab.DefaultFlavor() != lab.MariaDB {
		t.Skip("only MariaDB gets this advice")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, err := lab.ForTest(t, lab.Options{}).Server(ctx,
		lab.ServerOptions{Name: "db", Writable: true, SemiSync: true, SemiSyncTimeout: time.Hour})
	lab.Must(t, err)
	lab.Must(t, s.Exec(ctx, "CREATE DATABASE lab", "CREATE TABLE lab.commits (id INT)", "ALTER USER app WITH MAX_STATEMENT_TIME 1"))
	app, err := (*lab.Host)(nil).Connect(s.Addr, lab.AppUser)
	lab.Must(t, err)
	defer app.Close()
	// outlastsTheLimit starts a commit, and lets the limit interrupt a statement that begins later.
	outlastsTheLimit := func(name string, commit func() error) {
		lab.Must(t, s.SetSemiSync(ctx, true))
		result := make(chan error, 1)
		go func() { result <- commit() }()
		lab.Must(t, lab.Eventually(ctx, name+" waits", 10*time.Millisecond, func() (bool, string) {
			n, _ := s.AwaitingAcks(ctx)
			return n > 0 || len(result) > 0, ""
		}))
		_, err := app.ExecContext(ctx, "INSERT INTO lab.commits SELECT COUNT(*) FROM lab.seq_1_to_100000000000 WHERE seq % 2")
		if e, ok := errors.AsType[*mysql.MySQLError](err); !ok || e.Number != 1969 {
			t.Fatalf("the limit has not interrupted a slow write: %v", err)
		}
		if len(result) > 0 {
			t.Fatalf("%s has ended without a replica: %v", name, <-result)
		}
		lab.Must(t, s.SetSemiSync(ctx, false))
		<-result
	}
	outlastsTheLimit("an INSERT", func() error {
		_, err := app.ExecContext(ctx, "INSERT INTO lab.commits VALUES (1)")
		return err
	})
	outlastsTheLimit("a COMMIT", func() error {
		tx, err := app.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, "INSERT INTO lab.commits VALUES (2)")
		return errors.Join(err, tx.Commit())
	})
}
