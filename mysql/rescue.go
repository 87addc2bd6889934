package mysql

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Saved is the result of SaveTransactions.
type Saved struct {
	Transactions, Changes int // without those in Heartbeats and Idle
	// Heartbeats counts Remora's heartbeats, and Idle the transactions that change no data.
	Heartbeats, Idle int
	Irreversible     int // the part of Transactions that Discard would refuse
	// LacksKeys is true if a changed table has no primary key.
	LacksKeys bool
	// Data are the GTIDs of the transactions that Transactions counts.
	Data gtid.Set
	// BeforeCrash are those that may all have been waiting for a replica when the server crashed.
	BeforeCrash gtid.Set
	// Purged are the requested transactions whose binary logs were purged.
	Purged gtid.Set
	// NotFound are the other requested transactions that are in no binary log.
	NotFound gtid.Set
	// Truncated is true if the limit was reached: all transactions from the next one on are missing.
	Truncated bool
	// Comments counts the changes that are written only as comments, or not exactly. Why is the
	// reason for the first one.
	Comments int
	Why      string
}

// SaveTransactions writes the transactions in `want` as SQL, from the binary logs of the server, up
// to a limit in bytes. It changes nothing on the server. docs/reference/privileges.md lists the
// privileges.
func (s *Servers) SaveTransactions(ctx context.Context, addr topology.Addr, want gtid.Set, w io.Writer,
	limit int) (Saved, error) {
	var saved Saved
	err := s.as(ctx, "save_errant", addr, func(ctx context.Context, a *actor) error {
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		written, found := 0, gtid.Set{}
		purged, err := a.readBinlogs(ctx, r.State.Flavor, want, binlog.Visitor{Wanted: func(t *binlog.Transaction) error {
			found = found.Union(t.ID)
			switch {
			case t.ChangesOnly(heartbeatTable):
				saved.Heartbeats++
				return nil
			case t.IsIdle():
				saved.Idle++
				return nil
			}
			text, notes := t.SQL()
			if written+len(text) > limit {
				return binlog.ErrTooLarge
			}
			written += len(text)
			saved.Transactions, saved.Data = saved.Transactions+1, saved.Data.Union(t.ID)
			saved.Changes += len(t.Changes)
			if slices.ContainsFunc(t.Changes, func(c binlog.Change) bool { return c.Fixed != "" }) {
				saved.Irreversible++
			}
			saved.LacksKeys = saved.LacksKeys || slices.ContainsFunc(t.Changes, func(c binlog.Change) bool { return c.LacksKey })
			saved.Comments += len(notes)
			if saved.Why == "" && len(notes) > 0 {
				saved.Why = notes[0]
			}
			_, err := w.Write(text)
			return err
		}, BeforeCrash: func(set gtid.Set) { saved.BeforeCrash = set }})
		saved.Purged = purged
		mayBeUnlogged := purged.Empty() && r.State.Executed.Contains(want.Ends()) // a failed commit uses up a GTID
		if errors.Is(err, binlog.ErrTooLarge) {
			saved.Truncated, err = true, nil
		}
		switch {
		case err != nil:
			return err
		case saved.Transactions == 0 && saved.Truncated:
			return a.failed("transactions %s were not saved, because the SQL for the first one exceeds the limit of %d bytes",
				want, min(limit, binlog.TransactionLimit))
		case found.Empty() && !mayBeUnlogged:
			return a.failed("its binary logs do not contain the transactions %s", want)
		case !saved.Truncated:
			saved.NotFound = missingFrom(r.State.Flavor, want.Subtract(purged), found)
		}
		return nil
	})
	return saved, err
}

// readBinlogs reads the transactions in a set from the binary logs of the server. It returns those
// that are purged.
func (a *actor) readBinlogs(ctx context.Context, flavor string, want gtid.Set, v binlog.Visitor) (purged gtid.Set,
	err error) {
	options, err := a.cfg.LoginOptions(a.addr)
	if err != nil {
		return purged, a.fail(sqltext.Statement{}, &client.ConfigError{Err: err})
	}
	logs := &binlog.Logs{User: a.cfg.User, Login: options, Flavor: gtid.Flavor(flavor), Server: a.session}
	purged, err = logs.Read(ctx, want, v)
	var own *Error
	var failed *binlog.Error
	switch {
	case err == nil:
		return purged, nil
	case errors.As(err, &own): // from the visitor
		return purged, own
	case errors.As(err, &failed):
		return purged, a.fail(sqltext.Plain("%s", failed.What), failed.Err)
	}
	return purged, a.failed("%w", err)
}
