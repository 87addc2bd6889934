package errant

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql"
)

// TryRevert checks whether the transactions of a step can be reverted, and changes nothing.
func (s *Steps) TryRevert(ctx context.Context, step model.Step) (mysql.RevertResult, error) {
	return s.Servers.Revert(ctx, mysql.RevertRequest{Server: step.Target, Set: step.Until,
		FormerReplicas: step.Limits.FormerReplicas, Primary: s.primary(), IsDry: true, Earlier: s.lastRevert(step)})
}

// Revert reverts the transactions of a step.
func (s *Steps) Revert(ctx context.Context, step model.Step) error {
	dir, err := s.dir()
	if err != nil {
		return err
	}
	began := time.Now()
	progress := func(done, all int) {
		s.running.Store(step.Target, model.RunningRevert{Server: step.Target, Since: began, Done: done, Rows: all})
	}
	progress(0, 0)
	defer s.running.Delete(step.Target)
	done, err := s.Servers.Revert(ctx, mysql.RevertRequest{Server: step.Target, Set: step.Until, Primary: s.primary(),
		FormerReplicas: step.Limits.FormerReplicas, Judged: step.Limits.Judged, TempDir: dir, Progress: progress,
		Earlier: s.lastRevert(step), Announce: step.Announce})
	if err != nil {
		return err
	}
	s.Log.Warn("extra transactions reverted", "server", step.Target,
		"set", step.Until.String(), "transactions", done.Transactions, "rows", done.Rows)
	return nil
}

func (s *Steps) primary() topology.Addr { return s.Ledger.State().Clusters[s.Cluster].Route.Writer }

func (s *Steps) lastRevert(step model.Step) *model.ProvedRevert {
	return s.Ledger.State().Clusters[s.Cluster].Records.Of(step.Target).Revert
}

// Running returns the reverts that are running, sorted by server.
func (s *Steps) Running() (list []model.RunningRevert) {
	s.running.Range(func(_, revert any) bool {
		list = append(list, revert.(model.RunningRevert))
		return true
	})
	slices.SortFunc(list, func(a, b model.RunningRevert) int { return cmp.Compare(a.Server, b.Server) })
	return list
}
