package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

// AllSemiSyncChanges returns the steps that bring semi-sync to the policy, for people to read.
// [Repairs] returns one of them at a time.
func AllSemiSyncChanges(c *assess.Cluster) (steps []model.Step) {
	if c.Policy.Durability != policy.SemiSync || !c.Policy.SemiSync.Manage || !c.Primary.Fresh() {
		return nil
	}
	for _, r := range c.DirectReplicas {
		if why := WhySemiSyncDiffers(c, r); why != nil {
			steps = append(steps, model.Step{Kind: model.SetSemiSync, Target: r.Addr, SemiSync: c.ReplicaSemiSync(r),
				Reason: why.String()})
		}
	}
	plan := c.SourceSemiSync(c.WaitCount(c.Primary))
	if unmet := c.Primary.Unmet(plan); unmet != nil && !c.Primary.Commits.HasNoPlugin {
		steps = append(steps, model.Step{Kind: model.SetSemiSync, Target: c.PrimaryAddr, SemiSync: plan,
			Reason: fmt.Sprintf("%s. After this change, each commit waits for an acknowledgement", unmet)})
	}
	return steps
}
