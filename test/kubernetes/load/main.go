// Command load writes rows until its standard input ends. It runs in a pod, and prints one line for
// each attempt: the time in milliseconds, the kind of client, the row, and "ok" or the error.
package main

import (
	"context"
	"database/sql/driver"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
)

// client is one way in which applications use connections.
type client struct {
	kind     string
	pause    time.Duration
	lifetime time.Duration
	// checks is true if it pings before each use, and silently replaces a connection that fails.
	checks bool
	// hold is how long its transaction stays open after the INSERT; 0: autocommit.
	hold time.Duration
}

const pause, forever = 100 * time.Millisecond, 24 * time.Hour

var clients = []client{
	{kind: "checking", pause: pause, lifetime: forever, checks: true},
	{kind: "checking-transaction", pause: 3 * pause, lifetime: forever, checks: true, hold: pause},
	{kind: "kept", pause: pause, lifetime: forever},
	{kind: "renewed", pause: pause, lifetime: 3 * time.Second},
	{kind: "short", pause: pause},
}

var lastRow atomic.Int64

func main() {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd = "tcp", os.Args[1], "app", os.Getenv("MYSQL_PWD")
	cfg.Timeout, cfg.ReadTimeout, cfg.Logger = 5*time.Second, 30*time.Second, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	lastRow.Store(time.Now().UnixMicro())
	for _, c := range slices.Repeat(clients, 2) {
		go c.run(context.Background(), connector)
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// run uses the driver directly, because database/sql would hide some errors.
func (c client) run(ctx context.Context, connector driver.Connector) {
	for {
		conn, err := connector.Connect(ctx)
		if err != nil {
			c.report(lastRow.Add(1), err)
			continue
		}
		c.use(ctx, conn)
		_ = conn.Close()
	}
}

func (c client) use(ctx context.Context, conn driver.Conn) {
	for began := time.Now(); !c.checks || conn.(driver.Pinger).Ping(ctx) == nil; {
		row := lastRow.Add(1)
		err := c.write(ctx, conn.(driver.ExecerContext), row)
		c.report(row, err)
		if err != nil || time.Since(began) > c.lifetime {
			return
		}
	}
}

func (c client) write(ctx context.Context, conn driver.ExecerContext, row int64) error {
	statements := []string{fmt.Sprintf("INSERT INTO shop.t VALUES (%d)", row)}
	if c.hold > 0 {
		statements = []string{"BEGIN", statements[0], "COMMIT"}
	}
	for _, text := range statements {
		if text == "COMMIT" {
			time.Sleep(c.hold)
		}
		if _, err := conn.ExecContext(ctx, text, nil); err != nil {
			return err
		}
	}
	return nil
}

// report prints the result of an attempt, and pauses.
func (c client) report(row int64, err error) {
	result := "ok"
	if err != nil {
		result = strconv.Quote(err.Error())
	}
	fmt.Println(time.Now().UnixMilli(), c.kind, row, result)
	time.Sleep(c.pause)
}
