package diagnosis

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
)

// RecordOf returns the sentence of a refusal for the history.
func RecordOf(c *assess.Cluster, r failover.Refusal) string {
	if r.Rule == failover.RulePaused {
		return c.Paused.Record(c.Snapshot.Cluster)
	}
	return r.Message
}

// pauseProblems concern clusters in which Remora does nothing on its own.
var pauseProblems = []Problem{{
	Code: "Paused", Priority: Advice, Title: "Automatic failover is paused",
	match: func(c *assess.Cluster) []hit {
		r := c.RefuseInactive()
		return hits(r != nil && !c.Observed, func() hit { return hitAt("", r.Message) })
	},
}, {
	Code: "Observed", Priority: Advice, Title: "This cluster is in observe mode",
	Actions: []advice.Kind{advice.Manage},
	match: func(c *assess.Cluster) []hit {
		return hits(c.Observed, func() hit { return hitAt("", c.RefuseObserved().Message) })
	},
}}
