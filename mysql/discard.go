package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Revert is a request to revert transactions that exist only on one server.
type Revert struct {
	Server topology.Addr
	Set    gtid.Set
	// Primary has the originals of the later transactions. If it is empty, the server's source has.
	Primary topology.Addr
	// FormerReplicas were read with another source, so their connections to the server are dead.
	FormerReplicas []topology.Addr
	// IsDry only checks the request. It cannot detect rows that were changed without a binary log.
	IsDry bool
	// TempDir gets a temporary file, about as large as the transactions.
	TempDir string
	// Progress receives the number of reverted rows, and that of all. It may be nil.
	Progress func(done, all int)
}

// Discarded is the result of Discard.
type Discarded struct {
	Transactions, Rows int
	// From is the GTID position after the revert.
	From gtid.Set
}

// ErrUnproved reports that a revert has changed a server, and its log does not show the earlier
// rows.
var ErrUnproved = errors.New("rows were reverted, but Remora cannot prove that the tables are as before")

const cloneInstead = "clone the server instead"

// Discard reverts transactions, so that the server can replicate from the primary again.
//
//  1. It inverts their row events, or refuses with a [*binlog.Obstacle] and changes nothing.
//  2. The server applies them in one transaction with a reserved GTID; see [dialect.RevertID].
//  3. The events that it has logged for that must cancel the original ones, or the error is
//     [ErrUnproved].
//  4. It deletes the binary logs, and sets the GTID position without the transactions.
//
// The reserved GTID is committed with the rows. So each reading shows whether step 2 has happened,
// and a second Discard continues with step 3.
//
// The server must be read-only and have no replicas. Discard stops replication first, and starts it
// again if it has changed no rows.
func (s *Servers) Discard(ctx context.Context, request Revert) (Discarded, error) {
	var done Discarded
	err := s.as(ctx, "discard", request.Server, func(ctx context.Context, a *actor) (err error) {
		done, err = a.discard(ctx, request)
		return err
	})
	return done, err
}

func (a *actor) discard(ctx context.Context, request Revert) (Discarded, error) {
	if !request.IsDry {
		if err := a.endEarlierRevert(ctx); err != nil {
			return Discarded{}, err
		}
	}
	r, err := a.readForRevert(ctx, request)
	if err == nil {
		err = a.mayDiscard(ctx, r.State)
	}
	if err != nil {
		return Discarded{}, err
	}
	if request.IsDry {
		p, err := a.planDiscard(ctx, r, request.Set, "")
		if err == nil {
			err = a.checkRevert(ctx, r.State, p.Revert, request.Primary)
		}
		return p.done, err
	}
	stood, err := a.stopReplication(ctx, r)
	mayHaveChanged := r.State.HasUnprovedRevert
	if err == nil && !mayHaveChanged {
		mayHaveChanged, err = a.revertRows(ctx, request)
	}
	switch {
	case err == nil:
		return a.proveAndReset(ctx, request)
	case mayHaveChanged:
		return Discarded{}, err
	}
	return Discarded{}, a.restartReplication(ctx, stood, err)
}

// readForRevert returns a reading of a server that nothing else uses.
func (a *actor) readForRevert(ctx context.Context, request Revert) (*dialect.Reading, error) {
	r, err := a.read(ctx)
	switch {
	case err != nil:
		return nil, err
	case !a.session.Dialect.IsReadOnly(r.State):
		return nil, a.failed("it is not read-only")
	case r.State.SemiSync.Waiting > 0:
		return nil, a.failed("commits are still waiting for a replica")
	}
	return r, a.refuseReplicas(r.State, request.FormerReplicas)
}

// refuseReplicas returns an error if the server has a replica. It lists a former one until TCP
// notices that the connection is dead.
func (a *actor) refuseReplicas(st *topology.State, former []topology.Addr) error {
	live := slices.DeleteFunc(slices.Clone(st.Replicas), func(r topology.Addr) bool { return slices.Contains(former, r) })
	if len(live) > 0 {
		return a.failed("it still has replicas (%s); repoint them first", topology.JoinAddrs(live))
	}
	return nil
}

// discardPlan contains everything that Discard will do.
type discardPlan struct {
	*binlog.Revert
	done Discarded
	// logState is gtid_binlog_state after the revert, on MariaDB.
	logState []string
}

