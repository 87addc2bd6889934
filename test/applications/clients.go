package applications

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
)

//go:embed clients
var programs embed.FS

// workers is how many connections each client uses.
const workers = 2

// client is a kind of application.
type client struct {
	name string
	// state is what the session holds that no proxy can move; empty: none, and it should see no
	// error.
	state      string
	isStateful bool // it reads what an earlier statement has left in its connection
	// run writes until ctx ends, and reports each write.
	run func(ctx context.Context, at target, tell func(write)) error
}

// target is where a client connects.
type target struct {
	dir, client, addr string
	options           string // of the data source name
}

// write is the result of one write, as the client received it.
type write struct {
	worker, seq int
	took        time.Duration
	failure     string // empty: it was acknowledged
	wrong       bool   // it was acknowledged, and then the session read what is not its own
	elsewhere   bool   // the table of the other clients does not have it
}

// clients are all kinds.
func clients() []client {
	return []client{
		{name: "Go database/sql", run: pooled(transaction)},
		{name: "Go single inserts", run: pooled(insert)},
		{name: "Go prepared statements", run: prepared},
		{name: "Java HikariCP, MariaDB driver", run: java("mariadb", "mariadb-java-client")},
		{name: "Java HikariCP, MySQL driver", run: java("mysql", "mysql-connector-j")},
		{name: "Python SQLAlchemy, PyMySQL", run: python("pymysql", "sqlalchemy, pymysql")},
		{name: "Python SQLAlchemy, PyMySQL, seldom", run: python("pymysql", "sqlalchemy, pymysql")},
		{name: "Python SQLAlchemy, mysqlclient, ping", run: python("mysqldb", "sqlalchemy, MySQLdb")},
		{name: "PHP PDO, persistent", run: php},
		{name: "Node.js mysql2", run: program("node", "app.js")},
		{name: "Ruby mysql2", run: program("ruby", "app.rb")},
		{name: "sysbench oltp_read_write", run: sysbench},
		{name: "Go over TLS", run: func(ctx context.Context, at target, tell func(write)) error {
			at.options = "?tls=skip-verify"
			return pooled(transaction)(ctx, at, tell)
		}},
		{name: "Go LAST_INSERT_ID()", isStateful: true, run: pooled(onOneSession(insertID))},
		{name: "Go session variables", run: pooled(onOneSession(sessionVariable))},
		{name: "Go reads from replicas", run: pooled(splitReads)},
		{name: "Go transactions that rest after BEGIN", run: pooled(lateStatement)},
		{name: "Go reports of 1 s on the primary", run: pooled(report)},
		{name: "Go ALTER TABLE", run: pooled(alter)},
		{name: "Go transactions of 2 s", run: pooled(batch)},
		{name: "temporary table", state: "temporary table", run: kept("CREATE TEMPORARY TABLE t (id INT)")},
		{name: "GET_LOCK", state: "GET_LOCK", isStateful: true,
			run: kept("SELECT GET_LOCK(CONCAT('l', CONNECTION_ID()), 1)")},
		{name: "user variable", state: "user variable", run: kept("SET @tenant = 7")},
	}
}

func (t target) host() (host, port string) {
	host, port, _ = net.SplitHostPort(t.addr)
	return host, port
}

func (t target) dsn() string {
	_ = mysql.SetLogger(&mysql.NopLogger{}) // broken connections are expected
	return fmt.Sprintf("%s:%s@tcp(%s)/lab%s", lab.AppUser.Name, lab.AppUser.Password, t.addr, t.options)
}

// java runs HikariCP with a driver. The packages of Debian and MySQL install the libraries there.
func java(scheme, driver string) func(context.Context, target, func(write)) error {
	return func(ctx context.Context, at target, tell func(write)) error {
		var jars []string
		for _, name := range []string{driver, "HikariCP", "slf4j-api", "slf4j-nop"} {
			file := "/usr/share/java/" + name + ".jar"
			if _, err := os.Stat(file); err != nil {
				return &missingError{file}
			}
			jars = append(jars, file)
		}
		return program("java", "-cp", strings.Join(jars, ":"), "App.java", scheme)(ctx, at, tell)
	}
}

// missingError is the reason why a client was skipped.
type missingError struct{ what string }

func (e *missingError) Error() string { return e.what + " is not installed" }

// program runs a program of the folder clients. Its arguments end with those that
// all programs take.
func program(name string, args ...string) func(context.Context, target, func(write)) error {
	return func(ctx context.Context, at target, tell func(write)) error {
		host, port := at.host()
		return start(ctx, at, tell, name, append(args[:len(args):len(args)], host, port, lab.AppUser.Name,
			lab.AppUser.Password, "lab", at.client, fmt.Sprint(workers))...)
	}
}

func python(driver, modules string) func(context.Context, target, func(write)) error {
	return func(ctx context.Context, at target, tell func(write)) error {
		if err := exec.CommandContext(ctx, "/usr/bin/python3", "-c", "import "+modules).Run(); err != nil {
			return &missingError{"Python's " + modules}
		}
		return program("/usr/bin/python3", "app.py", driver)(ctx, at, tell)
	}
}

// php runs a process for each connection.
func php(ctx context.Context, at target, tell func(write)) error {
	host, port := at.host()
	ended := make(chan error, workers)
	for w := range workers {
		go func() {
			ended <- start(ctx, at, tell, "php", "app.php", host, port, lab.AppUser.Name, lab.AppUser.Password, "lab",
				at.client, fmt.Sprint(w))
		}()
	}
	var err error
	for range workers {
		err = <-ended
	}
	return err
}

