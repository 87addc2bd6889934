package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/remora-ha/remora/test/lab"
)

// These actions are what people and their tools do to a cluster without telling Remora.

// restrictAccount changes the replication account on one server. Its open sessions continue.
func restrictAccount(ctx context.Context, _ *run, c call) (undo, error) {
	change := map[string][2]string{
		"lock":        {"ACCOUNT LOCK", "ACCOUNT UNLOCK"},
		"certificate": {"REQUIRE X509", "REQUIRE NONE"},
	}[c.text]
	if change[0] == "" {
		return nil, fmt.Errorf("%q is neither lock nor certificate", c.text)
	}
	alter := "ALTER USER " + lab.ReplUser.Name + "@'%' "
	return func(ctx context.Context) error { return unlogged(ctx, c.component, alter+change[1]) },
		unlogged(ctx, c.component, alter+change[0])
}

// removeSource is how a person begins to reload a replica.
func removeSource(ctx context.Context, _ *run, c call) (undo, error) {
	return nil, execute(ctx, c.component, "STOP REPLICA", "RESET REPLICA ALL")
}

// takeXAName makes the applier of a replica fail, although no row differs.
func takeXAName(ctx context.Context, r *run, c call) (undo, error) {
	if c.component == r.primary() {
		return nil, errors.New("the server is the primary")
	}
	name := fmt.Sprintf("'job%d'", r.clients.newToken())
	end, err := session(ctx, c.component, "XA START "+name)
	if err != nil {
		return nil, err
	}
	err = execute(ctx, r.primary(), "XA START "+name, fmt.Sprintf("INSERT INTO lab.other VALUES (%d)", r.clients.newToken()),
		"XA END "+name, "XA PREPARE "+name, "XA COMMIT "+name)
	sleep(ctx, time.Second/2)
	return nil, errors.Join(err, end(ctx))
}

// exhaustConnections leaves a server no free connection for applications.
func exhaustConnections(ctx context.Context, _ *run, c call) (undo, error) {
	limit, err := query(ctx, c.component, "SELECT @@global.max_connections")
	if err != nil {
		return nil, err
	}
	db, err := c.host.Connect(c.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1) // it stays open to undo this
	_, err = db.ExecContext(ctx, "SET GLOBAL max_connections=10")
	return func(ctx context.Context) error {
		_, _ = db.ExecContext(ctx, "SET GLOBAL max_connections="+limit[0][0]) // a restart restores it too
		return db.Close()
	}, err
}

// exhaustFiles leaves a process no free file descriptor. Those that it has keep working.
func exhaustFiles(_ context.Context, _ *run, c call) (undo, error) {
	pid := c.PID()
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit); err != nil {
		return nil, err
	}
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return nil, err
	}
	return func(context.Context) error {
		if !c.Running() || c.PID() != pid { // a restart restores the limit
			return nil
		}
		return unix.Prlimit(pid, unix.RLIMIT_NOFILE, &limit, nil)
	}, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: uint64(len(open)), Max: limit.Max}, nil)
}

// skipTransaction stops the applier of a replica with a duplicate key, and skips that transaction.
// The replica then lacks its second row.
func skipTransaction(ctx context.Context, r *run, c call) (undo, error) {
	if c.component == r.primary() {
		return nil, errors.New("the server is the primary")
	}
	insert := fmt.Sprintf("INSERT INTO lab.skipped VALUES (%d)", r.clients.newToken())
	if err := unlogged(ctx, c.component, insert); err != nil {
		return nil, err
	}
	if err := execute(ctx, r.primary(), fmt.Sprintf("%s, (%d)", insert, r.clients.newToken())); err != nil {
		return nil, err
	}
	sleep(ctx, stepPause)
	if replica, err := c.db.Replica(ctx); err != nil || replica == nil || replica.SQL != "No" {
		return nil, errors.Join(errors.New("the applier has not stopped"), err)
	}
	if c.db.Flavor() == lab.MariaDB {
		return nil, execute(ctx, c.component, "STOP SLAVE", "SET GLOBAL sql_slave_skip_counter=1", "START SLAVE")
	}
	failed, err := query(ctx, c.component, "SELECT APPLYING_TRANSACTION FROM "+
		"performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER=1062")
	if len(failed) == 0 {
		return nil, errors.Join(errors.New("the applier has stopped for another reason"), err)
	}
	return nil, force(ctx, c.component, "SET gtid_next='"+failed[0][0]+"'", "BEGIN", "COMMIT", "SET gtid_next=AUTOMATIC",
		"START REPLICA")
}

// attachServer lets a new server replicate from the primary. Remora is not told.
func attachServer(ctx context.Context, r *run, c call) (undo, error) {
	if c.text != "async" && c.text != "semi-sync" {
		return nil, fmt.Errorf("%q is neither async nor semi-sync", c.text)
	}
	source := r.primary()
	version := r.env.version(len(r.servers) - 1)
	path, err := program(version)
	if err != nil {
		return nil, err
	}
	server, err := r.lab.Server(ctx, lab.ServerOptions{Name: "new" + strconv.FormatInt(r.clients.newToken(), 10),
		Flavor: version.Flavor(), Program: path, Host: r.toolHost, SemiSync: c.text == "semi-sync", SourceTLS: r.env.TLS,
		ExtraArgs: r.serverArgs(source.index)})
	if err != nil {
		return nil, err
	}
	return func(context.Context) error { return server.Kill() }, server.Follow(ctx, source.db, 0)
}
