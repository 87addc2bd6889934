package waits

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

const (
	clientCount = 8
	pace        = 20 * time.Millisecond
	// largeCommit has 29 MB in rows with negative IDs, and so occupies a slow link for half a minute.
	largeCommit = "INSERT INTO lab.commits WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) " +
		"SELECT -i, REPEAT('x', 32000) FROM n"
)

// clients write through the proxy, and keep their own log of the commits that succeeded.
type clients struct {
	ctx     context.Context
	cancel  context.CancelFunc
	db      *sql.DB
	running sync.WaitGroup
	lastID  atomic.Int64

	mu        sync.Mutex
	confirmed []int64
}

func startClients(ctx context.Context, db *sql.DB, w way) *clients {
	c := &clients{db: db}
	c.ctx, c.cancel = context.WithCancel(ctx)
	for n := range clientCount {
		patience := time.Hour
		if w.patience > 0 && n < clientCount/2 {
			patience = w.patience
		}
		c.running.Go(func() {
			for ticks := time.Tick(pace); c.ctx.Err() == nil; <-ticks {
				id := c.lastID.Add(1)
				insert := fmt.Sprintf("%sINSERT INTO lab.commits (id) VALUES (%d)", w.comment, id)
				if n%2 == 0 {
					c.commit(id, patience, insert)
				} else { // the comment tells the sessions apart
					c.commit(id, patience, "BEGIN", insert, fmt.Sprintf("%sCOMMIT /* %d */", w.comment, id))
				}
			}
		})
	}
	return c
}

// commit uses one connection, because a pool would repeat a statement unnoticed.
func (c *clients) commit(id int64, patience time.Duration, statements ...string) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	conn, err := c.db.Conn(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // it may be in a transaction
			return
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = append(c.confirmed, id)
}

func (c *clients) startLargeCommit() { c.running.Go(func() { c.commit(-1, time.Hour, largeCommit) }) }

func (c *clients) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.confirmed)
}

func (c *clients) stop() {
	c.cancel()
	c.running.Wait()
}

// missingOn stops the clients, and returns their confirmed commits that a server lacks.
func (c *clients) missingOn(ctx context.Context, s *lab.Server) ([]int64, error) {
	c.stop()
	rows, err := s.DB().QueryContext(ctx, "SELECT id FROM lab.commits")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	isPresent := map[int64]bool{}
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		isPresent[id] = true
	}
	return slices.DeleteFunc(slices.Clone(c.confirmed), func(id int64) bool { return isPresent[id] }), rows.Err()
}
