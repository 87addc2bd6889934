package event

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Event is a change in the fleet, for operators and webhooks.
type Event struct {
	// ID increases with each event. The numbers between two events can be missing.
	ID uint64 `json:"id"`
	// At is the time of the event. Events are ordered by ID.
	At time.Time `json:"at"`
	// Kind is the kind of event.
	Kind Kind `json:"kind"`
	// Cluster is empty if the event concerns the fleet.
	Cluster string        `json:"cluster,omitempty"`
	Server  topology.Addr `json:"server,omitempty"`
	// Code is the code of the finding.
	Code model.Code `json:"code,omitempty"`
	// Recovery is the ID of the recovery.
	Recovery string `json:"recovery,omitempty"`
	// By is the person who requested the change, and how the API authenticated them. It is empty if
	// Remora decided it.
	By string `json:"by,omitempty"`
	// Title is a summary of at most twelve words.
	Title string `json:"title"`
	// Message contains the details.
	Message string `json:"message"`
	// Details contains further values, which depend on the kind.
	Details map[string]string `json:"details,omitempty"`
}

// Kind describes what happened.
type Kind string

// The kinds.
const (
	FindingAppeared  Kind = "finding_appeared"
	FindingCleared   Kind = "finding_cleared"
	RecoveryStarted  Kind = "recovery_started"
	RecoveryStep     Kind = "recovery_step"
	RecoveryEnded    Kind = "recovery_ended"
	Suppressed       Kind = "suppressed" // what a paused or observed cluster would have started
	Paused           Kind = "paused"
	Resumed          Kind = "resumed" // by an operator, or the pause expired
	Observed         Kind = "observed"
	Managed          Kind = "managed"
	Acknowledged     Kind = "acknowledged"
	DowntimeStarted  Kind = "downtime_started"
	DowntimeEnded    Kind = "downtime_ended" // by an operator, or expired
	ReadsEnded       Kind = "reads_ended"    // a replica with too much lag was removed while it was in use
	ServerDiscovered Kind = "server_discovered"
	ServerForgotten  Kind = "server_forgotten"
	ServerChanged    Kind = "server_changed"    // its tags or its promotion rule
	ReplicaChanged   Kind = "replica_changed"   // a move has ended
	OperationChanged Kind = "operation_changed" // its state, or it has finished a server
	SiteChanged      Kind = "site_changed"      // its state in a site switch or a takeover
	Rejoin           Kind = "rejoin"
	ChangeReverted   Kind = "change_reverted"   // Remora has undone a change by somebody else on a server
	PrimaryWritable  Kind = "primary_writable"  // by an operator
	SemiSyncChanged  Kind = "semi_sync_changed" // the primary is alone, or has enough replicas again
	NodeRegistered   Kind = "node_registered"
	NodeDrained      Kind = "node_drained"
	NodeRemoved      Kind = "node_removed"
	NodeFenced       Kind = "node_fenced"
	LeaderChanged    Kind = "leader_changed"
	TokenCreated     Kind = "token_created"
	TokenRevoked     Kind = "token_revoked"
	SettingFixed     Kind = "setting_fixed"
	ConfigChanged    Kind = "config_changed"
	NoLeader         Kind = "no_leader" // recorded afterwards
	ProxyOverridden  Kind = "proxy_overridden"
	FleetUpgraded    Kind = "fleet_upgraded"
	FleetRecovered   Kind = "fleet_recovered"
)

// Kinds are all kinds, in the order of the documentation.
var Kinds = []Kind{
	FindingAppeared, FindingCleared, RecoveryStarted, RecoveryStep, RecoveryEnded, Suppressed, Paused, Resumed, Observed,
	Managed, Acknowledged, DowntimeStarted, DowntimeEnded, ServerDiscovered, ServerForgotten, ServerChanged,
	ReplicaChanged, OperationChanged, SiteChanged, Rejoin, ChangeReverted, PrimaryWritable, SemiSyncChanged,
	NodeRegistered, NodeDrained, NodeRemoved, NodeFenced, LeaderChanged, TokenCreated, TokenRevoked, SettingFixed, ConfigChanged,
	NoLeader, ProxyOverridden, FleetUpgraded, FleetRecovered,
}
