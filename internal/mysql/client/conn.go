package client

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/internal/login"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// Conn is one connection to a server, without a pool. Its methods are not for concurrent use,
// except Close and Abandon.
//
// Every call ends with its context, which closes the connection.
type Conn struct {
	driver  driver.Conn // nil after ReleaseDriver
	wire    *wire
	lent    *lentConn // the wire as the driver has it; nil after ReleaseDriver
	ID      uint32
	Version string
	pinging bool // a ping was sent whose answer was not read yet
}

const (
	// bytes that a server may send during the login: a greeting, a key, certificates
	loginLimit     = 256 << 10
	rowLimit       = 1 << 14                // rows of a result
	cellLimit      = 1 << 18                // values of an answer, each of which takes about 50 bytes
	columnsLimit   = 1 << 10                // columns of a result
	resultLimit    = 64                     // results of an answer
	messageLimit   = 2 << 10                // bytes of an error message; servers have 512
	goodbyeTimeout = 100 * time.Millisecond // for the message that ends a connection
)

// Connect logs in. It takes no round trip except those of the protocol. Options.Server is the
// address.
func Connect(ctx context.Context, user string, options login.Options) (c *Conn, err error) {
	c = &Conn{}
	conf := mysqldriver.NewConfig()
	conf.User, conf.Passwd = user, options.Password
	conf.Net, conf.Addr = "tcp", options.Server
	conf.MultiStatements = true
	conf.ConnectionAttributes = "program_name:remora"
	conf.Logger = &mysqldriver.NopLogger{}
	conf.DialFunc = func(ctx context.Context, _, address string) (_ net.Conn, err error) {
		if c.wire, err = unanswered.open(ctx, address); err != nil {
			return nil, err
		}
		c.wire.allow(loginLimit)
		c.lent = &lentConn{Conn: login.New(c.wire, options)}
		return c.lent, nil
	}
	connector, err := mysqldriver.NewConnector(conf)
	if err != nil {
		return nil, &ConfigError{err}
	}
	err = c.guard(ctx, func() error {
		if c.driver, err = connector.Connect(ctx); err != nil && c.lent != nil && c.lent.Err() != nil {
			return c.lent.Err()
		}
		return err
	})
	if err != nil {
		c.Abandon()
		return nil, err
	}
	hello := c.wire.greeting()
	c.ID, c.Version = hello.id, hello.version
	return c, nil
}

// ConfigError is an error in Remora's configuration: it says nothing about the server.
type ConfigError struct{ Err error }

// Error implements error.
func (e *ConfigError) Error() string { return "configuration: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *ConfigError) Unwrap() error { return e.Err }

// guard runs a call of the driver. It converts panics of the driver on malformed packets into
// errors, and replaces vague errors by their cause.
func (c *Conn) guard(ctx context.Context, call func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			c.Abandon()
			err = fmt.Errorf("%w: %v", sqltext.ErrMalformed, r)
		}
	}()
	if c.wire != nil {
		c.wire.allow(answerLimit)
	}
	err = truncated(call())
	if err == nil || !vague(err) {
		return err
	}
	if c.wire != nil {
		if cause := c.wire.cause(); cause != nil {
			return cause
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// truncated limits the error message of a server: logs and other sidecars get it.
func truncated(err error) error {
	var refused *mysqldriver.MySQLError
	if errors.As(err, &refused) && len(refused.Message) > messageLimit {
		refused.Message = strings.Clone(refused.Message[:messageLimit]) + "..."
	}
	return err
}

// Query sends one or more statements and returns the results that have columns. If a statement
// fails, it returns the results of those before it with the error.
func (c *Conn) Query(ctx context.Context, statements string) (results []sqltext.Result, err error) {
	results, _, err = c.QueryReused(ctx, statements) // not released, so the results remain valid
	return results, err
}

// QueryOne sends one statement that has a result.
func (c *Conn) QueryOne(ctx context.Context, query string) (sqltext.Result, error) {
	results, err := c.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	if len(results) != 1 {
		return nil, fmt.Errorf("%w: %d results for one statement", sqltext.ErrMalformed, len(results))
	}
	return results[0], nil
}

// Exec sends one statement without a result. It does not work after ReleaseDriver.
func (c *Conn) Exec(ctx context.Context, statement string) error {
	_, err := c.ExecRows(ctx, statement)
	return err
}

// ExecRows is Exec, and returns the number of rows that the statement changed.
func (c *Conn) ExecRows(ctx context.Context, statement string) (rows int64, err error) {
	err = c.guard(ctx, func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		res, err := c.driver.(driver.ExecerContext).ExecContext(ctx, statement, nil)
		if err == nil {
			rows, err = res.RowsAffected()
		}
		return err
	})
	return rows, err
}

// Verified says whether the server has proved its identity, so that it may receive passwords.
func (c *Conn) Verified() bool { return c.lent.Verified() }

// WouldRefuse says why a login would fail if the server asked for the password; see
// [login.Conn.WouldRefuse].
func (c *Conn) WouldRefuse(publicKey string) string { return c.lent.WouldRefuse(publicKey) }

// lentConn is the connection that the driver has until ReleaseDriver.
type lentConn struct {
	*login.Conn
	released atomic.Bool // a goroutine of the driver may read it when a context ends
}

// Write implements net.Conn.
func (l *lentConn) Write(b []byte) (int, error) {
	if l.released.Load() {
		return len(b), nil
	}
	return l.Conn.Write(b)
}

// Close implements net.Conn.
func (l *lentConn) Close() error {
	if l.released.Load() {
		return nil
	}
	return l.Conn.Close()
}

// ReleaseDriver ends the driver, but not the connection, which afterwards only accepts queries and
// pings. The buffer and the goroutine of the driver would be most of the memory of a kept
// connection. With TLS the driver is still needed.
func (c *Conn) ReleaseDriver() {
	if !c.wire.plain() {
		return
	}
	c.lent.released.Store(true)
	_ = c.driver.Close()
	c.driver, c.lent = nil, nil
}

// OnEnd calls f once when the connection ends without Close or Abandon, also if it has ended
// already. f must not block.
func (c *Conn) OnEnd(f func()) { c.wire.onEnd(f) }

// Broken says whether the connection has ended without Close or Abandon.
func (c *Conn) Broken() bool { return c.wire.cause() != nil }

// Close tells the server that the connection ends, and closes it.
func (c *Conn) Close() {
	c.wire.disarm()
	_ = c.wire.SetWriteDeadline(time.Now().Add(goodbyeTimeout))
	if c.driver == nil {
		_, _ = c.wire.Write(quitPacket)
	}
	c.release()
}

// Abandon closes the socket immediately.
func (c *Conn) Abandon() {
	if c.wire == nil {
		return
	}
	_ = c.wire.Close()
	c.release()
}

// release ends the driver with its goroutine, and the socket.
func (c *Conn) release() {
	if c.driver != nil {
		_ = c.driver.Close()
	}
	_ = c.wire.Close()
}
