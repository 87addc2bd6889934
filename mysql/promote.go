package mysql

import (
	"context"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// promote makes a replica the primary. A test write verifies that it can commit, then promote
// removes its source, sets semi-sync, and finally makes it writable. What remains in the relay log
// is lost, so ApplyRelayLog comes before. If the server cannot commit, it remains a replica.
func (a *actor) promote(ctx context.Context, step model.Step) error {
	if len(step.Settings) > 0 {
		if err := a.keepSyncing(ctx, step); err != nil { // the record of the recovery reports the values
			a.log.Warn("syncing not set before the promotion", "error", err)
		}
	}
	r, err := a.readForPromotion(ctx)
	if err != nil {
		return err
	}
	if a.upstream.StandbySource != "" {
		return a.becomeTop(ctx, r, step)
	}
	hasEvents := a.mayHaveEvents(ctx)
	semiSync, err := a.semiSync(r, step.SemiSync)
	if err != nil {
		return err
	}
	if r.Upstream != nil { // the top server of a standby
		r.Channels = append(r.Channels, *r.Upstream)
	}
	err = a.testCommit(ctx, r)
	if err == nil {
		err = a.removeSources(ctx, r, a.queueIdleStop, semiSync)
	}
	if client.ErrorNumber(err) == client.LockedForBackup && a.blocksWrites {
		err = a.endBackup(ctx, err, semiSync)
	}
	if err == nil {
		err = a.continueNumbers(ctx, r)
	}
	if err == nil {
		err = a.reserve(ctx, r, step.Removed)
	}
	if err != nil {
		a.forbidAdminWrites(ctx, r)
		return err
	}
	if err := a.restoreSettings(ctx, semiSync); err != nil {
		a.log.Warn("setting not restored", "error", err)
		if err := a.do(ctx, semiSync); err != nil {
			return err
		}
	}
	if hasEvents {
		step.Events = a.eventsBefore(step)
		a.startEvents(ctx, r, step)
	}
	after, err := a.makeWritable(ctx)
	if err != nil || r.State.IsReplica() {
		// If the server is not as planned, the step is repeated without a source, and then says what
		// differs.
		return err
	}
	return a.checkWritable(after, step.SemiSync)
}

// readForPromotion is the first request of a promotion. The preflight sends it too.
func (a *actor) readForPromotion(ctx context.Context) (*dialect.Reading, error) {
	return a.read(ctx, tablesInUse, a.session.Dialect.Texts().AnyEvent)
}

// continueNumbers makes the next transaction of a server without a source continue after its last
// one: setting gtid_slave_pos updates the counter.
func (a *actor) continueNumbers(ctx context.Context, r *dialect.Reading) error {
	if !r.NumbersRestarted() {
		return nil
	}
	r, err := a.read(ctx) // replication has stopped since
	if err != nil || !r.NumbersRestarted() {
		return err
	}
	set, err := a.session.Dialect.ReplicateFromExecuted(r)
	if err != nil {
		return a.failed("cannot set the replication position to the server's last executed transaction: %w", err)
	}
	if err := a.do(ctx, set...); err != nil {
		return err
	}
	a.log.Info("GTID sequence resumed after RESET MASTER", "from", r.State.Executed.Heads().String())
	return nil
}

// endBackup ends the session of a backup that prevents MySQL from stopping replication, and then
// removes the sources. The server does not report which session has LOCK INSTANCE FOR BACKUP.
func (a *actor) endBackup(ctx context.Context, locked error, then ...sqltext.Statement) error {
	list, err := a.processes(ctx, a.session)
	if err != nil {
		return err
	}
	for _, group := range lockSuspects(applicationSessions(list, a.keep())) {
		if _, err := a.end(ctx, a.session, group); err != nil {
			return err
		}
		async.Sleep(ctx, killPause)
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		locked = a.removeSources(ctx, r, a.queueIdleStop, then...)
		if client.ErrorNumber(locked) != client.LockedForBackup {
			return locked
		}
	}
	return locked
}

// detach removes the sources of a server and changes nothing else.
func (a *actor) detach(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	err = a.removeSources(ctx, r, a.queueStopOfBoth)
	if client.ErrorNumber(err) == client.LockedForBackup && a.blocksWrites {
		return a.endBackup(ctx, err)
	}
	return err
}

// removeSources stops replication, removes all sources, and then sends further statements.
func (a *actor) removeSources(ctx context.Context, r *dialect.Reading,
	stop func(context.Context, *dialect.Reading, dialect.Channel) error, then ...sqltext.Statement) error {
	for _, c := range r.Channels {
		if err := a.announce(model.Change{RemovesDelay: c.Delay}); err != nil {
			return err
		}
		if !r.State.HasApplied(c.Received) {
			a.log.Warn("discarding unapplied relay log", "received", c.Received.String(), "executed",
				r.State.Executed.String())
		}
		if c.IO != topology.ThreadNo || c.SQL != topology.ThreadNo {
			if err := stop(ctx, r, c); err != nil {
				return err
			}
		}
		a.queue(a.session.Dialect.ResetChannel(c.Channel))
	}
	return a.do(ctx, then...)
}

func (a *actor) setWritable(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if a.upstream.StandbySource != "" {
		return a.becomeTop(ctx, r, step)
	}
	if step.TestsCommit {
		if err := a.testCommit(ctx, r); err != nil {
			a.forbidAdminWrites(ctx, r)
			return err
		}
	}
	if err := a.reserve(ctx, r, step.Removed); err != nil {
		return err
	}
	if step.Events != nil && a.mayHaveEvents(ctx) {
		a.startEvents(ctx, r, model.Step{EventsOf: a.addr})
	}
	if err := a.setSemiSync(ctx, r, step.SemiSync); err != nil {
		return err
	}
	if r, err = a.makeWritable(ctx); err != nil {
		return err
	}
	return a.checkWritable(r, step.SemiSync)
}

// makeWritable returns the state after the change. Set semi-sync before, so that no write is
// confirmed with less durability than configured. The statement is never part of a batch.
func (a *actor) makeWritable(ctx context.Context) (*dialect.Reading, error) {
	if err := a.do(ctx); err != nil {
		return nil, err
	}
	a.closed.Delete(a.addr)
	a.queue(a.session.Dialect.SetReadOnly(false))
	return a.readAll(ctx, nil)
}

// checkWritable verifies the result of makeWritable.
func (a *actor) checkWritable(r *dialect.Reading, plan *model.SemiSyncPlan) error {
	if !r.State.Writable() {
		return a.failed("the server is not writable, although %q succeeded; someone else must have set it "+
			"read-only again", a.session.Dialect.SetReadOnly(false).Redacted)
	}
	return a.checkSemiSync(r, plan)
}
