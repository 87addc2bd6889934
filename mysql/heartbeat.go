package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	heartbeatTable = "`remora`.`heartbeat`"
	// heartbeatMark begins each statement of a heartbeat, so that the process list shows it.
	heartbeatMark = "/* remora heartbeat */ "
	// keptHeartbeats is how many rows a cluster keeps. They are deleted in groups of
	// prunedHeartbeats.
	keptHeartbeats, prunedHeartbeats = 600, 60
	// highestStart limits the sequence number from which a new leader continues. Applications can
	// insert rows too, and no such row must leave too few numbers.
	highestStart = 1 << 62
	// whileWritable is evaluated under the lock that SET read_only waits for. So a late statement
	// writes nothing on a read-only server, although Remora's account could.
	whileWritable = dialect.WhileWritable
	// noRowLockWait ends a heartbeat whose row somebody has locked. That is no stall of the server.
	noRowLockWait = "innodb_lock_wait_timeout=1"
	// earlierHeartbeatPoll is the time between two checks whether an earlier heartbeat has ended.
	earlierHeartbeatPoll = 500 * time.Millisecond
)

// createHeartbeatTable uses a default database, because filters judge statements by it. The epoch
// is part of the key, because an old primary may have another row with the same sequence number.
var createHeartbeatTable = []string{
	"CREATE DATABASE IF NOT EXISTS `remora`", "USE `remora`",
	"CREATE TABLE IF NOT EXISTS " + heartbeatTable + " (cluster VARBINARY(255) NOT NULL," +
		" epoch BIGINT UNSIGNED NOT NULL, sequence BIGINT UNSIGNED NOT NULL, written DATETIME(6) NOT NULL," +
		" PRIMARY KEY (cluster, sequence, epoch)) ENGINE=InnoDB",
}

// ErrCannotCommit reports that commits hang or fail on the whole server.
var ErrCannotCommit = errors.New("the server cannot commit")

// ErrStorage is an [ErrCannotCommit] with which the server reports a failure of its storage.
var ErrStorage = fmt.Errorf("%w: error", ErrCannotCommit)

// ErrReadOnly is the error of a heartbeat on a server that has become read-only.
var ErrReadOnly = errors.New("the server is read-only")

// ErrNoHeartbeatTable is the error of a heartbeat if privileges are missing, or the table is not
// Remora's.
var ErrNoHeartbeatTable = errors.New("the table remora.heartbeat cannot be used")

// ErrHeartbeatRefused is the error of a heartbeat that the server has refused for another reason.
var ErrHeartbeatRefused = errors.New("the server refuses the row")

// storageErrors are the numbers with which a write fails on a full or broken disk.
var storageErrors = []int{3, 1021, 1026, 1030, 1114, 1180, 1598}

// keptSessions are idle sessions, one for each server.
type keptSessions struct {
	mu sync.Mutex
	of map[topology.Addr]*session.Session
}

func (k *keptSessions) take(a topology.Addr) *session.Session {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.of[a]
	delete(k.of, a)
	if !s.IsCurrent() {
		s.Abandon()
		return nil
	}
	return s
}

func (k *keptSessions) put(a topology.Addr, s *session.Session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.of == nil {
		k.of = map[topology.Addr]*session.Session{}
	}
	k.of[a].Close()
	k.of[a] = s
}

// isOpenSince reports whether a server has a working session that was opened at the given time or
// later.
func (k *keptSessions) isOpenSince(a topology.Addr, since time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.of[a]
	return s.IsCurrent() && !s.Opened.Before(since)
}

// CloseHeartbeatSessions closes the idle sessions for heartbeats, except those of some servers.
func (s *Servers) CloseHeartbeatSessions(except ...topology.Addr) { s.kept.close(except...) }

func (k *keptSessions) close(except ...topology.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for a, idle := range k.of {
		if !slices.Contains(except, a) {
			idle.Close()
			delete(k.of, a)
		}
	}
}

