package mysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	erRestartFailed = 3707 // after a clone: nothing restarts mysqld
	erPluginExists  = 1125
	erCloneRuns     = 3634
	// cloneLook is the time between attempts to connect to a server that restarts.
	cloneLook = 500 * time.Millisecond
)

// expectedClone identifies the result of a clone. The zero value accepts any complete clone.
type expectedClone struct {
	// executed are transactions that the copy must have.
	executed gtid.Set
	// previousBegin is the begin time in the status of the clone before; "" if there was none.
	previousBegin string
}

// clone replaces all data of a MySQL server by those of step.Source with the CLONE plugin, and
// waits until the server has restarted with them. If nothing restarts mysqld after its shutdown, an
// operator has to do it within step.Wait.
func (a *actor) clone(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	switch {
	case err != nil:
		return err
	case r.State.Flavor != string(gtid.MySQL):
		return a.finalError("set clone.command in the policy", "%s cannot clone itself", r.State.Flavor)
	case !a.session.Dialect.IsReadOnly(r.State):
		return a.failed("it is not read-only")
	}
	if err := a.refuseReplicas(r.State, step.Limits.FormerReplicas); err != nil {
		return err
	}
	if !a.mayReceivePasswords() {
		return a.failed("%w", errPasswordNeeded)
	}
	executed, err := a.readyDonor(ctx, step.Source)
	if err != nil {
		return err
	}
	want := expectedClone{executed: executed}
	stood, err := a.stopReplication(ctx, r)
	if err == nil {
		want.previousBegin, err = a.readyRecipient(ctx, step.Source)
	}
	if err != nil {
		return a.restartReplication(ctx, stood, err)
	}
	var b sqltext.Builder
	b.Add("CLONE INSTANCE FROM %s@%s:%d", sqltext.Quote(a.cfg.User), sqltext.Quote(step.Source.Host()), step.Source.Port())
	b.Secret(" IDENTIFIED BY ", a.cfg.Password)
	if err := a.do(ctx, b.Statement()); err != nil {
		switch {
		case client.ErrorNumber(err) == erRestartFailed:
			a.log.Warn("clone finished, start mysqld", "donor", step.Source)
		case client.ErrorNumber(err) == erCloneRuns && a.isCloning(ctx):
			a.log.Info("waiting for earlier clone", "donor", step.Source)
			want = expectedClone{}
		case client.ErrorNumber(err) != 0 || ctx.Err() != nil:
			err = errors.Join(err, a.restoreSuperReadOnly(ctx))
			if client.LacksPrivilege(err) || a.keptData(ctx) {
				return a.restartReplication(ctx, stood, err)
			}
			return fmt.Errorf("%w; %w, so replication stays stopped", err, model.ErrDataGone)
		}
	}
	if err := a.awaitClone(ctx, want); err != nil {
		return fmt.Errorf("%w; %w", err, model.ErrDataGone)
	}
	return nil
}

// keptData reports whether a rejected clone had not started to delete data: the server compares
// versions, plugins and settings before that. The table contains only the last attempt.
func (a *actor) keptData(ctx context.Context) bool {
	dropping, err := a.session.QueryOne(ctx, "SELECT STATE AS state FROM performance_schema.clone_progress"+
		" WHERE STAGE='DROP DATA' AND STATE<>'Not Started'")
	return err == nil && len(dropping) == 0
}

// readyRecipient prepares a server for a clone. It disables super_read_only, which prevents the
// installation of plugins and the clone, and enables it again after an error. read_only remains
// enabled. It returns the begin time of the last clone to the server.
func (a *actor) readyRecipient(ctx context.Context, donor topology.Addr) (previousBegin string, err error) {
	var status sqltext.Row
	err = a.do(ctx, sqltext.Plain("SET GLOBAL super_read_only=0"))
	if err == nil {
		status, err = a.installClone(ctx)
	}
	if err == nil {
		err = a.do(ctx, sqltext.Plain("SET GLOBAL clone_valid_donor_list=%s", sqltext.Quote(string(donor))))
	}
	if err != nil {
		return "", errors.Join(err, a.restoreSuperReadOnly(ctx))
	}
	return strings.Clone(status["began"]), nil
}

