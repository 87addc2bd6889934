package mysql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// statementStarts is the process list with enough of each statement to find its table.
const statementStarts = "SELECT ID AS Id, USER AS User, HOST AS Host, DB AS db, COMMAND AS Command, TIME AS Time," +
	" STATE AS State, LEFT(INFO, " + dialect.StatementStart + ") AS Info FROM information_schema.PROCESSLIST ORDER BY 1"

// withOwnSession calls act with a new session that changes nothing. It does not take the session
// that waits for the next step of a recovery.
func (s *Servers) withOwnSession(ctx context.Context, op string, addr topology.Addr, act func(*actor) error) error {
	a := &actor{op: op, addr: addr, cfg: s.cfg.Current(), lost: &lostStatements{}, refusals: &s.refusals, log: s.log,
		memory: s.memoryOf(addr)}
	if err := a.connect(ctx); err != nil {
		return a.fail(sqltext.Statement{}, err)
	}
	defer a.session.Close()
	if err := s.admit(a); err != nil {
		return err
	}
	return act(a)
}

// Inspect reads what delays the applier of a replica, or the writes on a primary. It changes
// nothing, and returns no text of a statement.
func (s *Servers) Inspect(ctx context.Context, addr topology.Addr, isReplica bool) (b model.Blockage, err error) {
	inspect := func(a *actor) error {
		list, err := a.ask(ctx, a.session.Limited(ctx, statementStarts))
		if err != nil {
			return err
		}
		open, err := a.ask(ctx, openTransactions) // after an error, the list may still show a lock
		x := inspection{actor: a, list: list, open: open,
			sessions: lockHolders(list, open, a.cfg.User, a.cfg.ReplicationUser)}
		b = x.inspect(ctx, isReplica)
		if !isReplica || b.IsLocked {
			return nil
		}
		if err != nil { // the applier may wait for a row
			return err
		}
		b.LacksPrimaryKey = (b.Statement == "UPDATE" || b.Statement == "DELETE") && x.lacksUniqueKey(ctx, b.Table)
		b.WaitsForCommits = x.mostlyCommits(ctx)
		return nil
	}
	// A server without free connections can be read only through the idle session of the heartbeats.
	if kept := s.kept.take(addr); kept != nil {
		s.kept.put(addr, kept)
		err = s.withKeptSession(ctx, addr, inspect)
	} else {
		err = s.withOwnSession(ctx, "inspect", addr, inspect)
	}
	b.Server, b.At = addr, time.Now()
	return b, err
}

type inspection struct {
	*actor
	list, open sqltext.Result
	sessions   []process // of applications
}

func (x *inspection) inspect(ctx context.Context, isReplica bool) (b model.Blockage) {
	line := x.slowestApplier()
	if !isReplica {
		line, b.Busiest = x.longestLockWait(), x.busiest()
	}
	if line == nil {
		return b
	}
	id := uint64(line.Integer("Id"))
	b.IsLocked = lockWait(line, x.list, x.open) != ""
	b.Statement, b.Table = statementKind(line["Info"]), phrase.Clip(x.tableOf(ctx, line), 130)
	b.For, _ = line.Seconds("Time")
	if isReplica { // for an applier, Time is the age of the event
		b.For, _ = x.transaction(line).Seconds("age")
	}
	if m := rowChange.FindStringSubmatch(line["State"]); m != nil {
		b.Statement = strings.Replace(strings.ToUpper(m[1]+m[2]), "WRITE", "INSERT", 1)
	}
	if !b.IsLocked {
		return b
	}
	if p, ok := xslices.Find(x.sessions, func(p process) bool { return p.id == id }); ok && changesSchema(line) {
		b.SchemaChange = describeSession(p)
	}
	b.Holder = x.holder(ctx, id)
	return b
}

var (
	// rowChange matches the state of an applier in a row event, on MariaDB and on MySQL.
	rowChange = regexp.MustCompile(`^(Write|Update|Delete)_rows_log_event|row changes \((\w+)\)`)
	// namedTable matches the table of a statement, or of MariaDB's state in a row event. It stops
	// before the first value or comment.
	namedTable = regexp.MustCompile(`(?is)^(?:\s*/\*` + restOfComment + ")*[^'\"/#-]*?\\b(?:INTO|UPDATE|FROM|TABLE)\\s+" +
		"((?:`[^`]+`|\\w+)(?:\\.(?:`[^`]+`|\\w+))?)")
)

func changesSchema(line sqltext.Row) bool {
	return slices.Contains(model.SchemaStatements, statementKind(line["Info"])) &&
		strings.Contains(line["State"], "metadata lock")
}

func describeSession(p process) *model.ServerSession {
	return &model.ServerSession{ID: p.id, Description: phrase.Clip(p.String(), 200),
		ChangesSchema: !p.waits && slices.Contains(model.SchemaStatements, statementKind(p.statement))}
}

func (x *inspection) transaction(line sqltext.Row) sqltext.Row {
	t, _ := xslices.Find(x.open, func(t sqltext.Row) bool { return t["id"] == line["Id"] })
	return t
}

// slowestApplier returns the applier thread that waits for a lock, or else has the oldest
// transaction.
func (x *inspection) slowestApplier() (found sqltext.Row) {
	for _, line := range x.list {
		t := x.transaction(line)
		if !isApplier(line) {
			continue
		}
		switch {
		case lockWait(line, x.list, x.open) != "":
			return line
		case t != nil && (found == nil || t.Integer("age") > x.transaction(found).Integer("age")):
			found = line
		}
	}
	return found
}

