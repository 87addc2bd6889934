package mysql

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// connectTimeout limits the wait for an IO thread that connects without an error.
const connectTimeout = 2 * time.Second

// repoint makes the server a read-only replica of step.Source, with GTID or by the position in the
// step, and verifies that it receives.
func (a *actor) repoint(ctx context.Context, step model.Step) error {
	if step.Replaces != "" {
		return a.moveChannel(ctx, step)
	}
	if step.NewPassword && !a.mayReceivePasswords() {
		return a.failed("the replica keeps its old replication password: %w", errPasswordNeeded)
	}
	if step.BlocksWrites {
		defer a.endLockHolders(ctx)()
	}
	err := a.follow(ctx, step)
	if err != nil {
		err = a.retryWithoutCertificate(ctx, step, err)
	}
	switch n := client.ErrorNumber(err); {
	case (n == client.ReplicaNotInitialized || n == client.RelayLogNotInitialized) && step.Position.IsZero():
		return a.fetchRelayLogAgain(ctx, step)
	case err != nil && step.ReturnsTo != "" && ctx.Err() == nil:
		step.Source, step.ReturnsTo = step.ReturnsTo, ""
		if undoErr := a.follow(ctx, step); undoErr != nil {
			return fmt.Errorf("%w; repointing the replica back to %s also failed: %w", err, step.Source, undoErr)
		}
		return fmt.Errorf("%w; Remora repointed the replica back to %s", err, step.Source)
	}
	return err
}

// moveChannel changes the source of one channel. The other channels continue.
func (a *actor) moveChannel(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if c := r.ChannelFrom(step.Replaces); c != nil {
		r.Channels = []dialect.Channel{*c}
		if err := a.setSource(ctx, r, step); err != nil {
			return err
		}
	}
	return a.receives(ctx, step)
}

// fetchRelayLogAgain repoints a replica that cannot open its relay log, so that nothing in it can
// be applied any more. The GTID position is not changed.
func (a *actor) fetchRelayLogAgain(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	c := cmp.Or(r.DefaultChannel(), &dialect.Channel{})
	if c.Delay > 0 {
		return a.finalError("run `RESET REPLICA` for this channel, set the delay again, and start replication",
			"the replica cannot open its relay log. Remora did not run `RESET REPLICA`, because that would remove the "+
				"configured replication delay of %s", c.Delay)
	}
	if err := a.do(ctx, a.session.Dialect.ResetRelayLog(c.Channel)); err != nil {
		return err
	}
	a.log.Warn("unusable relay log deleted")
	if err := a.setSource(ctx, r, step); err != nil {
		return err
	}
	return a.receives(ctx, step)
}

// follow is repoint without the handling of its failures.
func (a *actor) follow(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if err := a.mayRepoint(r, step.Source); err != nil {
		return err
	}
	if !a.session.Dialect.IsReadOnly(r.State) {
		if err := a.makeReadOnly(ctx); err != nil {
			return err
		}
		if r, err = a.read(ctx); err != nil {
			return err
		}
	} else {
		a.disableEvents(ctx, r)
	}
	if _, err := a.semiSync(r, step.SemiSync); err != nil {
		return err
	}
	a.updateKeptThreads(r.DefaultChannel())
	if c := r.DefaultChannel(); a.isConfigured(c, step) {
		return a.resume(ctx, r, c, step)
	}
	if !step.Position.IsZero() {
		return a.repointByPosition(ctx, r, step)
	}
	if endsSemiSyncSlowly(r, step.SemiSync) {
		return a.acknowledgeFirst(ctx, r, step)
	}
	if err := a.setSource(ctx, r, step); err != nil {
		return err
	}
	return a.receives(ctx, step)
}

// isConfigured reports whether a channel has the source and the options of a step, and no error.
func (a *actor) isConfigured(c *dialect.Channel, step model.Step) bool {
	if c == nil || c.Addr != step.Source || max(c.IOErrno, c.SQLErrno) != 0 {
		return false
	}
	lacksGTID := !c.GTID && step.Position.IsZero()
	changesOptions := c.AutoFailover || a.removesDelay(c) || step.NewPassword || step.Delay != 0
	return !lacksGTID && !changesOptions && !lacksTLS(c, step)
}

