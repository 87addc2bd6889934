package mysql

import (
	"cmp"
	"context"
	"errors"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The relaxed values. The binary log is still synced now and then, which keeps the last flush
// short. For InnoDB, 2 is much slower than 0 on MariaDB, and no restart is trusted with either
// value.
const relaxedSyncBinlog, relaxedFlushLog = 1000, 0

const (
	readSyncing   = "SELECT @@GLOBAL.sync_binlog AS sync_binlog, @@GLOBAL.innodb_flush_log_at_trx_commit AS flush_log"
	setSyncBinlog = "SET GLOBAL sync_binlog=%d"
	setFlushLog   = "SET GLOBAL innodb_flush_log_at_trx_commit=%d"
)

// readWithSyncing returns the state of the server, and the present values of both variables.
func (a *actor) readWithSyncing(ctx context.Context) (*dialect.Reading, model.Relaxed, error) {
	r, err := a.read(ctx, readSyncing)
	if err != nil {
		return nil, model.Relaxed{}, err
	}
	res, err := a.ask(ctx, readSyncing)
	return r, model.Relaxed{BootID: r.State.BootID(), SyncBinlog: res.First().Integer("sync_binlog"),
		FlushLog: res.First().Integer("flush_log")}, err
}

// relaxSyncing changes those of the two variables that sync each commit. On MariaDB, InnoDB's
// variable needs SUPER, which is optional.
func (a *actor) relaxSyncing(ctx context.Context, step model.Step) error {
	r, now, err := a.readWithSyncing(ctx)
	switch {
	case err != nil || step.UndoList.Has(model.RelaxedSyncing):
		return err
	case r.State.Writable() || !r.State.IsReplica():
		return a.failed("the server is no longer a read-only replica")
	case now.BootID == "":
		return a.failed("Remora could not notice a restart of this server")
	}
	earlier := model.Relaxed{BootID: now.BootID}
	var statements []sqltext.Statement
	if now.SyncBinlog == 1 {
		earlier.SyncBinlog = now.SyncBinlog
		statements = append(statements, sqltext.Plain(setSyncBinlog, relaxedSyncBinlog))
	}
	if syncs := now.FlushLog == 1 || now.FlushLog == 3; syncs && a.maySetFlushLog(ctx) {
		earlier.FlushLog = now.FlushLog
		statements = append(statements, sqltext.Plain(setFlushLog, relaxedFlushLog))
	}
	if len(statements) == 0 {
		return nil
	}
	if err := a.announce(model.Change{Relaxes: earlier}); err != nil {
		return err
	}
	return a.do(ctx, statements...)
}

// maySetFlushLog tries a statement that changes nothing.
func (a *actor) maySetFlushLog(ctx context.Context) bool {
	return a.do(ctx, sqltext.Plain("SET GLOBAL innodb_flush_log_at_trx_commit=@@GLOBAL.innodb_flush_log_at_trx_commit")) == nil
}

// restoreSyncing undoes relaxSyncing. Any other value that was set since then stays.
//
// Setting the variables syncs nothing. The flushes have to follow them, because MariaDB does not
// sync InnoDB's log while its variable is relaxed.
func (a *actor) restoreSyncing(ctx context.Context, step model.Step) error {
	earlier := step.UndoList.Earlier(model.RelaxedSyncing).Syncing
	if len(step.Settings) > 0 && !earlier.IsSet() {
		return a.keepSyncing(ctx, step)
	}
	_, now, err := a.readWithSyncing(ctx)
	if err != nil || !earlier.IsSet() {
		return err
	}
	if earlier.SyncBinlog != 0 && now.SyncBinlog == relaxedSyncBinlog {
		a.queue(sqltext.Plain(setSyncBinlog, earlier.SyncBinlog))
	}
	if earlier.FlushLog != 0 && now.FlushLog == relaxedFlushLog {
		a.queue(sqltext.Plain(setFlushLog, earlier.FlushLog))
	}
	if err := a.flushLogs(ctx); err != nil {
		return err
	}
	return a.announce(model.Change{SyncedIn: cmp.Or(now.BootID, "unknown")})
}

// configureApplier stops only the SQL thread. The relay log stays, because the IO thread runs.
func (a *actor) configureApplier(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if len(r.Channels) != 1 || r.Upstream != nil {
		return a.failed("nothing was changed, because the server does not have exactly one source")
	}
	c, d := r.Channels[0], a.session.Dialect
	if c.IO != topology.ThreadYes || c.SQL != topology.ThreadYes || c.HasUntil {
		return a.failed("nothing was changed, because replication is not running normally")
	}
	if err := a.announce(model.Change{Channel: c.Channel, Stops: model.Threads{Applier: true}}); err != nil {
		return err
	}
	a.queue(d.StopApplier(c.Channel))
	for _, set := range step.Settings {
		a.queue(sqltext.Plain("%s", set.Statement()))
	}
	if err := a.do(ctx, d.StartApplier(c.Channel)); err != nil {
		return errors.Join(err, a.resumeApplier(ctx))
	}
	return a.receives(ctx, model.Step{Source: c.Addr})
}

// resumeApplier starts the SQL thread after a failure, if that keeps the relay log. Otherwise the
// stop stays in the ledger for a repair.
func (a *actor) resumeApplier(ctx context.Context) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if c := r.DefaultChannel(); c != nil && c.IO != topology.ThreadNo {
		return a.runApplier(ctx, c)
	}
	return nil
}
