package mysql

import (
	"context"
	"errors"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Files receive saved transactions.
type Files = binlog.Files

// Saved is the result of SaveTransactions.
type Saved struct {
	binlog.Saved
	// NotFound are the requested transactions that are in no binary log, and were not purged.
	NotFound gtid.Set
}

// SaveTransactions copies the transactions in `want` from the binary logs of the server. It changes
// nothing there. docs/reference/privileges.md lists the privileges.
func (s *Servers) SaveTransactions(ctx context.Context, addr topology.Addr, want gtid.Set, to Files) (Saved, error) {
	var saved Saved
	err := s.as(ctx, "save_errant", addr, func(ctx context.Context, a *actor) error {
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		logs, err := a.binlogs(r.State)
		if err != nil {
			return err
		}
		saved.Saved, err = logs.Save(ctx, want, to, heartbeatTable)
		switch {
		case err != nil:
			return a.failedInBinlogs(err)
		case saved.Found.Empty() && !saved.Purged.Empty():
			return a.failed("its binary logs do not contain the transactions %s: the oldest one begins after %s", want, saved.Purged)
		case saved.Found.Empty() && !r.State.Executed.Contains(want.Ends()): // otherwise a failed commit has used up a GTID
			return a.failed("its binary logs do not contain the transactions %s: it has executed only %s", want, r.State.Executed)
		case !saved.Truncated:
			saved.NotFound = missingFrom(r.State.Flavor, want.Subtract(saved.Purged), saved.Found)
		}
		return nil
	})
	return saved, err
}

// missingFrom returns the transactions of a set that were not found in the binary logs. On MariaDB,
// a range also contains numbers of other servers in the domain, so only the last one of each server
// counts: the logs have no gaps.
func missingFrom(flavor string, set, found gtid.Set) gtid.Set {
	if flavor == string(gtid.MariaDB) {
		set = set.Ends()
	}
	return set.Subtract(found)
}

func (a *actor) binlogs(st *topology.State) (*binlog.Logs, error) {
	options, err := a.cfg.LoginOptions(a.addr)
	if err != nil {
		return nil, a.fail(sqltext.Statement{}, &client.ConfigError{Err: err})
	}
	return &binlog.Logs{User: a.cfg.User, Login: options, Flavor: gtid.Flavor(st.Flavor), Server: a.session}, nil
}

// failedInBinlogs converts an error of package binlog.
func (a *actor) failedInBinlogs(err error) error {
	if failed, ok := errors.AsType[*binlog.Error](err); ok {
		return a.fail(sqltext.Plain("%s", failed.What), failed.Err)
	}
	return a.failed("%w", err)
}
