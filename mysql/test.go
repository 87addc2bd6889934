package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/login"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/topology"
)

// lockTest waits for FLUSH TABLES WITH READ LOCK and changes nothing.
const lockTest = "SELECT n_rows FROM " + testTable +
	" WHERE database_name = 'remora' AND table_name = 'test_write' FOR UPDATE"

// Test checks on a server what a recovery needs, with new sessions: the login, on a primary a test
// write, on another server whether a lock would prevent writes, and optionally the replication
// account.
func (s *Servers) Test(ctx context.Context, addr topology.Addr, replication bool) failover.ServerTest {
	return s.test(ctx, addr, replication, true)
}

// Login only checks the accounts.
func (s *Servers) Login(ctx context.Context, addr topology.Addr, replication bool) failover.ServerTest {
	return s.test(ctx, addr, replication, false)
}

func (s *Servers) test(ctx context.Context, addr topology.Addr, replication, writes bool) failover.ServerTest {
	found := failover.ServerTest{Instance: addr, At: time.Now()}
	err := s.as(ctx, "test", addr, func(ctx context.Context, a *actor) error {
		if replication {
			found.Replication, found.Untested = a.replicationLogIn(ctx)
		}
		if writes {
			found.Write = a.writesFail(ctx)
		}
		return nil
	})
	if err != nil {
		found.Login = refusedLogIn(err)
	}
	return found
}

// refusedLogIn returns why a server refuses an account; empty for other errors, which the views
// contain.
func refusedLogIn(err error) string {
	var unknown *login.Refusal
	switch client.ErrorNumber(err) {
	case 0:
		if !errors.As(err, &unknown) {
			return ""
		}
	case client.TooManyConnections, client.TooManyUserConnections, client.ShuttingDown, client.NotReady:
		return ""
	default:
		if client.Reach(err) != topology.Denied {
			return ""
		}
	}
	var act *Error
	if errors.As(err, &act) {
		err = act.Err
	}
	return err.Error()
}

// writesFail returns what prevents writes on a server; empty if nothing does.
func (a *actor) writesFail(ctx context.Context) string {
	r, err := a.read(ctx)
	if err != nil {
		return ""
	}
	text, waits := "SET SESSION lock_wait_timeout=1; "+lockTest,
		"a lock on the whole server prevents writes, such as a backup's"
	if r.State.Writable() && !r.State.IsReplica() {
		if err := a.allowed(ctx); err != nil {
			return ""
		}
		text, waits = strings.Join(testWrite, "; "),
			"a test write does not commit: a session holds a lock, such as a backup's, or the disk is full"
	}
	bounded, cancel := context.WithTimeout(ctx, timeLeft(ctx)/2) // the rest is for the next query
	defer cancel()
	_, err = a.session.Query(bounded, text)
	switch n := client.ErrorNumber(err); {
	case err == nil, client.LacksPrivilege(err), n == client.ServerReadOnly:
		return ""
	case n == client.LockWaitTimeout, n == 0 && bounded.Err() != nil && a.stillExecutes(ctx):
		return waits
	case n == 0:
		return "" // a broken connection or a busy machine: nothing is known
	}
	return fmt.Sprintf("a test write failed: %v", err)
}

// stillExecutes says whether the server has executed the statement of this session for a second, or
// the statement waits for a lock, while the server answers other sessions.
func (a *actor) stillExecutes(ctx context.Context) bool {
	other, err := dial(ctx, a.addr, a.cfg)
	if err != nil {
		return false
	}
	defer other.Close()
	list, err := other.QueryOne(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = %d"+
		" AND COMMAND = 'Query' AND (TIME > 0 OR STATE LIKE 'Waiting%%')", a.session.ID))
	return err == nil && len(list) > 0
}

// replicationLogIn returns why the server refuses the replication account, or why this cannot be
// tested from here: the account may be limited to the database servers, or need a certificate that
// only they have.
func (a *actor) replicationLogIn(ctx context.Context) (refused, untested string) {
	if a.cfg.ReplicationUser == "" {
		return "", "mysql.replication_user is not configured"
	}
	cfg := *a.cfg
	cfg.User, cfg.Password = cfg.ReplicationUser, cfg.ReplicationPassword
	if cfg.ReplicationTLS != "" && cfg.ReplicationTLS != TLSOff && (cfg.TLS.Mode == "" || cfg.TLS.Mode == TLSOff) {
		cfg.TLS.Mode = TLSPreferred
	}
	s, err := dial(ctx, a.addr, &cfg)
	if err == nil {
		s.Close()
		return "", ""
	}
	switch client.ErrorNumber(err) {
	case client.PasswordExpired, client.PasswordExpiredLogin, client.AccountLocked, client.TooManyWrongPasswords:
		return err.Error(), ""
	case client.AccessDenied, client.AccessDeniedNoPassword:
		if a.admits(ctx, &cfg) {
			return err.Error(), ""
		}
	}
	return "", err.Error()
}

// admits says whether an account certainly allows this host to log in with only a password, or does
// not exist.
func (a *actor) admits(ctx context.Context, cfg *Config) bool {
	encrypted := "''"
	if cfg.TLS.Mode != "" && cfg.TLS.Mode != TLSOff {
		encrypted = "'', 'ANY'"
	}
	accounts, err := a.session.QueryOne(ctx, "SELECT SUBSTRING_INDEX(USER(), '@', -1) LIKE Host"+
		" AND ssl_type IN ("+encrypted+") AS admitted FROM mysql.user WHERE User = "+sqltext.Quote(cfg.User))
	return err == nil && (len(accounts) == 0 || slices.ContainsFunc(accounts,
		func(account sqltext.Row) bool { return account["admitted"] == "1" }))
}
