package lab

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"
)

// ServerOptions describe a database server. With only a name it is small, durable and read-only.
type ServerOptions struct {
	// Name is unique in the lab.
	Name string
	// Flavor is the database product; empty for DefaultFlavor.
	Flavor Flavor
	// Program is the path of the server; empty for the default one of the flavor.
	Program string
	// ServerID is the replication id; 0 for the next free one.
	ServerID int
	// SemiSync enables semi-sync for replicas and configures it for the primary, with the wait after
	// the sync of the binary log. Topology enables it on the primary. If it were enabled at the
	// start, a replica without replicas would wait for the timeout before it applies its first
	// transaction, and so would a returning server.
	SemiSync bool
	// SemiSyncTimeout is how long a primary waits for a replica before it goes on without; 0 for 10
	// s.
	SemiSyncTimeout time.Duration
	// DropUnacked makes a server remove transactions that no replica acknowledged from its binary log
	// after a crash, so that an old primary can rejoin. Use it with SemiSync, and only if the crash
	// causes a failover: a server that remains the primary could lose a transaction that a replica
	// has. MySQL does not support it.
	DropUnacked bool
	// Appliers is how many threads apply received transactions, in the groups of the primary; 0 for
	// one. One thread cannot keep up with a dozen writers, because it syncs its logs for every
	// transaction.
	Appliers int
	// NoGTID makes the server replicate by file and position. MySQL then writes no GTIDs; MariaDB
	// does, and does not use them.
	NoGTID bool
	// Resumes starts replication automatically after a restart. By default it stays stopped.
	Resumes bool
	// Writable starts the server with read_only off. By default it starts read-only, so that a
	// returning one accepts no writes.
	Writable bool
	// MaxConnections limits the number of clients; 0 for 200.
	MaxConnections int
	// Host is where it runs; nil for the machine itself.
	Host *Host
	// Disk is the size in bytes of a separate disk for its data; 0 for none. It needs root.
	Disk int64
	// HostName is the name that the server reports to its source, and by which its replicas connect
	// to it; empty for its IP address.
	HostName string
	// SourceTLS encrypts the connection to its source.
	SourceTLS bool
	// ShiftableClock allows [Server.ShiftClock].
	ShiftableClock bool
	// ExtraArgs are added last, so they override all other arguments.
	ExtraArgs []string
}

// Server is a database server with its own data directory. The methods of Process stop, freeze and
// start it. After a restart it has the same address and data, and is read-only again unless it is
// Writable.
type Server struct {
	*Process
	// Addr is "host:port", also what the server reports to its source.
	Addr string
	// Host and Port are the parts of Addr.
	Host string
	Port int
	// ServerID is the replication id.
	ServerID int
	// Disk holds its data; nil without one of its own.
	Disk *Disk

	opts    ServerOptions
	engine  engine
	program string
	data    string // the data directory
	db      *sql.DB
	lab     *Lab
}

// Server starts a server without a source, with the accounts of Users, and waits until it is ready.
func (l *Lab) Server(ctx context.Context, opts ServerOptions) (*Server, error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	defer leave()
	engine, err := engineOf(opts.Flavor)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	program := opts.Program
	if program == "" {
		if program, err = engine.program(); err != nil {
			return nil, fmt.Errorf("start %s: %w", opts.Name, err)
		}
	}
	dir, err := l.subdir(opts.Name)
	if err != nil {
		return nil, err
	}
	port, err := l.Port()
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	if opts.ServerID == 0 {
		opts.ServerID = int(l.serverIDs.Add(1))
	}
	s := &Server{
		Addr: opts.Host.Addr(port), Host: opts.Host.ip(), Port: port, ServerID: opts.ServerID,
		opts: opts, engine: engine, program: program, data: filepath.Join(dir, "data"), lab: l,
	}
	env, err := s.prepareFiles(ctx)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	s.db, err = openDB(opts.Host.dsn(s.Addr, RootUser))
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	// If somebody has ended a connection on the server, closing it returns an error, which does not
	// matter.
	if err := l.onClose(func() error { _ = s.db.Close(); return nil }); err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	return s, s.start(ctx, ProcessOptions{Name: opts.Name, Path: program, Args: s.args(l, s.data), Ready: s.ready,
		Host: opts.Host, dir: dir, as: l.account, Env: env})
}

func (s *Server) start(ctx context.Context, p ProcessOptions) (err error) {
	s.Process, err = s.lab.Process(ctx, p)
	return err
}

