package mysql

import (
	"context"
	"slices"

	"github.com/remora-ha/remora/internal/gtid"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/topology"
)

// forgotten returns the transactions that a MySQL replica has received and applied but does not
// count as executed, because somebody ran RESET BINARY LOGS AND GTIDS (RESET MASTER) there. The
// relay log shows which transactions it has. Parallel workers may still apply what the SQL thread
// has read; the executed position shows when they have finished.
func forgotten(r *dialect.Reading) (missing gtid.Set) {
	for _, c := range r.Channels {
		if r.State.Flavor != "mysql" || !c.GTID || c.SQL != topology.ThreadYes || c.SQLErrno != 0 || c.PartialTransaction ||
			!c.AppliedAll() || c.AppliedPosition != c.ReadPosition {
			return gtid.Set{}
		}
		missing = missing.Union(c.Received.Subtract(r.State.Executed))
	}
	return missing
}

// countForgotten makes the server count these transactions as executed. Otherwise the wait for its
// relay log would never end, and no replica could follow it.
func (w *applierWatch) countForgotten(ctx context.Context, r *dialect.Reading, list sqltext.Result) error {
	missing := forgotten(r)
	lasts := !missing.Empty() && missing.Equal(w.forgotten)
	w.forgotten = missing
	if !lasts || slices.ContainsFunc(list, w.a.session.dialect.IsBusyWorker) {
		return nil
	}
	w.obstacle = "its history was reset: it does not count what it has applied as executed"
	if err := w.a.do(ctx, dialect.CountAsExecuted(missing)); err != nil {
		return err
	}
	w.a.log.Warn("executed transactions restored after a reset", "transactions", missing.String())
	return nil
}
