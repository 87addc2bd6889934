package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Heartbeats is what the leader has measured with the heartbeat table. The zero value means that
// nothing was measured.
type Heartbeats struct {
	// Primary is the server on which the heartbeats are written.
	Primary topology.Addr `json:"primary,omitempty"`
	// CommittedAt is when the last heartbeat that is replicated was committed.
	CommittedAt time.Time `json:"committed_at,omitzero"`
	// Stall is set while no heartbeat commits.
	Stall *Stall `json:"stall,omitempty"`
	// Unexplained is the error that keeps the leader from checking why a heartbeat hangs.
	Unexplained string `json:"unexplained,omitempty"`
	// LockedWrites counts the writes of clients that have waited seconds for a lock on a table. It is
	// measured only while the primary commits hardly anything but heartbeats.
	LockedWrites int `json:"locked_writes,omitempty"`
	// ClientsCommit is true if the primary has committed more than heartbeats since the last
	// measurement.
	ClientsCommit bool `json:"clients_commit,omitempty"`
	// LongStatements are the largest groups of writes and schema changes that have run for long.
	LongStatements []Load `json:"long_statements,omitempty"`
	// Blockages are what delays the writes of the primary, or the appliers of replicas.
	Blockages []Blockage `json:"blockages,omitempty"`
	// Unavailable is the reason why the leader cannot use the table. It then tests commits with a
	// write that is not replicated.
	Unavailable string `json:"unavailable,omitempty"`
	// QueryAge is the result of heartbeat.lag_query on the primary: the age of the last row that the
	// user's heartbeat program has written.
	QueryAge topology.Duration `json:"query_age,omitempty"`
	// Replicas contains the last measurement of each replica.
	Replicas []ReplicaHeartbeat `json:"replicas,omitempty"`
}

// Stall is a period in which the primary has committed neither a heartbeat nor anything else.
type Stall struct {
	// Since is when the stall began.
	Since time.Time `json:"since"`
	// Seen is when the leader last confirmed it on the server.
	Seen time.Time `json:"seen"`
	// Cause is what the leader found on the server.
	Cause topology.CauseKind `json:"cause"`
	// IsProven is true if the server reports the failure of its storage. A commit that only hangs
	// makes that possible.
	IsProven bool `json:"is_proven,omitempty"`
	// ExcusedAt is when the stall last had a cause against which a failover does not help.
	ExcusedAt time.Time `json:"excused_at,omitzero"`
	// Load lists the largest groups of running statements.
	Load []Load `json:"load,omitempty"`
	// Error is the error of the heartbeat. It is empty if the heartbeat hangs.
	Error string `json:"error,omitempty"`
}

// ReplicaHeartbeat is the last measurement of one replica.
type ReplicaHeartbeat struct {
	Server topology.Addr `json:"server"`
	// At is the time of the measurement.
	At time.Time `json:"at"`
	// BootID is the boot ID of the replica at that time.
	BootID string `json:"boot_id,omitempty"`
	// Written is when the leader began to write the heartbeat that the replica was compared with.
	Written time.Time `json:"written,omitzero"`
	// Lag is the measured lag.
	Lag topology.Duration `json:"lag"`
	// Missing counts the heartbeats that the replica lacks although its GTID set contains them.
	Missing uint64 `json:"missing,omitempty"`
}

// HeartbeatRows summarizes the heartbeats of a cluster on one server. The zero value is an empty or
// missing table.
type HeartbeatRows struct {
	Newest uint64 // the highest sequence number
	Gaps   uint64 // how many numbers are missing between the lowest and the highest
}
