package proxysql

import (
	"context"
	"database/sql"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// busyClient inserts rows without a pause until it gets an error.
type busyClient struct {
	setup                        string
	isPrepared, usesTransactions bool
	confirmed                    atomic.Int64
}

func (c *busyClient) run(ctx context.Context, db *sql.DB, id int) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	exec := func(text string) {
		if err == nil && text != "" {
			_, err = conn.ExecContext(ctx, text)
		}
	}
	insert, err := conn.PrepareContext(ctx, "INSERT INTO lab.writes VALUES (?, ? + SLEEP(0.05))")
	if err != nil {
		return err
	}
	defer func() { _ = insert.Close() }()
	exec(c.setup)
	for n := int64(0); err == nil; n++ {
		c.confirmed.Store(n)
		if c.usesTransactions {
			exec("BEGIN")
		}
		if c.isPrepared && err == nil {
			_, err = insert.ExecContext(ctx, id, n)
		} else {
			exec(fmt.Sprintf("INSERT INTO lab.writes VALUES (%d, %d + SLEEP(0.05))", id, n))
		}
		if c.usesTransactions {
			exec("COMMIT")
		}
	}
	return err
}

func TestBusyClientsOfAStoppingProxyLearnOfEachCommit(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) { // the simulator cannot delay statements
		s := database(t)
		b.apply(t, route(1, topology.MustParseAddr(s.Addr), topology.Open))
		db, err := sql.Open("mysql", b.DSN(lab.AppUser, ""))
		must(t, err)
		defer func() { _ = db.Close() }()
		clients := []*busyClient{{}, {isPrepared: true}, {usesTransactions: true}, {isPrepared: true, usesTransactions: true},
			{setup: "SET @v = 1"}, {setup: "SET @v = 1", isPrepared: true}, {setup: "SELECT @v := 1", isPrepared: true}}
		ctx, disconnect := context.WithCancel(within(t))
		var running sync.WaitGroup
		defer running.Wait()
		defer disconnect()
		for id, c := range clients {
			running.Go(func() { t.Log(id, c.run(ctx, db, id)) })
			eventually(t, "a commit", func() (bool, string) { return c.confirmed.Load() > 0, fmt.Sprint("client ", id) })
		}

		must(t, b.admin.HoldStatements(ctx))
		eventually(t, "no running statement", func() (bool, string) {
			_, n, err := b.admin.CountClients(ctx)
			return err == nil && n == 0, fmt.Sprint(n, err)
		})
		must(t, b.Kill())
		running.Wait()
		for id, c := range clients {
			var rows int64
			must(t, s.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM lab.writes WHERE writer = ? FOR UPDATE", id).Scan(&rows))
			if rows != c.confirmed.Load() {
				t.Errorf("client %d has committed %d rows, and knows of %d", id, rows, c.confirmed.Load())
			}
		}
	})
}

func TestAStoppingProxyChangesNothingThatItsPeersWouldCopy(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', 1)",
			"LOAD PROXYSQL SERVERS TO RUNTIME")
		const changed = "SELECT COUNT(*) FROM mysql_query_rules UNION ALL " +
			"SELECT variable_value FROM global_variables WHERE variable_name = 'mysql-wait_timeout'"
		before := table(t, b.Proxy, changed)
		must(t, b.admin.CloseIdleClients(within(t), 0))
		must(t, b.admin.HoldStatements(within(t)))
		wantText(t, "rules and timeout", table(t, b.Proxy, changed), before)
	})
}
