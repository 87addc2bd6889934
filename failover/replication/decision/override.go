package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// CheckOverrides adds the overridden rules of a decision to its intent. It refuses the request if
// the person who has confirmed it has not seen one of them.
func CheckOverrides(c *assess.Cluster, d model.Decision) model.Decision {
	if d.Intent == nil || c.Request == nil {
		return d
	}
	d.Overridden = slices.Concat(d.Overridden, overriddenHooks(c))
	d.Intent.Waive(d.Overridden...)
	for _, r := range d.Overridden {
		if c.Request.Confirmed == nil || slices.Contains(c.Request.Confirmed, r.Rule) {
			continue
		}
		no := *model.RefuseServer(r.Subject, "unconfirmed", "the situation has changed since the dry run: %s", r.Message).
			Advising("repeat the command, and read the overridden rules again")
		return model.Decision{Message: fmt.Sprintf("%s: %s refused: %s", c.Snapshot.Cluster, c.Request.Kind, no),
			Refusals: []model.Refusal{no}, Candidates: d.Candidates}
	}
	return d
}

// overriddenHooks returns the refusal of a hook that a request with force overrides. Every
// `remora failover` has force, so it overrides only a hook that has stopped the previous attempt.
func overriddenHooks(c *assess.Cluster) []model.Refusal {
	req, last := c.Request, c.Stopped
	if !req.Force || c.Intent != nil || len(c.Policy.Hooks.At(model.HooksBefore(req.Kind))) == 0 {
		return nil
	}
	no := model.Refusal{Rule: "hook", Subject: c.PrimaryAddr, Overridable: true}
	switch {
	case req.Kind == model.KindSwitchover:
		no.Message, no.Remedy = "the before_switchover hooks may fail", "omit --force"
	case last != nil && last.Intent.From == c.PrimaryAddr:
		no.Message = fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, c.Ago(last.EndedAt), last.Error)
		no.Remedy = fmt.Sprintf("check the hook's output with `remora recovery show %s`", last.Intent.ID)
	default:
		return nil
	}
	return []model.Refusal{no}
}

// RefuseDuringRecovery is the answer to a command that meets the open recovery.
func RefuseDuringRecovery(c *assess.Cluster) *model.Refusal {
	in := c.Intent
	what := fmt.Sprintf("%s %s from %s to %s", in.Kind, in.ID, in.From, in.To)
	no := model.RefuseServer(in.To, "open_intent", "%s started %s and is still running", what, c.Ago(in.At)).
		Advising("wait for the running recovery to finish")
	switch {
	case in.CancelledBy != "":
		no.Message = fmt.Sprintf("%s %s, but has not ended yet", what, in.DescribeState())
		no.Remedy = fmt.Sprintf("follow the next step of `remora status %s`", in.Cluster)
	case !HasPassed(c):
		no.Remedy += fmt.Sprintf(", or cancel it with `remora recovery cancel %s`", in.Cluster)
	}
	return no
}

// HasPassed reports whether the open recovery has passed its point of no return: its target is
// writable, or already has the route.
func HasPassed(c *assess.Cluster) bool {
	return c.IsNewRouteCommitted() || plan.NewPlanner(c).IsPastPointOfNoReturn()
}

// DescribeCancel is [plan.DescribeCancel].
func DescribeCancel(c *assess.Cluster) (effect string, ends bool) { return plan.DescribeCancel(c) }

// overrideIntent puts the open intent into the decision as a forced failover changes it: with
// another target, without the overridable refusals that delay it, or no longer cancelled. If the
// request cannot change it, the result is a refusal.
//
// A failover may wait for as long as no server can be promoted without a loss. An operator who
// accepts that loss must not have to wait.
func overrideIntent(c *assess.Cluster, d *model.Decision) *model.Refusal {
	if no := refuseOverride(c); no != nil {
		return no
	}
	in, req := c.Intent, c.Request
	ch := promotion.Choose(c, promotion.Criteria{Kind: model.KindFailover, Force: true, Target: req.To, Open: true})
	if !ch.Ok() {
		return &ch.Refusals[0]
	}
	changed := *in
	changed.To, changed.Chosen, changed.By = ch.Best.Addr, req.To != "", byWhom(req)
	changed.LackingErrant = c.LackingErrant(changed.To)
	changed.Continue()
	overridden := ch.Overridden
	changed.Waive(overridden...)
	overridden = append(overridden, refusalsOfPlan(c, changed)...)
	if in.Reopening == model.ReopeningStarted {
		overridden = append(overridden, refuseReplacing(c)...)
	}
	if len(overridden) == 0 && changed.To == in.To && !in.IsReversed() {
		return RefuseDuringRecovery(c)
	}
	d.Intent, d.Overridden, d.Candidates = &changed, slices.Concat(overridden, remainingPause(c)), ch.List()
	d.Loss = expectedLoss(c, &ch, overridden)
	d.Message = fmt.Sprintf("%s: %s %s is continuing with target %s, as requested by %s", c.Snapshot.Cluster, in.Kind, in.ID,
		changed.To, changed.By)
	return nil
}

// remainingPause returns the pause that applies again when the open recovery has ended.
func remainingPause(c *assess.Cluster) []model.Refusal {
	afterwards := c.With(func(input *model.Input) { input.Intent = nil })
	return xslices.Filter(postponements(afterwards), func(r model.Refusal) bool { return r.Rule == model.RulePaused })
}

func refuseOverride(c *assess.Cluster) *model.Refusal {
	in, req, no := c.Intent, c.Request, RefuseDuringRecovery(c)
	hasFailed := c.IsDead(in.From) || c.HasLostData().Answer == assess.Yes
	switch {
	case req.Kind != model.KindFailover || !req.Force || req.To == in.From:
		return no
	case in.Kind != model.KindFailover && !hasFailed:
		return no
	case HasPassed(c):
		no.Message = fmt.Sprintf("%s already accepts writes", in.To)
		return no
	}
	return nil
}

// refusalsOfPlan returns what force overrides in the plan of an intent, beyond the choice of its
// target; nothing if force does not change the next stage.
func refusalsOfPlan(c *assess.Cluster, in model.Intent) []model.Refusal {
	stages := Forecast(c, in)
	in.Waive(model.Refusal{Rule: model.RuleDurability})
	forced := Forecast(c, in)
	if len(stages) == 0 || len(forced) == 0 || stages[0].String() == forced[0].String() {
		return nil
	}
	message := fmt.Sprintf("the %s to %s waits for servers that may have or acknowledge transactions", in.Kind, in.To)
	if step := stages[0][0]; step.OnlyWaits {
		message = step.Reason
	}
	return []model.Refusal{*model.RefuseServer(in.To, "durability", "%s", message).
		Advising("start the servers that are down").Waivable()}
}

// RefuseCancel returns the reason why an operator cannot cancel a recovery now; nil if that is
// possible. An empty ID means the open recovery.
func RefuseCancel(c *assess.Cluster, id string) *model.Refusal {
	in := c.Intent
	no := &model.Refusal{Rule: "cannot_cancel", Remedy: "run `remora recovery list` to see the result of the last one"}
	switch {
	case in == nil:
		no.Message = "no recovery is running"
	case id != "" && !in.Is(id):
		no.Message = fmt.Sprintf("the running recovery is now %s", in.ID)
	case in.CancelledBy == "" && HasPassed(c):
		no.Message = fmt.Sprintf("%s %s has passed its point of no return", in.Kind, in.ID)
		no.Remedy = fmt.Sprintf("wait for its end. When %s is healthy, a switchover can return to it", in.From)
	default:
		return nil
	}
	return no
}
