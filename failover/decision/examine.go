package decision

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
)

// Examine returns all results for a case: findings, decision, the steps of the open or proposed
// intent, and repairs.
func Examine(c *failover.Case) failover.Verdict {
	f := facts.FactsOf(c)
	v := failover.Verdict{Cluster: c.Snapshot.Cluster, Findings: diagnosis.FindProblems(f),
		Repairs: repair.AllowedRepairs(f)}
	v.Writes, v.Blockers = diagnosis.ClientWrites(f), diagnosis.HeldBack(f)
	v.State = diagnosis.StateOf(f, v.Findings, v.Writes.Possible)
	v.Warnings = diagnosis.Warnings(f, &v)
	v.Decision = decisionOf(f, v.Findings)
	promotion.CompleteRefusals(v.Cluster, v.Decision.Refusals)
	for _, x := range v.Decision.Candidates {
		promotion.CompleteRefusals(v.Cluster, x.Refusals)
	}
	v.Suppressed = suppressedActions(c, &v)
	if c.Intent != nil {
		open := *c
		if v.Decision.Intent != nil {
			open.Intent = v.Decision.Intent
		}
		v.Plan = plan.Remaining(&open)
		return v
	}
	if v.Decision.Intent == nil {
		return v
	}
	// This is a forecast: it assumes that the intent is committed now, with an epoch that no proxy
	// has applied yet.
	in := *v.Decision.Intent
	in.Epoch = c.Snapshot.Route.Epoch + 1
	for _, p := range c.Snapshot.Proxies {
		in.Epoch = max(in.Epoch, p.Epoch+1)
	}
	next := *c
	next.Intent, next.Request = &in, nil
	v.Plan = plan.Remaining(&next)
	return v
}