// start runs a program until ctx ends, and reads the writes that it prints.
func start(ctx context.Context, at target, tell func(write), name string, args ...string) error {
	if _, err := exec.LookPath(name); err != nil {
		return &missingError{name}
	}
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = filepath.Join(at.dir, "clients")
	var stderr strings.Builder
	c.Stderr = &stderr
	stdin, err := c.StdinPipe() // its end ends the program
	if err != nil {
		return err
	}
	defer func() { _ = stdin.Close() }()
	c.Stdout = &reports{tell: tell}
	err = c.Run()
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("%s ended: %w: %s", name, err, stderr.String())
}

// reports reads lines such as "1 42 12 Lost connection": worker, number, milliseconds, error.
type reports struct {
	tell func(write)
	rest string
}

func (r *reports) Write(b []byte) (int, error) {
	lines := strings.Split(r.rest+string(b), "\n")
	r.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		var w write
		var ms int
		if n, _ := fmt.Sscan(line, &w.worker, &w.seq, &ms); n != 3 {
			continue
		}
		w.took = time.Duration(ms) * time.Millisecond
		if parts := strings.SplitN(line, " ", 4); len(parts) == 4 {
			w.failure = strings.TrimSpace(parts[3])
		}
		r.tell(w)
	}
	return len(b), nil
}

// rest is the pause between two steps of an application.
func rest(ctx context.Context, least, most time.Duration) {
	timer := time.NewTimer(least + rand.N(most-least))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

const insertRow = "INSERT INTO app (client, worker, seq) VALUES (?, ?, ?)"

// pooled runs work on a pool with Go's defaults.
func pooled(work func(ctx context.Context, db *sql.DB, args ...any) error) func(context.Context, target,
	func(write)) error {
	return func(ctx context.Context, at target, tell func(write)) error {
		db, err := sql.Open("mysql", at.dsn())
		if err != nil {
			return err
		}
		defer func() { _ = db.Close() }()
		return repeat(ctx, at, tell, func(ctx context.Context, _ int, args ...any) error { return work(ctx, db, args...) })
	}
}

// repeat has each worker write until ctx ends.
func repeat(ctx context.Context, at target, tell func(write),
	do func(ctx context.Context, worker int, args ...any) error) error {
	ended := make(chan struct{}, workers)
	for worker := range workers {
		go func() {
			defer func() { ended <- struct{}{} }()
			for seq := 1; ctx.Err() == nil; seq++ {
				began, w := time.Now(), write{worker: worker, seq: seq}
				err := do(context.WithoutCancel(ctx), worker, at.client, worker, seq)
				w.wrong = errors.Is(err, errWrongData)
				if err != nil && !w.wrong {
					w.failure = err.Error()
				}
				w.took = time.Since(began)
				tell(w)
				rest(ctx, 5*time.Millisecond, 30*time.Millisecond)
			}
		}()
	}
	for range workers {
		<-ended
	}
	return nil
}

func insert(ctx context.Context, db *sql.DB, args ...any) error {
	_, err := db.ExecContext(ctx, insertRow, args...)
	return err
}

func transaction(ctx context.Context, db *sql.DB, args ...any) error {
	return lasting(5*time.Millisecond, 50*time.Millisecond)(ctx, db, args...)
}

// lasting is a slow transaction that reads before it writes.
func lasting(least, most time.Duration) func(ctx context.Context, db *sql.DB, args ...any) error {
	return func(ctx context.Context, db *sql.DB, args ...any) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer func() { _ = tx.Rollback() }()
		var n int
		if err := tx.QueryRowContext(ctx, "SELECT COUNT(*) FROM app WHERE client = 'none'").Scan(&n); err != nil {
			return err
		}
		rest(ctx, least, most)
		if _, err := tx.ExecContext(ctx, insertRow, args...); err != nil {
			return err
		}
		return tx.Commit()
	}
}

// prepared reuses one prepared statement for the whole run.
func prepared(ctx context.Context, at target, tell func(write)) error {
	db, err := sql.Open("mysql", at.dsn())
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	st, err := db.PrepareContext(ctx, insertRow)
	if err != nil {
		return err
	}
	defer func() { _ = st.Close() }()
	return repeat(ctx, at, tell, func(ctx context.Context, _ int, args ...any) error {
		_, err := st.ExecContext(ctx, args...)
		return err
	})
}

// kept uses one session for each worker, which begins with a statement that gives it a state.
func kept(state string) func(context.Context, target, func(write)) error {
	return func(ctx context.Context, at target, tell func(write)) error {
		db, err := sql.Open("mysql", at.dsn())
		if err != nil {
			return err
		}
		defer func() { _ = db.Close() }()
		sessions := make([]*sql.Conn, workers)
		return repeat(ctx, at, tell, func(ctx context.Context, worker int, args ...any) error {
			if sessions[worker] == nil {
				c, err := db.Conn(ctx)
				if err != nil {
					return err
				}
				if _, err := c.ExecContext(ctx, state); err != nil {
					_ = c.Close()
					return err
				}
				sessions[worker] = c
			}
			_, err := sessions[worker].ExecContext(ctx, insertRow, args...)
			if err != nil {
				_ = sessions[worker].Close()
				sessions[worker] = nil
			}
			return err
		})
	}
}