// longestLockWait returns the statement that has waited longest for a lock, if writes have waited
// for seconds too. A schema change comes first, because later statements wait behind it.
func (x *inspection) longestLockWait() sqltext.Row {
	waiting := xslices.Filter(x.list, waitsForLock)
	if !slices.ContainsFunc(waiting, func(line sqltext.Row) bool {
		return isSlow(line) && writeStatement.MatchString(line["Info"])
	}) {
		return nil
	}
	return slices.MinFunc(waiting, func(a, b sqltext.Row) int {
		return cmp.Or(falseFirst(!changesSchema(a), !changesSchema(b)), falseFirst(x.isHeartbeat(a), x.isHeartbeat(b)),
			b.Integer("Time")-a.Integer("Time"))
	})
}

// tableOf returns the table for which a session waits, or on which it works; empty if that is
// unknown.
func (x *inspection) tableOf(ctx context.Context, line sqltext.Row) string {
	if serverLockState.MatchString(line["State"]) {
		return ""
	}
	if rows, _ := x.session.QueryOne(ctx, fmt.Sprintf(dialect.TableOfSession, line.Integer("Id"))); len(rows) > 0 {
		return rows.First()["name"]
	}
	used, _ := readTablesInUse(ctx, x.session) // the names in the process list remain
	for _, text := range []string{line["State"], line["Info"]} {
		m := namedTable.FindStringSubmatch(text)
		if m == nil || strings.HasPrefix(text, "Waiting for") {
			continue
		}
		name, database := strings.ReplaceAll(m[1], "`", ""), line["db"]
		if t, ok := xslices.Find(used, func(t sqltext.Row) bool { return t["Table"] == name }); ok && database == "" {
			database = t["Database"]
		}
		return phrase.When(database != "" && !strings.Contains(name, "."), "%s.", database) + name
	}
	return phrase.When(len(used) == 1, "%s.%s", used.First()["Database"], used.First()["Table"])
}

// holder returns the session that holds the lock for which another one waits; nil unless the server
// names it.
func (x *inspection) holder(ctx context.Context, waiter uint64) *model.ServerSession {
	var named []uint64
	for _, query := range dialect.LockHolders {
		named = append(named, sessionIDs(ctx, x.session, fmt.Sprintf(query, waiter))...)
	}
	holds := func(p process) bool { return p.id != waiter && !p.waits && slices.Contains(named, p.id) }
	if p, ok := xslices.Find(x.sessions, holds); ok {
		return describeSession(p)
	}
	return nil
}

// busiest describes the account with the most sessions; empty if applications have none.
func (x *inspection) busiest() string {
	sessions := map[string][]process{}
	for _, p := range x.sessions {
		sessions[p.user] = append(sessions[p.user], p)
	}
	if len(sessions) == 0 {
		return ""
	}
	user := slices.MaxFunc(slices.Sorted(maps.Keys(sessions)), func(a, b string) int { return len(sessions[a]) - len(sessions[b]) })
	all := phrase.Count(len(sessions[user]), "session")
	running := xslices.Filter(sessions[user], func(p process) bool { return p.statement != "" })
	if len(running) == 0 {
		return phrase.Clip(fmt.Sprintf("account %s has %s, which run no statement", user, all), 300)
	}
	oldest := slices.MaxFunc(running, func(a, b process) int { return cmp.Compare(a.age, b.age) })
	return phrase.Clip(fmt.Sprintf("account %s is running %s in %s. The oldest is %s", user,
		phrase.Count(len(running), "statement"), all, oldest), 300)
}

// lacksUniqueKey reports whether a table, named with its database, is visible and has no key that
// identifies a row. The servers mark the columns of such a key as PRI, also if it has another name.
func (x *inspection) lacksUniqueKey(ctx context.Context, table string) bool {
	database, name, _ := strings.Cut(table, ".")
	res, err := x.session.QueryOne(ctx, x.session.Limited(ctx, fmt.Sprintf("SELECT SUM(COLUMN_KEY = 'PRI') AS keyed"+
		" FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s", sqltext.Quote(database), sqltext.Quote(name))))
	return err == nil && res.First()["keyed"] == "0"
}

const applierStates = "SELECT STATE AS State FROM information_schema.PROCESSLIST WHERE USER = 'system user'"

// mostlyCommits samples the states of the applier threads. It says that nearly each time one was
// committing, and none was changing rows.
func (x *inspection) mostlyCommits(ctx context.Context) bool {
	const samples, exceptions, pause = 8, 2, 5 * time.Millisecond
	commits := func(line sqltext.Row) bool {
		return line["State"] == "Commit" || line["State"] == "waiting for handler commit"
	}
	changesRows := func(line sqltext.Row) bool { return rowChange.MatchString(line["State"]) }
	others := 0
	for range samples {
		list, err := x.session.QueryOne(ctx, x.session.Limited(ctx, applierStates))
		if !slices.ContainsFunc(list, commits) || slices.ContainsFunc(list, changesRows) {
			others++
		}
		if err != nil || others > exceptions || !async.Sleep(ctx, pause) {
			return false
		}
	}
	return true
}
