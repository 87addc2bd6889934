package diagnosis

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
)

// RecordOf returns the sentence of a refusal for the history.
func RecordOf(c *failover.Case, r failover.Refusal) string {
	if r.Rule == "paused" {
		return c.Paused.Record(c.Snapshot.Cluster)
	}
	return r.Message
}

// pauseProblems concern clusters in which Remora does nothing on its own.
var pauseProblems = []Problem{{
	Code: "Paused", Priority: Advice,
	Title: "Automatic failover is paused",
	Meaning: "An operator has paused the cluster. Remora starts no failover, no rejoin and no repair. Routing, fencing " +
		"and switchovers work.",
	Remedy: "When the work is done, run `remora resume CLUSTER`, or `remora resume --all` for a pause of all clusters.",
	match: func(f *facts.Facts) []hit {
		r := facts.RefuseInactive(f)
		return hits(r != nil && !f.Case.Observed, func() hit { return hitAt("", r.Message) })
	},
}, {
	Code: "Observed", Priority: Advice,
	Title:   "Remora only observes this cluster",
	Command: "remora manage CLUSTER --dry-run",
	Meaning: "Another tool controls the cluster. Remora monitors it and says what it would do, but changes nothing on " +
		"servers, proxies and external stores.",
	Remedy: "To let Remora manage it, stop the other tool first.",
	match: func(f *facts.Facts) []hit {
		return hits(f.Case.Observed, func() hit { return hitAt("", facts.RefuseObserved(f).Message) })
	},
}}
