package mysql

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func (a *actor) setReadOnly(ctx context.Context, step model.Step) error {
	a.planned = step.GracePeriod > 0
	if a.planned {
		if err := a.finish(ctx, step.GracePeriod.D(), step.ProxiesAreIdle); err != nil {
			a.log.Warn("transactions not awaited", "error", err)
		}
	}
	if step.ReadsStart {
		a.noteWritableStart(ctx)
	}
	err := a.makeReadOnly(ctx)
	if err == nil && a.result.Reading == nil {
		_, _ = a.readAll(ctx, nil) // after an error, a probe reads the server
	}
	return err
}

// makeReadOnly sets the server read-only, then ends the sessions of applications, as far as the
// limits of the step allow that.
//
// The server executes SET read_only when the running statements have ended, and blocks new ones
// meanwhile. makeReadOnly ends sessions that delay this for longer than KillAfter. Afterwards it
// ends all others, because connection pools would continue to use a server that is no longer the
// primary.
//
// If it fails, nothing remains that could change the server later; see noteUnanswered.
func (a *actor) makeReadOnly(ctx context.Context) error {
	set := a.session.Dialect.SetReadOnly(true)
	// In whole seconds, at least one; ctx ends the wait earlier.
	a.queue(sqltext.Plain("SET SESSION lock_wait_timeout=%d", sqltext.WholeSeconds(session.TimeLeft(ctx))), set)
	var queries []string
	if a.limits.KeepsClients && !a.isIdle {
		queries = append(queries, lockingTransactions)
	}
	if !a.limits.KeepsClients || len(a.limits.PrivilegedUsers)+len(a.limits.Attached) > 0 {
		queries = append(queries, a.session.Dialect.Texts().Sessions)
	}
	if len(a.limits.Attached) > 0 {
		queries = append(queries, session.ProcessList)
	}
	queries = append(queries, a.session.Dialect.Texts().AnyEvent) // last, because it may be denied
	r, err := a.readAll(ctx, func(ctx context.Context, done <-chan error) error {
		err := a.awaitReadOnly(ctx, done)
		if err != nil {
			a.resumeSemiSync(ctx) // before the statement is ended: nobody commits while read_only waits
		}
		return err
	}, queries...)
	if err == nil && !a.session.Dialect.IsReadOnly(r.State) {
		err = a.failed("the server is not read-only, although %q succeeded; someone else must have made it "+
			"writable again", set.Redacted)
	}
	if err == nil {
		if err = a.endAll(ctx); err == nil {
			defer a.noteUnconfirmed(ctx, r.State.Executed)
			return a.endOwnWrites(ctx, r)
		}
	}
	if r != nil {
		a.resumeSemiSync(ctx)
	}
	return err
}

// endOwnWrites ends the writes that no client sends: those of an upstream and of scheduled events.
func (a *actor) endOwnWrites(ctx context.Context, r *dialect.Reading) error {
	if err := a.closeUpstream(ctx, r); err != nil {
		return err
	}
	a.disableEvents(ctx, r)
	return nil
}

// endAll ends the sessions of applications on a server that has just become read-only.
func (a *actor) endAll(ctx context.Context) error {
	spared, limit := a.sparedSessions(ctx), answersMost
	if spared == nil {
		return nil
	}
	if a.planned {
		limit = max(plannedAnswersMost, a.cfg.MinTimeout.D())
	}
	for closed := time.Now(); time.Since(closed) < limit; {
		awaited, err := a.endUnanswered(ctx, time.Since(closed), spared)
		if err != nil || awaited == 0 {
			return err
		}
		if !async.Sleep(ctx, finishPoll) {
			break
		}
	}
	// Twice: new sessions may have connected meanwhile.
	for range 2 {
		if n, err := a.endSessionsExcept(ctx, a.session, spared); err != nil || n == 0 {
			return err
		}
	}
	return nil
}

// How long the answers to statements may take that ended before the server became read-only: they
// may tell of a commit. A loaded server needs longer, and in a planned change an error has to mean
// that the write was not executed.
const (
	answersMost        = 50 * time.Millisecond
	plannedAnswersMost = 500 * time.Millisecond
)

// endUnanswered ends the sessions of applications, except for those whose statement started before
// the server became read-only, and returns how many of these are left. Later statements fail.
func (a *actor) endUnanswered(ctx context.Context, readOnlyFor time.Duration, spared func(process) bool) (awaited int,
	err error) {
	list, err := a.sessions(ctx)
	if err != nil {
		return 0, err
	}
	var due []process
	for _, p := range list {
		if spared(p) {
			continue
		}
		if p.command != "Sleep" && !p.waits && p.sinceAtMost >= readOnlyFor {
			awaited++
		} else {
			due = append(due, p)
		}
	}
	_, err = a.end(ctx, a.session, due)
	return awaited, err
}

