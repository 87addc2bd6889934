package peer

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// AgentID returns the ID of the agent that has a secret.
func AgentID(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:16])
}

// AgentName returns the name of an agent in the fleet, such as "web-1.3f9a0c". An agent with a new
// data directory gets another name, because its predecessor may still route writes.
func AgentName(node, secret string) string { return node + "." + AgentID(secret)[:6] }

// Position identifies an agent and says which routes it has.
type Position struct {
	// Secret belongs to the data directory of the agent. Agents share a token, so only the secret
	// prevents one from reporting for another.
	Secret string `json:"secret"`
	Fleet  string `json:"fleet,omitempty"`
	Index  uint64 `json:"index,omitempty"`
	// Prepared are IDs from [Routes.Prepare], by cluster. In a report they are the completed
	// requests, otherwise the received ones.
	Prepared map[string]string `json:"prepared,omitempty"`
	// Held are the IDs of the last received holds, by cluster.
	Held map[string]string `json:"held,omitempty"`
}

// AgentReport registers an agent, reports its proxy and renews its lease.
type AgentReport struct {
	Position Position `json:"position"`
	Report   Report   `json:"report"`
	// Clusters and RemoveAfter are those of [ledger.Node].
	Clusters    []string          `json:"clusters,omitempty"`
	RemoveAfter topology.Duration `json:"remove_after,omitempty"`
	// Leaves asks the leader to remove the agent, which has fenced its proxy and is about to stop.
	Leaves bool `json:"leaves,omitempty"`
	// Wait is how long the leader may delay its reply until there are new routes.
	// See [Routes.NextInReply].
	Wait topology.Duration `json:"wait,omitempty"`
}

// AgentReply is the leader's answer.
type AgentReply struct {
	ReportReply
	Routes Routes `json:"routes"`
	// Voters are the addresses of the voters' APIs, the leader's first.
	Voters []string `json:"voters,omitempty"`
}

// RoutesRequest waits until there are new routes for an agent.
type RoutesRequest struct {
	Position
	Node string `json:"node"`
	// NoWait asks for an immediate answer.
	NoWait bool `json:"no_wait,omitempty"`
}

// Routes is the part of the ledger that an agent needs.
type Routes struct {
	// Quiet is how long the agent should wait with its next requests after it has these routes.
	// Meanwhile the leader sends them to the other agents, whose clients are waiting.
	Quiet topology.Duration `json:"quiet,omitempty"`
	// NextInReply is true if the next routes come in the reply to the report that acknowledges these.
	// That saves one request of each agent while writes are paused.
	NextInReply bool   `json:"next_in_reply,omitempty"`
	Fleet       string `json:"fleet"`
	Index       uint64 `json:"index"`
	// Specs is set if the message contains everything. Otherwise Clusters contains only those that
	// have changed after the index of the request.
	Specs    *ledger.Specs             `json:"specs,omitempty"`
	Retired  []string                  `json:"retired,omitempty"` // only with Specs
	Clusters map[string]ledger.Cluster `json:"clusters,omitempty"`
	// Phase, PhaseIndex and Holds are those of the agent's [ledger.Node].
	Phase      ledger.Phase `json:"phase,omitempty"`
	PhaseIndex uint64       `json:"phase_index,omitempty"`
	Holds      []string     `json:"holds,omitempty"`
	// Prepare contains the ID of a [PrepareRequest] for each cluster whose switchover begins soon.
	Prepare map[string]string `json:"prepare,omitempty"`
	// HoldWrites contains the holds that begin now, by cluster.
	HoldWrites map[string]Hold `json:"hold_writes,omitempty"`
}
