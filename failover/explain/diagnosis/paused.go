package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
)

// RecordOf returns the sentence of a refusal for the history.
func RecordOf(c *assess.Cluster, r model.Refusal) string {
	if r.Rule == model.RulePaused {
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