// awaitReadOnly waits for the statement and ends the sessions that delay it.
func (a *actor) awaitReadOnly(ctx context.Context, done <-chan error) error {
	tick := time.NewTicker(a.firstLook())
	defer tick.Stop()
	var helper *session.Session
	defer func() { helper.Close() }()
	for looks := 0; ; looks++ {
		select {
		case err := <-done:
			return err
		case <-tick.C:
		}
		if helper == nil {
			var err error
			if helper, err = a.open(ctx, done); err != nil {
				a.log.Warn("cannot kill sessions blocking read_only", "error", err)
				return <-done
			}
		}
		if list, _ := a.processes(ctx, helper); a.isReading(list) || a.wouldKillAbort(ctx, helper, list) {
			continue
		}
		if err := a.readConfirmed(ctx, helper); err != nil {
			a.log.Warn("confirmed commits not read", "error", err)
			helper.Close()
			helper = nil
			continue
		}
		if err := a.endBlockingWrites(ctx, helper, looks); err != nil {
			a.confirmed.isKnown = false // the remaining clients may see their commits succeed
			a.log.Warn("cannot kill sessions blocking read_only", "error", err)
			return <-done
		}
	}
}

// isReading reports whether the request of the step has got past its statements.
func (a *actor) isReading(list sqltext.Result) bool {
	return slices.ContainsFunc(list, func(line sqltext.Row) bool {
		kind := statementKind(line["Info"])
		return line.Integer("Id") == int(a.session.ID) && (kind == "SELECT" || kind == "SHOW")
	})
}

// wouldKillAbort reports whether KILL could crash the server. MySQL aborts if a session is killed
// while it waits for space in the binary log, and does not show which one that is. With semi-sync,
// such a commit still needs an acknowledgement afterwards. Without it, the policy accepts its loss.
func (a *actor) wouldKillAbort(ctx context.Context, helper *session.Session, list sqltext.Result) bool {
	waitsForAck := func(line sqltext.Row) bool { return strings.Contains(line["State"], "semi-sync ACK") }
	if !slices.ContainsFunc(list, isStuckInCommit) || slices.ContainsFunc(list, waitsForAck) {
		return false
	}
	r, err := helper.Read(ctx)
	return err == nil && r.State.Flavor == string(gtid.MySQL) &&
		(r.State.SemiSync.WaitsWithoutLimit() || !r.State.SemiSync.SourceEnabled)
}

// endBlockingWrites is one attempt to end what delays read_only. `looks` counts the earlier ones.
func (a *actor) endBlockingWrites(ctx context.Context, helper *session.Session, looks int) error {
	if a.limits.NeedsEvidence {
		return a.interruptWrites(ctx, helper)
	}
	ended, err := a.endSessions(ctx, helper)
	// Ignore clients that have connected again: while read_only waits, nobody starts a commit.
	if err == nil && (ended == 0 || looks > 0) {
		return a.endAckWait(ctx, helper)
	}
	return err
}

// endSessions ends all sessions of applications and returns their number.
func (a *actor) endSessions(ctx context.Context, s *session.Session) (int, error) {
	return a.endSessionsExcept(ctx, s, func(process) bool { return false })
}

// endSessionsExcept is endSessions with exceptions.
func (a *actor) endSessionsExcept(ctx context.Context, s *session.Session, spared func(process) bool) (int, error) {
	list, err := a.processes(ctx, s)
	if err != nil {
		return 0, err
	}
	return a.end(ctx, s, slices.DeleteFunc(applicationSessions(list, a.keep()), spared))
}

// killsAtOnce is how many sessions one round trip ends.
const killsAtOnce = 50

