package api

import (
	"cmp"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Fleet is the overview of all clusters. It is much smaller than [Status].
type Fleet struct {
	// Node is the node that answers.
	Node string `json:"node"`
	// Leader is the name of the leader.
	Leader string `json:"leader,omitempty"`
	// Term is the current Raft term.
	Term         uint64             `json:"term"`
	TakenAt      time.Time          `json:"taken_at"`
	Availability model.Availability `json:"availability"`
	// Nodes have no data about single clusters.
	Nodes []NodeStatus `json:"nodes"`
	// Agents is omitted if the fleet has no agents.
	Agents *AgentSummary `json:"agents,omitempty"`
	// Clusters are sorted by severity, then by name.
	Clusters []ClusterRow `json:"clusters"`
}

// FleetChange contains what has changed since the last event of a stream.
type FleetChange struct {
	TakenAt      time.Time          `json:"taken_at"`
	Availability model.Availability `json:"availability"`
	// Nodes contains all nodes if one of them has changed.
	Nodes []NodeStatus `json:"nodes,omitempty"`
	// Agents is only set together with Nodes.
	Agents *AgentSummary `json:"agents,omitempty"`
	// Clusters are the clusters that have changed.
	Clusters []ClusterRow `json:"clusters"`
}

// ClusterRow is the overview of one cluster.
type ClusterRow struct {
	// Name is the name of the cluster.
	Name string `json:"name"`
	// State is the state of the cluster, such as "Healthy".
	State        model.State       `json:"state"`
	Availability ShortAvailability `json:"availability"`
	// Summary is the situation in a few words.
	Summary string `json:"summary"`
	// Primary is the address of the primary.
	Primary topology.Addr `json:"primary,omitempty"`
	// DataCenter is that of the primary, if the policy names one.
	DataCenter string        `json:"data_center,omitempty"`
	Epoch      uint64        `json:"epoch"`
	Replicas   ReplicaCount  `json:"replicas"`
	Proxies    ProxyCount    `json:"proxies"`
	Findings   FindingCount  `json:"findings"`
	Paused     *model.Paused `json:"paused,omitempty"`
	// Observed is true if another tool controls the cluster.
	Observed bool `json:"observed,omitempty"`
	// Activity is what Remora is doing now.
	Activity string        `json:"activity,omitempty"`
	Last     *LastRecovery `json:"last,omitempty"`
	// Readiness says whether an automatic failover would work.
	Readiness ShortReadiness `json:"readiness"`
	// AloneSince is since when the commits of the primary may exist only once. It is omitted unless
	// the primary is alone.
	AloneSince time.Time `json:"alone_since,omitzero"`
}

// ShortReadiness is a [model.Readiness] without details.
type ShortReadiness struct {
	// Level indicates whether a failover would work, and whether it can lose transactions.
	Level model.ReadinessLevel `json:"level"`
	// Message is the level with its reason.
	Message string `json:"message"`
}

// ShortAvailability is a [model.Answer] without details.
type ShortAvailability struct {
	Possible model.Possible `json:"possible"`
	// Headline is the answer in a few words.
	Headline string `json:"headline"`
	// Cause is the reason why clients cannot write.
	Cause string `json:"cause,omitempty"`
	// HasNoReader is true if no server gets the reads of the reader hostgroup.
	HasNoReader bool `json:"has_no_reader,omitempty"`
}

// ReplicaCount describes how many replicas of a cluster replicate.
type ReplicaCount struct {
	// Running is the number of replicas that replicate.
	Running int `json:"running"`
	// Total is the number of replicas.
	Total int `json:"total"`
}

// ProxyCount describes how many proxies have the current route of a cluster.
type ProxyCount struct {
	// Current is the number of proxies with the current route.
	Current int `json:"current"`
	// Total is the number of proxies.
	Total int `json:"total"`
}

// FindingCount is the number of findings, and the most urgent priority; 0: there are none.
type FindingCount struct {
	// Priority is that of the most urgent finding.
	Priority int `json:"priority"`
	// Count is the number of findings.
	Count int `json:"count"`
}

// LastRecovery is the last ended recovery of a cluster.
type LastRecovery struct {
	// ID identifies the recovery.
	ID string `json:"id"`
	// Kind is the kind of recovery, such as "failover" or "switchover".
	Kind model.Kind `json:"kind"`
	// At is when the recovery ended.
	At time.Time `json:"at"`
	// To is the primary after the recovery.
	To topology.Addr `json:"to,omitempty"`
	// Outcome describes how the recovery ended.
	Outcome model.Outcome `json:"outcome"`
	// Lost is the verdict on the data, such as "nothing" or "5 transactions".
	Lost string `json:"lost,omitempty"`
	// HasLoss is true if acknowledged transactions are lost, or may be.
	HasLoss bool `json:"has_loss,omitempty"`
}

// ProxyState indicates whether the proxy of a node has the current routes of all clusters.
type ProxyState string

// The states of a proxy. The worst state of all clusters counts.
const (
	ProxyCurrent  ProxyState = "current"
	ProxyApplying ProxyState = "applying" // a route is too new for the proxy to be late
	ProxyBehind   ProxyState = "behind"
	ProxyOpen     ProxyState = "open"   // without a leader: it sends writes to the last known primaries
	ProxyFenced   ProxyState = "fenced" // without a leader: it blocks the writes of some cluster
	ProxyUnknown  ProxyState = "unknown"
	ProxyNone     ProxyState = "none" // the node is a witness
)

// CompareRows sorts the most severe cluster first.
func CompareRows(a, b ClusterRow) int {
	urgency := func(r *ClusterRow) int { return cmp.Or(r.Findings.Priority, 100) }
	return cmp.Or(cmp.Compare(b.Availability.Possible.Severity(), a.Availability.Possible.Severity()),
		cmp.Compare(urgency(&a), urgency(&b)), strings.Compare(a.Name, b.Name))
}

// Last returns the overview of a recovery, which may be nil.
func Last(r *model.Recovery) *LastRecovery {
	if r == nil {
		return nil
	}
	loss := r.Loss()
	return &LastRecovery{ID: r.Intent.ID, Kind: r.Intent.Kind, At: r.EndedAt, To: r.To, Outcome: r.Outcome,
		Lost: loss.Summary, HasLoss: loss.HasLoss}
}
