package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// lockTest waits for FLUSH TABLES WITH READ LOCK and changes nothing.
const lockTest = "SELECT n_rows FROM " + accounts.TestTable +
	" WHERE database_name = 'remora' AND table_name = 'lock_test' FOR UPDATE"

// Test checks on a server what a recovery needs, with new sessions: the login, whether a lock
// prevents writes, and the accounts and sessions of applications. With `replication` it is a
// preflight, which also checks the replication account, privileges and lifetimes. It writes
// nothing.
func (s *Servers) Test(ctx context.Context, addr topology.Addr, replication bool) model.ServerTest {
	return s.test(ctx, addr, replication, true)
}

// Login only checks the accounts. It also lists those of applications, because a follower may
// become the leader when the primary can no longer be read.
func (s *Servers) Login(ctx context.Context, addr topology.Addr, replication bool) model.ServerTest {
	return s.test(ctx, addr, replication, false)
}

func (s *Servers) test(ctx context.Context, addr topology.Addr, replication, writes bool) model.ServerTest {
	found := model.ServerTest{Server: addr, At: time.Now()}
	err := s.as(ctx, "test", addr, func(ctx context.Context, a *actor) error {
		var passwords []password
		inProxy := s.proxyPasswords(ctx)
		if replication || writes {
			passwords = a.passwords(ctx)
		}
		if hasChanged := writes && s.noteAccounts(addr, passwords); replication || hasChanged {
			found.Replication, found.Untested = a.testReplicationAccount(ctx, passwords, writes)
			found.Preflight = a.runPreflight(ctx, found.At, passwords, inProxy)
		}
		found.Accounts, found.GetsNoPassword = a.usableAccounts(ctx), !a.mayReceivePasswords()
		found.LockHolder = a.foreignLockHolder(ctx)
		var r *dialect.Reading
		if writes || replication {
			r = a.tryRead(ctx)
		}
		if writes {
			found.Privileged, found.HasOldSessions = a.privilegedSessions(ctx)
			found.Databases, found.TLSAccounts = a.databases(ctx), a.tlsAccounts(ctx)
			found.HasTables = a.hasTables(ctx, r)
			found.Write, found.IsLocked = a.writesFail(ctx)
			found.Purged, found.HasReadLogs = a.purged(ctx)
		}
		found.Setup = a.readSetup(ctx, r)
		if inProxy != nil {
			found.WrongPasswords = s.wrongPasswords(ctx, a, inProxy)
		}
		if writes {
			found.HasDirectClients = a.hasDirectClients(ctx, r, inProxy)
		}
		return nil
	})
	if errors.As(err, new(otherServerError)) && writes {
		// Remora may still read another server. After an error, the answer stays unknown.
		_ = s.as(ctx, opExamine, addr, func(ctx context.Context, a *actor) error {
			found.HasTables = a.hasTables(ctx, a.tryRead(ctx))
			return nil
		})
	}
	if err != nil {
		found.Cause = model.CauseOn(addr, client.Classify(err), found.At).Quoting(topology.ErrorText(cause(err)))
		found.Login = refusedLogIn(err)
		if found.Login == "" {
			found.Failure = topology.ErrorText(cause(err))
		}
	}
	return found
}

// tryRead returns nil after an error, which leaves each answer unknown that needs the reading.
func (a *actor) tryRead(ctx context.Context) *dialect.Reading {
	r, err := a.read(ctx)
	if err != nil {
		return nil
	}
	return r
}

// noteAccounts reports whether Remora's accounts on a server differ from those at the last test.
// The last preflight then proves nothing.
func (s *Servers) noteAccounts(addr topology.Addr, passwords []password) bool {
	if passwords == nil {
		return false
	}
	versions := slices.Sorted(slices.Values(xslices.Map(passwords, func(p password) string { return p.user + p.version })))
	now := strings.Join(versions, " ")
	before, isKnown := s.accountVersions.Swap(addr, now)
	return isKnown && before != now
}

// refusedLogIn returns why a server refuses an account; empty for other errors.
func refusedLogIn(err error) string {
	switch client.ErrorNumber(err) {
	case 0:
		if _, ok := errors.AsType[*login.Refusal](err); !ok {
			return ""
		}
	case client.TooManyConnections, client.TooManyUserConnections, client.ShuttingDown, client.NotReady:
		return ""
	default:
		if client.Reach(err) != topology.Denied {
			return ""
		}
	}
	return cause(err).Error()
}

// cause removes the step and the address from an error.
func cause(err error) error {
	if act, ok := errors.AsType[*Error](err); ok {
		return act.Err
	}
	return err
}

// writesFail returns what prevents writes on a server; empty if nothing does.
func (a *actor) writesFail(ctx context.Context) (why string, isLocked bool) {
	bounded, cancel := context.WithTimeout(ctx, session.TimeLeft(ctx)/2) // the rest is for the next query
	defer cancel()
	_, err := a.session.Query(bounded, "SET SESSION lock_wait_timeout=1; "+lockTest)
	switch n := client.ErrorNumber(err); {
	case err == nil:
		why = cmp.Or(a.tableLocksStopWrites(ctx), a.tableLocksStopPromotion(ctx))
		return why, why != ""
	case client.LacksPrivilege(err), n == client.ServerReadOnly:
		return "", false
	case n == client.LockWaitTimeout, n == 0 && bounded.Err() != nil && a.isLocked(ctx):
		return "a global read lock is blocking writes", true
	case n == 0:
		return "", false // a broken connection or a busy machine: nothing is known
	}
	return fmt.Sprintf("a test write failed: %v", err), false
}

