package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// RevertRequest is a request to revert transactions that exist only on one server.
type RevertRequest struct {
	Server topology.Addr
	Set    gtid.Set
	// Primary has the originals of the later transactions. If it is empty, the server's source has.
	Primary topology.Addr
	// FormerReplicas were read with another source, so their connections to the server are dead.
	FormerReplicas []topology.Addr
	// Judged is what the server had executed when Set was found to contain all its extra transactions.
	// Revert deletes no later ones of its clients. If Judged is empty, the caller excludes them.
	Judged gtid.Set
	// IsDry only checks the request. It cannot detect rows that were changed without a binary log.
	IsDry bool
	// TempDir gets a temporary file, about as large as the transactions.
	TempDir string
	// Progress receives the number of reverted rows, and that of all. It may be nil.
	Progress func(done, all int)
	// Announce commits a change to the record of the server, and Earlier is what that record has from
	// the last call. Both may be nil.
	Announce func(model.Change) error
	Earlier  *model.ProvedRevert
}

// RevertResult is the result of Revert.
type RevertResult struct {
	Transactions, Rows int
	// From is the GTID position after the revert.
	From gtid.Set
}

// ErrUnproved reports that a revert has changed a server, and its log does not show the earlier
// rows.
var ErrUnproved = errors.New("rows were reverted, but Remora cannot prove that the tables are as before")

const cloneInstead = "clone the server instead"

// Revert reverts transactions, so that the server can replicate from the primary again.
//
//  1. It inverts their row events, or refuses with a [*binlog.Obstacle] and changes nothing.
//  2. The server applies them in one transaction with a reserved GTID; see [dialect.RevertID].
//  3. The events that it has logged for that must cancel the original ones, or the error is
//     [ErrUnproved].
//  4. It announces the result, deletes the binary logs, sets the GTID position without the
//     transactions, and announces the end.
//
// The reserved GTID is committed with the rows. So each reading shows whether step 2 has happened,
// and a second Revert continues with step 3. With the announcement, it continues with step 4.
//
// The server must be read-only and have no replicas. Revert stops replication first, and starts it
// again if it has changed no rows.
func (s *Servers) Revert(ctx context.Context, request RevertRequest) (RevertResult, error) {
	var done RevertResult
	step := model.Step{Kind: model.Revert, Target: request.Server, Announce: request.Announce}
	err := s.forStep(ctx, step, func(ctx context.Context, a *actor) (err error) {
		done, err = a.revert(ctx, request)
		return err
	})
	return done, err
}

func (a *actor) revert(ctx context.Context, request RevertRequest) (RevertResult, error) {
	if !request.IsDry {
		if err := a.endEarlierRevert(ctx); err != nil {
			return RevertResult{}, err
		}
	}
	r, err := a.readForRevert(ctx, request)
	if err == nil {
		err = a.mayRevert(ctx, r.State)
	}
	if err != nil {
		return RevertResult{}, err
	}
	isOpen := request.Earlier.IsOpen()
	if isOpen && (hasOnlyBeenReset(r, request.Earlier) || hasContinued(r, request.Earlier)) {
		return RevertResult{From: request.Earlier.Position}, a.resumeReset(ctx, r, request)
	}
	if request.IsDry {
		p, err := a.planRevert(ctx, r, request.Set, "")
		if err == nil {
			err = a.checkRevert(ctx, r.State, p.Revert, request.Primary)
		}
		return p.done, err
	}
	stood, err := a.stopForRevert(ctx, r)
	mayHaveChanged := r.State.HasUnprovedRevert || isOpen
	if err == nil && !mayHaveChanged {
		mayHaveChanged, err = a.revertRows(ctx, request)
	}
	switch {
	case err == nil:
		return a.proveAndReset(ctx, request)
	case mayHaveChanged:
		return RevertResult{}, err
	}
	return RevertResult{}, a.restartReplication(ctx, stood, err)
}

// stopForRevert announces the stop, so that a repair starts a replica after an interruption.
func (a *actor) stopForRevert(ctx context.Context, r *dialect.Reading) ([]dialect.Channel, error) {
	if c := r.DefaultChannel(); c != nil {
		if err := a.announceStop(c); err != nil {
			return nil, err
		}
	}
	return a.stopReplication(ctx, r)
}

// readForRevert returns a reading of a server that nothing else uses.
func (a *actor) readForRevert(ctx context.Context, request RevertRequest) (*dialect.Reading, error) {
	r, err := a.read(ctx)
	switch {
	case err != nil:
		return nil, err
	case !a.session.Dialect.IsReadOnly(r.State):
		return nil, a.failed("it is not read-only")
	case r.State.SemiSync.Waiting > 0:
		return nil, a.failed("commits are still waiting for a replica")
	}
	if newer := r.State.Executed.Subtract(request.Judged); !request.Judged.Empty() && isLocalTo(r.State)(newer) {
		return nil, a.failed("a client has committed there during the revert; stop it, and repeat the command")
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

// revertPlan contains everything that Revert will do.
type revertPlan struct {
	*binlog.Revert
	done RevertResult
	// logState is gtid_binlog_state after the revert, on MariaDB.
	logState []string
}

// planRevert reads the binary logs. With a directory, the plan has statements, and must be closed.
func (a *actor) planRevert(ctx context.Context, r *dialect.Reading, extra gtid.Set, dir string) (p revertPlan, err error) {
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
	p.done = RevertResult{Transactions: p.Transactions, Rows: p.Rows}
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
func (a *actor) proveAndReset(ctx context.Context, request RevertRequest) (RevertResult, error) {
	r, err := a.readForRevert(ctx, request)
	if err != nil {
		return RevertResult{}, err
	}
	p, err := a.planRevert(ctx, r, request.Set, "")
	if err != nil {
		return RevertResult{}, err
	}
	if p.Rows > 0 && !p.IsProved() {
		return RevertResult{}, a.failed("%w", &model.FinalError{Solution: cloneInstead,
			Err: fmt.Errorf("%w: the server has not logged the revert", ErrUnproved)})
	}
	proved := model.ProvedRevert{Set: request.Set, Before: r.State.Executed, Between: r.SlavePos, Position: p.done.From,
		LogState: strings.Join(p.logState, ",")}
	if c := r.DefaultChannel(); c != nil && !r.IsMariaDB() {
		proved.User = c.User
		if request.Earlier.IsOpen() {
			proved.User = cmp.Or(c.User, request.Earlier.User)
		}
		proved.User = cmp.Or(proved.User, a.cfg.ReplicationUser) // the ledger of an earlier format does not keep it
	}
	if err := a.announce(model.Change{Revert: &proved}); err != nil {
		return RevertResult{}, err
	}
	if err := a.resetBinlogs(ctx, request, r, proved); err != nil {
		return RevertResult{}, err
	}
	return p.done, a.endRevert(ctx, r, proved)
}
