package leader

import (
	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// refuseOtherPlan refuses a request whose plan has changed, before its preparation slows down
// writes or ends sessions. The decision compares the plan again, with new readings.
func (ctl *Controller) refuseOtherPlan(r api.RecoveryRequest) error {
	if r.SeenPlan == "" || recovery.FindRecovery(ctl.Ports.Consensus.State().Clusters[ctl.cluster], r.ID) != nil {
		return nil
	}
	v := explain.Examine(assess.Of(new(ctl.WithLeaderState(ctl.InputOf(&r.Request)))))
	if v.Decision.Intent == nil {
		return nil // the decision gives the reasons
	}
	return api.CheckPlan(r.SeenPlan, api.RecoveryReply{Decision: v.Decision, Plan: v.Plan})
}