// prepareFiles creates the data directory, and returns the server's environment variables.
func (s *Server) prepareFiles(ctx context.Context) (env []string, err error) {
	if s.opts.Disk > 0 {
		s.Disk, err = s.lab.disk(ctx, s.data, s.opts.Disk)
		if err != nil {
			return nil, err
		}
	}
	if err := s.lab.copyTemplate(ctx, s.engine, s.program, s.data); err != nil || !s.opts.ShiftableClock {
		return nil, err
	}
	return faketimeEnv(filepath.Join(filepath.Dir(s.data), "clock"))
}

// HostName returns the name by which replicas and sidecars know the server, or else its IP address.
func (s *Server) HostName() string { return orDefault(s.opts.HostName, s.Host) }

// Renew restarts the server with a new data directory: it has executed nothing, and has no source.
// It gets another server ID, because a replica skips transactions with its own ID.
func (s *Server) Renew(ctx context.Context) error {
	ctx, leave, err := s.lab.enter(ctx)
	if err != nil {
		return fmt.Errorf("renew %s: %w", s.Name, err)
	}
	defer leave()
	if err := s.Kill(); err != nil {
		return fmt.Errorf("renew %s: %w", s.Name, err)
	}
	old, err := os.ReadDir(s.data) // the directory itself may be a mount
	if err != nil {
		return fmt.Errorf("renew %s: %w", s.Name, err)
	}
	for _, entry := range old {
		if err := os.RemoveAll(filepath.Join(s.data, entry.Name())); err != nil {
			return fmt.Errorf("renew %s: %w", s.Name, err)
		}
	}
	if err := s.lab.copyTemplate(ctx, s.engine, s.program, s.data); err != nil {
		return fmt.Errorf("renew %s: %w", s.Name, err)
	}
	s.ServerID = int(s.lab.serverIDs.Add(1))
	s.Process.opts.Args = s.args(s.lab, s.data)
	return s.Start(ctx)
}

// SetArgs replaces the server's ExtraArgs from its next start on.
func (s *Server) SetArgs(extra ...string) {
	s.opts.ExtraArgs = extra
	s.Process.opts.Args = s.args(s.lab, s.data)
}

// args are those of the engine, then what the options add.
func (s *Server) args(l *Lab, data string) []string {
	args := s.engine.args(s, data)
	if l.account == nil {
		args = append(args, "--user=root") // what it would refuse without being told; others' it ignores
	}
	if slices.Contains(s.opts.ExtraArgs, LoadsPersisted) {
		args[0] = "--defaults-file=/dev/null" // --no-defaults also ignores what SET PERSIST has saved
	}
	return append(args, s.opts.ExtraArgs...)
}

// LoadsPersisted is the argument that makes a MySQL server start with its persisted variables.
const LoadsPersisted = "--persisted-globals-load=ON"

// Flavor returns the database product of the server.
func (s *Server) Flavor() Flavor { return s.engine.flavor() }

func (s *Server) ready(ctx context.Context) (bool, string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := s.db.PingContext(ctx); err != nil {
		return false, err.Error()
	}
	return true, "serves"
}

// DB is a pool of connections as root, closed with the lab.
func (s *Server) DB() *sql.DB { return s.db }

// DSN is the data source name of a user for go-sql-driver, without a database.
func (s *Server) DSN(u User) string { return dsn(s.Addr, u, "").FormatDSN() }

// Connect returns a pool of connections from the host to a server or a proxy. Close it after use.
func (h *Host) Connect(addr string, u User) (*sql.DB, error) { return openDB(h.dsn(addr, u)) }

// dsn is for connections from the host.
func (h *Host) dsn(addr string, u User) *mysql.Config {
	cfg := dsn(addr, u, "")
	if h != nil {
		cfg.DialFunc = h.Dial
	}
	return cfg
}

// dsn has no parameter that makes the driver send a SET.
func dsn(addr string, u User, database string) *mysql.Config {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd, cfg.DBName = "tcp", addr, u.Name, u.Password, database
	cfg.Timeout = 5 * time.Second
	cfg.Logger = &mysql.NopLogger{} // dead servers are normal in a lab
	return cfg
}

