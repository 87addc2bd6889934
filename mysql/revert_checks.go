package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/session"
)

// checkRevert has the checks that need more than the server's binary logs. They run only before
// the first change, so that the proof depends on no other server.
func (a *actor) checkRevert(ctx context.Context, st *topology.State, plan *binlog.Revert, primary topology.Addr) error {
	if plan.Rows == 0 || plan.HasRun {
		return nil
	}
	var executed gtid.Set
	if source := st.Source(); source != nil {
		executed, primary = st.Executed, cmp.Or(primary, source.Addr)
	}
	later := plan.Replicated(executed)
	if !later.Empty() && (primary == "" || primary == a.addr) {
		return a.refuseRevert(st, fmt.Errorf("no primary can show what the later transactions %s have changed", later))
	}
	err := plan.CheckCost(ctx)
	if err == nil && !later.Empty() {
		if err = a.checkOriginals(ctx, plan, primary, later); err != nil {
			err = fmt.Errorf("read the later transactions on %s: %w", primary, err)
		}
	}
	if no, ok := errors.AsType[*binlog.Obstacle](err); ok {
		return a.refuseRevert(st, no)
	}
	if err != nil {
		return a.failed("%w", err)
	}
	return nil
}

func (a *actor) checkOriginals(ctx context.Context, plan *binlog.Revert, primary topology.Addr, later gtid.Set) error {
	options, err := a.cfg.LoginOptions(primary)
	if err != nil {
		return err
	}
	s, err := session.Dial(ctx, primary, a.cfg)
	if err != nil {
		return err
	}
	defer s.Close()
	return plan.CheckOriginals(ctx, &binlog.Logs{User: a.cfg.User, Login: options, Flavor: later.Flavor(), Server: s}, later)
}

// isLocalTo returns [binlog.RevertOptions.IsLocal] for a server.
func isLocalTo(st *topology.State) func(id gtid.Set) bool {
	return func(id gtid.Set) bool {
		if id.Flavor() == gtid.MariaDB {
			return id.HasServer(st.ServerID)
		}
		return strings.Contains(id.String(), st.ServerUUID+":")
	}
}
