package mysql

import (
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
)

// hasOnlyBeenReset reports whether a server is in one of the states between the proof of a revert
// and its end. A server that has written since may have reused GTIDs, so its set proves nothing.
func hasOnlyBeenReset(r *dialect.Reading, x *model.ProvedRevert) bool {
	switch has := r.State.Executed; {
	case r.State.HasUnprovedRevert:
		return has.Equal(x.Before)
	case r.State.LogEmpty:
		return has.Equal(x.Between) || has.Equal(x.Position)
	}
	state, err := gtid.ParseMariaDB(x.LogState)
	return err == nil && r.IsMariaDB() && r.Logged().Equal(state) && r.SlavePos.Equal(x.Position)
}

// hasContinued reports whether a replica may have restarted after the reset, and has then had the
// right position for its source.
func hasContinued(r *dialect.Reading, x *model.ProvedRevert) bool {
	st := r.State
	if !st.IsReplica() || st.HasUnprovedRevert || !st.Executed.Intersect(x.Set).Empty() {
		return false
	}
	if r.IsMariaDB() {
		return x.Between.Equal(x.Position)
	}
	return st.Purged.Contains(x.Position)
}

// resumeReset completes the open revert of a request.
func (a *actor) resumeReset(ctx context.Context, r *dialect.Reading, request RevertRequest) error {
	if request.IsDry {
		return nil
	}
	proved := *request.Earlier
	if _, err := a.stopForRevert(ctx, r); err != nil {
		return err
	}
	r, err := a.readForRevert(ctx, request)
	switch {
	case err != nil:
		return err
	case hasOnlyBeenReset(r, &proved):
		if err := a.resetBinlogs(ctx, request, r, proved); err != nil {
			return err
		}
	case !hasContinued(r, &proved):
		return a.failed("it has executed transactions during the revert")
	}
	return a.endRevert(ctx, r, proved)
}

// resetBinlogs deletes the binary logs if the server has executed nothing since a reading. MariaDB
// 12.3 refuses that while they have a reader, which may be ending, or may have connected again.
func (a *actor) resetBinlogs(ctx context.Context, request RevertRequest, r *dialect.Reading, proved model.ProvedRevert) error {
	const attempts, pause = 20, 25 * time.Millisecond
	// After a restart without its GTIDs, a MySQL replica would fetch and apply all transactions again.
	if err := a.do(ctx, a.session.Dialect.SetSourceUser(r, "")); err != nil {
		return err
	}
	for range attempts {
		if err := a.endDumpThreads(ctx); err != nil {
			return err
		}
		now, err := a.readForRevert(ctx, request)
		if err != nil {
			return err
		}
		if added := now.State.Executed.Subtract(r.State.Executed); !added.Empty() {
			return a.failed("it has executed %s during the revert", added)
		}
		switch err := a.do(ctx, a.session.Dialect.ResetBinlogs(now, proved.Position)); {
		case err == nil:
			return a.setLogState(ctx, proved.LogState)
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

// setLogState only logs a refusal of the server, because the position is valid without the state.
func (a *actor) setLogState(ctx context.Context, state string) error {
	if state == "" {
		return nil
	}
	err := a.do(ctx, dialect.SetBinlogState(state))
	if client.ErrorNumber(err) == 0 {
		return err
	}
	a.log.Warn("earlier primaries not recorded in the GTID state", "error", err)
	return nil
}

func (a *actor) endRevert(ctx context.Context, r *dialect.Reading, proved model.ProvedRevert) error {
	if err := a.do(ctx, a.session.Dialect.SetSourceUser(r, proved.User)); err != nil {
		return err
	}
	proved.HasEnded = true
	return a.announce(model.Change{Revert: &proved})
}