// lockedWrites counts the writes of applications that have waited for a table for 3 s.
const lockedWrites = "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE " + whileWritable +
	" AND TIME >= 3 AND STATE LIKE 'Waiting for table%lock' AND INFO NOT LIKE '" + heartbeatMark + "%'" +
	" AND UPPER(LEFT(INFO, " + dialect.StatementStart + ")) REGEXP '(INSERT|UPDATE|DELETE|REPLACE) '"

// tableLocksStopWrites returns a message if writes wait for locked tables while only heartbeats
// commit; otherwise it is empty. Heartbeats do not show this, because they have a table of their
// own.
func (a *actor) tableLocksStopWrites(ctx context.Context) string {
	const watch, heartbeats = 500 * time.Millisecond, 2
	if rows, err := a.session.QueryOne(ctx, lockedWrites); err != nil || rows.First().Integer("n") == 0 {
		return ""
	}
	before, err := a.read(ctx)
	if err != nil || !async.Sleep(ctx, min(watch, session.TimeLeft(ctx)/2)) {
		return ""
	}
	if after, err := a.read(ctx); err != nil || after.State.Executed.Subtract(before.State.Executed).Count() > heartbeats {
		return ""
	}
	return "writes are waiting for a session that has locked tables"
}

// tableLocksStopPromotion returns a message if a table of a read-only server is locked; otherwise
// it is empty.
func (a *actor) tableLocksStopPromotion(ctx context.Context) string {
	state, err := a.session.QueryOne(ctx, a.session.Dialect.Texts().ReadOnly)
	return phrase.When(err == nil && state.First().On("closed") && a.hasLockedTable(ctx),
		"a session has locked a table")
}

// isLocked reports whether the statement of this session waits for a lock.
func (a *actor) isLocked(ctx context.Context) bool {
	other, err := session.Dial(ctx, a.addr, a.cfg)
	if err != nil {
		return false
	}
	defer other.Close()
	return isWaiting(ctx, other, a.session.ID)
}

// isWaiting asks a server whether the statement of another session waits.
func isWaiting(ctx context.Context, s *session.Session, id uint32) bool {
	list, err := s.QueryOne(ctx, fmt.Sprintf("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = %d"+
		" AND COMMAND = 'Query' AND STATE LIKE 'Waiting%%'", id))
	return err == nil && len(list) > 0
}

// replicationLogIn returns why the server refuses the replication account, or why this cannot be
// tested from here: the account may be limited to the database servers, or need a certificate that
// only they have.
func (a *actor) replicationLogIn(ctx context.Context) (refused, untested string, isWrongPassword bool) {
	if a.cfg.ReplicationUser == "" {
		return "", "mysql.replication_user is not configured", false
	}
	cfg := *a.cfg
	cfg.User, cfg.Password = cfg.ReplicationUser, cfg.ReplicationPassword
	if cfg.ReplicationTLS != "" && cfg.ReplicationTLS != session.TLSOff && (cfg.TLS.Mode == "" || cfg.TLS.Mode == session.TLSOff) {
		cfg.TLS.Mode = session.TLSPreferred
	}
	s, err := session.Dial(ctx, a.addr, &cfg)
	if err == nil {
		defer s.Close()
		grants, err := s.QueryOne(ctx, "SHOW GRANTS")
		isComplete := err != nil || slices.ContainsFunc([]string{"REPLICATION SLAVE", "REPLICATION REPLICA"},
			accounts.ParseGrants(grants).Has)
		return phrase.When(!isComplete, "the account lacks the privilege REPLICATION SLAVE"), "", false
	}
	switch n := client.ErrorNumber(err); {
	case n == client.AccessDenied || n == client.AccessDeniedNoPassword || n == client.PluginNotLoaded:
		if a.admits(ctx, &cfg) {
			return err.Error(), "", true
		}
		return "", err.Error(), true
	case n == 0 || client.DependsOnClient(err):
		return "", err.Error(), false
	}
	return err.Error(), "", false // also an unknown error of the server
}

// admits reports whether an account certainly allows this host to log in with only a password, or
// does not exist.
func (a *actor) admits(ctx context.Context, cfg *session.Config) bool {
	encrypted := "''"
	if cfg.TLS.Mode != "" && cfg.TLS.Mode != session.TLSOff {
		encrypted = "'', 'ANY'"
	}
	accounts, err := a.session.QueryOne(ctx, "SELECT SUBSTRING_INDEX(USER(), '@', -1) LIKE Host"+
		" AND ssl_type IN ("+encrypted+") AS admitted FROM mysql.user WHERE User = "+sqltext.Quote(cfg.User))
	return err == nil && (len(accounts) == 0 || slices.ContainsFunc(accounts,
		func(account sqltext.Row) bool { return account["admitted"] == "1" }))
}
