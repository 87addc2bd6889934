package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Waits for the applier: on the server until the threads are checked again, and between two checks
// if the server cannot wait.
const (
	waitSlice = 100 * time.Millisecond
	pollFirst = time.Millisecond
	pollMost  = 50 * time.Millisecond
)

// applyRelayLog stops receiving and waits until everything that was received is applied. The IO
// thread remains stopped, and the server uses GTID positioning as before.
//
// It starts stopped SQL threads while the IO thread still runs; [dialect.Dialect.KeepRelayLog]
// describes what happens if both are stopped. If the SQL thread stopped with an error, see
// [actor.applyFailed]. It waits only for the default channel if others have failed.
func (a *actor) applyRelayLog(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if step.Retry != model.NoRetry {
		return a.retryApplier(ctx, r, step.Retry)
	}
	if c := r.DefaultChannel(); c != nil {
		if err := a.announceStop(c); err != nil {
			return err
		}
	}
	if c := r.DefaultChannel(); c != nil && c.SQL != topology.ThreadYes && c.SQLErrno != 0 &&
		!r.State.IsPastStrictError(&c.Source) {
		return a.applyFailed(ctx, r, *c)
	}
	if err := a.disableAckWait(ctx, r); err != nil { // such a wait also prevents a stop
		return err
	}
	if r, err = a.removeDelay(ctx, r); err != nil {
		return err
	}
	if r, err = a.stopReceivers(ctx, r); err != nil {
		return err
	}
	var received gtid.Set
	for i := range r.Channels {
		if !r.IsFailedSecondary(&r.Channels[i]) {
			received = received.Union(r.Channels[i].Received)
		}
	}
	r, err = a.applied(ctx, r, "apply its relay log", received, func(r *dialect.Reading) bool {
		isApplying := func(c dialect.Channel) bool { return !r.IsFailedSecondary(&c) && !hasAppliedRelayLog(r.State, &c) }
		return !slices.ContainsFunc(r.Channels, isApplying) && r.State.HasApplied(received) && a.workersIdle(ctx, r)
	})
	if err != nil {
		return err
	}
	return a.restorePositioning(ctx, r)
}

// applyFailed is drain for a channel whose SQL thread stopped with an error. It changes nothing
// unless everything is applied, so that the relay log is not lost.
func (a *actor) applyFailed(ctx context.Context, r *dialect.Reading, c dialect.Channel) error {
	if !c.GTID || r.State.MultiSource() || !r.State.HasApplied(c.Received) {
		return a.stoppedAtError(c)
	}
	if err := a.stop(ctx, r, c, a.session.Dialect.StopReceiver(c.Channel)); err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err == nil && !r.State.HasApplied(r.State.Received()) {
		return a.stoppedAtError(c)
	}
	return err
}

// stopReceivers stops the running IO threads, and reads the state again. It starts their SQL
// threads first.
func (a *actor) stopReceivers(ctx context.Context, r *dialect.Reading) (*dialect.Reading, error) {
	if a.blocksWrites { // another session's STOP that waits for a lock also blocks this one
		defer a.endLockHolders(ctx)()
	}
	receiving := false
	for _, c := range r.Channels {
		if c.IO == topology.ThreadNo {
			continue
		}
		receiving = true
		if c.SQL != topology.ThreadYes && !r.IsFailedSecondary(&c) {
			if err := a.startApplier(ctx, r, c); err != nil {
				return r, err
			}
		}
		a.queueStop(r, c, a.session.Dialect.StopReceiver(c.Channel), killedThreadTimeout)
	}
	if !receiving {
		return r, nil
	}
	return a.read(ctx)
}

// removeDelay removes the delay of channels on a server that will become the primary, so that they
// apply everything immediately.
func (a *actor) removeDelay(ctx context.Context, r *dialect.Reading) (*dialect.Reading, error) {
	for _, c := range slices.Clone(r.Channels) {
		if !a.blocksWrites || c.Delay == 0 || r.IsFailedSecondary(&c) {
			continue
		}
		if err := a.announce(model.Change{RemovesDelay: c.Delay}); err != nil {
			return r, err
		}
		for _, st := range a.session.Dialect.RemoveDelay(c) {
			if err := a.stop(ctx, r, c, st); err != nil {
				return r, err
			}
		}
		var err error
		if r, err = a.read(ctx); err != nil {
			return r, err
		}
		if now := r.ChannelNamed(c.Channel); now != nil {
			err = a.startApplier(ctx, r, *now)
		}
		if err == nil {
			r, err = a.read(ctx)
		}
		if err != nil {
			return r, err
		}
		a.log.Warn("replication delay removed", "channel", c.Channel, "delay", c.Delay)
	}
	return r, nil
}

// restorePositioning reverts the changes of [dialect.Dialect.KeepRelayLog], because the relay log
// is applied.
func (a *actor) restorePositioning(ctx context.Context, r *dialect.Reading) error {
	for _, c := range r.Channels {
		if r.IsFailedSecondary(&c) {
			continue
		}
		if err := a.do(ctx, a.session.Dialect.UseGTID(c)...); err != nil {
			return err
		}
	}
	return a.restoreSettings(ctx)
}

// hasAppliedRelayLog reports whether a channel whose IO thread is stopped has applied everything.
//
// A running SQL thread reports that it waits at the end of the relay log. If it is stopped, all
// received GTIDs must be executed. The server forgets the received GTIDs when it restarts; then the
// positions in the source's binary logs must be equal. Without GTID neither is reliable, because a
// change of the relay log position makes these positions equal.
func hasAppliedRelayLog(st *topology.State, c *dialect.Channel) bool {
	switch {
	case c.IO != topology.ThreadNo || !st.HasApplied(c.Received):
		return false
	case c.SQL == topology.ThreadYes:
		return c.AppliedAll()
	default:
		return c.GTID && (!c.Received.Empty() || c.ReadPosition == c.AppliedPosition)
	}
}

