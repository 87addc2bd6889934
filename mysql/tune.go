package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// hasOtherTimes reports whether a channel has other values than a repoint sets for the heartbeat
// period and the retries. It ignores a period that cannot be read.
func (a *actor) hasOtherTimes(r *dialect.Reading, c *dialect.Channel) bool {
	unread := c.HeartbeatPeriod == 0 && !r.IsMariaDB()
	otherBeat := (c.HeartbeatPeriod - a.cfg.HeartbeatPeriod).D().Abs() >= time.Millisecond // the precision of the servers
	return (otherBeat && !unread) || c.ConnectRetry != sqltext.WholeSeconds(a.cfg.ConnectRetry.D()) || c.GivesUp
}

// setTimes sets these values on a channel whose source remains and whose receiver is stopped. It
// keeps the relay log, because the source may have purged its binary logs: MySQL keeps the relay
// log while the SQL thread runs, so setTimes starts that. MariaDB requires both threads to be
// stopped, so setTimes waits until everything is applied. If both are stopped already, the next
// start deletes the relay log anyway; see [dialect.Dialect.KeepRelayLog].
func (a *actor) setTimes(ctx context.Context, name string) error {
	d := a.session.Dialect
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	c := r.ChannelNamed(name)
	switch {
	case c == nil || c.IO != topology.ThreadNo:
		return a.failed("its IO thread is unexpectedly running, or its channel was removed; someone else may be " +
			"reconfiguring the replica")
	case d.Texts().ChangesRunning:
		err = a.runApplier(ctx, c)
	case c.SQL != topology.ThreadNo:
		err = a.emptyRelayLog(ctx, r, c)
	case !c.GTID:
		err = a.failed("the replica does not use GTIDs, so `CHANGE MASTER` would discard its relay log")
	}
	if err != nil {
		return err
	}
	return a.do(ctx, d.SetSource(dialect.SourceOptions{Channel: name, HeartbeatPeriod: a.cfg.HeartbeatPeriod.D(),
		Retry: a.cfg.ConnectRetry.D()}))
}

// runApplier starts the SQL thread of c if necessary, and verifies that it runs.
func (a *actor) runApplier(ctx context.Context, c *dialect.Channel) error {
	if c.SQL == topology.ThreadYes {
		return nil
	}
	if err := a.do(ctx, a.session.Dialect.StartApplier(c.Channel)); err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	c = r.ChannelNamed(c.Channel)
	if c == nil || c.SQL != topology.ThreadYes {
		return a.failed("its SQL thread is stopped, so `CHANGE MASTER` would discard its relay log")
	}
	return nil
}

// emptyRelayLog waits until the relay log of c is applied, and stops its SQL thread.
func (a *actor) emptyRelayLog(ctx context.Context, r *dialect.Reading, c *dialect.Channel) error {
	name, until := c.Channel, time.Now().Add(connectTimeout)
	for delay := pollFirst; !hasAppliedRelayLog(r.State, c) || !a.workersIdle(ctx, r); delay = min(2*delay, pollMost) {
		if c.Delay > 0 {
			return a.failed("it is a delayed replica, and `CHANGE MASTER` would discard its relay log")
		}
		if time.Now().After(until) || !async.Sleep(ctx, delay) {
			return a.failed("the replica did not apply its relay log in time, and `CHANGE MASTER` would discard the "+
				"unapplied transactions; SQL thread state: %s", c.ApplierState)
		}
		var err error
		if r, err = a.read(ctx); err != nil {
			return err
		}
		c = r.ChannelNamed(name)
		if c == nil || c.SQL != topology.ThreadYes {
			return a.failed("its SQL thread stopped before applying the entire relay log")
		}
	}
	return a.do(ctx, a.session.Dialect.Stop(name))
}
