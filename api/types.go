package api

import (
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Status is the state of the fleet and its clusters, as the answering node knows it.
type Status struct {
	// Node is the node that answers.
	Node string `json:"node"`
	// Version is the version of the sidecar that answers.
	Version string `json:"version"`
	// Leader is the name of the leader. It is empty if there is none.
	Leader string `json:"leader,omitempty"`
	// Term is the current Raft term.
	Term uint64 `json:"term"`
	// Index is the position of this node in the Raft log.
	Index uint64 `json:"index"`
	// Format is the format version of the fleet.
	Format int `json:"format"`
	// FeaturesOff names the features of the answering sidecar that need a newer format.
	FeaturesOff []string  `json:"features_off,omitempty"`
	TakenAt     time.Time `json:"taken_at"`
	// Nodes are the members of the fleet.
	Nodes []NodeStatus `json:"nodes"`
	// Agents is nil without agents. Nodes contains only the first agents that are not up to date.
	Agents *AgentSummary `json:"agents,omitempty"`
	// Availability indicates whether clients can write to all clusters.
	Availability model.Availability `json:"availability"`
	// Clusters contains a summary of each cluster.
	Clusters []ClusterStatus `json:"clusters"`
}

// NodeStatus is the state of one sidecar.
type NodeStatus struct {
	// Name is the name of the node.
	Name string `json:"name"`
	// API is the address of its API.
	API string `json:"api"`
	// Raft is the address of its Raft transport.
	Raft string `json:"raft"`
	// Pod is its Kubernetes pod, as namespace/name.
	Pod topology.Pod `json:"pod,omitempty"`
	// Role is leader, follower, agent, candidate, silent or unknown.
	Role string `json:"role"`
	// Membership is voter, joining, agent, or absent (since the fleet was recovered).
	Membership string `json:"membership,omitempty"`
	// Phase is draining or drained. It is empty while the proxy is in service.
	Phase string `json:"phase,omitempty"`
	// Version is the version of the sidecar.
	Version string `json:"version,omitempty"`
	// Format is the newest format version that it supports.
	Format int `json:"format,omitempty"`
	// ReportAge is the time since its last report. It is omitted if there was none in this
	// term.
	ReportAge *topology.Duration `json:"report_age,omitempty"`
	// Lease is the time until its lease expires.
	Lease *topology.Duration `json:"lease,omitempty"`
	// Leased is true if its lease is valid.
	Leased bool `json:"leased,omitempty"`
	// Witness is true if the node has no ProxySQL.
	Witness bool `json:"witness,omitempty"`
	// ProxyVersion is the version of its ProxySQL.
	ProxyVersion string `json:"proxy_version,omitempty"`
	// ProxyState is only in [Fleet].
	ProxyState ProxyState `json:"proxy_state,omitempty"`
	// ProxyFault describes what is wrong with the proxy: see [topology.Proxy.Fault].
	ProxyFault string `json:"proxy_fault,omitempty"`
	// AppliedEpochs contains the newest epoch that its proxy has applied, by cluster.
	AppliedEpochs map[string]uint64 `json:"applied_epochs,omitempty"`
	// WriterModes describes what its proxy does with writes, by cluster. A cluster is missing if that
	// is unknown.
	WriterModes map[string]topology.Mode `json:"writer_modes,omitempty"`
	// Sharded is true if the node monitors only some of the servers.
	Sharded bool `json:"sharded,omitempty"`
	// Problems describes the current problems of the node.
	Problems []string `json:"problems,omitempty"`
	// Notices describe what an operator has to do about the node.
	Notices []string `json:"notices,omitempty"`
	// Error is the reason why the node did not answer. Only `remora status` sets it.
	Error string `json:"error,omitempty"`
}

// ClusterStatus is a summary of one cluster.
type ClusterStatus struct {
	// Name is the name of the cluster.
	Name string `json:"name"`
	// State is the state of the cluster, such as "Healthy".
	State model.State `json:"state"`
	Epoch uint64      `json:"epoch"`
	// Primary is the address of the primary.
	Primary topology.Addr `json:"primary,omitempty"`
	Mode    topology.Mode `json:"mode,omitempty"`
	// Writes indicates whether clients can write, and what to do if they cannot.
	Writes model.Writes `json:"writes"`
	// PrimaryWrites is the answer for the primary alone. Only a sidecar without a leader sets it.
	PrimaryWrites model.Writes `json:"primary_writes,omitzero"`
	// Availability is the same answer for people, with what Remora is doing.
	Availability model.Availability `json:"availability"`
	// Next is the most urgent problem with the next step, also if clients can write.
	Next model.NextStep `json:"next"`
	// Message is the result of the last decision cycle.
	Message string `json:"message"`
	// Activity is what Remora is doing now.
	Activity string `json:"activity,omitempty"`
	// Servers are the servers of the cluster.
	Servers []ServerStatus `json:"servers"`
	// Findings are the current problems.
	Findings []model.Finding `json:"findings"`
	// Refusals are the reasons why Remora does not start a recovery now.
	Refusals []model.Refusal `json:"refusals,omitempty"`
	// Recovery is the open recovery.
	Recovery *model.Recovery `json:"recovery,omitempty"`
	// Failover and Durability are settings of the policy. Held are the reasons that prevent the next
	// automatic failover.
	Failover policy.FailoverMode `json:"failover"`
	// Durability is the durability setting of the policy.
	Durability policy.Durability `json:"durability"`
	// Return says when the primary can return to the server that the policy prefers, with the command.
	Return string `json:"return,omitempty"`
	// AloneSince is since when the commits of the primary may exist only once. It is omitted unless
	// the primary is alone.
	AloneSince time.Time `json:"alone_since,omitzero"`
	// Readiness is the result of the last preflight of a failover.
	Readiness model.Readiness `json:"readiness"`
	// FailoverBlockers are the reasons that would prevent the next automatic failover.
	FailoverBlockers []model.Refusal `json:"failover_blockers"`
	// Last is the last ended recovery, without its steps.
	Last *model.Recovery `json:"last,omitempty"`
	// Downtimes lists the servers that are in downtime.
	Downtimes []model.Downtime `json:"downtimes"`
	// Operations are the long operations that are open, or have failed or expired recently.
	Operations model.Operations `json:"operations,omitempty"`
	// Paused is the pause in force. It is omitted if Remora acts automatically.
	Paused *model.Paused `json:"paused,omitempty"`
	// Site describes a cluster with an upstream.
	Site *model.SiteStatus `json:"site,omitempty"`
	// Observed is true if another tool controls the cluster.
	Observed bool `json:"observed"`
	// Suppressed are the actions that Remora does not start because the cluster is paused or
	// observed.
	Suppressed []string `json:"suppressed,omitempty"`
	// Only the answer about a single cluster contains these. Proxies say where each ProxySQL sends
	// writes. Plan are the remaining stages of the open recovery.
	Proxies []topology.Proxy `json:"proxies,omitempty"`
	// Plan lists the remaining steps of the open recovery.
	Plan []model.Stage `json:"plan,omitempty"`
}

// ServerStatus is a summary of one server.
type ServerStatus struct {
	Addr topology.Addr `json:"addr"`
	// DataCenter is the data center of the server.
	DataCenter string `json:"data_center,omitempty"`
	// Role is "primary", "replica", "detached" or "unknown".
	Role string `json:"role"`
	// Reach indicates whether the sidecars can reach the server.
	Reach topology.Reachability `json:"reach"`
	// ReadOnly is true if the server is read-only.
	ReadOnly bool `json:"read_only"`
	// Source is the address from which the server replicates.
	Source topology.Addr `json:"source,omitempty"`
	// IO is the state of the IO thread.
	IO topology.Thread `json:"io,omitempty"`
	// SQL is the state of the SQL thread.
	SQL topology.Thread `json:"sql,omitempty"`
	// Lag is the replication lag.
	Lag *topology.Duration `json:"lag,omitempty"`
	// ServesReads is true if ProxySQL sends reads to it.
	ServesReads bool `json:"serves_reads"`
	// Acknowledges is true if the replica acknowledges the commits of the primary.
	Acknowledges bool `json:"acknowledges,omitempty"`
	// Silence is how long a connected replica has received nothing, if it has missed heartbeats.
	Silence *topology.Duration `json:"silence,omitempty"`
	// Unapplied is the number of transactions that it has received and not applied.
	Unapplied uint64 `json:"unapplied,omitempty"`
	// Version is the version of the server.
	Version string `json:"version,omitempty"`
	// Executed is the executed GTID set.
	Executed string `json:"executed,omitempty"`
	// ReadingAge is the time since the last complete reading. It is omitted if there was none.
	ReadingAge *topology.Duration `json:"reading_age,omitempty"`
	// Observers are sorted by node.
	Observers []Observer `json:"observers"`
	// Region is the region of the server.
	Region string `json:"region,omitempty"`
	// Alias is another name for people and hooks.
	Alias string `json:"alias,omitempty"`
	// Tags are the tags that operators have set.
	Tags map[string]string `json:"tags,omitempty"`
	// Promotion is its promotion rule; empty: neutral. PromotionUntil is the end of a registered rule.
	Promotion policy.Promotion `json:"promotion,omitempty"`
	// PromotionUntil is when the temporary promotion rule expires.
	PromotionUntil time.Time `json:"promotion_until,omitzero"`
	// IsDraining is true while a drain still waits for the work on the server.
	IsDraining bool `json:"is_draining,omitempty"`
	// Hold is "stop" or "detach" if an operator has done that with Remora.
	Hold model.MoveAction `json:"hold,omitempty"`
}

// Observer is a sidecar that has recently probed a server.
type Observer struct {
	// Node is the name of the sidecar.
	Node string `json:"node"`
	// Age is the time since its last probe.
	Age topology.Duration `json:"age"`
	// Reach is the result of its last probe.
	Reach topology.Reach `json:"reach"`
}

// TopologyReply is a cluster's replication tree.
type TopologyReply struct {
	Cluster string `json:"cluster"`
	// Node is set if no leader answered. Then only this node has observed the servers.
	Node string `json:"node,omitempty"`
	// Lines shows the tree as text.
	Lines    []string          `json:"lines"`
	Snapshot topology.Snapshot `json:"snapshot"`
}

// RecoveryRequest asks for a switchover or a forced failover.
type RecoveryRequest struct {
	model.Request
	DryRun bool `json:"dry_run,omitempty"`
	// SeenPlan is the value of [PlanHeader].
	SeenPlan string `json:"-"`
}

// RecoveryReply is the decision about a request. Recovery is the ID of the started recovery, or
// empty.
type RecoveryReply struct {
	// Readiness indicates whether an automatic failover would work. Only a dry run returns it.
	Readiness model.Readiness `json:"readiness,omitzero"`
	// Recovery is the ID of the recovery that has started.
	Recovery string `json:"recovery,omitempty"`
	// Decision contains the intent, or the reasons for a refusal.
	Decision model.Decision `json:"decision"`
	// Plan lists the planned steps.
	Plan []model.Stage `json:"plan,omitempty"`
	// Findings are the current problems of the cluster.
	Findings []model.Finding `json:"findings,omitempty"`
	// Only a dry run sets these. Disconnects are the idle sessions that a switchover would
	// disconnect. Transactions are the sessions with a transaction that is at least one second old.
	Disconnects []diagnostics.PinnedSessions `json:"disconnects,omitempty"`
	// Stateless has a sentence for each user whose sessions might pass without a disconnect if it were
	// in proxysql.stateless_users, and one for what that requires. Only a dry run sets this field.
	Stateless []string `json:"stateless,omitempty"`
	// DirectUsers are the users that are connected to the primary, but are not among ProxySQL's users
	// for this cluster. A switchover ends their sessions. Only a dry run sets this field.
	DirectUsers []string `json:"direct_users,omitempty"`
	// Transactions are the sessions with a transaction that is at least one second old.
	Transactions []string `json:"transactions,omitempty"`
	// Warnings describe consequences that the operator should know. Only a dry run sets this field.
	Warnings []string `json:"warnings,omitempty"`
}

// CancelRequest asks to cancel the running recovery, and to pause the cluster.
type CancelRequest struct {
	// Recovery is the ID of the recovery. If it is omitted, any running recovery is cancelled.
	Recovery string `json:"recovery,omitempty"`
	Reason   string `json:"reason,omitempty"`
	DryRun   bool   `json:"dry_run,omitempty"`
	By       string `json:"by,omitempty"`
}

// CancelReply is the result of a [CancelRequest].
type CancelReply struct {
	// Recovery is the ID of the recovery.
	Recovery string `json:"recovery"`
	// Effect describes what happens to writes.
	Effect string `json:"effect"`
	// Ends is true if the recovery ends by itself. Otherwise it stays open, and keeps writes blocked.
	Ends bool `json:"ends"`
}

// ConfirmDataRequest confirms that the data of a doubted server are correct.
type ConfirmDataRequest struct {
	Server topology.Addr `json:"server"`
	By     string        `json:"by,omitempty"`
}

// WritableRequest asks to make the read-only primary writable.
type WritableRequest struct {
	// AllowDataLoss continues although other servers have, or may have, transactions that it lacks.
	AllowDataLoss bool   `json:"allow_data_loss,omitempty"`
	DryRun        bool   `json:"dry_run,omitempty"`
	By            string `json:"by,omitempty"`
}

// WritableReply is the result of a [WritableRequest].
type WritableReply struct {
	Step model.Step `json:"step"`
}

// Trend is what the current leader has measured in the last hour, in intervals of 15 s. All lists
// have the same length, and null stands for no measurement.
type Trend struct {
	// Times are the starts of the intervals, in seconds since 1970.
	Times []int64 `json:"times"`
	// Commit is the longest commit of a heartbeat in each interval, in seconds.
	Commit []*float32 `json:"commit"`
	// Lags are the highest lags in each interval, in seconds, by replica.
	Lags map[topology.Addr][]*float32 `json:"lags"`
}

// AcknowledgeRequest ends the anti-flap period by acknowledging a recovery. An empty Recovery means
// all recoveries of the cluster.
type AcknowledgeRequest struct {
	// Recovery is the ID of the recovery. If it is empty, all past recoveries are acknowledged.
	Recovery string `json:"recovery,omitempty"`
	By       string `json:"by"`
	// Comment is a note for the history.
	Comment string `json:"comment,omitempty"`
}

// DowntimeRequest starts a downtime of a server, or ends it if For is zero.
type DowntimeRequest struct {
	Server topology.Addr `json:"server"`
	// For is the length of the downtime. Zero ends the downtime.
	For    topology.Duration `json:"for,omitempty"`
	Reason string            `json:"reason,omitempty"`
	By     string            `json:"by,omitempty"`
}

// PauseRequest pauses the automatic actions of a cluster or of the fleet.
type PauseRequest struct {
	// For is the length of the pause. With zero, the pause lasts until somebody resumes.
	For    topology.Duration `json:"for,omitempty"`
	Reason string            `json:"reason,omitempty"`
	By     string            `json:"by,omitempty"`
}

// PauseReply lists the recoveries that have already started. Remora completes them.
type PauseReply struct {
	// Running lists the recoveries that Remora completes despite the pause.
	Running []string `json:"running"`
	// Replaced is the pause that was in force before. It no longer applies.
	Replaced *model.Paused `json:"replaced,omitempty"`
}

// ResumeRequest ends a pause.
type ResumeRequest struct {
	By string `json:"by,omitempty"`
}

// UpgradeRequest asks to raise the format version of the fleet.
type UpgradeRequest struct {
	DryRun bool   `json:"dry_run,omitempty"`
	By     string `json:"by,omitempty"`
}

// UpgradeReply contains the format version before and after an upgrade. They are equal if there is
// nothing to do.
type UpgradeReply struct {
	// From is the version before the upgrade.
	From int `json:"from"`
	// To is the version after the upgrade.
	To int `json:"to"`
}

// HookTestRequest runs one hook on the leader, as a test.
type HookTestRequest struct {
	// Hook is the point of the hook, such as "before_failover".
	Hook policy.HookPoint `json:"hook"`
	// Number is the position among the hooks of this point, counted from 1.
	Number int    `json:"number"`
	DryRun bool   `json:"dry_run,omitempty"`
	By     string `json:"by,omitempty"`
}

// ManageRequest ends the observe mode of a cluster, or starts it with a release.
type ManageRequest struct {
	// Force manages a cluster although `remora doctor` reports an error, replicas are missing, or the
	// reader hostgroup has other servers.
	Force  bool   `json:"force,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
	By     string `json:"by,omitempty"`
	// Corrects is true if the caller carries out the adoption of the dry run. The errors that this
	// corrects are then no reason for a refusal.
	Corrects bool `json:"corrects,omitempty"`
	// IsAutomatic is true for the leader's own attempts with `mode: manage`.
	IsAutomatic bool `json:"-"`
}

// ManageReply describes what the start or the end of the observe mode changes.
type ManageReply struct {
	model.ManagePlan
	// Adoption is set if the request has `corrects`.
	Adoption diagnostics.Adoption `json:"adoption,omitzero"`
}

// ErrorReply is the body of every answer that is not 2xx.
type ErrorReply struct {
	// Error is the message for people.
	Error string `json:"error"`
	// Refusals are the rules that refused the request.
	Refusals []model.Refusal `json:"refusals,omitempty"`
	// Checks are the results of the preconditions.
	Checks []model.Check `json:"checks,omitempty"`
	// IsHalted is true if this node cannot read its ledger. It has done nothing, so ask another one.
	IsHalted bool `json:"is_halted,omitempty"`
}

// KVReply is the content of the external stores for a cluster.
type KVReply struct {
	Cluster string `json:"cluster"`
	// Stores contains one entry for each store.
	Stores []topology.Stored `json:"stores"`
}

// LeaderRequest asks the leader to transfer the leadership.
type LeaderRequest struct {
	// To is the new leader. If it is empty, Remora chooses the most suitable node.
	To string `json:"to,omitempty"`
	By string `json:"by,omitempty"`
}

// LeaderReply names the old and the new leader.
type LeaderReply struct {
	// From is the old leader.
	From string `json:"from"`
	// To is the new leader.
	To string `json:"to"`
}

// FixRequest asks to correct settings. The fixes are from the [doctor.Report] of an examination.
type FixRequest struct {
	// Cluster is the examined cluster; empty: all. It must be the same as in the examination, because
	// the findings of a proxy depend on it.
	Cluster string `json:"cluster,omitempty"`
	// Fixes are taken from the findings of the doctor.
	Fixes []diagnostics.Fix `json:"fixes"`
	By    string            `json:"by"`
}

// FixReply contains the result of each fix.
type FixReply struct {
	// Results contains one result for each fix.
	Results []FixResult `json:"results"`
}

// FixResult is the result of one fix.
type FixResult struct {
	Fix diagnostics.Fix `json:"fix"`
	// Error is empty if the setting was corrected and verified.
	Error string `json:"error,omitempty"`
}

// TokenRequest asks for a new API token.
type TokenRequest struct {
	// Name is the name of the token.
	Name string `json:"name"`
	// Role is "read", "operate" or "admin".
	Role string `json:"role"`
	// Expires is omitted for a token that never expires.
	Expires time.Time `json:"expires,omitzero"`
	By      string    `json:"by,omitempty"`
}

// TokenStatus is an API token without its secret.
type TokenStatus struct {
	// Name is the name of the token.
	Name string `json:"name"`
	// Role is "read", "operate" or "admin".
	Role string `json:"role"`
	// Created is when the token was created.
	Created time.Time `json:"created"`
	By      string    `json:"by,omitempty"`
	// Expires is omitted for a token that never expires.
	Expires time.Time `json:"expires,omitzero"`
}

// TokenReply is a new API token. Remora saves only its hash, so that it cannot be shown again.
type TokenReply struct {
	TokenStatus
	// Token is the secret. It is shown only once.
	Token string `json:"token"`
}

// RecoveryRecord is a recovery from the history, with how long writes were impossible and what was
// lost.
type RecoveryRecord struct {
	model.Recovery
	Writes *model.Interruption `json:"writes,omitempty"`
	Loss   model.Loss          `json:"loss"`
}

// SessionRequest is a login with a token.
type SessionRequest struct {
	// Token is an API token.
	Token string `json:"token"`
}

// Session describes the user who is logged in.
type Session struct {
	// Name is the name of the token. It is empty if nobody is logged in.
	Name string `json:"name"`
	// Role is "read", "operate" or "admin".
	Role string `json:"role"`
	// Needed is true if the API requires a token.
	Needed bool `json:"needed"`
}
