package decision

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
)

// overrideIntent is the open intent as a forced failover changes it: with another target, and
// without the overridable refusals that delay it. If it cannot be changed, the result is a refusal.
//
// A failover may wait for as long as no instance can be promoted without a loss. An operator who
// accepts that loss must not have to wait.
func overrideIntent(c *assess.Cluster) (*failover.Intent, *failover.Refusal) {
	in, req := c.Intent, c.Request
	refuse := func(change, format string, args ...any) (*failover.Intent, *failover.Refusal) {
		return nil, &failover.Refusal{Rule: "open_intent", Subject: in.To, Message: fmt.Sprintf(format, args...),
			Remedy: change}
	}
	switch began := c.Ago(in.At); {
	case req.Kind != failover.KindFailover || !req.Force:
		return refuse("wait for the running recovery to finish", "%s %s from %s to %s started %s and is still running",
			in.Kind, in.ID, in.From, in.To, began)
	case in.Kind != failover.KindFailover && !c.Dead(in.From):
		return refuse("wait for the running switchover to finish or time out",
			"%s %s from %s to %s started %s and is still running", in.Kind, in.ID, in.From, in.To, began)
	case c.Routed() || plan.NewPlanner(c).Passed():
		return refuse("wait for the running recovery to finish", "%s already accepts writes", in.To)
	}
	ch := promotion.Choose(c, promotion.Criteria{Kind: failover.KindFailover, Forced: true, Target: req.To, Open: true})
	if !ch.Ok() {
		return nil, &ch.Refusals[0]
	}
	changed := *in
	changed.To, changed.Forced, changed.Chosen, changed.By = ch.Best.Addr, true, req.To != "", byWhom(req)
	changed.LackingErrant = c.LackingErrant(changed.To)
	return &changed, nil
}
