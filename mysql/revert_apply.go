package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// endEarlierRevert takes the lock that a session holds during a revert. It ends the session of a
// former leader, and waits for its rollback or its commit. It lets a reset of the binary logs
// finish, because the position follows in the same request.
func (a *actor) endEarlierRevert(ctx context.Context) error {
	const query = "SELECT GET_LOCK('remora revert', 1) AS has_lock, IS_USED_LOCK('remora revert') AS holder"
	for {
		result, err := a.session.QueryOne(ctx, query)
		if err != nil || result.First().On("has_lock") {
			return a.fail(sqltext.Plain(query), err)
		}
		list, err := a.processes(ctx, a.session)
		if err != nil {
			return err
		}
		holder := result.First().Integer("holder")
		isResetting := func(line sqltext.Row) bool { return line.Integer("Id") == holder && dialect.IsReset(line["Info"]) }
		if holder > 0 && !slices.ContainsFunc(list, isResetting) {
			if err := a.endSession(ctx, holder); err != nil {
				return err
			}
		}
	}
}

// endSession also succeeds if the session has ended already.
func (a *actor) endSession(ctx context.Context, id int) error {
	const unknownThread = 1094
	if err := a.do(ctx, a.session.Dialect.Kill(uint64(id))); client.ErrorNumber(err) != unknownThread {
		return err
	}
	return nil
}

// endDumpThreads ends the connections of former replicas, which can delay a commit, and keep the
// binary logs in use.
func (a *actor) endDumpThreads(ctx context.Context) error {
	list, err := a.processes(ctx, a.session)
	for _, line := range list {
		if err == nil && strings.HasPrefix(line["Command"], "Binlog Dump") {
			err = a.endSession(ctx, line.Integer("Id"))
		}
	}
	return err
}

// revertRows applies the inverted events, all or none. After an error, mayHaveChanged says that
// they may be committed nevertheless.
func (a *actor) revertRows(ctx context.Context, request RevertRequest) (mayHaveChanged bool, err error) {
	r, err := a.readForRevert(ctx, request)
	if err != nil {
		return false, err
	}
	p, err := a.planRevert(ctx, r, request.Set, cmp.Or(request.TempDir, os.TempDir()))
	if err != nil {
		return false, err
	}
	defer p.Close()
	if err := a.checkRevert(ctx, r.State, p.Revert, request.Primary); err != nil || p.Rows == 0 {
		return false, err
	}
	if err := a.endDumpThreads(ctx); err != nil {
		return false, err
	}
	session := a.session.Dialect.RevertSession(r)
	defer func() { err = errors.Join(err, a.doSeparately(ctx, session.Restore...)) }()
	if err := a.sendRevert(ctx, session, p, request); err != nil {
		_ = a.session.Exec(ctx, "ROLLBACK") // a broken connection does that too
		_ = a.do(ctx, session.End...)
		return false, err
	}
	return true, a.do(ctx, append([]sqltext.Statement{sqltext.Plain("COMMIT")}, session.End...)...)
}

func (a *actor) sendRevert(ctx context.Context, session dialect.Revert, p revertPlan, request RevertRequest) error {
	format := sqltext.Statement{SQL: p.FormatStatement(), Redacted: "BINLOG"}
	for _, statements := range [][]sqltext.Statement{session.Prepare, {format}, session.Begin} {
		if err := a.do(ctx, statements...); err != nil {
			return err
		}
	}
	return p.Send(func(statement string, done float64) error {
		err := a.session.Exec(ctx, statement)
		if number := client.ErrorNumber(err); changedRowErrors[number] {
			return a.failed("%w", &model.FinalError{Solution: cloneInstead,
				Err: fmt.Errorf("a row has changed since the transaction (error %d), so no rows were reverted", number)})
		}
		if err == nil && request.Progress != nil {
			request.Progress(int(done*float64(p.Rows)), p.Rows)
		}
		return a.fail(sqltext.Plain("BINLOG"), err)
	})
}

// changedRowErrors report a missing row and a duplicate key. Their messages contain data of users.
var changedRowErrors = map[int]bool{1032: true, 1062: true}
