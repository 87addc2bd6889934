package consensus

import "github.com/remora-ha/remora/internal/metric"

var (
	hasLeader = metric.Gauge("raft_has_leader", "1 if this node knows the current leader, otherwise 0.")
	isLeader  = metric.Gauge("raft_is_leader", "1 if this node is the leader, otherwise 0.")
	term      = metric.Gauge("raft_term", "Raft term. It increases with each election.")
	applied   = metric.Gauge("raft_applied_index", "Index of the last Raft log entry that this node has applied.")
	contact   = metric.Gauge("raft_last_contact_seconds",
		"Time since this node last heard from the leader. The value is 0 on the leader. The metric is absent if there has "+
			"been no contact.")
)

// Metrics returns the metrics of a node, which stats describes.
func Metrics(stats func() Stats) metric.Collector {
	return metric.Collector{
		Metrics: []*metric.Metric{hasLeader, isLeader, term, applied, contact},
		Values: func(send metric.Send) {
			s := stats()
			send(hasLeader, metric.Bool(s.Leader != ""))
			send(isLeader, metric.Bool(s.Leader == s.Name && s.Name != ""))
			send(term, float64(s.Term))
			send(applied, float64(s.AppliedIndex))
			if s.Contact >= 0 {
				send(contact, s.Contact.Seconds())
			}
		},
	}
}
