package mysql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// applierWatch finds what prevents the applier of a replica from continuing, while a step waits for
// it.
type applierWatch struct {
	a        *actor
	looked   time.Time
	locked   int    // consecutive checks that found a wait for a lock
	obstacle string // what the last check found, for messages; empty: nothing
	// forgotten is the result of [forgotten] at the last check.
	forgotten gtid.Set
}

// openTransactions lists the sessions with a transaction, including transactions that only read.
// The ID 0 is a prepared XA transaction.
const openTransactions = "SELECT trx_mysql_thread_id AS id, trx_state AS state, trx_lock_structs AS locks," +
	" TIMESTAMPDIFF(SECOND, trx_started, NOW()) AS age FROM information_schema.INNODB_TRX"

// check reads the obstacle, but not at the start of a wait.
//
// If the server will become the primary, check ends sessions with locks for which the applier
// waits: the promotion would end them, and nobody can write before it. It ends those with an open
// transaction first. If that does not help, it ends all others, because LOCK TABLES and a global
// read lock need no transaction. If the applier waits for a semi-sync acknowledgement, check
// disables that: the server is not the primary yet.
func (w *applierWatch) check(ctx context.Context, r *dialect.Reading) {
	if time.Since(w.looked) < w.a.cfg.KillAfter.D() {
		return
	}
	defer func() { w.looked = time.Now() }()
	list, err := w.a.processes(ctx, w.a.session)
	if err != nil {
		return // the step gets the same error
	}
	open, err := w.a.session.QueryOne(ctx, openTransactions)
	if err != nil && ctx.Err() == nil {
		w.a.log.Warn("open transactions not readable", "error", err)
	}
	switch wait := applierWait(list, open); {
	case wait == "":
		w.locked, w.obstacle = 0, ""
		if now := r.Forgotten(); !now.Intersect(w.forgotten).Empty() {
			w.obstacle = "the replica's GTID set is missing transactions that it already applied; either its GTID " +
				"history was reset or its data was deleted"
		}
		w.forgotten = r.Forgotten()
	case strings.Contains(wait, "semi-sync ACK"):
		w.obstacle = "the SQL thread is waiting for a semi-sync acknowledgement, because this replica is also " +
			"configured as a semi-sync source"
		err = w.a.disableAckWait(ctx, r)
	default:
		w.locked++
		holders := lockHolders(list, open, w.a.cfg.User, w.a.cfg.ReplicationUser)
		w.obstacle = fmt.Sprintf("the SQL thread is blocked (%s); %s", wait, holderWords(holders, open))
		if w.a.blocksWrites && w.locked > 1 {
			err = w.endHolders(ctx, holders)
		}
	}
	if err != nil && ctx.Err() == nil {
		w.a.log.Warn("applier still blocked", "obstacle", w.obstacle, "error", err)
	}
}

func (w *applierWatch) endHolders(ctx context.Context, holders []process) error {
	kept := w.a.keep()
	open := slices.DeleteFunc(slices.Clone(holders), func(p process) bool {
		return !p.open || slices.Contains(kept, p.user)
	})
	var err error
	if w.locked == 2 && len(open) > 0 {
		_, err = w.a.end(ctx, w.a.session, open)
	} else {
		_, err = w.a.endSessions(ctx, w.a.session)
	}
	return err
}

// disableAckWait disables the wait for acknowledgements on a replica until its relay log is
// applied.
func (a *actor) disableAckWait(ctx context.Context, r *dialect.Reading) error {
	if !r.State.SemiSync.SourceEnabled || !r.State.IsReplica() {
		return nil
	}
	if err := a.suspendAckWait(r); err != nil {
		return err
	}
	return a.do(ctx)
}

// applierWait returns the lock or the acknowledgement for which an applier thread waits, in the
// words of the server; empty if there is none.
func applierWait(list, open sqltext.Result) string {
	for _, line := range xslices.Filter(list, isApplier) {
		if strings.Contains(line["State"], "semi-sync ACK") {
			return line["State"]
		}
		if wait := lockWait(line, list, open); wait != "" {
			return wait
		}
	}
	return ""
}

func isApplier(line sqltext.Row) bool {
	return line["User"] == "system user" && line["Command"] != "Daemon"
}

// lockWait returns the lock for which a session waits; empty if there is none. Parallel appliers
// wait for the rows of each other all the time. So a row lock counts only if another kind of
// session, or a prepared XA transaction, holds locks.
func lockWait(line sqltext.Row, list, open sqltext.Result) string {
	if waitsForLock(line) {
		return line["State"]
	}
	waitsForRow := func(t sqltext.Row) bool { return t["id"] == line["Id"] && t["state"] == "LOCK WAIT" }
	holdsForeignLocks := func(t sqltext.Row) bool {
		isOwner := func(o sqltext.Row) bool { return o["Id"] == t["id"] && isApplier(o) }
		return t.Integer("locks") > 0 && !slices.ContainsFunc(list, isOwner)
	}
	if slices.ContainsFunc(open, waitsForRow) && slices.ContainsFunc(open, holdsForeignLocks) {
		return "Waiting for row lock"
	}
	return ""
}

