package failover

import (
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Heartbeats is what the leader has measured with the heartbeat table. The zero value means that
// nothing was measured.
type Heartbeats struct {
	Primary topology.Addr `json:"primary,omitempty"` // the server on which they are written
	// Stall is set while no heartbeat commits.
	Stall *Stall `json:"stall,omitempty"`
	// Unavailable says why the leader cannot use the table. It then tests commits with a write that
	// is not replicated.
	Unavailable string             `json:"unavailable,omitempty"`
	Replicas    []ReplicaHeartbeat `json:"replicas,omitempty"`
}

// Stall is a period in which the primary has committed neither a heartbeat nor anything else.
type Stall struct {
	Since time.Time  `json:"since"`
	Seen  time.Time  `json:"seen"` // when the leader last confirmed it on the server
	Cause StallCause `json:"cause"`
	Error string     `json:"error,omitempty"` // of the heartbeat; empty if it hangs
}

// StallCause is what explains a [Stall].
type StallCause string

// ReplicaHeartbeat is the last measurement of one replica.
type ReplicaHeartbeat struct {
	Instance topology.Addr     `json:"instance"`
	At       time.Time         `json:"at"`
	Lag      topology.Duration `json:"lag"`
	// Missing counts the heartbeats that the replica lacks although its GTID set contains them.
	Missing uint64 `json:"missing,omitempty"`
}

// HeartbeatRows summarizes the heartbeats of a cluster on one server. The zero value is an empty or
// missing table.
type HeartbeatRows struct {
	Newest uint64 // the highest sequence number
	Gaps   uint64 // how many numbers are missing between the lowest and the highest
}

// The causes of a stall.
const (
	StalledByLock            StallCause = "lock"
	StalledByAcknowledgement StallCause = "acknowledgement"
	// StalledByTransaction says that a large transaction may be writing to the binary log.
	StalledByTransaction StallCause = "transaction"
	// StalledByStorage says that nothing else explains the stall.
	StalledByStorage StallCause = "storage"
)
