package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// If the SQL thread reports that it has applied everything, but its position is before the end of
// the received events, the rest is an incomplete transaction. That is only certain after several
// such reports over some time: the machine may have paused.
const (
	stableTime     = 200 * time.Millisecond
	stableReadings = 5
)

// stablePosition counts the states that report an applied relay log at the same position.
type stablePosition struct {
	since    time.Time
	at       topology.Coordinates
	readings int
}

// add adds such a state, and says whether there are enough of them.
func (q *stablePosition) add(at topology.Coordinates, now time.Time) bool {
	if q.readings == 0 || q.at != at {
		*q = stablePosition{since: now, at: at}
	}
	q.readings++
	return q.readings >= stableReadings && now.Sub(q.since) > stableTime
}

// Locate waits until step.Target has applied everything that it received, or with step.Source
// everything in the binary log of that read-only server. Then it stops the replication of the
// target and returns its positions: in the binary log of its source, and in its own. They are valid
// until somebody writes there or starts replication. Errors are of type [*Error].
func (s *Servers) Locate(ctx context.Context, step model.Step) (found model.Anchor, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.limitOf(step))
	defer cancel()
	found.Target = step.Target
	err = s.forStep(ctx, step, func(ctx context.Context, a *actor) error {
		var rest remainder
		if step.Source != "" {
			rest = func(at topology.Coordinates) (string, bool, error) { return s.remainderOfSource(ctx, step, at) }
		}
		found.Source, err = a.findPosition(ctx, rest)
		if err != nil {
			return err
		}
		found.Complete = step.Source != ""
		found.At, err = a.logEnd(ctx)
		if err != nil {
			return err
		}
		return a.restoreSettings(ctx)
	})
	return found, err
}

// remainder describes what follows a position in a complete binary log: the first event of a
// transaction, empty if there is none, and whether the log ends there.
type remainder func(topology.Coordinates) (missing string, end bool, err error)

// remainderOfSource returns what follows a position in the binary log of step.Source, which must be
// read-only.
func (s *Servers) remainderOfSource(ctx context.Context, step model.Step, at topology.Coordinates) (missing string,
	end bool, err error) {
	err = s.as(ctx, string(step.Kind), step.Source, func(ctx context.Context, a *actor) error {
		r, err := a.read(ctx)
		switch {
		case err != nil:
			return err
		case !a.session.Dialect.IsReadOnly(r.State):
			return a.failed("the source is still writable, so Remora cannot verify that the replica has received the " +
				"entire binary log")
		}
		if missing, err = a.logAfter(ctx, at); err != nil || missing != "" {
			return err
		}
		ends, err := a.logEnd(ctx)
		end = ends == at
		return err
	})
	return missing, end, err
}

// findPosition waits until everything is applied, stops replication, and returns the executed
// position in the source's binary log. With `rest` it waits for the whole log of the source,
// otherwise only for what was received.
//
// Only a stopped SQL thread reports its exact position: with parallel workers it updates the
// position a few times per second.
func (a *actor) findPosition(ctx context.Context, rest remainder) (topology.Coordinates, error) {
	var none topology.Coordinates
	r, c, err := a.readPosition(ctx)
	if err == nil {
		err = a.announceStop(c)
	}
	if err == nil && a.removesDelay(c) {
		if r, err = a.removeDelay(ctx, r); err == nil {
			r, c, err = a.readPosition(ctx)
		}
	}
	if err != nil {
		return none, err
	}
	if rest == nil && c.IO != topology.ThreadNo {
		if err := a.stop(ctx, r, *c, a.session.Dialect.StopReceiver(c.Channel)); err != nil {
			return none, err
		}
	}
	if c, err = a.stopWhenApplied(ctx, rest); err != nil {
		return none, err
	}
	if rest == nil && c.AppliedTo != c.ReadTo {
		// Transactions that are not applied will be lost, so check again with a restarted SQL
		// thread.
		if c, err = a.stopWhenApplied(ctx, rest); err != nil {
			return none, err
		}
	}
	if rest != nil {
		if missing, _, err := rest(c.AppliedTo); err != nil {
			return none, err
		} else if missing != "" {
			return none, a.unsettled(c, missing, errors.New("the source wrote the missing event during the operation"))
		}
	}
	return c.AppliedTo, nil
}

// stopWhenApplied waits until everything is applied, stops both threads and reads their positions.
func (a *actor) stopWhenApplied(ctx context.Context, rest remainder) (*dialect.Channel, error) {
	r, c, err := a.allApplied(ctx, rest)
	if err != nil {
		return nil, err
	}
	if err := a.stopBoth(ctx, r, *c); err != nil {
		return nil, err
	}
	_, c, err = a.readPosition(ctx)
	return c, err
}

