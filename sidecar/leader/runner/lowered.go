package runner

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
)

// recordLowering commits that a server may confirm commits with fewer acknowledgements, before a
// step lets it do so.
func (e *Executor) recordLowering(ctx context.Context, step model.Step) error {
	if !step.Limits.LowersWait {
		return nil
	}
	_, err := e.Proposer.Commit(ctx, ledger.Command{LowerWait: &ledger.LowerWait{Cluster: e.Cluster,
		Server: step.Target, WaitCount: step.SemiSync.Acknowledgements()}})
	if err != nil {
		return fmt.Errorf("%s: nothing was changed: %w", step, err)
	}
	return nil
}

// ProveWait records from where on the commits of the primary have waited again. The ledger refuses
// that if a lowering has been recorded since this step began.
func (e *Executor) ProveWait(ctx context.Context, step model.Step) error {
	lowered := e.Raft.State().Clusters[e.Cluster].Records.Of(step.Target).Lowered
	if lowered == nil {
		return nil
	}
	before, err := e.Servers.ProveWait(ctx, step)
	if err != nil {
		return err
	}
	_, err = e.Proposer.Commit(ctx, ledger.Command{ProveWait: &ledger.ProveWait{Cluster: e.Cluster, Server: step.Target,
		Proof: model.WaitProof{Epoch: lowered.Epoch, WaitCount: step.SemiSync.WaitCount, Before: before}}})
	return err
}
