package explore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// createTables replaces the lab's table. The first row lets each read return a result.
var createTables = []string{
	"DROP TABLE lab.writes",
	"CREATE TABLE lab.writes (id BIGINT AUTO_INCREMENT PRIMARY KEY, token BIGINT NOT NULL)",
	"CREATE TABLE lab.large (token BIGINT, part INT, content MEDIUMBLOB, PRIMARY KEY (token, part))",
	"CREATE TABLE lab.other (id BIGINT PRIMARY KEY)",
	"CREATE TABLE lab.skipped (token BIGINT PRIMARY KEY)",
	insertStatement(tokenBase),
}

const (
	// tokenBase makes tokens long enough to be found in a file of saved transactions.
	tokenBase = 7_391_000_000
	// The time between two statements of all clients together.
	writePace, readPace = 50 * time.Millisecond, 80 * time.Millisecond
	// clientTimeout is longer than ProxySQL holds a statement.
	clientTimeout = 25 * time.Second
	// retryPace is the time between new statements of a client whose earlier ones get no answer.
	retryPace = 1500 * time.Millisecond
)

// clients are the applications: next to each proxy, one writes and one reads.
type clients struct {
	pools   []*sql.DB // for writes, by node
	tokens  atomic.Int64
	record  func(operation)
	readers []*sql.DB // they keep no connections
	loads   []*lab.Load
}

func (c *clients) newToken() int64 { return tokenBase + c.tokens.Add(1) }

// startClients starts the clients. They send nothing while isIdle is true.
func startClients(ctx context.Context, s *site, record func(operation), isIdle func() bool) (*clients, error) {
	c := &clients{record: record}
	var addrs []string
	for node, p := range s.proxies {
		writer, err := s.sidecars[node].host.Connect(p.ClientAddr, lab.AppUser)
		if err != nil {
			return c, err
		}
		reader, err := s.sidecars[node].host.Connect(p.ClientAddr, lab.AppUser)
		if err != nil {
			return c, err
		}
		reader.SetMaxIdleConns(0) // each read logs in, and ProxySQL chooses a server again
		addrs, c.pools, c.readers = append(addrs, p.ClientAddr), append(c.pools, writer), append(c.readers, reader)
	}
	senders := map[time.Duration]func(context.Context, int){writePace: c.write, readPace: c.read}
	if s.applications != nil {
		senders[applicationPace] = func(ctx context.Context, node int) { s.applications.send(ctx, c.readers[node]) }
	}
	for pace, send := range senders {
		if len(addrs) == 0 {
			break
		}
		load, err := s.lab.Load(ctx, lab.LoadOptions{Addrs: addrs, Writers: len(addrs), Timeout: retryPace,
			Pace: pace * time.Duration(len(addrs)),
			Request: func(ctx context.Context, node int) {
				if !isIdle() {
					send(ctx, node)
				}
			}})
		if err != nil {
			return c, err
		}
		c.loads = append(c.loads, load)
	}
	return c, nil
}

func (c *clients) stop() {
	for _, load := range c.loads {
		load.Stop()
	}
	for _, db := range slices.Concat(c.pools, c.readers) {
		db.Close()
	}
}

func (c *clients) write(ctx context.Context, node int) {
	token := c.newToken()
	c.attempt(ctx, operation{kind: write, node: node, token: token},
		func(ctx context.Context) (int, error) { return insert(ctx, c.pools[node], token) })
}

func (c *clients) read(ctx context.Context, node int) {
	c.attempt(ctx, operation{kind: read, node: node}, func(ctx context.Context) (offset int, err error) {
		err = c.readers[node].QueryRowContext(ctx, "SELECT @@global.auto_increment_offset FROM lab.writes LIMIT 1").Scan(&offset)
		return offset - 1, err
	})
}

// attempt runs and records one operation. One that the end of the run interrupts is not recorded.
func (c *clients) attempt(ctx context.Context, o operation, do func(context.Context) (server int, err error)) {
	bounded, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	o.sent = time.Now()
	server, err := do(bounded)
	o.server = server
	if err != nil {
		o.err = err.Error()
	}
	if err == nil || ctx.Err() == nil {
		c.record(o)
	}
}

func insertStatement(token int64) string {
	return fmt.Sprintf("INSERT INTO lab.writes (token) VALUES (%d)", token)
}

type executor interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// insert writes a row, and returns the number of the server that generated its ID.
func insert(ctx context.Context, db executor, token int64) (server int, err error) {
	result, err := db.ExecContext(ctx, insertStatement(token))
	if err != nil {
		return 0, err
	}
	id, err := result.LastInsertId()
	return int(id%10) - 1, err
}