// allApplied waits until the SQL thread has applied everything; see findPosition.
func (a *actor) allApplied(ctx context.Context, rest remainder) (*dialect.Reading, *dialect.Channel, error) {
	var still stablePosition
	watch := applierWatch{a: a, looked: time.Now()}
	for delay := pollFirst; ; delay = min(2*delay, pollMost) {
		r, c, err := a.readPosition(ctx)
		if err == nil {
			err = a.ensureApplier(ctx, c)
		}
		if err != nil {
			return nil, nil, err
		}
		watch.check(ctx, r)
		missing := ""
		switch {
		case !c.AppliedAll() || !r.State.HasApplied(c.Received) || !a.workersIdle(ctx, r):
			still = stablePosition{}
		case rest != nil:
			// Events without a transaction, such as those at the beginning of a file, are awaited
			// for a while: the other replicas also apply them, and are compared with this one.
			var end bool
			if missing, end, err = rest(c.AppliedTo); err != nil || (missing == "" &&
				(end || still.add(c.AppliedTo, time.Now()))) {
				return r, c, err
			}
		case c.AppliedTo == c.ReadTo, still.add(c.AppliedTo, time.Now()):
			return r, c, nil
		}
		if !async.Sleep(ctx, delay) {
			if watch.obstacle != "" {
				return nil, nil, a.unsettled(c, missing, fmt.Errorf("%s: %w", watch.obstacle, ctx.Err()))
			}
			return nil, nil, a.unsettled(c, missing, ctx.Err())
		}
	}
}

func (a *actor) unsettled(c *dialect.Channel, missing string, err error) error {
	what := "apply its relay log"
	if missing != "" {
		what = "apply the event " + missing + " from the binary log of " + string(c.Addr)
	}
	return &Error{Op: a.op, Addr: a.addr, Err: fmt.Errorf("the replica did not %s in time. It has received "+
		"events up to %s and applied them up to %s (SQL thread state: \"%s\"). Remora stopped waiting: "+
		"%w", what, c.ReadTo, c.AppliedTo, c.ApplierState, err)}
}

// readPosition reads the state of a server. Its default channel must not use GTID and must have a
// position.
func (a *actor) readPosition(ctx context.Context) (*dialect.Reading, *dialect.Channel, error) {
	r, err := a.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	switch c := r.DefaultChannel(); {
	case c == nil:
		return nil, nil, a.failed("the server has no source, so it has no replication position")
	case c.GTID:
		return nil, nil, a.failed("it now uses auto-positioning")
	case c.AppliedTo.IsZero():
		return nil, nil, a.failed("the replica does not report its position in the binary log of %s", c.Addr)
	default:
		return r, c, nil
	}
}

// errWorkersStopped is the error of a killed SQL thread with parallel workers on MySQL; see
// stopBoth. Its position is valid, and START continues from there.
const errWorkersStopped = 1756

// ensureApplier starts an SQL thread that somebody stopped; without GTID that keeps the relay log.
// It returns an error if the thread stopped with one.
func (a *actor) ensureApplier(ctx context.Context, c *dialect.Channel) error {
	switch {
	case c.SQL == topology.ThreadYes:
		return nil
	case c.SQLErrno != 0 && c.SQLErrno != errWorkersStopped:
		return a.stoppedAtError(*c)
	}
	return a.do(ctx, a.session.Dialect.StartApplier(c.Channel))
}

// awaitPosition waits until the server has executed the binary log of its source up to a position.
func (a *actor) awaitPosition(ctx context.Context, at topology.Coordinates) error {
	var last *dialect.Channel
	for delay := pollFirst; ; delay = min(2*delay, pollMost) {
		_, c, err := a.readPosition(ctx)
		switch {
		case err != nil && last != nil && ctx.Err() != nil:
			return a.notAt(last, at, ctx.Err()) // the time limit ended the query
		case err != nil:
			return err
		case c.AppliedTo == at:
			return nil
		}
		last = c
		if err := a.ensureApplier(ctx, c); err != nil {
			return err
		}
		if !async.Sleep(ctx, delay) {
			return a.notAt(c, at, ctx.Err())
		}
	}
}

func (a *actor) notAt(c *dialect.Channel, at topology.Coordinates, err error) error {
	return &Error{Op: a.op, Addr: a.addr, Err: fmt.Errorf("the replica is not at the required position. It has "+
		"received events "+
		"up to %s in the binary log of %s and applied them up to %s, but must be at %s. Remora stopped waiting: "+
		"%w", c.ReadTo, c.Addr, c.AppliedTo, at, err)}
}