// workersIdle reports whether the parallel workers have finished. If the received GTIDs are known,
// it does not ask the server.
func (a *actor) workersIdle(ctx context.Context, r *dialect.Reading) bool {
	if !slices.ContainsFunc(r.Channels, func(c dialect.Channel) bool { return c.Received.Empty() }) {
		return true
	}
	list, err := a.processes(ctx, a.session)
	return err == nil && !slices.ContainsFunc(list, a.session.Dialect.IsBusyWorker)
}

// catchUp waits until the server has executed step.Until, or without GTID the binary log of its
// source up to step.At.
func (a *actor) catchUp(ctx context.Context, step model.Step) error {
	if !step.Position.IsZero() {
		return a.awaitPosition(ctx, step.Position)
	}
	wake, _ := a.session.Dialect.WaitFor(step.Until, waitSlice)
	r, err := a.readAfter(ctx, wake)
	if err != nil {
		return a.fail(sqltext.Plain("status query"), err)
	}
	_, err = a.applied(ctx, r, "execute "+step.Until.Heads().String(), step.Until, func(r *dialect.Reading) bool {
		return r.State.HasApplied(step.Until)
	})
	if err != nil {
		return err
	}
	return a.restoreSettings(ctx)
}

// applied waits until done returns true for a state of the server, and returns that state. One
// statement waits on the server until it has executed `until`, and then reads the state. applied
// starts stopped SQL threads unless they have an error, and removes what prevents the applier from
// continuing, as far as the step may do that.
func (a *actor) applied(ctx context.Context, r *dialect.Reading, what string, until gtid.Set,
	done func(*dialect.Reading) bool) (*dialect.Reading, error) {
	delay, early := pollFirst, false
	watch := applierWatch{a: a, looked: time.Now()}
	for !done(r) {
		if err := a.startAppliers(ctx, r); err != nil {
			return r, err
		}
		watch.check(ctx, r)
		wake, ok := a.session.Dialect.WaitFor(until, waitSlice)
		if !ok || early || r.State.HasApplied(until) {
			// The server cannot wake the session, so only the state of the threads is left.
			wake = ""
			if !async.Sleep(ctx, delay) {
				return r, a.unapplied(r, what, watch.obstacle, ctx.Err())
			}
			delay = min(2*delay, pollMost)
		}
		asked := time.Now()
		next, err := a.readAfter(ctx, wake)
		early = wake != "" && time.Since(asked) < waitSlice/2
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			return r, a.unapplied(r, what, watch.obstacle, err)
		}
		if err != nil {
			return r, a.fail(sqltext.Plain("%s", wake), err)
		}
		r = next
	}
	return r, nil
}

// unapplied returns the error for a wait that took too long, with the progress and the obstacle.
func (a *actor) unapplied(r *dialect.Reading, what, obstacle string, err error) error {
	state := "it has no source"
	if c := r.DefaultChannel(); c != nil {
		state = fmt.Sprintf("received GTIDs: %s; SQL thread state: %s", c.Received.Heads(), c.ApplierState)
	}
	if obstacle != "" {
		state += "; " + obstacle
	}
	return &Error{Op: a.op, Addr: a.addr, ServerAnswered: false,
		Err: fmt.Errorf("the replica did not %s in time "+
			"(executed GTIDs: %s; %s): %w", what, r.State.Executed.Heads(), state,
			err)}
}

// startAppliers starts SQL threads that somebody stopped. It returns an error if one stopped with
// an error, for a CatchUp also if an IO thread did.
func (a *actor) startAppliers(ctx context.Context, r *dialect.Reading) error {
	for _, c := range r.Channels {
		switch {
		case a.op == string(model.CatchUp) && c.IO == topology.ThreadNo && c.IOErrno != 0:
			return a.failed("its IO thread stopped with error %d: %s", c.IOErrno, c.IOError)
		case c.SQL == topology.ThreadYes, a.limits.KeepsApplier, a.op == string(model.ApplyRelayLog) && r.IsFailedSecondary(&c):
			continue
		case c.SQLErrno != 0 && !r.State.IsPastStrictError(&c.Source):
			return a.stoppedAtError(c)
		}
		if err := a.startApplier(ctx, r, c); err != nil {
			return err
		}
	}
	return nil
}

func (a *actor) startApplier(ctx context.Context, r *dialect.Reading, c dialect.Channel) error {
	var before []sqltext.Statement
	if c.IO == topology.ThreadNo {
		var err error
		if before, err = a.session.Dialect.KeepRelayLog(r, c); err != nil {
			return a.failed("its relay log cannot be applied safely: %w", err)
		}
		if a.op == string(model.CatchUp) && len(before) > 0 {
			return a.failed("the replica cannot catch up, because both replication threads are stopped and starting them " +
				"would discard its relay log")
		}
	}
	if len(before) > 0 {
		a.suspended.Workers = cmp.Or(r.Workers, a.suspended.Workers)
		if err := a.announce(model.Change{RemovesDelay: c.Delay, Suspended: new(a.suspended)}); err != nil {
			return err
		}
	}
	if err := a.do(ctx, append(before, a.session.Dialect.StartApplier(c.Channel))...); err != nil {
		return err
	}
	a.log.Info("SQL thread started", "channel", c.Channel)
	return nil
}

func (a *actor) stoppedAtError(c dialect.Channel) error {
	return a.failed("its SQL thread stopped with error %d: %s", c.SQLErrno, c.SQLError)
}