// restoreSuperReadOnly enables super_read_only again after a clone that did not start or was
// stopped.
func (a *actor) restoreSuperReadOnly(ctx context.Context) error {
	return a.doSeparately(ctx, a.session.Dialect.SetReadOnly(true))
}

// installClone makes sure that the plugin is installed, and returns [cloneStatus]. The installation
// needs INSERT on mysql.plugin.
func (a *actor) installClone(ctx context.Context) (sqltext.Row, error) {
	isInstalled, err := a.hasClonePlugin(ctx)
	if err != nil {
		return nil, err
	}
	if !isInstalled {
		err = a.do(ctx, sqltext.Plain("INSTALL PLUGIN clone SONAME 'mysql_clone.so'"))
		if err != nil && client.ErrorNumber(err) != erPluginExists {
			return nil, err
		}
	}
	status, err := a.session.QueryOne(ctx, cloneStatus)
	return status.First(), a.fail(sqltext.Plain(cloneStatus), err)
}

func (a *actor) hasClonePlugin(ctx context.Context) (bool, error) {
	const query = "SELECT PLUGIN_STATUS AS status FROM information_schema.PLUGINS WHERE PLUGIN_NAME='clone'"
	plugin, err := a.session.QueryOne(ctx, query)
	return plugin.First()["status"] == "ACTIVE", a.fail(sqltext.Plain(query), err)
}

// statusAfterClone returns [cloneStatus] of a server that may have restarted. The copy replaces
// mysql.plugin, so the plugin is gone if only the option file of the donor loads it.
func (a *actor) statusAfterClone(ctx context.Context) (sqltext.Row, error) {
	isInstalled, err := a.hasClonePlugin(ctx)
	if err != nil {
		return nil, err
	}
	if isInstalled {
		return a.installClone(ctx)
	}
	if err := a.do(ctx, sqltext.Plain("SET GLOBAL super_read_only=0")); err != nil {
		return nil, err
	}
	status, err := a.installClone(ctx)
	return status, errors.Join(err, a.restoreSuperReadOnly(ctx))
}

// readyDonor makes sure that the donor has the plugin, and returns the transactions that it has
// executed.
func (a *actor) readyDonor(ctx context.Context, donor topology.Addr) (gtid.Set, error) {
	d := &actor{op: a.op, addr: donor, cfg: a.cfg, confirm: a.confirm, lost: a.lost,
		log: a.log}
	if err := d.connect(ctx); err != nil {
		return gtid.Set{}, d.fail(sqltext.Statement{}, err)
	}
	defer func() { d.session.Close() }()
	defer d.cleanUp(ctx)
	if !d.mayReceivePasswords() { // the recipient logs in to it
		return gtid.Set{}, d.failed("%w", errPasswordNeeded)
	}
	r, err := d.read(ctx)
	if err != nil {
		return gtid.Set{}, err
	}
	if why := doctor.WhyIncompleteClone(donor, d.tablesWithoutInnoDB(ctx)); why != nil {
		return gtid.Set{}, a.finalError("convert these tables, or set clone.command in the policy", "%s", why)
	}
	if _, err := d.installClone(ctx); err != nil {
		return gtid.Set{}, fmt.Errorf("cannot install or use the clone plugin on the donor: "+
			"%w; if the donor is read-only, add `plugin-load-add=mysql_clone.so` to its option file and restart "+
			"mysqld", err)
	}
	return r.State.Executed, nil
}

// cloneStatus reads the result of the last clone to a server, which remains after the restart.
const cloneStatus = "SELECT PID AS session, STATE AS state, GTID_EXECUTED AS executed, ERROR_NO AS number," +
	" ERROR_MESSAGE AS error, BEGIN_TIME AS began FROM performance_schema.clone_status"

