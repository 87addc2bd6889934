package decision

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// addAdvice replaces all proposals in a verdict with actions that an operator can follow now. While
// clients cannot write, the findings of the primary have the actions that restore writes.
func addAdvice(c *assess.Cluster, v *model.Examination) {
	v.Writes.Actions = advise(c, v.Writes.Actions)
	for n := range v.Findings {
		switch x := &v.Findings[n]; {
		case v.Writes.Possible == model.WritesImpossible && x.Priority < diagnosis.Advice && x.Server == c.PrimaryAddr:
			x.Actions = v.Writes.Actions
		case c.Intent != nil && x.Server != "":
			x.Actions = advise(c, []advice.Action{advice.Wait.Now().Saying("%s", fmt.Sprintf("the %s may still change this",
				c.Intent.Kind))})
		default:
			x.Actions = advise(c, x.Actions)
		}
	}
	v.Next = diagnosis.NextStep(c, v, advise)
}

// advise drops the commands that Remora would refuse now, and sorts and describes the rest. If only
// refused commands were proposed, the action is the remedy of the first refusal.
func advise(c *assess.Cluster, proposals []advice.Action) []advice.Action {
	var list []advice.Action
	var refused *model.Refusal
	for _, a := range proposals {
		if no := dryRun(c, a); no != nil {
			refused = cmp.Or(refused, no)
		} else {
			list = append(list, a)
		}
	}
	if refused != nil && (len(list) == 0 || (len(list) == 1 && list[0].Kind == advice.ReviewSaved)) {
		list = append(list, diagnosis.ExplainRefusal(*refused).Saying("%s", refused.Message))
	}
	return advice.DescribeIn(c.Pods, c.Snapshot.Cluster, c.Traits.Client, list...)
}

// dryRun returns the refusal that the command of an action would get. It uses the decision of the
// command itself. It is nil for actions that Remora never refuses, or does not execute.
func dryRun(c *assess.Cluster, a advice.Action) (no *model.Refusal) {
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
	case advice.Rejoin, advice.Discard, advice.Clone, advice.ForceClone:
		r := model.RejoinRequest{Server: a.Server(), Discard: a.Kind == advice.Discard,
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
	d := decideByState(c.With(func(x *model.Input) { x.Request = &r }), nil)
	if d.Intent != nil {
		return nil
	}
	return &append(d.Refusals, model.Refusal{Message: d.Message})[0]
}

// describeApplying describes how far a server has applied its relay log during the open recovery.
func describeApplying(c *assess.Cluster, s *assess.Server) string {
	p := diagnosis.ProgressOf(c, s)
	why := c.BlockageOf(s.Addr).DescribeApplier()
	return fmt.Sprintf("%s is applying its relay log: %d of %s done%s%s", s.Addr, p.Done, phrase.Plural(p.Total, "transaction is",
		"transactions are"), phrase.When(p.Left > 0, ", about %s left", phrase.Duration(p.Left.D())),
		phrase.When(why != nil, ". %s", strings.TrimSuffix(why.String(), ".")))
}
