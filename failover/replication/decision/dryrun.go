package decision

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// DryRun returns the refusal that the command of an action would get. It uses the decision of the
// command itself. It is nil for actions that Remora never refuses, or does not execute.
func DryRun(c *assess.Cluster, a advice.Action) (no *model.Refusal) {
	switch a.Kind {
	case advice.Failover:
		return refusalOf(c, model.Request{Kind: model.KindFailover, To: a.Server(), Force: true})
	case advice.Switchover, advice.ForceSwitchover:
		return refusalOf(c, model.Request{Kind: model.KindSwitchover, To: a.Server(),
			Force: a.Kind == advice.ForceSwitchover})
	case advice.SetWritable, advice.ForceWritable:
		_, no = repair.PlanWritable(c, a.Kind == advice.ForceWritable)
	case advice.StartReplica:
		_, no = moves.Remaining(c, model.Move{Server: a.Server(), Action: model.MoveStart})
	case advice.AttachReplica:
		_, no = moves.Remaining(c, model.Move{Server: a.Server(), Action: model.MoveAttach})
	case advice.ConfirmData:
		if why := c.WhyDoubtRemains(a.Server()); why != nil {
			no = &model.Refusal{Rule: model.RuleDoubted, Subject: a.Server(), Message: why.String()}
		}
	case advice.Rejoin, advice.Revert, advice.Clone, advice.ForceClone:
		r := model.RejoinRequest{Server: a.Server(), Discard: a.Kind == advice.Revert,
			Clone: a.Kind == advice.Clone || a.Kind == advice.ForceClone, AllowDataLoss: a.Kind == advice.ForceClone}
		_, no = repair.PlanRejoin(c, r)
		if no == nil {
			no = repair.PredictRejoinFailure(c, r)
		}
	default:
	}
	return no
}

func refusalOf(c *assess.Cluster, r model.Request) *model.Refusal {
	r.ID = "advice"
	d := decideByState(c.With(func(x *model.Input) { x.Request = &r }))
	if d.Intent != nil {
		return nil
	}
	return &append(d.Refusals, model.Refusal{Message: d.Message})[0]
}