// mayRepoint returns an error if Remora must not change the source of the server.
func (a *actor) mayRepoint(r *dialect.Reading, source topology.Addr) error {
	switch {
	case r.State.MultiSource():
		return a.finalError(fmt.Sprintf("manually repoint the channel for this cluster to %s", source),
			"the replica has several sources, and Remora does not reconfigure multi-source replicas")
	case r.State.Group != "":
		no := model.RefuseGroupMember(a.addr, r.State.Group)
		return a.finalError(no.Remedy, "%s", no.Message)
	}
	return nil
}

// removesDelay reports whether the step removes the delay of a channel, because the server will
// become the primary.
func (a *actor) removesDelay(c *dialect.Channel) bool {
	return a.blocksWrites && c != nil && c.Delay > 0
}

// startReplica starts the stopped threads of the replication from step.Source.
func (a *actor) startReplica(ctx context.Context, step model.Step) error {
	if step.BlocksWrites {
		defer a.endLockHolders(ctx)()
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	c := r.ChannelFrom(step.Source)
	if c == nil {
		return a.failed("the replica's source is not %s; someone else may be repointing it", step.Source)
	}
	if _, err := a.semiSync(r, step.SemiSync); err != nil {
		return err
	}
	return a.resume(ctx, r, c, step)
}

// resume is for a server that has the right source. It changes only what differs, so a replica
// without differences continues undisturbed.
func (a *actor) resume(ctx context.Context, r *dialect.Reading, c *dialect.Channel, step model.Step) error {
	if step.Reconnect && c.SQL != topology.ThreadYes { // it was running when the step was planned
		return a.failed("the SQL thread has stopped, so a restart of the IO thread could discard the relay log")
	}
	semiSync, untuned := a.checkSemiSync(r, step.SemiSync) != nil, a.hasOtherTimes(r, c) && !a.limits.KeepsApplier
	reconnect := semiSync || untuned || step.Reconnect
	if a.isRunning(c) && !reconnect {
		return a.receives(ctx, step)
	}
	start, err := a.startStatement(ctx, r, c.Channel)
	if err != nil {
		return err
	}
	if err := a.announceRestart(c); err != nil {
		return err
	}
	if reconnect && c.IO != topology.ThreadNo {
		if c.SQL == topology.ThreadYes { // otherwise MariaDB would delete its relay log at the start
			a.restart = start
		}
		// The IO thread uses new settings after a restart.
		if err := a.stop(ctx, r, *c, a.session.Dialect.StopReceiver(c.Channel)); err != nil {
			return err
		}
	}
	if semiSync {
		if err := a.setSemiSync(ctx, r, step.SemiSync); err != nil {
			return err
		}
	}
	if untuned {
		a.trySetTimes(ctx, c.Channel)
	}
	if err := a.do(ctx, start); err != nil {
		return err
	}
	a.restart = sqltext.Statement{}
	return a.receives(ctx, step)
}

// isRunning reports whether all threads run which the step may start.
func (a *actor) isRunning(c *dialect.Channel) bool {
	return (c.IO != topology.ThreadNo || a.limits.KeepsReceiver) && (c.SQL != topology.ThreadNo || a.limits.KeepsApplier)
}

// trySetTimes only logs a failure, because the server can replicate without these settings.
func (a *actor) trySetTimes(ctx context.Context, channel string) {
	if err := a.setTimes(ctx, channel); err != nil {
		a.log.Warn("cannot change heartbeat and retry settings", "channel", channel, "error", err, "solution",
			"`remora doctor` shows the statements that change these settings")
	}
}

// setSource stops the necessary threads, sets the source to step.Source and starts replication.
func (a *actor) setSource(ctx context.Context, r *dialect.Reading, step model.Step) error {
	d := a.session.Dialect
	c := r.DefaultChannel()
	p := dialect.SourceOptions{Source: step.Source, At: step.Position, HeartbeatPeriod: a.cfg.HeartbeatPeriod.D(),
		Retry: a.cfg.ConnectRetry.D()}
	if a.removesDelay(c) || step.Delay > 0 {
		p.Delay = new(step.Delay.D())
	}
	var err error
	p.User, p.Password, err = a.sourceAccount(r, step)
	if err != nil {
		return err
	}
	if c == nil || lacksTLS(c, step) {
		p.TLS, err = a.channelTLS(ctx, r, step)
		if err != nil {
			return err
		}
	}
	if err := a.announceRestart(c); err != nil {
		return err
	}
	if a.removesDelay(c) {
		if err := a.announce(model.Change{RemovesDelay: c.Delay}); err != nil {
			return err
		}
	}
	switch c {
	case nil:
		checks, err := a.checksOf(ctx, step.Model)
		if err != nil { // writes may be waiting for this replica
			a.log.Warn("channel options not copied", "from", step.Model, "error", err)
		}
		p.RequestKey, p.Checks = !p.TLS.On, checks.For(r, p)
	default:
		p.Channel, p.RequestKey = c.Channel, !c.TLS.On && c.PublicKeyFile == ""
		if c.IO == topology.ThreadNo && c.SQL == topology.ThreadNo {
			break
		}
		p.Running, err = a.stopForNewSource(ctx, r, *c, p)
		if err != nil {
			return err
		}
	}
	if needsPosition(r, step) {
		adopt, err := d.ReplicateFromExecuted(r)
		if err != nil {
			return a.finalError("clone the server", "the server cannot become a replica: %w", err)
		}
		a.queue(adopt...)
	}
	if err := a.restoreSettings(ctx); err != nil {
		return err
	}
	semiSync, err := a.semiSync(r, step.SemiSync)
	if err != nil {
		return err
	}
	a.queue(semiSync, d.SetSource(p), a.startThreads(p.Channel))
	if wasPrimary := c == nil; wasPrimary {
		a.queue(d.KillDumpThreads(r, p.User)) // a replica that still uses this server connects again
	}
	return a.do(ctx)
}

// needsPosition reports whether a server must first set its GTID position to what it has executed.
// A replica keeps its position, unless the leader has compared exactly these transactions.
func needsPosition(r *dialect.Reading, step model.Step) bool {
	if c := r.DefaultChannel(); c != nil {
		return c.HasOldPosition && step.Until.Equal(r.State.Executed)
	}
	return step.Position.IsZero()
}

// checksOf reads the options of the applier of a replica.
func (a *actor) checksOf(ctx context.Context, model topology.Addr) (checks dialect.ApplierChecks, err error) {
	if model == "" {
		return checks, nil
	}
	const limit = 500 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, a.allow(limit))
	defer cancel()
	other, err := session.Dial(ctx, model, a.cfg)
	if err != nil {
		return checks, err
	}
	defer other.Close()
	rows, err := other.QueryOne(ctx, dialect.ReadApplierChecks)
	return dialect.ParseApplierChecks(rows.First()), err
}

