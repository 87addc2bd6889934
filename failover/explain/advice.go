package explain

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/replication/decision"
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
		if no := decision.DryRun(c, a); no != nil {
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
