package model

import (
	"maps"
	"time"
)

// StepKind is the type of a step. [StepKinds] describes all types. Each step is idempotent.
type StepKind string

// The steps.
const (
	// FenceProxies waits until no proxy sends writes to the old primary: each has acknowledged the
	// intent's epoch, or its lease has expired.
	FenceProxies StepKind = "fence_proxies"
	// HoldWrites commits that the proxies pause writes, after a regrouping.
	HoldWrites StepKind = "hold_writes"
	// SetReadOnly sets Target read-only, then ends the sessions of applications.
	SetReadOnly StepKind = "set_read_only"
	// StopReceiving stops the IO thread of Target, so that it acknowledges nothing more. Target
	// still applies what it received.
	StopReceiving StepKind = "stop_receiving"
	// SetSemiSync sets semi-sync on Target as planned. A replica connects again if it needs that.
	SetSemiSync StepKind = "set_semi_sync"
	// ReleaseCommits releases commits on Target, the primary, that wait although replicas have them.
	ReleaseCommits StepKind = "release_commits"
	// ProveWait shows that commits on Target wait as SemiSync says, and records the earlier ones.
	ProveWait StepKind = "prove_wait"
	// CatchUp waits until Target has executed Until.
	CatchUp StepKind = "catch_up"
	// ApplyRelayLog stops the IO thread of Target, and waits until Target has applied everything.
	ApplyRelayLog StepKind = "apply_relay_log"
	// RelaxSyncing lets Target, a replica, commit without waiting for its disk.
	RelaxSyncing StepKind = "relax_syncing"
	// RestoreSyncing ends that, and writes the logs of Target to the disk.
	RestoreSyncing StepKind = "restore_syncing"
	// SetVariables changes Settings on Target, for a fix of the doctor.
	SetVariables StepKind = "set_variables"
	// ConfigureApplier restarts the applier of Target with other settings. The receiver keeps running.
	ConfigureApplier StepKind = "configure_applier"
	// Locate lets Target apply all that it received, or all that Source, which is read-only, has in
	// its binary log. Then it stops replication on Target, and commits the position.
	Locate StepKind = "locate"
	// Retarget commits Target as the new primary of the intent.
	Retarget StepKind = "retarget"
	// Promote removes the source of Target, sets semi-sync, and makes Target writable.
	Promote StepKind = "promote"
	// CommitRoute commits the route: proxies may send writes to Target.
	CommitRoute StepKind = "commit_route"
	// Repoint lets Target replicate from Source.
	Repoint StepKind = "repoint"
	// SetWritable makes the primary writable again. Package guard lists the causes.
	SetWritable StepKind = "set_writable"
	// StartReplica starts replication on Target from Source.
	StartReplica StepKind = "start_replica"
	// StopReplica stops both replication threads of Target.
	StopReplica StepKind = "stop_replica"
	// SaveErrant saves the transactions of Target in Until as SQL. It changes nothing on the server.
	SaveErrant StepKind = "save_errant"
	// Revert reverts the transactions of Target in Until.
	Revert StepKind = "discard"
	// Clone replaces all data of Target by those of Source.
	Clone StepKind = "clone"
	// DisableEvents disables the scheduled events on Target, an old primary.
	DisableEvents StepKind = "disable_events"
	// EnableEvents enables the scheduled events that the promotion of Target has left disabled.
	EnableEvents StepKind = "enable_events"
	// Inject commits empty transactions with the GTIDs in Until on Target, the primary.
	Inject StepKind = "inject"
	// Detach removes the source of Target: a primary, or a replica that is about to become one.
	Detach StepKind = "detach"
	// FollowUpstream lets Target, the primary, replicate from Source, a server of the upstream.
	FollowUpstream StepKind = "follow_upstream"
	// StopUpstream stops the IO thread of the channel from the upstream.
	StopUpstream StepKind = "stop_upstream"
	// LeaveUpstream removes that channel.
	LeaveUpstream StepKind = "leave_upstream"
	// BeginReopening commits that a failover returns to Target, its old primary.
	BeginReopening StepKind = "begin_reopening"
	// AbandonReopening commits that the failover does not return to Target after all.
	AbandonReopening StepKind = "abandon_reopening"
	// RollBack commits the end of the intent, with Target as the primary again.
	RollBack StepKind = "roll_back"
	// Conclude commits the end of the intent.
	Conclude StepKind = "conclude"
)

