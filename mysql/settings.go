package mysql

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// announce records a temporary change. After an error, the step must not make that change.
func (a *actor) announce(change model.Change) error {
	if a.record == nil {
		return nil
	}
	if err := a.record(change); err != nil {
		return a.fail(sqltext.Statement{}, fmt.Errorf("cannot record a temporary change in the ledger: %w", err))
	}
	return nil
}

// announceStop records that the step may stop the running threads of a channel.
func (a *actor) announceStop(c *dialect.Channel) error {
	return a.announce(model.Change{Channel: c.Channel, Stops: model.RunningThreads(&c.Source)})
}

// announceRestart is announceStop for a step that starts the channel afterwards. c is nil for a new
// channel, whose threads stay stopped if the step fails.
func (a *actor) announceRestart(c *dialect.Channel) error {
	change := model.Change{Stops: model.Threads{Receiver: !a.limits.KeepsReceiver, Applier: true}}
	if c != nil {
		change.Channel, change.Stops = c.Channel, model.RunningThreads(&c.Source)
	}
	change.Stops.Applier = change.Stops.Applier && !a.limits.KeepsApplier
	change.StartsReceiver = !change.Stops.Receiver && !a.limits.KeepsReceiver
	return a.announce(change)
}

// noteResumed records that the threads were started. If that fails, a later reading shows it.
func (a *actor) noteResumed() { _ = a.announce(model.Change{HasResumed: true}) }

// updateKeptThreads corrects the limits of the step if a person has started a thread since the
// reading of the guard. The step would otherwise stop that thread, and leave it stopped.
func (a *actor) updateKeptThreads(c *dialect.Channel) {
	if c == nil {
		return
	}
	a.limits.KeepsReceiver = a.limits.KeepsReceiver && c.IO == topology.ThreadNo
	a.limits.KeepsApplier = a.limits.KeepsApplier && (c.SQL == topology.ThreadNo || c.HasUntil)
}

// setSuspended records which settings are turned off. A relay log may take several acts to apply,
// and they stay off until then.
func (a *actor) setSuspended(s model.Suspended) error {
	if s == a.suspended {
		return nil
	}
	a.suspended = s
	return a.announce(model.Change{Suspended: &s})
}

// suspendAckWait queues the statement that disables the wait for acknowledgements.
func (a *actor) suspendAckWait(r *dialect.Reading) error {
	off, err := a.session.Dialect.SetSemiSync(r, dialect.SemiSyncOptions{Replica: r.State.SemiSync.ReplicaEnabled})
	if err != nil {
		return err
	}
	if err := a.setSuspended(model.Suspended{Workers: a.suspended.Workers, AckWait: true}); err != nil {
		return err
	}
	a.queue(off)
	return nil
}

// restoreSettings restores the suspended settings. Some of them can only be changed while
// replication is stopped. If there were any, it sends the statements in `again`, whose effect they
// may have undone.
func (a *actor) restoreSettings(ctx context.Context, again ...sqltext.Statement) error {
	if a.suspended == (model.Suspended{}) {
		return nil
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if a.suspended.AckWait {
		on, err := a.session.Dialect.SetSemiSync(r,
			dialect.SemiSyncOptions{Source: true, Replica: r.State.SemiSync.ReplicaEnabled})
		if err != nil {
			return err
		}
		a.queue(on)
	}
	if a.suspended.Workers > 0 && r.Workers == 0 {
		a.queue(dialect.SetWorkers(a.suspended.Workers))
	}
	if err := a.do(ctx, again...); err != nil {
		return err
	}
	return a.setSuspended(model.Suspended{})
}
