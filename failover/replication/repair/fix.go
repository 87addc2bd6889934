package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// PlanFix returns the step for a fix of the doctor, or why it must not run now.
func PlanFix(c *assess.Cluster, a topology.Addr, settings []model.Setting, restartsApplier bool) (model.Step, *model.Refusal) {
	step := model.Step{Kind: model.SetVariables, Target: a, Settings: settings, Reason: "an operator has asked for this fix"}
	if restartsApplier {
		step.Kind = model.ConfigureApplier
	}
	return guard.Check(c, step, guard.Consent{})
}
