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
	if no := refuseCommand(c); no != nil {
		return model.Step{}, no
	}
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

// refuseCommand returns the reason why the command does not apply in the present state.
func refuseCommand(c *assess.Cluster) *model.Refusal {
	switch {
	case c.Observed:
		return new(c.RefuseObserved())
	case c.Intent != nil:
		return model.RefuseServer(c.PrimaryAddr, "open_intent", "%s %s is in progress", c.Intent.Kind, c.Intent.ID).
			Advising("wait for the running recovery to finish")
	case c.Site.State == model.SiteStandby:
		return model.RefuseServer(c.PrimaryAddr, "site", "the state of this site is %s", c.Site.State).
			Advising("see `remora site --help`")
	case c.Primary.Fresh() && c.Primary.IsWritableOrTop():
		return model.RefuseServer(c.PrimaryAddr, "target", "primary %s is already writable", c.PrimaryAddr).
			Advising("see `remora status`")
	}
	return nil
}