// withKeptSession calls act with the kept session of a server, or with a new one. A new session
// first waits for the end of earlier heartbeats, so that sessions never pile up on a server.
func (s *Servers) withKeptSession(ctx context.Context, addr topology.Addr, act func(*actor) error) (err error) {
	a := &actor{op: "heartbeat", addr: addr, cfg: s.cfg.Current(), confirm: s.Confirm, lost: &lostStatements{}, log: s.log,
		session: s.kept.take(addr)}
	if a.session == nil {
		if err := s.openKept(ctx, a); err != nil {
			a.session.Abandon()
			return err
		}
	}
	if err = act(a); a.session.Broken() || ctx.Err() != nil {
		a.session.Abandon()
	} else {
		s.kept.put(addr, a.session)
	}
	return err
}

func (s *Servers) openKept(ctx context.Context, a *actor) error {
	connecting, cancel := context.WithTimeout(ctx, a.cfg.StepTimeout.D())
	defer cancel()
	var err error
	a.session, err = session.Dial(connecting, a.addr, a.cfg)
	if err == nil {
		err = prepareForSteps(connecting, a.session)
	}
	if err != nil {
		return a.fail(sqltext.Statement{}, err)
	}
	if err := s.admit(a); err != nil {
		return err
	}
	for {
		list, err := a.processes(ctx, a.session)
		if err != nil || !slices.ContainsFunc(list, a.isHeartbeat) {
			return err
		}
		if !async.Sleep(ctx, earlierHeartbeatPoll) {
			return ctx.Err()
		}
	}
}

// isHeartbeat reports whether a row of the process list executes a heartbeat of Remora's account.
func (a *actor) isHeartbeat(line sqltext.Row) bool {
	return line["User"] == a.cfg.User && strings.HasPrefix(line["Info"], heartbeatMark)
}

// WriteHeartbeat appends a row to the heartbeat table of a primary, creates the table if necessary,
// and returns the rows after the commit. `last` is the number of the previous heartbeat; 0 if it is
// not known. It waits for the commit until ctx ends.
//
// Errors: [ErrReadOnly], [ErrCannotCommit], [ErrNoHeartbeatTable], [ErrHeartbeatRefused], and
// others of type [*Error].
func (s *Servers) WriteHeartbeat(ctx context.Context, addr topology.Addr, cluster string,
	epoch, last uint64) (rows model.HeartbeatRows, err error) {
	err = s.withKeptSession(ctx, addr, func(a *actor) error {
		rows, err = a.writeHeartbeat(ctx, cluster, epoch, last)
		return err
	})
	if err = classifyHeartbeatError(err); client.ErrorNumber(err) != 0 {
		return rows, fmt.Errorf("%w with error %d", ErrHeartbeatRefused, client.ErrorNumber(err))
	}
	return rows, err
}

func (a *actor) writeHeartbeat(ctx context.Context, cluster string, epoch, last uint64) (model.HeartbeatRows,
	error) {
	// As a statement, the condition would be evaluated on the replicas. A revert needs the whole row.
	const settings, unknownVariable = "binlog_row_image='FULL', sql_log_bin=1, " + noRowLockWait, 1193
	err := a.doHeartbeat(ctx, "SET SESSION binlog_format='ROW', "+settings)
	if client.ErrorNumber(err) == unknownVariable { // MySQL will remove it, and log only rows
		err = a.doHeartbeat(ctx, "SET SESSION "+settings)
	}
	if err != nil {
		return model.HeartbeatRows{}, err
	}
	rows, err := a.readHeartbeats(ctx, cluster, cmp.Or(last, highestStart))
	if isMissingTable(err) {
		err = a.createHeartbeats(ctx)
	}
	if err != nil {
		return rows, err
	}
	rows.Newest++
	insert := sqltext.Plain("REPLACE INTO %s SELECT %s, %d, %d, UTC_TIMESTAMP(6) FROM DUAL WHERE %s", heartbeatTable,
		sqltext.Quote(cluster), epoch, rows.Newest, whileWritable)
	if err := a.allowed(ctx); err != nil {
		return rows, a.fail(insert, err)
	}
	switch n, err := a.session.ExecRows(ctx, heartbeatMark+insert.SQL); {
	case err != nil:
		return rows, a.fail(sqltext.Plain("REPLACE INTO %s", heartbeatTable), err)
	case n == 0:
		return rows, ErrReadOnly
	case rows.Newest <= keptHeartbeats || rows.Newest%prunedHeartbeats != 0:
		return rows, nil
	}
	// The first row stays, because it identifies the backups of this cluster.
	return rows, a.doHeartbeat(ctx, fmt.Sprintf("DELETE FROM %s WHERE cluster = %s AND sequence BETWEEN 2 AND %d AND %s",
		heartbeatTable, sqltext.Quote(cluster), rows.Newest-keptHeartbeats, whileWritable))
}

