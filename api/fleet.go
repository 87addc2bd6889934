package api

import (
	"cmp"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// Fleet is the overview of all clusters. It is much smaller than [Status].
type Fleet struct {
	Node         string                `json:"node"` // the node that answers
	Leader       string                `json:"leader,omitempty"`
	Term         uint64                `json:"term"`
	TakenAt      time.Time             `json:"taken_at"`
	Availability failover.Availability `json:"availability"`
	// Nodes have no data about single clusters.
	Nodes    []NodeStatus  `json:"nodes"`
	Agents   *AgentSummary `json:"agents,omitempty"` // as in [Status]
	Clusters []ClusterRow  `json:"clusters"`         // the most severe first, then by name
}

// FleetChange contains what has changed since the last event of a stream.
type FleetChange struct {
	TakenAt      time.Time             `json:"taken_at"`
	Availability failover.Availability `json:"availability"`
	Nodes        []NodeStatus          `json:"nodes,omitempty"`  // all nodes, if one has changed
	Agents       *AgentSummary         `json:"agents,omitempty"` // only with Nodes
	Clusters     []ClusterRow          `json:"clusters"`         // the changed ones
}

// ClusterRow is the overview of one cluster.
type ClusterRow struct {
	Name         string            `json:"name"`
	State        failover.State    `json:"state"`
	Availability ShortAvailability `json:"availability"`
	Summary      string            `json:"summary"` // the situation in a few words
	Primary      topology.Addr     `json:"primary,omitempty"`
	// DataCenter is that of the primary, if the policy names one.
	DataCenter string           `json:"data_center,omitempty"`
	Epoch      uint64           `json:"epoch"`
	Replicas   ReplicaCount     `json:"replicas"`
	Proxies    ProxyCount       `json:"proxies"`
	Findings   FindingCount     `json:"findings"`
	Paused     *failover.Paused `json:"paused,omitempty"`
	Observed   bool             `json:"observed,omitempty"` // another tool controls the cluster
	Activity   string           `json:"activity,omitempty"`
	Last       *LastRecovery    `json:"last,omitempty"`
}

// ShortAvailability is a [failover.Answer] without details.
type ShortAvailability struct {
	Possible failover.Possible `json:"possible"`
	Headline string            `json:"headline"`
	Cause    string            `json:"cause,omitempty"`
}

// ReplicaCount says how many replicas of a cluster replicate.
type ReplicaCount struct {
	Running int `json:"running"`
	Total   int `json:"total"`
}

// ProxyCount says how many proxies have the current route of a cluster.
type ProxyCount struct {
	Current int `json:"current"`
	Total   int `json:"total"`
}

// FindingCount is the number of findings, and the most urgent priority; 0: there are none.
type FindingCount struct {
	Priority int `json:"priority"`
	Count    int `json:"count"`
}

// LastRecovery is the last ended recovery of a cluster.
type LastRecovery struct {
	ID      string           `json:"id"`
	Kind    failover.Kind    `json:"kind"`
	At      time.Time        `json:"at"` // its end
	To      topology.Addr    `json:"to,omitempty"`
	Outcome failover.Outcome `json:"outcome"`
}

// ProxyState says whether the proxy of a node has the current routes of all clusters.
type ProxyState string

// The states of a proxy. The worst state of all clusters counts.
const (
	ProxyCurrent ProxyState = "current"
	ProxyBehind  ProxyState = "behind"
	ProxyUnknown ProxyState = "unknown"
	ProxyNone    ProxyState = "none" // the node is a witness
)

// CompareRows sorts the most severe cluster first.
func CompareRows(a, b ClusterRow) int {
	urgency := func(r *ClusterRow) int { return cmp.Or(r.Findings.Priority, 100) }
	return cmp.Or(cmp.Compare(b.Availability.Possible.Severity(), a.Availability.Possible.Severity()),
		cmp.Compare(urgency(&a), urgency(&b)), strings.Compare(a.Name, b.Name))
}

// Last returns the overview of a recovery, which may be nil.
func Last(r *failover.Recovery) *LastRecovery {
	if r == nil {
		return nil
	}
	return &LastRecovery{ID: r.Intent.ID, Kind: r.Intent.Kind, At: r.EndedAt, To: r.To, Outcome: r.Outcome}
}
