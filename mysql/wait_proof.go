package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

// ProveWait executes a [model.ProveWait] step. It returns transactions that include each commit
// which may have waited for fewer replicas than the step names.
//
// Only a session with the leader's lock lowers the wait. So no such statement can arrive late after
// the lock has been taken anew.
func (s *Servers) ProveWait(ctx context.Context, step model.Step) (before gtid.Set, err error) {
	began := time.Now()
	if err := s.Lock(ctx, step.Target, began); err != nil {
		return before, err
	}
	err = s.forStep(ctx, step, func(ctx context.Context, a *actor) error {
		if !s.held.isOpenSince(step.Target, began) {
			return a.failed("another session has the lock remora.leader")
		}
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		if now := r.State.SemiSync; !now.SourceActive || now.WaitCount < step.SemiSync.WaitCount {
			return a.failed("commits do not wait for %d replicas", step.SemiSync.WaitCount)
		}
		// MySQL's gtid_executed lacks commits that are already logged, and will not wait. They end before
		// a later one. MariaDB counts each logged transaction.
		if r.State.Writable() && a.session.Dialect.Texts().NoChange != "" {
			if err := a.commitNothing(ctx); err != nil {
				return err
			}
			if r, err = a.read(ctx); err != nil {
				return err
			}
		}
		before = r.State.Executed
		return nil
	})
	return before, err
}