// planDiscard reads the binary logs. With a directory, the plan has statements, and must be closed.
func (a *actor) planDiscard(ctx context.Context, r *dialect.Reading, extra gtid.Set, dir string) (p discardPlan, err error) {
	h := newHistory(r.State)
	o := binlog.RevertOptions{Set: extra, Own: dialect.RevertID(r.State), TempDir: dir, History: h, IsLocal: isLocalTo(r.State)}
	if err := a.readApplierSettings(ctx, &o); err != nil {
		return p, err
	}
	logs, err := a.binlogs(r.State)
	if err != nil {
		return p, err
	}
	p.Revert, err = logs.PlanRevert(ctx, o)
	if no, ok := errors.AsType[*binlog.Obstacle](err); ok {
		return p, a.refuseRevert(r.State, no)
	}
	if err != nil {
		return p, a.failedInBinlogs(err)
	}
	p.done = Discarded{Transactions: p.Transactions, Rows: p.Rows}
	p.done.From, err = h.position(r, extra)
	switch lost := missingFrom(r.State.Flavor, extra, p.Found); {
	case !p.Purged.Empty():
		err = fmt.Errorf("transactions %s cannot be reverted, because the binary logs were purged", p.Purged)
	case p.Transactions == 0 || !lost.Empty():
		err = fmt.Errorf("transactions %s cannot be reverted, because they are not in the binary logs", lost)
	case r.State.HasUnprovedRevert && !p.IsProved():
		err = errors.New("the rows that the server has logged differ from the planned ones")
	}
	if err != nil {
		p.Close()
		return p, a.refuseRevert(r.State, err)
	}
	if h.linear {
		p.logState = h.logState(p.done.From)
	}
	return p, nil
}

// refuseRevert returns the error for a reason that another attempt would find again.
func (a *actor) refuseRevert(st *topology.State, why error) error {
	if st.HasUnprovedRevert {
		why = fmt.Errorf("%w: %w", ErrUnproved, why)
	}
	return a.failed("%w", &model.FinalError{Err: why, Solution: cloneInstead})
}

// readApplierSettings refuses the settings with which the applier hides errors.
func (a *actor) readApplierSettings(ctx context.Context, o *binlog.RevertOptions) error {
	query := a.session.Dialect.ApplierSettings()
	result, err := a.session.QueryOne(ctx, query)
	if err != nil {
		return a.fail(sqltext.Plain("%s", query), err)
	}
	settings := result.First()
	if mode := settings["mode"]; mode != "" && mode != "STRICT" {
		return a.failed("%w; set it to STRICT on that server", &binlog.Obstacle{Cause: binlog.CauseSetting, Transaction: o.Set,
			Reason: "slave_exec_mode is " + mode})
	}
	o.MaxPacket, o.FiresTriggers = settings.Integer("packet"), settings["triggers"] != "" && settings["triggers"] != "NO"
	return nil
}

// proveAndReset reads everything again, so that it does the same after any interruption.
func (a *actor) proveAndReset(ctx context.Context, request Revert) (Discarded, error) {
	r, err := a.readForRevert(ctx, request)
	if err != nil {
		return Discarded{}, err
	}
	p, err := a.planDiscard(ctx, r, request.Set, "")
	if err != nil {
		return Discarded{}, err
	}
	if p.Rows > 0 && !p.IsProved() {
		return Discarded{}, a.failed("%w", &model.FinalError{Solution: cloneInstead,
			Err: fmt.Errorf("%w: the server has not logged the revert", ErrUnproved)})
	}
	if err := a.resetBinlogs(ctx, request, r.State.Executed, p.done.From); err != nil {
		return Discarded{}, err
	}
	if len(p.logState) > 0 {
		if err := a.do(ctx, dialect.SetBinlogState(strings.Join(p.logState, ","))); err != nil {
			a.log.Warn("earlier primaries not recorded in the GTID state", "error", err)
		}
	}
	return p.done, a.forgetReceived(ctx, r, request.Set)
}

// resetBinlogs deletes the binary logs if the server has executed only what was proved. MariaDB
// 12.3 refuses that while they have a reader, which may be ending, or may have connected again.
func (a *actor) resetBinlogs(ctx context.Context, request Revert, proved, position gtid.Set) error {
	const attempts, pause = 20, 25 * time.Millisecond
	for range attempts {
		if err := a.endDumpThreads(ctx); err != nil {
			return err
		}
		now, err := a.readForRevert(ctx, request)
		if err != nil {
			return err
		}
		if added := now.State.Executed.Subtract(proved); !added.Empty() {
			return a.failed("it has executed %s during the revert", added)
		}
		switch err := a.do(ctx, a.session.Dialect.ResetBinlogs(now, position)); {
		case client.ErrorNumber(err) == client.LockWaitTimeout:
			return fmt.Errorf("%w; if a backup is running, wait for its end, and repeat the command", err)
		case client.ErrorNumber(err) != client.BinlogInUse:
			return err
		}
		async.Sleep(ctx, pause) // the next statement notices the end of ctx
	}
	return a.failed("its binary logs cannot be deleted while a session reads them; look for `Binlog Dump` and " +
		"`SHOW BINLOG EVENTS` in `SHOW PROCESSLIST`, stop that reader, and repeat the command")
}

// forgetReceived deletes a relay log of MySQL that would still report reverted transactions as
// received. The next repoint deletes it anyway.
func (a *actor) forgetReceived(ctx context.Context, r *dialect.Reading, reverted gtid.Set) error {
	if c := r.DefaultChannel(); c != nil && c.Delay == 0 && r.State.Flavor == string(gtid.MySQL) &&
		!c.Received.Intersect(reverted).Empty() {
		return a.do(ctx, a.session.Dialect.ResetRelayLog(c.Channel))
	}
	return nil
}
