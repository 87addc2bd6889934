package mysql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The test write verifies that a server can commit. No variable shows that: a lock of a backup, a
// full disk or a forced recovery of InnoDB prevent writes on a server that is not read-only, some
// of them only the commit.
//
// It inserts a row into InnoDB's statistics, for a table that does not exist, and deletes it. This
// table exists on each server, users may change it, and it is never replicated. The write is not
// logged, so the server gets no transaction that others lack, and needs no acknowledgement.
const (
	testInsert = "REPLACE INTO " + accounts.TestTable + " (database_name, table_name, n_rows, clustered_index_size," +
		" sum_of_other_index_sizes) VALUES ('remora', 'test_write', 0, 0, 0)"
	testDelete = "DELETE FROM " + accounts.TestTable + " WHERE database_name = 'remora' AND table_name = 'test_write'"

	// testWriteLimit limits a test write in a promotion: clients are waiting.
	testWriteLimit = 2 * time.Second
	// killPause is the time for the test write after some sessions were ended, before others are.
	killPause = 10 * time.Millisecond
)

// testWrite disables logging, limits the wait for locks, and has a result after its commit.
var testWrite = []string{"SET SESSION sql_log_bin=0", fmt.Sprintf("SET SESSION lock_wait_timeout=%d",
	sqltext.WholeSeconds(testWriteLimit)), testInsert, testDelete, "SELECT 1"}

// testCommit removes obstacles for writes on a server that will become the primary, and verifies
// that it can commit. Applications cannot write meanwhile, because of read_only.
func (a *actor) testCommit(ctx context.Context, r *dialect.Reading) error {
	if err := a.removeObstacles(ctx, r); err != nil {
		return err
	}
	tables, err := a.tableTests(ctx)
	if err != nil {
		return err
	}
	commit := slices.Concat(testWrite, tables, []string{"SET SESSION sql_log_bin=1"})
	if r.State.SuperReadOnly { // which also applies to Remora
		commit = slices.Insert(commit, 0, dialect.SuperReadOnlyOff)
	}
	hasCommitted, err := a.commitRow(ctx, strings.Join(commit, "; "))
	switch n := client.ErrorNumber(err); {
	case hasCommitted && n != 0 && n != client.LockWaitTimeout: // a DELETE may also fail for other reasons
		a.log.Warn("table locks not tested", "error", err)
	case client.LacksPrivilege(err), n == client.ServerReadOnly: // lowering NO_LOCK_NO_ADMIN could wait for the applier
		a.log.Warn("test write not possible", "error", err, "solution", "`remora doctor` lists missing privileges")
	default:
		return err
	}
	a.session.IsAltered = true
	return nil
}

// forbidAdminWrites restores what the reading shows, on a server that did not become writable.
// Doing that right after the test write would wait for a transaction of which the applier has only
// a part.
func (a *actor) forbidAdminWrites(ctx context.Context, r *dialect.Reading) {
	_, forbid := r.AdminWrites()
	if forbid.SQL == "" {
		return
	}
	err := a.withNewConnection(ctx, func(ctx context.Context, other *actor) error {
		return other.do(ctx, forbid)
	})
	if err != nil {
		a.log.Warn("read-only setting not restored", "statement", forbid.Redacted, "error", err)
	}
}

