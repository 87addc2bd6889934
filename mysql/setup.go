package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	conditions "github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// This file reads the evidence for the conditions of the promises.

const (
	// scanLimit is the time limit of the server for the list of engines, and quickScan a time that
	// delays no command.
	scanLimit, quickScan = time.Second, 100 * time.Millisecond
	// scanRest is the pause after that list, as a multiple of its time. scanPause follows a failure.
	scanRest, scanPause = 200, 10 * time.Minute
	// maxOtherTables limits that list.
	maxOtherTables = 200
)

// setupMemory is what this sidecar knows about one server beyond a single test.
type setupMemory struct {
	turn async.Turn // for one list of engines at a time
	scan atomic.Pointer[engineScan]
	// writableRun is the boot ID of a run that began writable. The server forgets that when a step
	// sets read_only.
	writableRun atomic.Pointer[string]
}

// engineScan is the last list of the tables that do not use InnoDB.
type engineScan struct {
	tables            []model.TableEngine
	hasFailed, isSlow bool
	due               time.Time
}

func (s *Servers) memoryOf(addr topology.Addr) *setupMemory {
	m, _ := s.setups.LoadOrStore(addr, &setupMemory{turn: make(async.Turn, 1)})
	return m.(*setupMemory)
}

// readSetup returns [model.ServerTest.Setup]; the zero value after an error.
func (a *actor) readSetup(ctx context.Context, r *dialect.Reading) model.ServerSetup {
	if r == nil {
		return model.ServerSetup{}
	}
	e := &examiner{actor: a, found: &doctor.Server{Channels: channelFacts(r, nil)}}
	if e.variables(ctx, r) != nil || e.timeZone(ctx, r) != nil || e.origins(ctx, r) != nil {
		return model.ServerSetup{}
	}
	e.conditions(ctx, r, false)
	if ctx.Err() != nil {
		return model.ServerSetup{}
	}
	return e.found.Setup(r.State.BootID())
}

func (e *examiner) askConditions(ctx context.Context, r *dialect.Reading) error {
	e.conditions(ctx, r, true)
	return nil
}

// conditions adds the accounts and the tables. An error only makes its own answer unknown.
// isAsked is true if a person wants to see the effect of a correction.
func (e *examiner) conditions(ctx context.Context, r *dialect.Reading, isAsked bool) {
	if run := e.memory.writableRun.Load(); run != nil && *run == r.State.BootID() {
		e.found.UnsafeAtStart = []string{"read_only"}
	}
	rows, _ := e.session.QueryOne(ctx, "SHOW GRANTS")
	grants := accounts.ParseGrants(rows)
	e.found.MaySetFlushLog = !r.IsMariaDB() || grants.Has("SUPER")
	privileged, isComplete := e.privilegedAccounts(ctx)
	if !isComplete {
		e.found.Unchecked = append(e.found.Unchecked, conditions.PrivilegedAccount)
	}
	scan := e.scanEngines(ctx, isAsked)
	if scan.hasFailed || len(scan.tables) == maxOtherTables || !grants.Has("SELECT") {
		e.found.Unchecked = append(e.found.Unchecked, conditions.TableEngine)
	}
	e.found.Privileged, e.found.OtherTables = privileged, scan.tables
}

// privilegedAccounts returns the accounts that can write in spite of read_only, sorted.
func (a *actor) privilegedAccounts(ctx context.Context) (list []model.PrivilegedAccount, isComplete bool) {
	texts := a.session.Dialect.Texts()
	direct, err := a.session.QueryOne(ctx, fmt.Sprintf("%s LIMIT %d", texts.IgnoreReadOnly, accountLimit))
	if err != nil {
		return nil, false
	}
	for _, row := range direct {
		name := strings.TrimSuffix(strings.TrimPrefix(strings.Clone(row["grantee"]), "'"), "'")
		if user, host, isAccount := strings.CutLast(name, "'@'"); isAccount {
			list = append(list, model.PrivilegedAccount{User: user, Host: host,
				Privilege: strings.Clone(row["privilege"])})
		}
	}
	// This query fails without the privilege with which the first one shows the accounts of others.
	byRole, err := a.session.QueryOne(ctx, fmt.Sprintf("%s LIMIT %d", texts.IgnoreReadOnlyByRole, accountLimit))
	for _, row := range byRole {
		x := model.PrivilegedAccount{User: strings.Clone(row["name"]), Host: strings.Clone(row["host"]),
			Role: strings.Clone(row["via"])}
		if x.IsPublic() && x.Role == x.User {
			x.Privilege, x.Role = "READ_ONLY ADMIN", ""
		}
		list = append(list, x)
	}
	slices.SortFunc(list, func(x, y model.PrivilegedAccount) int {
		return cmp.Or(cmp.Compare(x.String(), y.String()), cmp.Compare(x.Role+x.Privilege, y.Role+y.Privilege))
	})
	return list, err == nil && max(len(direct), len(byRole)) < accountLimit
}