// StepKindInfo describes a step for other packages.
type StepKindInfo struct {
	// Name is for people. TARGET, SOURCE and VARIANT stand for the fields of a [StepKey].
	Name     string
	Executor Executor
	Limit    time.Duration // time limit of steps without one
	Starts   ReplicationStart
	// Effects are all that the step can destroy, and the settings of a person that it can change.
	// Package guard decides which of them a step may have.
	Effects []EffectKind
	// LongRunning acts are repairs that take long and change nothing that a recovery needs. They
	// continue during a recovery, and nothing waits for them.
	LongRunning bool
	// InParts steps are repairs that are often needed several times. Only failed runs count.
	InParts bool
}

// Executor specifies which part of Remora executes a step.
type Executor string

// The executors.
const (
	ByServers Executor = "servers" // statements on the target, by package mysql
	ByLedger  Executor = "ledger"  // a commit to the ledger
	ByLeader  Executor = "leader"  // the leader itself: more than statements on one server
	ByProxies Executor = "proxies" // the sidecars do it for their proxies, and the leader only waits
)

// ReplicationStart indicates whether a step can start replication on its target, also if it fails
// or only restarts what it stopped. The durability fence depends on it: a replica that may start to
// receive from the old primary can acknowledge its writes.
type ReplicationStart string

// The values of ReplicationStart.
const (
	StartsNoReplication ReplicationStart = "nothing"
	StartsFromSource    ReplicationStart = "source" // from the step's source
	StartsFromAnySource ReplicationStart = "any"    // from any source that the target had before
	// StartsAfterMove is StartsFromSource. With a position in a binary log it is StartsFromAnySource:
	// if the step fails, it restores the previous source.
	StartsAfterMove ReplicationStart = "moved"
)

// usual is the time limit of most acts.
const usual = 10 * time.Second

// StepKinds lists all steps with their descriptions.
func StepKinds() map[StepKind]StepKindInfo { return maps.Clone(stepKindTable) }

// Info describes the step.
func (a StepKind) Info() StepKindInfo { return stepKindTable[a] }