// end ends sessions in the given order and returns how many. It sends many statements at once,
// because clients may be waiting and connection pools have hundreds of sessions.
func (a *actor) end(ctx context.Context, s *session.Session, sessions []process) (ended int, err error) {
	defer s.DiscardIfCancelled()()
	for len(sessions) > 0 {
		batch := sessions[:min(len(sessions), killsAtOnce)]
		a.result = session.StepResult{} // these sessions may have written since
		if err := a.allowed(ctx); err != nil {
			return ended, a.fail(s.Dialect.Kill(batch[0].id), err)
		}
		// The server stops at the first error. The number of results shows where.
		results, err := s.Query(ctx, xslices.Join(batch, ";", func(p process) string {
			return s.Dialect.Kill(p.id).SQL + ";SELECT 1"
		}))
		done := min(len(results), len(batch))
		for _, p := range batch[:done] {
			a.log.Info("session ended", "id", p.id, "user", p.user, "from", p.host, "command", p.command, "for", p.age)
		}
		ended, sessions = ended+done, sessions[done:]
		if done == len(batch) {
			continue
		}
		switch p := sessions[0]; client.ErrorNumber(err) {
		case client.NoSuchThread:
		case client.KillDenied:
			// MySQL protects the sessions of accounts with SYSTEM_USER. The server is read-only
			// nevertheless.
			a.confirmed.isKnown = false // its client may see its commit succeed
			a.log.Warn("session not ended", "id", p.id, "user", p.user, "from", p.host, "error", err)
		default:
			a.noteUnanswered(s, s.Dialect.Kill(p.id), err)
			return ended, a.fail(s.Dialect.Kill(p.id), cmp.Or(err, sqltext.ErrMalformed))
		}
		sessions = sessions[1:]
	}
	return ended, nil
}

// keep returns the users whose sessions Remora does not end.
func (a *actor) keep() []string {
	return append([]string{a.cfg.User, a.cfg.ReplicationUser}, a.cfg.KeepSessionsOf...)
}

// process is a session in the process list.
type process struct {
	id                  uint64
	user, host, command string
	database            string        // its default database, if that was read
	age                 time.Duration // in this command
	waitsForAck         bool          // for itself and a group of commits
	statement           string        // the first word of its statement, such as ALTER; empty without one
	open                bool          // it has an open transaction, if that was read
	waits               bool          // it waits, for example for a lock
	waitsForTable       bool          // its statement has not begun to change a table
	since               time.Duration // since its last statement ended or this one started, if that was read
	sinceAtMost         time.Duration // since can be too low, because the server rounds it
	commits             bool          // it commits, or waits for a commit
}

var commitState = regexp.MustCompile(`(?i)commit|query end|binlog`)

// applicationSessions returns the sessions of applications: not those of the server, of
// replication, of users to keep, and not those that are logging in or ending.
//
// Sessions that wait for a semi-sync acknowledgement come last. Sessions commit in groups, and one
// of them waits for all: when it is killed, the others confirm commits that no replica has. So
// their clients have to be disconnected before.
func applicationSessions(list sqltext.Result, keep []string) []process {
	var sessions []process
	for _, line := range list {
		user, command := line["User"], line["Command"]
		switch {
		// A heartbeat that waits would delay read_only like any other write.
		case slices.Contains(keep, user) && user != "" && !strings.HasPrefix(line["Info"], heartbeatMark),
			user == "system user", user == "event_scheduler", user == "unauthenticated user", user == "",
			command == "Daemon", command == "Killed", command == "Connect", command == "Register Slave",
			command == "Register Replica", strings.HasPrefix(command, "Binlog Dump"), strings.HasPrefix(command, "Slave_"):
			continue
		}
		age, _ := line.Seconds("Time")
		forAll := strings.Contains(line["State"], "semi-sync ACK")
		since, sinceAtMost := elapsed(line, age.D())
		sessions = append(sessions, process{
			id: uint64(line.Integer("Id")), user: user, host: line["Host"], command: command, age: age.D(),
			since: since, sinceAtMost: sinceAtMost, database: line["db"],
			waitsForAck: forAll, commits: forAll || commitState.MatchString(line["State"]),
			waitsForTable: strings.HasPrefix(line["State"], "Waiting for table"),
			waits:         strings.HasPrefix(line["State"], "Waiting for"), statement: statementKind(line["Info"]),
		})
	}
	slices.SortStableFunc(sessions, func(a, b process) int { return falseFirst(a.waitsForAck, b.waitsForAck) })
	return sessions
}

// elapsed returns how long a session has been idle, or how long its statement has run. Without the
// milliseconds of performance_schema, an idle session counts as idle for a long time. The age of a
// statement is a difference of whole seconds, so it can be wrong by one second.
func elapsed(line sqltext.Row, age time.Duration) (least, most time.Duration) {
	ms, err := strconv.ParseFloat(line["Since"], 64)
	switch {
	case err == nil:
		least = time.Duration(ms * float64(time.Millisecond))
		return least, least + time.Millisecond
	case line["Command"] == "Sleep":
		return time.Hour, time.Hour
	}
	return max(0, age-time.Second), age + time.Second
}

// falseFirst compares two values for sorting.
func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}