func (a *actor) createHeartbeats(ctx context.Context) error {
	for _, text := range createHeartbeatTable {
		answer, err := a.ask(ctx, "SELECT "+whileWritable+" AS writable")
		if err != nil {
			return err
		}
		if !answer.First().On("writable") {
			return ErrReadOnly
		}
		if err := a.doHeartbeat(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

func (a *actor) doHeartbeat(ctx context.Context, text string) error {
	return a.do(ctx, sqltext.Statement{SQL: heartbeatMark + text, Redacted: text})
}

// TestCommit commits a write on a primary that is not replicated. Otherwise it is like
// [Servers.WriteHeartbeat].
func (s *Servers) TestCommit(ctx context.Context, addr topology.Addr) error {
	return classifyHeartbeatError(s.withKeptSession(ctx, addr, func(a *actor) error {
		for _, text := range []string{"SET SESSION sql_log_bin=0, " + noRowLockWait, testInsert, testDelete} {
			if err := a.doHeartbeat(ctx, text); err != nil {
				return err
			}
		}
		// The test write does not use the binary log, whose disk may be full.
		list, err := a.processes(ctx, a.session)
		if err == nil && slices.ContainsFunc(list, isStuckInCommit) {
			return fmt.Errorf("%w: client commits are hanging", ErrCannotCommit)
		}
		return err
	}))
}

// ClientWrites is what the process list shows of the writes of clients.
type ClientWrites struct {
	// Locked counts those that have waited seconds for a lock.
	Locked int
	// Long are those of [model.Heartbeats.LongStatements].
	Long []model.Load
}

// CheckCommits returns [ErrCannotCommit] if the writes of clients hang on the whole server. It only
// reads, so it finds nothing on an idle server.
func (s *Servers) CheckCommits(ctx context.Context, addr topology.Addr) (found ClientWrites, err error) {
	err = s.withKeptSession(ctx, addr, func(a *actor) error {
		list, err := a.processes(ctx, a.session)
		for _, line := range list {
			if isSlow(line) && waitsForLock(line) && writeStatement.MatchString(line["Info"]) && !a.isHeartbeat(line) {
				found.Locked++
			}
		}
		_, found.Long = a.loadIn(xslices.Filter(list, isLongWrite))
		hangs := func(line sqltext.Row) bool {
			return isStuckInCommit(line) || isWriteBehindBackup(line)
		}
		if err == nil && slices.ContainsFunc(list, hangs) {
			return fmt.Errorf("%w: client writes are hanging", ErrCannotCommit)
		}
		return err
	})
	return found, err
}

// isLongWrite reports whether a client has waited long for a write or a schema change.
func isLongWrite(line sqltext.Row) bool {
	age, _ := line.Seconds("Time")
	isLong := age.D() >= model.LongStatement && writeStatement.MatchString(line["Info"])
	return isSlow(line) && (isLong || slices.Contains(model.SchemaStatements, statementKind(line["Info"])))
}

// isSlow reports whether a statement has been running for seconds, by its line in the process list.
func isSlow(line sqltext.Row) bool {
	const leastSeconds = 3
	seconds, _ := strconv.Atoi(line["Time"])
	return (line["Command"] == "Query" || line["Command"] == "Execute") && seconds >= leastSeconds
}

var (
	serverLockState = regexp.MustCompile(`^Waiting for (global read|backup|commit) lock$`)
	writeStatement  = regexp.MustCompile(`(?is)^\s*(/\*.*?\*/\s*)*(INSERT|UPDATE|DELETE|REPLACE|COMMIT)\b`)
)

// isWriteBehindBackup reports whether a write waits for a lock on the whole server. Schema changes
// do not count, because some backups block only them.
func isWriteBehindBackup(line sqltext.Row) bool {
	return serverLockState.MatchString(line["State"]) && writeStatement.MatchString(line["Info"])
}

// isStuckInCommit reports whether a statement has been committing for seconds, by its line in the
// process list.
func isStuckInCommit(line sqltext.Row) bool {
	return isSlow(line) && isCommitting(line)
}

func isCommitting(line sqltext.Row) bool {
	state := strings.ToLower(line["State"])
	return !waitsForLock(line) && (strings.Contains(state, "commit") || state == "query end" || waitsForSpace(line))
}

func classifyHeartbeatError(err error) error {
	switch n := client.ErrorNumber(err); {
	case n == client.ServerReadOnly:
		return ErrReadOnly
	case slices.Contains(storageErrors, n):
		return fmt.Errorf("%w %d", ErrStorage, n)
	case client.LacksPrivilege(err):
		return fmt.Errorf("%w: Remora's account lacks a required privilege (error %d)", ErrNoHeartbeatTable, n)
	case n == client.NoSuchColumn, n == client.WrongValueCount:
		return fmt.Errorf("%w: it has unexpected columns", ErrNoHeartbeatTable)
	}
	return err
}

func isMissingTable(err error) bool {
	n := client.ErrorNumber(err)
	return n == client.NoSuchDatabase || n == client.NoSuchTable
}

// ReadHeartbeats returns the heartbeats of a cluster on a server, up to the number `last`. Remora
// has not written the rows after it. A missing table has none.
func (s *Servers) ReadHeartbeats(ctx context.Context, addr topology.Addr, cluster string,
	last uint64) (rows model.HeartbeatRows, err error) {
	err = s.withKeptSession(ctx, addr, func(a *actor) error {
		if rows, err = a.readHeartbeats(ctx, cluster, last); isMissingTable(err) {
			return nil
		}
		return err
	})
	return rows, err
}

func (a *actor) readHeartbeats(ctx context.Context, cluster string, last uint64) (model.HeartbeatRows, error) {
	// A row before those that Remora keeps is from somebody else, and leaves no gap.
	kept := fmt.Sprintf("IF(sequence > %d, sequence, NULL)", last-min(last, keptHeartbeats))
	res, err := a.session.QueryOne(ctx, fmt.Sprintf("%sSELECT MAX(sequence) AS newest, MAX(%s) - MIN(%[2]s) + 1 -"+
		" COUNT(DISTINCT %[2]s) AS gaps FROM %s WHERE cluster = %s AND sequence <= %d",
		heartbeatMark, kept, heartbeatTable, sqltext.Quote(cluster), last))
	newest, _ := strconv.ParseUint(res.First()["newest"], 10, 64) // NULL without rows
	gaps, _ := strconv.ParseUint(res.First()["gaps"], 10, 64)
	return model.HeartbeatRows{Newest: newest, Gaps: gaps}, a.fail(sqltext.Plain("read %s", heartbeatTable), err)
}

// QueryLag runs a query in a read-only transaction. It must return one value: the lag in seconds.
func (s *Servers) QueryLag(ctx context.Context, addr topology.Addr, query string) (lag time.Duration, err error) {
	err = s.withKeptSession(ctx, addr, func(a *actor) error {
		shown := sqltext.Plain("heartbeat.lag_query")
		if err := a.session.Exec(ctx, "START TRANSACTION READ ONLY"); err != nil {
			return a.fail(shown, err)
		}
		res, err := a.session.QueryOne(ctx, heartbeatMark+query)
		if err := errors.Join(err, a.session.Exec(ctx, "ROLLBACK")); err != nil {
			return a.fail(shown, err)
		}
		const year = 365 * 24 * 3600
		for _, text := range res.First() {
			if n, err := strconv.ParseFloat(text, 64); err == nil && n < year && len(res) == 1 && len(res[0]) == 1 {
				lag = time.Duration(max(0, n) * float64(time.Second))
				return nil
			}
		}
		return a.failed("heartbeat.lag_query must return a single row with the lag in seconds")
	})
	return lag, err
}

func waitsForTableLock(line sqltext.Row) bool {
	return waitsForLock(line) && strings.Contains(line["State"], " table ") && strings.HasSuffix(line["State"], " lock")
}

// waitsForLock reports whether a row of the process list waits for a lock on a table or on the
// server.
func waitsForLock(line sqltext.Row) bool {
	state := strings.ToLower(line["State"])
	return strings.HasPrefix(state, "waiting for ") &&
		(strings.HasSuffix(state, " lock") || strings.HasSuffix(state, "table flush"))
}