var stepKindTable = map[StepKind]StepKindInfo{
	FenceProxies: {Name: "proxies: writer VARIANT", Executor: ByProxies, Limit: usual,
		Starts: StartsNoReplication},
	HoldWrites: {Name: "pause writes to TARGET", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	SetReadOnly: {Name: "set TARGET read-only", Executor: ByServers, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{DeletesUpstreamLog, EndsSessions, ChangesSemiSync}},
	StopReceiving: {Name: "stop the IO thread on TARGET", Executor: ByServers, Limit: 2 * time.Second,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{StartsApplier}},
	SetSemiSync: {Name: "set semi-sync on TARGET (VARIANT)", Executor: ByServers, Limit: usual,
		Starts:  StartsFromAnySource,
		Effects: []EffectKind{Reconnects, ChangesSemiSync}},
	ReleaseCommits: {Name: "release waiting commits on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication},
	ProveWait: {Name: "test semi-sync on TARGET", Executor: ByLeader, Limit: 5 * time.Second,
		Starts: StartsNoReplication, InParts: true},
	CatchUp: {Name: "wait for TARGET to catch up", Executor: ByServers, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{StartsApplier, EndsSessions}},
	ApplyRelayLog: {Name: "apply the relay log on TARGET", Executor: ByServers, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{StartsApplier, RemovesDelay, EndsSessions}},
	RelaxSyncing: {Name: "relax the syncing on TARGET", Executor: ByServers, Limit: 2 * time.Second,
		Starts: StartsNoReplication, Effects: []EffectKind{RelaxesSyncing}, InParts: true},
	RestoreSyncing: {Name: "restore the syncing on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication},
	SetVariables: {Name: "set variables on TARGET", Executor: ByServers, Limit: 3 * time.Second,
		Starts: StartsNoReplication},
	ConfigureApplier: {Name: "configure the applier on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsFromAnySource, Effects: []EffectKind{RestartsApplier}},
	Locate: {Name: "read the position of TARGET", Executor: ByLeader, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{StartsApplier, EndsSessions}},
	Retarget: {Name: "choose TARGET as the new primary", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	Promote: {Name: "promote TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication,
		Effects: []EffectKind{DeletesRelayLog, DeletesUpstreamLog, EndsSessions, ChangesSemiSync, EnablesWrites,
			FencesProxies}},
	CommitRoute: {Name: "route writes to TARGET", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	Repoint: {Name: "repoint TARGET to SOURCE", Executor: ByServers, Limit: usual,
		Starts: StartsAfterMove,
		Effects: []EffectKind{DeletesRelayLog, EndsSessions, Reconnects, StartsReceiver, StartsApplier,
			DeletesUpstreamLog, RemovesDelay, SetsChannel, ChangesSemiSync, FencesProxies}},
	SetWritable: {Name: "set TARGET writable", Executor: ByServers, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{DeletesRelayLog, EndsSessions, ChangesSemiSync}},
	StartReplica: {Name: "start replication on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsFromSource,
		Effects: []EffectKind{DeletesRelayLog, EndsSessions, Reconnects, StartsReceiver, StartsApplier,
			ChangesSemiSync}},
	StopReplica: {Name: "stop replication on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, Effects: []EffectKind{DeletesRelayLog}}, // MariaDB does at the next start
	SaveErrant: {Name: "save errant transactions of TARGET", Executor: ByLeader, Limit: 10 * time.Minute,
		Starts: StartsNoReplication, LongRunning: true},
	Revert: {Name: "revert errant transactions on TARGET", Executor: ByLeader, Limit: 10 * time.Minute,
		Starts:  StartsFromAnySource,
		Effects: []EffectKind{RevertsRows, DeletesBinaryLog, DeletesRelayLog}},
	Clone: {Name: "clone TARGET from SOURCE", Executor: ByLeader, Limit: usual,
		Starts: StartsNoReplication, LongRunning: true,
		Effects: []EffectKind{DeletesData, DeletesBinaryLog, DeletesRelayLog, DeletesUpstreamLog, FencesProxies}},
	DisableEvents: {Name: "disable events on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, InParts: true},
	EnableEvents: {Name: "enable events on TARGET", Executor: ByServers, Limit: 3 * usual,
		Starts: StartsNoReplication, InParts: true},
	Inject: {Name: "inject empty transactions on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, InParts: true},
	Detach: {Name: "detach TARGET", Executor: ByServers, Limit: usual,
		Starts:  StartsNoReplication,
		Effects: []EffectKind{DeletesRelayLog, DeletesUpstreamLog, EndsSessions, FencesProxies}},
	FollowUpstream: {Name: "let TARGET follow upstream SOURCE", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, Effects: []EffectKind{DeletesUpstreamLog}},
	StopUpstream: {Name: "stop receiving from the upstream on TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, Effects: []EffectKind{DeletesUpstreamLog}}, // see StopReplica
	LeaveUpstream: {Name: "remove the upstream channel of TARGET", Executor: ByServers, Limit: usual,
		Starts: StartsNoReplication, Effects: []EffectKind{DeletesUpstreamLog}},
	BeginReopening: {Name: "begin to reopen TARGET", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	AbandonReopening: {Name: "stop reopening TARGET", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	RollBack: {Name: "roll back to TARGET", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
	Conclude: {Name: "finish", Executor: ByLedger, Limit: usual,
		Starts: StartsNoReplication},
}
