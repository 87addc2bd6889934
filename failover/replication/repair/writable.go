package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
		say.NoOtherWriterOrLoss)
	if no != nil {
		return model.Step{}, no
	}
	if waived := guard.RefuseWritable(c, guard.Command); waived != nil {
		step.Reason = say.LossAccepted(waived.Message)
	}
	return guard.Check(c, step, guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: allowsLoss})
}

// refuseCommand returns the reason why the command does not apply in the present state.
func refuseCommand(c *assess.Cluster) *model.Refusal {
	switch {
	case c.Observed:
		return new(c.RefuseObserved())
	case c.Intent != nil:
		return refuse.PrimaryInRecovery(c.PrimaryAddr, c.Intent.Kind, c.Intent.ID)
	case c.Site.State == model.SiteStandby:
		return refuse.OpeningInSiteState(c.PrimaryAddr, c.Site.State)
	case c.Primary.Fresh() && c.Primary.IsWritableOrTop():
		return refuse.AlreadyWritable(c.PrimaryAddr)
	}
	return nil
}
