package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// A killed IO thread needs time to end, or to reach the point where the signal of STOP wakes it. On
// a busy host that takes several time slices. A missed signal costs two seconds if the source
// hangs, but only a few round trips if it responds.
const (
	killedThreadTimeout      = 100 * time.Millisecond
	killedThreadShortTimeout = 5 * time.Millisecond
)

// stop sends a statement that stops the receiver of c, without waiting for a source that does not
// answer.
//
// The IO thread of a semi-sync replica contacts its source before it ends, and STOP waits for it.
// STOP would interrupt this with a signal, but sends it too early. So stop kills the thread first:
// when STOP is executed, the thread has ended, or the signal interrupts it.
func (a *actor) stop(ctx context.Context, r *dialect.Reading, c dialect.Channel, st sqltext.Statement) error {
	a.queueStop(r, c, st, killedThreadTimeout)
	return a.do(ctx)
}

// queueStop is stop for the next request. The killed thread gets the timeout to end.
func (a *actor) queueStop(r *dialect.Reading, c dialect.Channel, st sqltext.Statement, timeout time.Duration) {
	if c.IO == topology.ThreadYes {
		a.queue(a.session.Dialect.KillReceiver(r, timeout))
	}
	a.queue(st)
}

// stopReceiving stops only the IO thread that receives from step.Source. From then on the server
// acknowledges nothing to that source, and receives nothing from it. The plan relies on that only
// after a reading has shown it.
//
// It first starts a stopped SQL thread, unless a person has stopped it;
// [dialect.Dialect.KeepRelayLog] describes what happens if both are stopped. If the SQL thread
// stopped with an error, stopReceiving changes nothing, so that the relay log is not lost.
func (a *actor) stopReceiving(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	for _, c := range r.Channels {
		if c.Addr != step.Source || c.IO == topology.ThreadNo {
			continue
		}
		if err := a.announce(model.Change{Channel: c.Channel, Stops: model.Threads{Receiver: true}}); err != nil {
			return err
		}
		if c.SQL != topology.ThreadYes && !a.limits.KeepsApplier {
			if c.SQLErrno != 0 {
				return a.stoppedAtError(c)
			}
			if err := a.startApplier(ctx, r, c); err != nil {
				return err
			}
		}
		a.queueStop(r, c, a.session.Dialect.StopReceiver(c.Channel), killedThreadTimeout)
	}
	if len(a.queued) > 0 {
		_, err = a.read(ctx)
	}
	return err
}

// startStatement returns the statement that starts a channel. Call it before the receiver stops: it
// fails if the receiver could not log in again. An account that the server does not store stays so.
func (a *actor) startStatement(ctx context.Context, r *dialect.Reading, channel string) (sqltext.Statement, error) {
	start := a.startThreads(channel)
	if !slices.Contains(a.unstoredAccounts(ctx, r), channel) {
		return start, nil
	}
	if a.cfg.ReplicationUser == "" || !a.mayReceivePasswords() {
		if slices.ContainsFunc(r.Channels, func(c dialect.Channel) bool {
			return c.Channel == channel && c.IO == topology.ThreadNo
		}) {
			return start, nil // an attempt cannot end a working connection
		}
		return start, a.finalError(storeAccount, "the replica has not stored its replication account, so it could not "+
			"connect again")
	}
	return dialect.WithAccount(start, channel, a.cfg.ReplicationUser, a.cfg.ReplicationPassword), nil
}

const storeAccount = "store the account with CHANGE REPLICATION SOURCE, or set mysql.replication_user and add the " +
	"server to the cluster's `seeds`"

// startThreads starts the threads of a channel that the step may start.
func (a *actor) startThreads(channel string) sqltext.Statement {
	switch d, limits := a.session.Dialect, a.limits; {
	case limits.KeepsApplier && limits.KeepsReceiver:
		return sqltext.Plain("DO 0")
	case limits.KeepsApplier:
		return d.StartReceiver(channel)
	case limits.KeepsReceiver:
		return d.StartApplier(channel)
	default:
		return d.Start(channel)
	}
}

// unstoredAccounts names the channels whose account the server forgets when their receiver stops.
func (a *actor) unstoredAccounts(ctx context.Context, r *dialect.Reading) []string {
	if r.IsMariaDB() || len(r.Channels) == 0 {
		return nil
	}
	const mostChannels = 256
	return a.names(ctx, dialect.UnstoredAccounts, mostChannels)
}
