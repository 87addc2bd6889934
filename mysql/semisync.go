package mysql

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// setSemiSync applies the plan, nil for no change.
func (a *actor) setSemiSync(ctx context.Context, r *dialect.Reading, plan *model.SemiSyncPlan) error {
	st, err := a.semiSync(r, plan)
	if err != nil || st.SQL == "" {
		return err
	}
	if plan.WaitCount > 1 && r.State.Flavor == string(gtid.MariaDB) {
		a.log.Warn("MariaDB waits for one acknowledgement", "wanted", plan.WaitCount)
	}
	return a.do(ctx, st)
}

// semiSync returns the statement that applies the plan, empty if there is nothing to change. It
// returns an error if the server does not support the plan, so that the caller knows before it
// changes anything.
func (a *actor) semiSync(r *dialect.Reading, plan *model.SemiSyncPlan) (sqltext.Statement, error) {
	if plan.Unmet(r.State) == nil {
		return sqltext.Statement{}, nil
	}
	if a.limits.LowersWait && !a.session.HasLock { // see [Servers.ProveWait]
		return sqltext.Statement{}, a.failed("another session has the lock remora.leader")
	}
	wanted := dialect.SemiSyncOptions{Source: plan.Source, Replica: plan.Replica, WaitCount: plan.WaitCount}
	switch {
	case plan.Timeout.Endless():
		wanted.Timeout = dialect.EndlessTimeout
	case plan.Timeout > 0:
		wanted.Timeout = strconv.FormatInt(max(1, plan.Timeout.D().Milliseconds()), 10)
	}
	st, err := a.session.Dialect.SetSemiSync(r, wanted)
	if err != nil {
		return sqltext.Statement{}, a.finalError("run that statement", "%w", err)
	}
	return st, nil
}

// endsSemiSyncSlowly reports whether a plan turns the source side of MySQL off. That statement
// waits up to a second for the thread that receives acknowledgements, and no thread can start
// meanwhile.
func endsSemiSyncSlowly(r *dialect.Reading, plan *model.SemiSyncPlan) bool {
	return !r.IsMariaDB() && r.State.SemiSync.SourceEnabled && plan != nil && !plan.Source
}

// acknowledgeFirst makes an old primary a replica, and only then turns its source side off. So it
// acknowledges the commits of the new primary in that time. Until then, its applier waits.
func (a *actor) acknowledgeFirst(ctx context.Context, r *dialect.Reading, step model.Step) error {
	first := step
	first.SemiSync = &model.SemiSyncPlan{Source: true, Replica: step.SemiSync.Replica}
	if err := a.setSource(ctx, r, first); err != nil {
		return err
	}
	receiveErr := a.receives(ctx, first) // the receiver may still connect later
	if err := cmp.Or(a.setSemiSync(ctx, r, step.SemiSync), receiveErr); err != nil {
		return err
	}
	return a.receives(ctx, step)
}

// checkSemiSync compares the state of a server with the plan.
func (a *actor) checkSemiSync(r *dialect.Reading, plan *model.SemiSyncPlan) error {
	if unmet := plan.Unmet(r.State); unmet != nil {
		return a.failed("the semi-sync settings did not take effect: %s", unmet)
	}
	return nil
}

// endCommitWaits ends the wait of commits for acknowledgements of transactions that the replicas
// have. On MySQL another transaction does this, even if it contains no data. MariaDB writes none
// before the first wait is over, so endCommitWaits kills the query of the session, which then
// succeeds.
func (a *actor) endCommitWaits(ctx context.Context, step model.Step) error {
	if a.session.Dialect.Texts().NoChange != "" {
		return a.commitNothing(ctx)
	}
	// The waits are listed before the history is read, and are ended by the ID of their statement. So
	// no later commit is confirmed, which the replicas may lack.
	list, err := a.ask(ctx, "SELECT QUERY_ID AS id FROM information_schema.PROCESSLIST"+
		" WHERE STATE LIKE 'Waiting for semi-sync ACK%'")
	if err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err != nil || !step.Until.Contains(r.State.Executed) { // the planned wait has ended
		return err
	}
	const noSuchQuery = 1957 // ER_NO_SUCH_QUERY
	for _, line := range list {
		if err := a.do(ctx, sqltext.Plain("KILL QUERY ID %d", line.Integer("id"))); err != nil &&
			client.ErrorNumber(err) != noSuchQuery {
			return err
		}
	}
	return nil
}

// commitNothing logs a transaction without data on MySQL. Without an acknowledgement, not even KILL
// ends it. It is not stored as lost, which would block all later acts on the primary.
func (a *actor) commitNothing(ctx context.Context) error {
	text := a.session.Dialect.Texts().NoChange
	err := a.allowed(ctx)
	if err == nil {
		err = a.session.Exec(ctx, text)
	}
	return a.fail(sqltext.Plain("%s", text), err)
}

// adjustSemiSync changes semi-sync on a server that keeps its role. A replica uses the new setting
// when its IO thread connects, so a running one is restarted. If that deletes the relay log, the
// replica receives it again from its source.
func (a *actor) adjustSemiSync(ctx context.Context, step model.Step) error {
	// A receiver that is being stopped still counts as running, but no longer uses semi-sync. The
	// process list is read first, so a STOP that it does not show is visible in the reading.
	list, err := a.processes(ctx, a.session)
	if err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if _, err := a.semiSync(r, step.SemiSync); err != nil {
		return err
	}
	c := r.DefaultChannel()
	restarts := c != nil && c.IO == topology.ThreadYes && c.SQL == topology.ThreadYes &&
		mustReconnect(r.State.SemiSync, step.SemiSync)
	if restarts && slices.ContainsFunc(list, stopsReplication) {
		return a.failed("another session is stopping replication on this server")
	}
	if restarts {
		start, err := a.startStatement(ctx, r, c.Channel)
		if err != nil {
			return err
		}
		if err := a.announce(model.Change{Channel: c.Channel, Stops: model.Threads{Receiver: true}}); err != nil {
			return err
		}
		a.restart = start
		if err := a.stop(ctx, r, *c, a.session.Dialect.StopReceiver(c.Channel)); err != nil {
			return err
		}
	}
	err = a.setSemiSync(ctx, r, step.SemiSync)
	if restarts {
		// Also after an error, because commits may wait for this replica.
		started := a.do(ctx, a.restart)
		if started == nil {
			a.restart = sqltext.Statement{}
		}
		if err = cmp.Or(err, started); err == nil {
			step.Source = c.Addr
			return a.receives(ctx, step)
		}
	}
	if err != nil {
		return err
	}
	if r, err = a.read(ctx); err != nil {
		return err
	}
	return a.checkSemiSync(r, step.SemiSync)
}

var stopStatement = regexp.MustCompile(`(?i)\bSTOP\s+(ALL\s+)?(SLAVE|REPLICA)S?\b`)

// stopsReplication reports whether a row of the process list executes STOP REPLICA.
func stopsReplication(line sqltext.Row) bool { return stopStatement.MatchString(line["Info"]) }

// mustReconnect reports whether a running receiver does not acknowledge as a plan wants.
func mustReconnect(have topology.SemiSync, plan *model.SemiSyncPlan) bool {
	mustStart := plan.Replica && (!have.ReplicaEnabled || !have.ReplicaActive)
	mustStop := plan.IsOff() && have.ReplicaActive
	return mustStart || mustStop
}