// scanEngines lists the tables if that is due, and otherwise returns the last list. The cost grows
// with the number of tables, so the pauses do too.
func (a *actor) scanEngines(ctx context.Context, isAsked bool) engineScan {
	last := a.memory.scan.Load()
	isDue := last == nil || time.Now().After(last.due) || (isAsked && !last.hasFailed)
	hasTime := session.TimeLeft(ctx) > scanLimit*3/2 || (last != nil && !last.isSlow)
	if !isDue || !hasTime || !a.memory.turn.Take(ctx) {
		return *cmp.Or(last, &engineScan{hasFailed: true})
	}
	defer a.memory.turn.End()
	query := fmt.Sprintf("SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, ENGINE AS engine FROM information_schema.TABLES"+
		" WHERE ENGINE <> 'InnoDB' AND %s ORDER BY 1, 2 LIMIT %d", doctor.OfApplications, maxOtherTables)
	began := time.Now()
	rows, err := a.session.QueryOne(ctx, a.session.Dialect.Limited(query, scanLimit))
	took := time.Since(began)
	scan := engineScan{hasFailed: err != nil, isSlow: took > quickScan, due: began.Add(min(scanPause, scanRest*took))}
	if scan.hasFailed && last != nil && last.hasFailed {
		scan.due = began.Add(scanPause)
	}
	for _, row := range rows {
		scan.tables = append(scan.tables, model.TableEngine{Database: strings.Clone(row["db"]),
			Table: strings.Clone(row["name"]), Engine: strings.Clone(row["engine"])})
	}
	a.memory.scan.Store(&scan)
	return scan
}

// readStart returns the variables of the server with their origins.
func (a *actor) readStart(ctx context.Context, r *dialect.Reading) (model.ServerSetup, error) {
	e := &examiner{actor: a, found: &doctor.Server{}}
	if err := e.variables(ctx, r); err != nil {
		return model.ServerSetup{}, err
	}
	err := e.origins(ctx, r)
	return e.found.Setup(r.State.BootID()), err
}

// noteWritableStart remembers it if the server is writable because of its configuration.
func (a *actor) noteWritableStart(ctx context.Context) {
	r, err := a.read(ctx)
	if err != nil {
		return
	}
	if x, _ := a.readStart(ctx, r); slices.Contains(x.UnsafeAtStart, "read_only") {
		a.memory.writableRun.Store(new(strings.Clone(x.BootID)))
	}
}

// keepSyncing makes those of a step's settings whose variables do not sync. Only a promotion
// changes a value that a statement has set. Setting them syncs nothing, so the logs are flushed
// afterwards.
func (a *actor) keepSyncing(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	x, err := a.readStart(ctx, r)
	if err != nil {
		return err
	}
	due := slices.DeleteFunc(slices.Clone(step.Settings), func(s model.Setting) bool {
		staysAsSet := x.FromStart[s.Name] == "" && step.Kind != model.Promote
		return staysAsSet || conditions.Syncs(s.Name, x.Variables[s.Name])
	})
	due = slices.DeleteFunc(due, func(s model.Setting) bool { return s.Name != "sync_binlog" && !a.maySetFlushLog(ctx) })
	if len(due) == 0 {
		return nil
	}
	if err := a.setVariables(ctx, model.Step{Settings: due}); err != nil {
		return err
	}
	return a.flushLogs(ctx)
}

func (a *actor) flushLogs(ctx context.Context) error {
	return a.do(ctx, sqltext.Plain("FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS"), sqltext.Plain("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS"))
}