// LongTransactions describes the sessions of applications with transactions older than a second,
// for which a switchover would have to wait. The longest come first.
func (s *Servers) LongTransactions(ctx context.Context, addr topology.Addr) (list []string, err error) {
	err = s.as(ctx, "read transactions", addr, func(ctx context.Context, a *actor) error {
		open, err := a.session.QueryOne(ctx, openTransactions+" WHERE trx_started < NOW() - INTERVAL 1 SECOND")
		if err != nil {
			return a.fail(sqltext.Plain(openTransactions), err)
		}
		processes, err := a.processes(ctx, a.session)
		if err != nil {
			return err
		}
		for _, p := range lockHolders(processes, open, a.keep()...) {
			if p.open && p.user != a.cfg.User { // a heartbeat waits only together with other commits
				list = append(list, p.String())
			}
		}
		if a.hasLockedTable(ctx) {
			list = append(list, "a session that alters or has locked a table, or writes to one without transactions "+
				"(Remora waits for it)")
		}
		return nil
	})
	return list, err
}

// lockHolders returns the sessions that may hold a lock. Those with an open transaction come first,
// then the oldest.
func lockHolders(list, open sqltext.Result, users ...string) []process {
	holders := applicationSessions(list, users)
	for n := range holders {
		id := strconv.FormatUint(holders[n].id, 10)
		holders[n].open = slices.ContainsFunc(open, func(t sqltext.Row) bool {
			return t["id"] == id && t["state"] != "LOCK WAIT"
		})
	}
	slices.SortStableFunc(holders, func(a, b process) int {
		return cmp.Or(falseFirst(b.open, a.open), int((b.age-a.age)/time.Second))
	})
	return holders
}

// holdersNamed is how many sessions a message names.
const holdersNamed = 3

func holderWords(holders []process, open sqltext.Result) string {
	if i := slices.IndexFunc(holders, func(p process) bool { return !p.open }); i > 0 {
		holders = holders[:i]
	}
	if len(holders) == 0 {
		if slices.ContainsFunc(open, func(t sqltext.Row) bool { return t["id"] == "0" }) {
			return "a prepared XA transaction may be holding the lock; to list these transactions, run `XA RECOVER`"
		}
		return "no session appears to be holding the lock"
	}
	words := xslices.Map(holders[:min(len(holders), holdersNamed)], process.String)
	if more := len(holders) - holdersNamed; more > 0 {
		words = append(words, fmt.Sprintf("%d more", more))
	}
	return "the lock may be held by " + strings.Join(words, ", ")
}

// String describes a session without the text of its statement, which may contain personal data.
func (p process) String() string {
	doing := "idle"
	switch {
	case p.statement != "":
		doing = p.statement
	case p.command != "Sleep":
		doing = p.command
	}
	if p.open {
		doing += " in a transaction"
	}
	return fmt.Sprintf("session %d from %s@%s (%s for %s)", p.id, p.user, p.host, doing, p.age)
}

// restOfComment ends at the first */, so that it never extends into a value.
const restOfComment = `(?:[^*]|\*+[^*/])*\*+/`

var firstWord = regexp.MustCompile(`^(?:[\s(]|/\*(?:\*+/|(?:[^!*]|\*+[^*/])` + restOfComment + `))*([A-Za-z]+)(?:[\s(]|$)`)

// statementKind returns the first word of a statement, after its comments.
func statementKind(text string) string {
	if m := firstWord.FindStringSubmatch(text); m != nil {
		return strings.ToUpper(m[1])
	}
	return ""
}

// endLockHolders ends sessions while replication or the step waits for a lock, such as that of a
// backup. It works in the background until stop is called.
func (a *actor) endLockHolders(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done, own, other := make(chan struct{}), strconv.FormatUint(uint64(a.session.ID), 10), *a
	go func() {
		defer close(done)
		other.session = nil
		defer func() { other.session.Close() }()
		spared := slices.Clone(a.keep())
		for locked := 0; async.Sleep(ctx, other.firstLook()); {
			if other.session == nil && other.connect(ctx) != nil {
				return
			}
			list, err := other.processes(ctx, other.session)
			if err != nil {
				return
			}
			locked++
			if !slices.ContainsFunc(list, func(line sqltext.Row) bool {
				return (line["Id"] == own || line["User"] == "system user") && waitsForLock(line)
			}) {
				locked = 0
			}
			if suspects := lockSuspects(applicationSessions(list, spared)); locked > 1 && len(suspects) > 0 {
				spared = append(spared, suspects[0][0].user) // if the lock remains, another account holds it
				if _, err := other.end(ctx, other.session, suspects[0]); err != nil {
					return
				}
			}
		}
	}()
	return func() { cancel(); <-done }
}