// sourceAccount returns the account for the source. An empty user means that the server keeps its
// account.
func (a *actor) sourceAccount(r *dialect.Reading, step model.Step) (user, password string, err error) {
	c := r.DefaultChannel()
	keeps := c != nil && c.User != ""
	tooLong := session.CheckAccount(r.IsMariaDB(), a.cfg.ReplicationUser, a.cfg.ReplicationPassword)
	switch {
	case a.cfg.ReplicationUser == "" && !keeps:
		return "", "", a.finalError("set mysql.replication_user",
			"no replication user is configured on the server or in Remora")
	case tooLong != nil && (step.NewPassword || !keeps):
		return "", "", a.finalError("shorten it", "%v", tooLong)
	case tooLong != nil: // the stored account may still work, and writes may wait for it
		a.log.Warn("replication account not set", "error", tooLong)
	case a.mayReceivePasswords():
		return a.cfg.ReplicationUser, a.cfg.ReplicationPassword, nil
	case !keeps:
		return "", "", a.failed("the server has no replication user, and Remora cannot set one: %w", errPasswordNeeded)
	}
	return "", "", nil
}

// stopForNewSource queues the stop of the threads of c for a change of the source, and says whether
// the SQL thread still runs.
//
// It does if the server can change the source while it runs, and if everything is applied. Then the
// relay log is kept, and the SQL thread cannot apply transactions that the new source may not have.
// If the old source was available until now, stopForNewSource waits shortly for the last
// transactions, because stopping many parallel workers takes longer.
func (a *actor) stopForNewSource(ctx context.Context, r *dialect.Reading, c dialect.Channel,
	p dialect.SourceOptions) (running bool, err error) {
	if !a.applierCanContinue(&c, p) {
		return false, a.queueStopOfBoth(ctx, r, c)
	}
	d := a.session.Dialect
	alive := c.IO == topology.ThreadYes
	if !hasAppliedRelayLog(r.State, &c) {
		if r, c, err = a.withoutReceiver(ctx, c); err != nil {
			return false, err
		}
	}
	if wake, ok := d.WaitFor(c.Received, waitSlice); ok && alive && !c.PartialTransaction &&
		!r.State.HasApplied(c.Received) {
		if r, err = a.session.ReadAfter(ctx, wake); err != nil {
			return false, a.fail(sqltext.Plain("%s", wake), err)
		}
		if now := r.ChannelNamed(c.Channel); now != nil {
			c = *now
		}
	}
	if c.SQL == topology.ThreadYes && !c.PartialTransaction && hasAppliedRelayLog(r.State, &c) && a.workersIdle(ctx, r) {
		return true, nil
	}
	return false, a.queueStopOfBoth(ctx, r, c)
}

