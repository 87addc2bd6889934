package decision

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// Examine returns all results for an input: findings, decision, the steps of the open or proposed
// intent, and repairs.
func Examine(c *assess.Cluster) model.Examination {
	v := model.Examination{Cluster: c.Snapshot.Cluster, Findings: diagnosis.Analyze(c),
		Repairs: repair.Repairs(c)}
	v.Writes, v.Blockers = diagnosis.ClientWrites(c), diagnosis.HeldBack(c)
	v.Site = diagnosis.DescribeSite(c)
	v.Readiness = runPreflight(c, v.Blockers)
	v.State = diagnosis.StateOf(c, &v)
	v.Blockers = append(xslices.Filter(v.Blockers, isIntended), v.Readiness.Obstacles...)
	v.Warnings = diagnosis.Warnings(c, &v)
	addAdvice(c, &v)
	v.Decision = Decide(c, v.Findings)
	catalogue.CompleteRefusals(v.Cluster, v.Decision.Refusals)
	for _, x := range v.Decision.Candidates {
		catalogue.CompleteRefusals(v.Cluster, x.Refusals)
	}
	v.Suppressed = suppressedActions(c, &v)
	if v.Decision.Intent == nil {
		v.Plan = plan.Remaining(c)
		return v
	}
	v.Plan = forecast(c, *v.Decision.Intent)
	return v
}

// forecast returns the plan of a proposed intent.
func forecast(c *assess.Cluster, in model.Intent) []model.Stage {
	return plan.Remaining(Proposing(c, &in))
}

// Proposing assesses the cluster as if an intent were committed now, with an epoch that no proxy
// has applied yet. It returns c for nil.
func Proposing(c *assess.Cluster, proposed *model.Intent) *assess.Cluster {
	if proposed == nil {
		return c
	}
	in := *proposed
	if c.Intent == nil {
		in.Epoch = c.Snapshot.Route.Epoch + 1
		for _, p := range c.Snapshot.Proxies {
			in.Epoch = max(in.Epoch, p.Epoch+1)
		}
	}
	return c.With(func(x *model.Input) { x.Intent, x.Request = &in, nil })
}
