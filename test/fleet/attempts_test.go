package fleet_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Like MediaWiki, a request takes a lock, begins a transaction, and then needs a second connection.
// It waits with that until writes are held, so a single long pause would always break it.
func TestASwitchoverLetsARequestWithTwoConnectionsFinish(t *testing.T) {
	t.Parallel()
	ctx, f, _ := start(t, fleet.Options{}, forSwitchover(lab.LoadOptions{Writers: 1, Pace: 50 * time.Millisecond}))
	must(t, f.DB.Primary().Exec(ctx, "CREATE TABLE lab.edits (id INT PRIMARY KEY)"))
	proxy := f.Proxies[0]
	db, err := sql.Open("mysql", proxy.DSN(lab.AppUser, "lab"))
	must(t, err)
	defer db.Close()
	db.SetMaxIdleConns(0) // each request connects

	working, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for client := range 2 {
		clients.Go(func() {
			for id := client * 1e6; working.Err() == nil; id += 2 {
				wasHeld, err := editWithTwoConnections(ctx, db, proxy, id, time.Duration(250+100*client)*time.Millisecond)
				if err != nil {
					t.Errorf("request %d: %v", id, err)
				}
				if wasHeld || err != nil {
					return
				}
			}
		})
	}
	out := remora(t, ctx, f, "", "switchover", "main", "--wait-for-transactions", "30s")
	stop()
	clients.Wait()
	out.want(t, 0)
	t.Log(out.stdout)
}

// editWithTwoConnections uses its second connection as soon as the proxy holds writes, or after a
// time.
func editWithTwoConnections(ctx context.Context, db *sql.DB, proxy *lab.Proxy, id int,
	rest time.Duration) (wasHeld bool, err error) {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return false, err
	}
	_, lockErr := tx.ExecContext(ctx, fmt.Sprintf("SELECT GET_LOCK('page%d', 0)", id))
	_, err = tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO edits VALUES (%d)", id))
	for began, poll := time.Now(), time.Tick(10*time.Millisecond); err == nil && !wasHeld && time.Since(began) < rest; <-poll {
		err = proxy.Admin().QueryRowContext(ctx, fmt.Sprintf("SELECT COUNT(*) FROM runtime_mysql_servers WHERE "+
			"hostgroup_id = %d AND status = 'OFFLINE_SOFT'", fleet.WriterHostgroup)).Scan(&wasHeld)
	}
	_, secondErr := db.ExecContext(ctx, fmt.Sprintf("INSERT INTO edits VALUES (%d)", id+1))
	return wasHeld, errors.Join(lockErr, err, secondErr, tx.Commit())
}
