package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/failover/routing"
)

// FailoverBlockers returns the reasons that prevent an automatic failover, whether the primary is
// dead or not.
func FailoverBlockers(c *assess.Cluster) []model.Refusal {
	if c.PrimaryAddr == "" || c.Intent != nil {
		return nil
	}
	list := promotion.FailoverGuards(c)
	q := promotion.Criteria{Kind: model.KindFailover}
	if ch := promotion.Choose(c, q); !ch.Wait {
		list = append(list, ch.Refusals...)
	}
	return list
}

// MainReason returns the most useful of several refusals.
func MainReason(held []model.Refusal) model.Refusal {
	if held[0].Rule == model.RuleAntiFlap && len(held) > 1 { // an acknowledgement alone would not help
		return MainReason(held[1:])
	}
	if held[0].Rule != model.RuleNoCandidate || len(held) == 1 {
		return held[0]
	}
	// A server that lacks only semi-sync replicas is closest to a promotion without force.
	for _, r := range held[1:] {
		isOther := func(o model.Refusal) bool { return o.Subject == r.Subject && o.Rule != r.Rule }
		if r.Rule == model.RuleTooFewReplicas && !slices.ContainsFunc(held, isOther) {
			return r
		}
	}
	return held[1] // why the first server is not fit
}

// MainObstacle describes the most useful of the reasons against a failover.
func MainObstacle(list []model.Refusal) string {
	if MainReason(list).Rule == model.RuleAntiFlap { // this follows every failover; the refusal has the details
		return "the last failover was too recent"
	}
	return MainReason(list).Message
}

// NoRoute returns the reason why a cluster has no primary yet.
func NoRoute(c *assess.Cluster) model.Refusal {
	r := model.Refusal{
		Rule:   "route",
		Remedy: "make sure that exactly one server is writable and that the others replicate from it",
	}
	route, refusal := routing.Adopt(c)
	if refusal != nil {
		r.Message, r.Remedy, r.Action = refusal.Message, refusal.Remedy, refusal.Action
	} else {
		r.Message = fmt.Sprintf("Remora has just found the primary %s, and has not recorded it yet", route.Writer)
		r.Action = new(advice.Wait.Now())
	}
	return r
}

// recordOf returns the sentence of a refusal for the history.
func recordOf(c *assess.Cluster, r model.Refusal) string {
	if r.Rule == model.RulePaused {
		return c.Paused.Record(c.Snapshot.Cluster)
	}
	return r.Message
}
