package explore

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// statementTimeout limits a statement of an administrator, who gives up if it hangs.
const statementTimeout = 10 * time.Second

// session runs statements as root on a new connection, and leaves that open.
func session(ctx context.Context, c *component, statements ...string) (end undo, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	db, err := c.host.Connect(c.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	for _, st := range statements {
		if _, err := db.ExecContext(ctx, st); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %s: %w", c.Name, st, err), db.Close())
		}
	}
	return func(context.Context) error { _ = db.Close(); return nil }, nil // Remora may have killed it
}

// execute runs statements as root. Settings of their session do not affect later statements.
func execute(ctx context.Context, c *component, statements ...string) error {
	end, err := session(ctx, c, statements...)
	if err != nil {
		return err
	}
	return end(ctx)
}

// force runs statements in spite of MySQL's super_read_only.
func force(ctx context.Context, c *component, statements ...string) error {
	if c.db.Flavor() == lab.MariaDB {
		return execute(ctx, c, statements...)
	}
	return errors.Join(execute(ctx, c, append([]string{"SET GLOBAL super_read_only=0"}, statements...)...),
		execute(ctx, c, "SET GLOBAL super_read_only=@@global.read_only"))
}

// unlogged is force without the binary log.
func unlogged(ctx context.Context, c *component, statements ...string) error {
	return force(ctx, c, append([]string{"SET sql_log_bin=0"}, statements...)...)
}

func holding(statements ...string) func(context.Context, *run, call) (undo, error) {
	return func(ctx context.Context, _ *run, c call) (undo, error) {
		return session(ctx, c.component, statements...)
	}
}

func statements(ctx context.Context, _ *run, c call) (undo, error) {
	return nil, execute(ctx, c.component, strings.Split(c.text, ";")...)
}

func openSession(ctx context.Context, _ *run, c call) (undo, error) {
	return session(ctx, c.component, strings.Split(c.text, ";")...)
}

func replicate(ctx context.Context, r *run, c call) (undo, error) {
	source, err := r.oneServer(c.text)
	if err != nil {
		return nil, err
	}
	return nil, c.db.Follow(ctx, source.db, 0)
}

