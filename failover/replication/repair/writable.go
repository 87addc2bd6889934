package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
)

// PlanWritable returns the step with which an operator makes the read-only primary writable, or a
// refusal. The policy, a pause and a downtime do not matter. With allowsLoss, neither do servers
// that may have more transactions, or that cannot be read.
func PlanWritable(c *assess.Cluster, allowsLoss bool) (model.Step, *model.Refusal) {
	cause := guard.Command
	if allowsLoss {
		cause = guard.CommandWithLoss
	}
	step, no := guard.MakeWritable(c, cause,
		"no other server is writable, and none has transactions that the primary may have lost")
	if no != nil {
		return model.Step{}, no
	}
	if waived := guard.RefuseWritable(c, guard.Command); waived != nil {
		step.Reason = fmt.Sprintf("an operator accepts that %s", waived.Message)
	}
	return guard.Check(c, step, guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: allowsLoss})
}
