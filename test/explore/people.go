package explore

import (
	"context"
	"errors"
	"fmt"
	"time"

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
