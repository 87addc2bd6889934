package leader

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/raft/ledger"
)

// consent lets Remora keep the settings of a cluster that it manages already, or only says what
// that would change.
func (ctl *Controller) consent(ctx context.Context, c *assess.Cluster, r api.ManageRequest) (api.ManageReply, error) {
	reply := api.ManageReply{ManagePlan: decision.PlanConsent(c)}
	if r.DryRun {
		return reply, nil
	}
	if _, err := ctl.Proposer.Commit(ctx, ledger.Command{By: r.By, Manage: &ledger.Manage{Cluster: ctl.cluster,
		Expect: c.Snapshot.Route.Epoch, KeepsSettings: true}}); err != nil {
		return reply, fmt.Errorf("manage %s: %w", ctl.cluster, err)
	}
	return reply, nil
}