// applierCanContinue reports whether the SQL thread can run while its source is changed.
func (a *actor) applierCanContinue(c *dialect.Channel, p dialect.SourceOptions) bool {
	if !a.session.Dialect.Texts().ChangesRunning || a.limits.KeepsApplier {
		return false
	}
	changesOnlyReceiver := c.GTID && !c.AutoFailover && p.Delay == nil && p.At.IsZero()
	return changesOnlyReceiver && c.SQL == topology.ThreadYes
}

// receives waits until the server has received something from the source. If the IO thread is still
// connecting after that time, this is an error only if it has reported one.
func (a *actor) receives(ctx context.Context, step model.Step) error {
	a.noteResumed()
	bounded, cancel := context.WithTimeout(ctx, a.allow(connectTimeout))
	defer cancel()
	delay := pollFirst
	for {
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		c := r.ChannelFrom(step.Source)
		applies := c != nil && (c.SQL == topology.ThreadYes || a.limits.KeepsApplier)
		switch {
		case c == nil:
			return a.failed("the replica's source is no longer %s; someone else may be repointing the "+
				"replica", step.Source)
		case c.SQLErrno != 0:
			return a.stoppedAtError(*c)
		case a.limits.KeepsReceiver:
			return nil
		case c.IO == topology.ThreadNo && c.IOErrno != 0:
			return a.failed("its IO thread stopped with error %d: %s", c.IOErrno, c.IOError)
		case c.IO == topology.ThreadYes && applies && c.SourceLog != "":
			return a.checkSemiSync(r, step.SemiSync)
		}
		if async.Sleep(bounded, delay) {
			delay = min(2*delay, pollMost)
			continue
		}
		switch {
		case c.IO == topology.ThreadNo || !applies:
			return a.failed("a replication thread is stopped (IO: %s, SQL: %s)", c.IO, c.SQL)
		case c.IOErrno != 0:
			return a.failed("its IO thread cannot connect (error %d): %s", c.IOErrno, c.IOError)
		}
		return a.checkSemiSync(r, step.SemiSync)
	}
}