// openDB keeps the configuration's logger, which a data source name cannot hold.
func openDB(cfg *mysql.Config) (*sql.DB, error) {
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// The following methods run as root and use the SQL syntax of the server's flavor.

// SetWritable lets applications write, or forbids it.
func (s *Server) SetWritable(ctx context.Context, on bool) error {
	if on {
		return s.Exec(ctx, s.engine.words().open)
	}
	return s.Exec(ctx, s.engine.words().close)
}

// Closed reports whether the server is read-only for applications.
func (s *Server) Closed(ctx context.Context) (bool, error) {
	row, err := s.Row(ctx, s.engine.words().closed)
	return row["closed"] == "1", err
}

// StartReplication starts both threads of a replica.
func (s *Server) StartReplication(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().start)
}

// StopReplication stops both threads of a replica.
func (s *Server) StopReplication(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().stop)
}

// StartReceiver starts the thread that receives from the source.
func (s *Server) StartReceiver(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().startReceiver)
}

// StopReceiver stops the thread that receives from the source.
func (s *Server) StopReceiver(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().stopReceiver)
}

// StartApplier starts the thread that applies received transactions.
func (s *Server) StartApplier(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().startApplier)
}

// StopApplier stops the thread that applies received transactions.
func (s *Server) StopApplier(ctx context.Context) error {
	return s.Exec(ctx, s.engine.words().stopApplier)
}

// SetSemiSync turns the primary's side of semi-sync on or off.
func (s *Server) SetSemiSync(ctx context.Context, on bool) error {
	value := 0
	if on {
		value = 1
	}
	return s.Exec(ctx, fmt.Sprintf("SET GLOBAL %s=%d", s.engine.words().semiSync, value))
}

// SemiSyncClients is how many replicas acknowledge to the primary.
func (s *Server) SemiSyncClients(ctx context.Context) (int, error) {
	return s.counter(ctx, s.engine.words().clients)
}

// AwaitingAcks is how many sessions wait for an acknowledgement.
func (s *Server) AwaitingAcks(ctx context.Context) (int, error) {
	return s.counter(ctx, s.engine.words().waiting)
}

func (s *Server) counter(ctx context.Context, name string) (int, error) {
	row, err := s.Row(ctx, "SHOW GLOBAL STATUS LIKE '"+name+"'")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(row["Value"])
}

// Position is everything that the server has executed, as GTIDs of its flavor; without GTIDs the
// end of its binary log, "file:position".
func (s *Server) Position(ctx context.Context) (string, error) {
	w := s.engine.words()
	if s.opts.NoGTID {
		row, err := s.Row(ctx, w.logEnd)
		return row["File"] + ":" + row["Position"], err
	}
	row, err := s.Row(ctx, w.position)
	return row["pos"], err
}

// Replica is the replication status of a replica.
type Replica struct {
	IO, SQL           string // "Yes", "No", "Connecting", …
	IOError, SQLError string
	SourcePort        int
	Received          string // GTIDs in the format of the flavor
	Delay             int    // seconds
}

// Replica reads the state of replication; nil on a server that has no source.
func (s *Server) Replica(ctx context.Context) (*Replica, error) {
	w := s.engine.words()
	row, err := s.Row(ctx, w.status)
	if err != nil || row == nil {
		return nil, err
	}
	r := &Replica{IO: row[w.io], SQL: row[w.sql], IOError: row[w.ioError], SQLError: row[w.sqlError],
		Received: row[w.received]}
	r.SourcePort, _ = strconv.Atoi(row[w.sourcePort]) // the server's own numbers
	r.Delay, _ = strconv.Atoi(row[w.delay])
	return r, nil
}

// Exec runs statements as root, one after the other, on one connection.
func (s *Server) Exec(ctx context.Context, statements ...string) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", s.Name, err)
	}
	defer conn.Close()
	for _, st := range statements {
		if _, err := conn.ExecContext(ctx, st); err != nil {
			return fmt.Errorf("%s: %s: %w", s.Name, st, err)
		}
	}
	return nil
}

// Row runs a query as root and returns its first row by column name, with NULL as the empty string;
// nil without a row.
func (s *Server) Row(ctx context.Context, query string) (map[string]string, error) {
	rows, err := s.db.QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", s.Name, query, err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil || !rows.Next() {
		return nil, firstError(err, rows.Err())
	}
	values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	if err := rows.Scan(targets...); err != nil {
		return nil, fmt.Errorf("%s: %s: %w", s.Name, query, err)
	}
	row := make(map[string]string, len(names))
	for i, name := range names {
		row[name] = values[i].String
	}
	return row, rows.Close()
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func orDefault[T comparable](v, otherwise T) T {
	var zero T
	if v == zero {
		return otherwise
	}
	return v
}