// runInBackground does not wait for its statements, which may hang behind a lock.
func runInBackground(ctx context.Context, r *run, c call) (undo, error) {
	db, err := c.host.Connect(c.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	running, cancel := context.WithCancel(ctx)
	r.background.Go(func() {
		for st := range strings.SplitSeq(c.text, ";") {
			_, _ = db.ExecContext(running, st) // the scenario may end the session
		}
	})
	return func(context.Context) error { cancel(); _ = db.Close(); return nil }, nil
}

// largeTransaction returns shortly after the COMMIT was sent, so that the next step can interrupt
// it.
func largeTransaction(ctx context.Context, r *run, _ call) (undo, error) {
	committing, token := make(chan struct{}), r.clients.newToken()
	r.background.Go(func() {
		defer close(committing)
		r.clients.attempt(ctx, operation{kind: otherWrite, token: token}, func(ctx context.Context) (int, error) {
			tx, err := r.clients.pools[0].BeginTx(ctx, nil)
			if err != nil {
				return 0, err
			}
			defer tx.Rollback() //nolint:errcheck // it fails after the commit
			for i := range 48 {
				if _, err := tx.ExecContext(ctx,
					fmt.Sprintf("INSERT INTO lab.large VALUES (%d, %d, REPEAT('x', 1000000))", token, i)); err != nil {
					return 0, err
				}
			}
			server, err := insert(ctx, tx, token)
			if err != nil {
				return 0, err
			}
			select {
			case committing <- struct{}{}:
			default:
			}
			return server, tx.Commit()
		})
	})
	select {
	case <-committing:
		sleep(ctx, 150*time.Millisecond)
	case <-time.After(statementTimeout):
	}
	return nil, nil
}

func alterTable(ctx context.Context, r *run, _ call) (undo, error) {
	statement := fmt.Sprintf("ALTER TABLE lab.writes ADD COLUMN c%d INT, ALGORITHM=COPY", r.clients.newToken()%tokenBase)
	r.background.Go(func() {
		_, err := r.clients.pools[0].ExecContext(ctx, statement)
		r.note("ALTER TABLE ended: %v", err)
	})
	sleep(ctx, 200*time.Millisecond)
	return nil, nil
}

func restart(ctx context.Context, r *run, c call) (undo, error) {
	start, _ := stop(ctx, r, c)
	return nil, start(ctx)
}

// breakConfig leaves the file invalid. A later restart must work too.
func breakConfig(ctx context.Context, r *run, c call) (undo, error) {
	text, err := os.ReadFile(c.ConfigFile())
	if err == nil {
		err = os.WriteFile(c.ConfigFile(), bytes.Replace(text, []byte("seeds:"), []byte("seed:"), 1), 0o600)
	}
	if err != nil {
		return nil, err
	}
	return restart(ctx, r, c)
}

func restartWith(ctx context.Context, r *run, c call) (undo, error) {
	c.db.SetArgs(append(r.serverArgs(c.index), strings.Fields(c.text)...)...)
	return restart(ctx, r, c)
}

func flush(ctx context.Context, _ *run, c call) (undo, error) {
	return nil, execute(ctx, c.component, "FLUSH SLOW LOGS")
}

// lastBinlog returns the name and the size of a server's newest binary log.
func lastBinlog(ctx context.Context, c *component) (name, size string, err error) {
	rows, err := query(ctx, c, "SHOW BINARY LOGS")
	if len(rows) == 0 {
		return "", "", errors.Join(errors.New("no binary log is listed"), err)
	}
	return rows[len(rows)-1][0], rows[len(rows)-1][1], nil
}

func purgeLogs(ctx context.Context, _ *run, c call) (undo, error) {
	if err := execute(ctx, c.component, "FLUSH LOCAL BINARY LOGS"); err != nil {
		return nil, err
	}
	sleep(ctx, time.Second) // MariaDB keeps the old log until its checkpoint
	name, _, err := lastBinlog(ctx, c.component)
	if err != nil {
		return nil, err
	}
	return nil, execute(ctx, c.component, "PURGE BINARY LOGS TO '"+name+"'")
}

func resetLogs(ctx context.Context, _ *run, c call) (undo, error) {
	if c.db.Flavor() == lab.MySQL && execute(ctx, c.component, "RESET BINARY LOGS AND GTIDS") == nil {
		return nil, nil
	}
	return nil, execute(ctx, c.component, "RESET MASTER") // also MySQL before 8.2
}

func writeDirectly(ctx context.Context, r *run, c call) (undo, error) {
	return nil, force(ctx, c.component, insertStatement(r.clients.newToken()))
}

// privilegedTool behaves like pt-heartbeat: it keeps its server, and connects again after an error.
func privilegedTool(ctx context.Context, r *run, c call) (undo, error) {
	db, err := r.toolHost.Connect(c.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	r.background.Go(func() {
		defer db.Close()
		for sleep(ctx, 500*time.Millisecond) {
			_, _ = insert(ctx, db, r.clients.newToken())
		}
	})
	return func(context.Context) error { cancel(); return nil }, nil
}

func restoreBackup(ctx context.Context, r *run, c call) (undo, error) {
	defer r.start(ctx, c.Process)
	return nil, errors.Join(c.Kill(), c.db.Restore(ctx))
}

// interruptClone leaves a replica without its data, and starts its replication again.
func interruptClone(ctx context.Context, r *run, c call) (undo, error) {
	donor := r.primary()
	if donor == c.component {
		return nil, errors.New("nobody clones the primary")
	}
	if err := execute(ctx, c.component, "STOP REPLICA"); err != nil {
		return nil, err
	}
	defer execute(ctx, c.component, "START REPLICA") //nolint:errcheck // the status shows that
	if c.db.Flavor() == lab.MariaDB {
		return nil, unlogged(ctx, c.component, "DROP DATABASE lab") // the first statement of a dump
	}
	cloned := make(chan error, 1)
	go func() {
		cloned <- force(ctx, c.component, "SET GLOBAL clone_delay_after_data_drop=10",
			fmt.Sprintf("SET GLOBAL clone_valid_donor_list='%s'", donor.db.Addr),
			fmt.Sprintf("CLONE INSTANCE FROM root@'%s':%d IDENTIFIED BY '%s'", donor.db.Host, donor.db.Port,
				lab.RootUser.Password))
	}()
	for {
		select {
		case err := <-cloned:
			r.note("CLONE ended: %v", err)
			return nil, execute(ctx, c.component, "SET GLOBAL clone_delay_after_data_drop=DEFAULT")
		case <-time.After(100 * time.Millisecond):
		}
		rows, _ := query(ctx, c.component, `SELECT pid FROM performance_schema.clone_status WHERE state='In Progress'
			AND NOT EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name='lab')`)
		if len(rows) > 0 {
			_ = execute(ctx, c.component, "KILL QUERY "+rows[0][0]) // the next round tries again
		}
	}
}

func setPassword(ctx context.Context, c *component, account, password string) error {
	return unlogged(ctx, c, fmt.Sprintf("ALTER USER %s@'%%' IDENTIFIED BY '%s'", account, password))
}

func changePassword(ctx context.Context, r *run, c call) (undo, error) {
	return func(ctx context.Context) error {
		password, err := os.ReadFile(r.secretFile(c.text))
		if err != nil {
			return err
		}
		return setPassword(ctx, c.component, c.text, string(password))
	}, setPassword(ctx, c.component, c.text, "changed-secret")
}

// rotatePassword follows docs/operate/security.md: the servers first, then one sidecar after the
// other.
func rotatePassword(ctx context.Context, r *run, _ call) (undo, error) {
	if slices.ContainsFunc(r.history().episodes, func(e episode) bool { return e.effect&degrades != 0 }) {
		return nil, errors.New("nobody changes a password during an incident")
	}
	password := fmt.Sprint("secret-", r.clients.newToken())
	err := errors.Join(
		execute(ctx, r.primary(), fmt.Sprintf("ALTER USER %s@'%%' IDENTIFIED BY '%s'", lab.RemoraUser.Name, password)),
		os.WriteFile(r.secretFile(lab.RemoraUser.Name), []byte(password), 0o600))
	for _, c := range r.sidecars {
		sleep(ctx, time.Second)
		err = errors.Join(err, r.perform(ctx, Step{Action: "restart"}, c))
	}
	return nil, err
}

func syncProxies(ctx context.Context, r *run, c call) (undo, error) {
	if r.env.ProxySQL == clusteredProxySQL {
		return nil, errors.New("the proxies are a cluster already")
	}
	p := r.proxies[c.index]
	return func(ctx context.Context) error {
		return admin(ctx, p, "DELETE FROM proxysql_servers", "LOAD PROXYSQL SERVERS TO RUNTIME")
	}, admin(ctx, p, r.peerStatements()...)
}

func admin(ctx context.Context, p *lab.Proxy, statements ...string) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	return p.Exec(ctx, statements...)
}

// reinstall replaces the proxy of a node. A member of a ProxySQL Cluster gets its query rules from
// its peers; any other proxy gets them from the administrator.
func reinstall(ctx context.Context, r *run, c call) (undo, error) {
	side := r.sidecars[c.index]
	if r.has(side, exclusive) {
		return nil, errors.New("its sidecar has a fault")
	}
	defer r.end(ctx, r.begin(Step{Action: "restart"}, side))
	defer r.start(ctx, side.Process)
	hasPeers := r.env.ProxySQL == clusteredProxySQL && len(r.proxies) > 1
	if err := errors.Join(side.Kill(), r.proxies[c.index].Reinstall(ctx)); err != nil {
		return nil, err
	}
	return nil, r.configureProxy(ctx, c.index, !hasPeers)
}

// query returns the rows of a query as root, with NULL as the empty string.
func query(ctx context.Context, c *component, statement string) (all [][]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout/2)
	defer cancel()
	rows, err := c.db.DB().QueryContext(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	for err == nil && rows.Next() {
		values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range values {
			targets[i] = &values[i]
		}
		err = rows.Scan(targets...)
		row := make([]string, len(values))
		for i, v := range values {
			row[i] = v.String
		}
		all = append(all, row)
	}
	return all, errors.Join(err, rows.Err())
}