// removeObstacles changes settings that prevent writes.
func (a *actor) removeObstacles(ctx context.Context, r *dialect.Reading) error {
	if r.State.OfflineMode {
		if err := a.do(ctx, sqltext.Plain("SET GLOBAL offline_mode=0")); err != nil {
			return err
		}
		a.log.Info("offline mode disabled")
	}
	if r.State.TxReadOnly {
		for _, scope := range []string{"GLOBAL", "SESSION"} {
			switch err := a.do(ctx, sqltext.Plain("SET %s TRANSACTION READ WRITE", scope)); {
			case client.LacksPrivilege(err): // MariaDB requires SUPER, which Remora does not have
				return a.failed("new transactions are read-only on this server, and Remora lacks the privilege to change "+
					"that: %w. To fix this, run `SET GLOBAL TRANSACTION READ WRITE` as an administrator", err)
			case err != nil:
				return err
			}
		}
		a.log.Info("transaction_read_only disabled")
	}
	if r.State.HasTooManyConnections() && !a.limits.NeedsEvidence {
		ended, err := a.endSessions(ctx, a.session)
		if err != nil {
			return err
		}
		a.log.Info("sessions killed to free connections", "sessions", ended)
	}
	return nil
}

// commitRow executes the test write, and ends the sessions that delay it.
func (a *actor) commitRow(ctx context.Context, text string) (hasCommitted bool, err error) {
	st, limit := sqltext.Plain("%s", testInsert), a.allow(testWriteLimit)
	if err := a.allowed(ctx); err != nil {
		return false, a.fail(st, err)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	results, err := a.exchange(ctx, text, a.awaitCommit)
	a.noteUnanswered(a.session, st, err)
	if n := client.ErrorNumber(err); err != nil && (n == client.LockWaitTimeout || (n == 0 && ctx.Err() != nil)) {
		err = fmt.Errorf("a test write did not commit within %v: %w. Check the server's disk. If a session holds a "+
			"lock, kill that session", testWriteLimit, err)
	}
	return len(results) > 0, a.fail(st, err)
}

// awaitCommit waits for the test write. While that waits for a lock, it ends the sessions that hold
// the lock. If the server does not name them and writes are down, it ends those that may hold it.
func (a *actor) awaitCommit(ctx context.Context, done <-chan error) error {
	waited := func(d time.Duration) (err error, over bool) {
		select {
		case err := <-done:
			return err, true
		case <-time.After(d):
			return nil, false
		}
	}
	if err, over := waited(a.firstLook()); over {
		return err
	}
	helper, err := a.open(ctx, done)
	if err != nil {
		a.log.Warn("cannot kill sessions blocking writes", "error", err)
		return <-done
	}
	defer helper.Close()
	for {
		list, err := a.processes(ctx, helper)
		if err != nil {
			return <-done
		}
		for _, group := range a.lockHoldersOf(ctx, helper, list) {
			if _, err := a.end(ctx, helper, group); err != nil {
				a.log.Warn("cannot kill sessions blocking writes", "error", err)
				return <-done
			}
			if err, over := waited(killPause); over {
				return err
			}
		}
		if err, over := waited(a.cfg.KillAfter.D()); over {
			return err
		}
	}
}

// lockHoldersOf returns the groups of sessions to end, one after the other, while the statement of
// the step waits for a lock.
func (a *actor) lockHoldersOf(ctx context.Context, helper *session.Session, list sqltext.Result) [][]process {
	own := strconv.FormatUint(uint64(a.session.ID), 10)
	if !slices.ContainsFunc(list, func(line sqltext.Row) bool { return line["Id"] == own && waitsForLock(line) }) {
		return nil
	}
	sessions := applicationSessions(list, a.keep())
	if known := a.blockers(ctx, helper, sessions); len(known) > 0 || a.limits.NeedsEvidence {
		return [][]process{known}
	}
	return lockSuspects(sessions)
}

// lockSuspects returns the sessions that may hold a lock on the whole server, in the order in which
// they should be ended. The server does not report who holds it. Sessions that wait for a lock do
// not hold it. A backup has few sessions, an application has many.
func lockSuspects(sessions []process) [][]process {
	byUser := map[string][]process{}
	for _, p := range sessions {
		if !p.waits {
			byUser[p.user] = append(byUser[p.user], p)
		}
	}
	groups := slices.Collect(maps.Values(byUser))
	slices.SortFunc(groups, func(a, b []process) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a[0].user, b[0].user))
	})
	return groups
}
