package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/internal/xslices"
)

// pauseProblems concern clusters in which Remora does nothing on its own.
var pauseProblems = []Problem{{
	Code: "Paused", Priority: Advice, Title: "Automatic failover is paused",
	match: func(c *assess.Cluster) []hit {
		r := c.RefuseInactive()
		return hits(r != nil && !c.Observed, func() hit { return hitAt("", r.Message) })
	},
}, {
	Code: "ManageRefused", Priority: broken, Title: "Remora does not manage this cluster yet",
	Meaning: "The cluster has `mode: manage`, but does not pass the checks of `remora cluster manage`. Remora " +
		"only observes it, so there is no failover. Remora repeats the checks at least twice a minute.",
	Remedy: "Correct what the message names. `remora cluster manage CLUSTER --dry-run` lists all reasons. To keep " +
		"the cluster in observe mode, run `remora cluster release CLUSTER`.",
	propose: func(c *assess.Cluster, _ hit) []advice.Action { return []advice.Action{readChecks(c)} },
	match: func(c *assess.Cluster) []hit {
		why := whyNotManaged(c)
		return hits(why != "", func() hit { return hitAt("", why, xslices.Map(c.FailedChecks[1:], model.Refusal.String)...) })
	},
}, {
	Code: "Observed", Priority: Advice, Title: "This cluster is in observe mode",
	Actions: []advice.Kind{advice.Manage},
	match: func(c *assess.Cluster) []hit {
		return hits(c.Observed, func() hit { return hitAt("", c.RefuseObserved().Message) })
	},
}}

// whyNotManaged names the first check that a new cluster has failed; empty if there is none.
func whyNotManaged(c *assess.Cluster) string {
	if !c.AwaitsChecks || len(c.FailedChecks) == 0 {
		return ""
	}
	return "Remora only observes this cluster, and keeps trying to manage it: " + c.FailedChecks[0].String()
}

func readChecks(c *assess.Cluster) advice.Action {
	return read("docs/operate/configure.md#how-a-cluster-becomes-managed").
		Using("remora cluster manage " + c.Snapshot.Cluster + " --dry-run").Saying("list all checks that fail")
}
