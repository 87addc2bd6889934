package answers

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
)

// numbers gives each round and each row its own number.
var numbers atomic.Int64

// A round is the record of one pass through the steps of a script.
type round struct {
	phase  phase // at its end
	wrong  string
	err    error
	done   int // steps that have succeeded
	writes []write
	// confirmed is the number of writes, from the first, whose commit has succeeded.
	confirmed int
}

// A write is a row of lab.marks that a client has sent.
type write struct {
	mark        int64
	id          int64 // from the driver; 0 if it has none
	want        string
	isDiscarded bool
}

// A client plays a script on one connection at a time. It closes the connection after an error.
type client struct {
	*script
	db       *sql.DB
	conn     *sql.Conn
	prepared map[string]*sql.Stmt
	values   map[string]string // of the placeholders in steps
	rounds   []round
	// played counts the rounds, and lastPassed is the number of the last one without an error.
	played, lastPassed atomic.Int64
}

func newClient(s *script, addr string) (*client, error) {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.DBName = "tcp", addr, "lab"
	cfg.User, cfg.Passwd = s.route.user(s.isStateless), lab.AppUser.Password
	cfg.Logger, cfg.CheckConnLiveness = &mysql.NopLogger{}, false
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(0) // the client is its own pool, which repeats no statement
	return &client{script: s, db: db, values: map[string]string{}}, nil
}

// run plays rounds until stop is closed. It completes the last one.
func (c *client) run(ctx context.Context, stop <-chan struct{}, among *crowd) {
	defer c.db.Close()
	defer c.disconnect()
	wait := c.rest * time.Duration(c.seed%16) / 16 // clients start at different times
	for pause(stop, wait) {
		among.playing.RLock()
		r := c.play(ctx)
		r.phase = among.phase.Load().(phase)
		among.playing.RUnlock()
		c.rounds = append(c.rounds, r)
		if number := c.played.Add(1); r.err == nil {
			c.lastPassed.Store(number)
		}
		if r.err != nil || r.wrong != "" || c.pool == noPool {
			c.disconnect()
		}
		wait = c.rest
	}
}

// pause reports whether the time has passed before stop was closed.
func pause(stop <-chan struct{}, d time.Duration) bool {
	select {
	case <-stop:
		return false
	case <-time.After(d):
		return true
	}
}

func (c *client) connect(ctx context.Context) (err error) {
	if c.conn != nil && c.pool == testingPool && c.conn.PingContext(ctx) != nil {
		c.disconnect()
	}
	if c.conn != nil {
		return nil
	}
	c.prepared = map[string]*sql.Stmt{}
	c.conn, err = c.db.Conn(ctx)
	if err != nil || c.greeting == "" {
		return err
	}
	_, err = c.conn.ExecContext(ctx, c.greeting)
	return err
}

func (c *client) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// play ends a round at its first error or wrong answer.
func (c *client) play(ctx context.Context) (r round) {
	r.err = c.connect(ctx)
	if r.err != nil {
		return r
	}
	n := numbers.Add(1)
	c.values["{n}"], c.values["{k}"] = fmt.Sprint(1_000_000+n), fmt.Sprint(2+len(c.rounds)%8)
	isInTransaction := false
	for i, st := range c.steps {
		if i > 0 {
			pause(ctx.Done(), c.gap)
		}
		r.err = c.take(ctx, st, &r)
		if r.err != nil || r.wrong != "" {
			return r
		}
		r.done++
		isInTransaction = st.sql == begin || (isInTransaction && st.sql != commit)
		if !isInTransaction {
			r.confirmed = len(r.writes)
		}
	}
	return r
}

// take sends a step, and records its row or its wrong answer.
func (c *client) take(ctx context.Context, st step, r *round) (err error) {
	want := c.fill(st.want)
	got := want
	switch st.action {
	case executes:
		_, err = c.exec(ctx, st.sql)
	case asks:
		got, err = c.query(ctx, st.sql)
	case notes:
		c.values["{noted}"], err = c.query(ctx, st.sql)
		if c.values["{noted}"] == noRow {
			got, want = noRow, "a row"
		}
	case fails:
		_, err = c.exec(ctx, st.sql)
		if e, ok := errors.AsType[*mysql.MySQLError](err); ok && fmt.Sprint(e.Number) == want {
			return nil
		}
		got = "no error"
	case stores, discards:
		w := write{mark: numbers.Add(1), want: want, isDiscarded: st.action == discards}
		c.values["{mark}"] = fmt.Sprint(w.mark)
		w.id, err = c.exec(ctx, st.sql)
		c.values["{id}"] = fmt.Sprint(w.id)
		r.writes = append(r.writes, w)
	}
	if err == nil && got != want {
		r.wrong = fmt.Sprintf("%q gave %q, want %q", st.sql, got, want)
	}
	return err
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// fill replaces the placeholders of a text with their values.
func (c *client) fill(template string) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string { return c.values[name] })
}

// prepare prepares a statement once for each connection, if the client does that. It returns the
// arguments for it.
func (c *client) prepare(ctx context.Context, template string) (args []any, err error) {
	if !c.isPrepared || !isPreparable(template) {
		return nil, nil
	}
	for _, name := range placeholder.FindAllString(template, -1) {
		number, err := strconv.ParseInt(c.values[name], 10, 64)
		if err != nil {
			return nil, err
		}
		args = append(args, number)
	}
	if c.prepared[template] == nil {
		//nolint:sqlclosecheck // it ends with the connection
		c.prepared[template], err = c.conn.PrepareContext(ctx, placeholder.ReplaceAllString(template, "?"))
	}
	return args, err
}

// exec returns the insert ID that the driver has got.
func (c *client) exec(ctx context.Context, template string) (int64, error) {
	args, err := c.prepare(ctx, template)
	if err != nil {
		return 0, err
	}
	var result sql.Result
	if stmt := c.prepared[template]; stmt != nil {
		result, err = stmt.ExecContext(ctx, args...)
	} else {
		result, err = c.conn.ExecContext(ctx, c.fill(template))
	}
	if err != nil {
		return 0, err
	}
	return result.LastInsertId()
}

func (c *client) query(ctx context.Context, template string) (string, error) {
	args, err := c.prepare(ctx, template)
	if err != nil {
		return "", err
	}
	var rows *sql.Rows
	if stmt := c.prepared[template]; stmt != nil {
		rows, err = stmt.QueryContext(ctx, args...)
	} else {
		rows, err = c.conn.QueryContext(ctx, c.fill(template))
	}
	if err != nil {
		return "", err
	}
	defer rows.Close()
	return firstRow(rows)
}

const noRow = "no row"

func firstRow(rows *sql.Rows) (string, error) {
	names, err := rows.Columns()
	if err != nil || !rows.Next() {
		return noRow, errors.Join(err, rows.Err())
	}
	values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	if err := rows.Scan(targets...); err != nil {
		return "", err
	}
	var texts []string
	for _, v := range values {
		texts = append(texts, v.String)
	}
	return strings.Join(texts, " "), rows.Close()
}