// hasClonedData makes sure that a restarted server has the data of the donor. Its own GTIDs do not
// prove that: before the clone it may have had all transactions of the donor, and it still reports
// them when its data are deleted.
func (a *actor) hasClonedData(ctx context.Context, want expectedClone) error {
	row, err := a.statusAfterClone(ctx)
	if client.LacksPrivilege(err) {
		return fmt.Errorf("%w: its result cannot be read: %w", errCloneFailed, err)
	}
	if err != nil {
		return err
	}
	executed, err := gtid.ParseMySQL(row["executed"])
	if err != nil {
		return a.fail(sqltext.Plain(cloneStatus), err)
	}
	problem := sqltext.ErrorMessage(row.Integer("number"), row["error"])
	isRecorded := row["began"] != "" && row["began"] != want.previousBegin
	switch restarted := row["session"] == "0"; {
	case !isRecorded: // the status of a first clone is saved only with its files
		return fmt.Errorf("%w: mysqld has no record of it; it did not get the statement, or restarted before it "+
			"copied a file", errCloneFailed)
	case restarted && row["state"] == "Completed" && executed.Contains(want.executed):
		return nil
	case restarted && row["state"] != "Completed":
		return fmt.Errorf("%w: mysqld restarted during the clone%s", errCloneFailed, phrase.Colon(problem))
	case row["state"] == "Failed" && row["number"] != strconv.Itoa(erRestartFailed):
		return fmt.Errorf("%w: error %s: %s", errCloneFailed, row["number"], problem)
	}
	return a.failed("the last clone status was %s (error: \"%s\", executed GTID set: "+
		"%s)", row["state"], problem, executed)
}

// isCloning reports whether a clone to the server is running: MySQL continues it when the client
// that started it has died.
func (a *actor) isCloning(ctx context.Context) bool {
	last, err := a.session.QueryOne(ctx, cloneStatus)
	return err == nil && last.First()["state"] == "In Progress"
}

var errCloneFailed = errors.New("the clone failed")

// awaitClone waits until the server is back with the data of the donor, and sets it read-only.
func (a *actor) awaitClone(ctx context.Context, want expectedClone) error {
	a.session.Abandon()
	var last error
	for {
		if !async.Sleep(ctx, cloneLook) {
			return a.failed("the clone started, but the server has not restarted with the donor's data: %w; start mysqld "+
				"if it is not running, and check performance_schema.clone_status", errors.Join(ctx.Err(), last))
		}
		bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
		s, err := session.Dial(bounded, a.addr, a.cfg)
		cancel()
		last = err
		if err != nil {
			continue
		}
		a.session = s
		last = a.hasClonedData(ctx, want)
		if last != nil {
			s.Abandon()
			if errors.Is(last, errCloneFailed) {
				return a.failed("%w", last)
			}
			continue
		}
		r, err := a.read(ctx)
		last = err
		if err != nil {
			s.Abandon()
			continue
		}
		if a.session.Dialect.IsReadOnly(r.State) {
			return nil
		}
		return a.makeReadOnly(ctx)
	}
}

// tablesWithoutInnoDB names some of the tables of applications whose rows CLONE does not copy
// (MySQL manual, "Clone Plugin Limitations"). It is nil if Remora may not see all tables.
func (a *actor) tablesWithoutInnoDB(ctx context.Context) []string {
	const query = "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', ENGINE, ')') AS name" +
		" FROM information_schema.TABLES WHERE ENGINE NOT IN ('InnoDB', 'MEMORY', 'BLACKHOLE', 'FEDERATED')" +
		" AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema') ORDER BY 1 LIMIT 10"
	grants, err := a.session.QueryOne(ctx, "SHOW GRANTS")
	if g := accounts.ParseGrants(grants); err != nil || (!g.Has("SELECT") && !g.Has("INSERT")) {
		return nil
	}
	rows, err := a.session.QueryOne(ctx, a.session.Limited(ctx, query))
	if err != nil {
		return nil
	}
	return append([]string{}, xslices.Map(rows, func(row sqltext.Row) string { return strings.Clone(row["name"]) })...)
}

// CloneProgress returns how many bytes MySQL's CLONE has copied to a server, and how many it
// expects.
func (s *Servers) CloneProgress(ctx context.Context, addr topology.Addr) (copied, total uint64, err error) {
	err = s.as(ctx, opExamine, addr, func(ctx context.Context, a *actor) error {
		res, err := a.session.QueryOne(ctx, "SELECT SUM(DATA) AS copied, SUM(ESTIMATE) AS total"+
			" FROM performance_schema.clone_progress p, performance_schema.clone_status s WHERE s.STATE = 'In Progress'")
		copied, _ = strconv.ParseUint(res.First()["copied"], 10, 64) // NULL before the start
		total, _ = strconv.ParseUint(res.First()["total"], 10, 64)
		return err
	})
	return copied, total, err
}
