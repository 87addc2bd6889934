package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Symptoms is what the leader remembers of the writes and the reads of a cluster, whatever the
// cause of a failure is.
type Symptoms struct {
	// IsReplaceable is true if writes have stopped, and a failover without loss would help.
	IsReplaceable bool `json:"is_replaceable,omitempty"`
	// IrreplaceableAt is the last time at which writes were stopped, and such a failover would not
	// have helped.
	IrreplaceableAt time.Time `json:"irreplaceable_at,omitzero"`
	// Checkpoints are recent GTID sets of the primary, the oldest first.
	Checkpoints []Checkpoint `json:"checkpoints,omitempty"`
	// FailedReaders are the replicas that a proxy has recently failed to use.
	FailedReaders []FailedReader `json:"failed_readers,omitempty"`
}

// Checkpoint is what the primary had executed at a time.
type Checkpoint struct {
	// At is the time of the reading.
	At time.Time `json:"at"`
	// Executed is the GTID set.
	Executed gtid.Set `json:"executed"`
}

// FailedReader is a replica that has lost its reads, because a proxy got only failures from it.
type FailedReader struct {
	Server topology.Addr `json:"server"`
	// Node is the node of that proxy.
	Node string `json:"node"`
	// Until is when the replica gets reads again.
	Until time.Time `json:"until"`
	// Count is how often that has happened in a row.
	Count int `json:"count"`
}
