package client

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Conn is one connection to a server, without a pool. Its methods are not for concurrent use,
// except Close and Abandon.
//
// Every call ends with its context, which closes the connection.
type Conn struct {
	address string
	driver  driver.Conn
	wire    *wire
	login   *checkedConn // the wire as the driver uses it
	ID      uint32
	Version string
}

const (
	// bytes that a server may send during the login: a greeting, a key, certificates
	loginLimit     = 256 << 10
	answerLimit    = 16 << 20               // bytes of an answer
	rowLimit       = 1 << 14                // rows of a result
	cellLimit      = 1 << 18                // values of an answer, each of which takes about 50 bytes
	resultLimit    = 64                     // results of an answer
	messageLimit   = 2 << 10                // bytes of an error message; servers have 512
	goodbyeTimeout = 100 * time.Millisecond // for the message that ends a connection
)

// Connect logs in, see [login.Try]. Options.Server is the address.
func Connect(ctx context.Context, user string, options login.Options) (*Conn, error) {
	return login.Try(ctx, options, func(ctx context.Context, options login.Options) (*Conn, *login.Conn, error) {
		c := &Conn{address: options.Server}
		err := c.connect(ctx, user, options)
		switch {
		case c.login == nil:
			return nil, nil, err
		case err != nil:
			return nil, c.login.Conn, err
		}
		return c, c.login.Conn, nil
	}, (*Conn).Close)
}

func (c *Conn) connect(ctx context.Context, user string, options login.Options) error {
	conf := mysqldriver.NewConfig()
	conf.User, conf.Passwd = user, options.Password
	conf.Net, conf.Addr = "tcp", options.Server
	conf.MultiStatements = true
	conf.ConnectionAttributes = "program_name:remora"
	conf.Logger = &mysqldriver.NopLogger{}
	isUnconnected := false
	conf.DialFunc = func(ctx context.Context, _, address string) (_ net.Conn, err error) {
		c.wire, err = unanswered.open(ctx, address)
		if err != nil {
			isUnconnected = IsUnconnected(err)
			return nil, err
		}
		c.wire.allow(loginLimit)
		c.login = &checkedConn{Conn: login.New(c.wire, options)}
		return c.login, nil
	}
	connector, err := mysqldriver.NewConnector(conf)
	if err != nil {
		return &ConfigError{err}
	}
	err = c.guard(ctx, func() error {
		c.driver, err = connector.Connect(ctx)
		if err != nil && c.login != nil && c.login.Err() != nil {
			return c.login.Err()
		}
		return err
	})
	if isUnconnected {
		err = dialError{err} // guard may have replaced it
	}
	if err != nil {
		c.Abandon()
		return err
	}
	c.login.isChecked = true
	hello := c.wire.greeting()
	c.ID, c.Version = hello.id, hello.version
	return nil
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
	err = withoutValues(call())
	if c.login != nil && c.login.err != nil {
		return c.login.err
	}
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

// withoutValues reduces the error message of a server to what logs and other sidecars may get.
func withoutValues(err error) error {
	if refused, ok := errors.AsType[*mysqldriver.MySQLError](err); ok {
		refused.Message = sqltext.ErrorMessage(int(refused.Number), refused.Message)
		if len(refused.Message) > messageLimit {
			refused.Message = strings.Clone(refused.Message[:messageLimit]) + "..."
		}
	}
	return err
}

// exchange runs a call of the driver within ctx. Unless the server answered, it closes the
// connection, because the rest of an answer must not be read as the next one. The call need not
// pass ctx to the driver, which would wake a goroutine twice.
func (c *Conn) exchange(ctx context.Context, call func() error) error {
	defer context.AfterFunc(ctx, func() { _ = c.wire.Close() })()
	err := ctx.Err()
	if err == nil {
		err = c.guard(ctx, call)
	}
	if err != nil && ErrorNumber(err) == 0 {
		c.Abandon()
	}
	return err
}

// Ping checks whether the server answers. That needs a fraction of the CPU time of a query.
func (c *Conn) Ping(ctx context.Context) error {
	return c.exchange(ctx, func() error { return c.driver.(driver.Pinger).Ping(context.Background()) })
}

// Query sends one or more statements and returns the results that have columns. If a statement
// fails, it returns the results of those before it with the error.
func (c *Conn) Query(ctx context.Context, statements string) (results []sqltext.Result, err error) {
	err = c.exchange(ctx, func() error {
		rows, err := c.driver.(driver.QueryerContext).QueryContext(context.Background(), statements, nil)
		if err == nil {
			results, err = readResults(rows.(driver.RowsNextResultSet))
		}
		return err
	})
	if err != nil && len(results) > 0 && ctx.Err() != nil && ErrorNumber(err) == 0 {
		err = fmt.Errorf("%w: %w", errStalled, err)
	}
	return results, err
}

// QueryOne sends one statement that has a result.
func (c *Conn) QueryOne(ctx context.Context, query string) (sqltext.Result, error) {
	results, err := c.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	if len(results) != 1 {
		return nil, fmt.Errorf("%w: expected 1 result set but received %d", sqltext.ErrMalformed, len(results))
	}
	return results[0], nil
}

// Table sends one statement, and returns its rows by position. It is for large results. Fewer
// columns than the given number are an error.
func (c *Conn) Table(ctx context.Context, columns int, query string) (table [][]string, err error) {
	err = c.exchange(ctx, func() error {
		rows, err := c.driver.(driver.QueryerContext).QueryContext(context.Background(), query, nil)
		if err == nil {
			table, err = readTable(rows, columns)
		}
		return err
	})
	return table, err
}

// Exec sends one statement without a result.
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

// DiscardIfCancelled makes a cancellation reset the connection, until restore is called. Otherwise
// the kernel keeps sending the statement, and the server executes it when a network partition ends.
// A reset is sent only once. If it is lost, the session and its locks remain on the server.
func (c *Conn) DiscardIfCancelled() (restore func()) {
	c.wire.setDiscards(true)
	return func() { c.wire.setDiscards(false) }
}

// Verified reports whether the server has proved its identity, so that it may receive passwords.
func (c *Conn) Verified() bool { return c.login.Verified() }

// HasTLS reports whether the server can encrypt connections; see [login.Conn.HasTLS].
func (c *Conn) HasTLS() bool { return c.login.HasTLS() }

// WouldRefuse returns the reason why a login would fail if the server asked for the password; see
// [login.Conn.WouldRefuse].
func (c *Conn) WouldRefuse(publicKey string) string { return c.login.WouldRefuse(publicKey) }

// OnEnd calls f once when the connection ends without Close or Abandon, also if it has ended
// already. f must not block.
func (c *Conn) OnEnd(f func()) { c.wire.onEnd(f) }

// Broken reports whether the connection has ended without Close or Abandon.
func (c *Conn) Broken() bool { return c.wire.cause() != nil }

// HasMoved reports whether the name of the server now leads to another host than this connection.
func (c *Conn) HasMoved() bool { return dial.HasMoved(c.address, c.wire.RemoteAddr()) }

// Close tells the server that the connection ends, and closes it.
func (c *Conn) Close() {
	c.wire.disarm()
	_ = c.wire.SetWriteDeadline(time.Now().Add(goodbyeTimeout))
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