// repointByPosition makes the server a replica of step.Source from step.At on. It must be at
// step.CurrentPosition: a replica in the binary log of its current source, another server at the
// end of its own log. Otherwise it changes nothing.
func (a *actor) repointByPosition(ctx context.Context, r *dialect.Reading, step model.Step) error {
	c := r.DefaultChannel()
	if c == nil {
		rest, err := a.logAfter(ctx, step.CurrentPosition)
		if err != nil {
			return err
		}
		if rest != "" {
			return a.failed("the server cannot be repointed by binlog position, because it logged an event (%s) "+
				"after position %s, and %s does not have that event", rest, step.CurrentPosition, step.Source)
		}
	} else {
		if err := a.announceRestart(c); err != nil {
			return err
		}
		stood, err := a.stopReplication(ctx, r)
		if err == nil {
			if _, c, err = a.readPosition(ctx); err == nil && c.AppliedTo != step.CurrentPosition {
				err = a.failed("the replica is at %s in the binary log of %s, but must be at %s to be repointed to %s "+
					"by binlog position", c.AppliedTo, c.Addr, step.CurrentPosition, step.Source)
			}
		}
		if err != nil {
			return a.restartReplication(ctx, stood, err)
		}
		if r, err = a.read(ctx); err != nil {
			return err
		}
	}
	if err := a.setSource(ctx, r, step); err != nil {
		return err
	}
	return a.receives(ctx, step)
}

// logEnd returns the end of the server's binary log.
func (a *actor) logEnd(ctx context.Context) (topology.Coordinates, error) {
	query := a.session.Dialect.Texts().BinlogEnd
	res, err := a.ask(ctx, query)
	if err != nil {
		return topology.Coordinates{}, err
	}
	at := res.First().Coordinates("File", "Position")
	if at.IsZero() {
		return at, a.failed("`%s` returned no position; check that log_bin is enabled", query)
	}
	return at, nil
}

// idleEvents are the binary log events that are not part of a transaction.
var idleEvents = []string{"Format_desc", "Previous_gtids", "Gtid_list", "Binlog_checkpoint", "Rotate", "Stop",
	"Heartbeat", "Start_encryption"}

// logPage is how many binary log events are read at once. The first event of a transaction is
// small, but the next one can have the size of a statement.
const logPage = 1

// logAfter returns the first event of a transaction after a position in the server's binary log;
// empty if there is none. It returns an error if the log ends before the position, or no longer
// contains it.
func (a *actor) logAfter(ctx context.Context, at topology.Coordinates) (string, error) {
	files, err := a.ask(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return "", err
	}
	first := slices.IndexFunc(files, func(f sqltext.Row) bool { return f["Log_name"] == at.File })
	switch {
	case first < 0:
		return "", a.failed("binary log %s is no longer on the server, so Remora cannot verify that no transactions "+
			"were written after %s", at.File, at)
	case uint64(files[first].Integer("File_size")) < at.Pos:
		return "", a.failed("its binary log %s is only %s bytes long and ends before %s, so the server has lost transactions",
			at.File, files[first]["File_size"], at)
	}
	for n, file := range files[first:] {
		from := uint64(4) // after the file header
		if n == 0 {
			from = at.Pos
		}
		if event, err := a.eventAfter(ctx, topology.Coordinates{File: file["Log_name"], Pos: from},
			uint64(file.Integer("File_size"))); event != "" || err != nil {
			return event, err
		}
	}
	return "", nil
}

// eventAfter is logAfter for one file, whose size is known.
func (a *actor) eventAfter(ctx context.Context, at topology.Coordinates, size uint64) (string, error) {
	for at.Pos < size {
		events, err := a.ask(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN %s FROM %d LIMIT %d", sqltext.Quote(at.File), at.Pos,
			logPage))
		if err != nil {
			return "", err
		}
		for _, event := range events {
			if kind := event["Event_type"]; !slices.Contains(idleEvents, kind) {
				return fmt.Sprintf("%s at %s:%s", kind, at.File, event["Pos"]), nil
			}
			end := uint64(event.Integer("End_log_pos"))
			if end <= at.Pos {
				return "", a.failed("%w: an event in %s starts at %d but ends at %d", sqltext.ErrMalformed, at.File, at.Pos, end)
			}
			at.Pos = end
		}
		if len(events) < logPage {
			return "", nil
		}
	}
	return "", nil
}

// ask sends one query.
func (a *actor) ask(ctx context.Context, query string) (sqltext.Result, error) {
	res, err := a.session.QueryOne(ctx, query)
	if client.LacksPrivilege(err) {
		err = fmt.Errorf("a privilege is missing: %w", err)
	}
	return res, a.fail(sqltext.Plain("%s", query), err)
}
