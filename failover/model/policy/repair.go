package policy

import "time"

// Repair specifies which problems Remora repairs automatically while no recovery is open. Each
// problem is also a finding. Independent of these settings, Remora always sets a writable server
// read-only if it is neither a replica nor the routed writer.
type Repair struct {
	// WritableReplica sets writable replicas read-only.
	WritableReplica bool `yaml:"writable_replica" json:"writable_replica"`
	// WrongSource moves replicas that do not replicate from the primary, directly or indirectly.
	WrongSource bool `yaml:"wrong_source" json:"wrong_source"`
	// Orphans moves the replicas of a dead intermediate primary.
	Orphans bool `yaml:"orphans" json:"orphans"`
	// BrokenReplication restarts replication after an error that may have been temporary. It
	// also reconnects a replica that is waiting on a connection that its source has closed.
	BrokenReplication bool `yaml:"broken_replication" json:"broken_replication"`
	// Stopped specifies whether to start replication that was stopped without an error. Remora first
	// waits for Grace.
	Stopped         StoppedRepair   `yaml:"stopped" json:"stopped"`
	Grace           Duration        `yaml:"grace" json:"grace"`
	ReadOnlyPrimary ReadOnlyPrimary `yaml:"read_only_primary" json:"read_only_primary"`
	// SaveErrant saves errant transactions as SQL.
	SaveErrant bool       `yaml:"save_errant" json:"save_errant"`
	Ring       RingRepair `yaml:"ring" json:"ring"`
	// HeartbeatPeriod sets the heartbeat interval of replicas to detection.heartbeat_period if theirs
	// is longer.
	HeartbeatPeriod bool     `yaml:"heartbeat_period" json:"heartbeat_period"`
	Backoff         Duration `yaml:"backoff" json:"backoff"`
}

// StoppedRepair is "start" or "leave".
type StoppedRepair string

// What to do with replication that was stopped without an error.
const (
	StoppedStart StoppedRepair = "start"
	StoppedLeave StoppedRepair = "leave"
)

// ReadOnlyPrimary is "always", "restarted" or "never".
type ReadOnlyPrimary string

// When to make a read-only primary writable.
const (
	ReadOnlyAlways ReadOnlyPrimary = "always"
	// ReadOnlyRestarted does it only if the server has restarted since it became the primary. Then
	// its option file has set it read-only, and not an operator.
	ReadOnlyRestarted ReadOnlyPrimary = "restarted"
	ReadOnlyNever     ReadOnlyPrimary = "never"
)

// RingRepair is "break" or "leave".
type RingRepair string

// What to do if the primary replicates from one of its replicas.
const (
	RingBreak RingRepair = "break"
	RingLeave RingRepair = "leave"
)

func (r *Repair) validate(bad func(key string, value any, allowed string)) {
	oneOf(bad, "repair.stopped", r.Stopped, StoppedStart, StoppedLeave)
	oneOf(bad, "repair.read_only_primary", r.ReadOnlyPrimary, ReadOnlyAlways, ReadOnlyRestarted, ReadOnlyNever)
	oneOf(bad, "repair.ring", r.Ring, RingBreak, RingLeave)
	if r.Grace < 0 {
		bad("repair.grace", r.Grace, "at least 0s")
	}
	if r.Backoff <= 0 || r.Backoff.D() >= RepairWindow {
		bad("repair.backoff", r.Backoff, "more than 0s, and less than 10m")
	}
}

// Remora tries a repair at most RepairAttempts times within RepairWindow.
const (
	RepairAttempts = 5
	RepairWindow   = 10 * time.Minute
)
