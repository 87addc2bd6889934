package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// InputVersion is the version of the JSON format of an [Input].
const InputVersion = 1

// Input contains all data on which decisions about a cluster depend. `remora cluster snapshot`
// writes it, and `remora cluster analyze` reads it. Its parts are embedded, so the JSON document is
// flat.
type Input struct {
	// Version is the version of this format.
	Version  int               `json:"version"`
	Snapshot topology.Snapshot `json:"snapshot"`
	Policy   policy.Policy     `json:"policy"`
	// Request is the current request of an operator.
	Request *Request `json:"request,omitempty"`

	Committed
	PastRecoveries
	Installation
	Samples
	LeaderMemory
}

// Committed is the present state of a cluster in the ledger.
type Committed struct {
	// Intent is the open intent.
	Intent *Intent `json:"intent,omitempty"`
	// Shutdown is the shutdown of the primary; nil: none.
	Shutdown *Shutdown `json:"shutdown,omitempty"`
	// Site is the record of a cluster with an upstream.
	Site *Site `json:"site,omitempty"`
	// Records are the records of the servers in the ledger.
	Records Records `json:"records,omitempty"`
	// Operations are the long operations that are open, or have failed or expired recently.
	Operations Operations `json:"operations,omitempty"`
	// Downtime lists the servers that are in downtime.
	Downtime []Downtime `json:"downtime,omitempty"`
	// Paused is the pause of the cluster or of the fleet; nil: none. It may have ended.
	Paused *Paused `json:"paused,omitempty"`
	// Observed is true if another tool controls the cluster, so that Remora changes nothing.
	Observed bool `json:"observed,omitempty"`
	// AwaitsChecks is true if Remora observes the cluster only until it passes the checks.
	AwaitsChecks bool `json:"awaits_checks,omitempty"`
	// KeepsSettings is true if Remora may set the kept settings after a restart. For an observed
	// cluster, it is true if `remora cluster manage` would allow that.
	KeepsSettings bool `json:"keeps_settings,omitempty"`
	// AwaitsConsent is true if Remora manages the cluster, and that command would still allow it.
	AwaitsConsent bool `json:"awaits_consent,omitempty"`
	// Rescued lists the saved transactions, the newest last.
	Rescued []SavedFile `json:"rescued,omitempty"`
	// Properties are the tags and the other stored properties. Policy.Servers already includes them.
	Properties []policy.Properties `json:"properties,omitempty"`
	// Promotable are the servers that every route lists which a proxy may still hold.
	Promotable []topology.Addr `json:"promotable,omitempty"`
	// EverListed are the servers that any of these routes lists.
	EverListed []topology.Addr `json:"ever_listed,omitempty"`
	// Consumers have registered as replicas, but never answered as servers. They are not in Snapshot.
	Consumers []topology.Addr `json:"consumers,omitempty"`
	// LacksDoubts is true until the data format of the fleet can store doubts.
	LacksDoubts bool `json:"lacks_doubts,omitempty"`
	// LacksColumnDoubts is true until it can store [DoubtColumnsMissing].
	LacksColumnDoubts bool `json:"lacks_column_doubts,omitempty"`
	// LacksLonePrimary is true until it can store a [LoweredWait].
	LacksLonePrimary bool `json:"lacks_lone_primary,omitempty"`
}

// PastRecoveries is what decisions need of the history of a cluster.
type PastRecoveries struct {
	// Last is the last ended recovery that had started.
	Last *Recovery `json:"last,omitempty"`
	// Stopped is a failover after Last that a hook stopped before it started.
	Stopped *Recovery `json:"stopped,omitempty"`
	// ChainStart is the [ChainStart] of the history.
	ChainStart time.Time `json:"chain_start,omitzero"`
	// Losses are the recoveries that may have lost transactions and that nobody has acknowledged.
	Losses []Recovery `json:"losses,omitempty"`
	// NextID is the ID of the next recovery.
	NextID string `json:"next_id,omitempty"`
}

// Installation is what decisions need of the configuration of the sidecars.
type Installation struct {
	// NeedsProxy is true if the cluster has hostgroups, so that clients need a ProxySQL.
	NeedsProxy bool `json:"needs_proxy,omitempty"`
	// HasAllowList is true if discovery.allow is not empty, so that Remora may contact no stranger.
	HasAllowList bool `json:"has_allow_list,omitempty"`
	// LeaseTime is the longest lease.ttl plus the longest lease.fence_time of the fleet.
	LeaseTime policy.Duration `json:"lease_time,omitempty"`
	// BlockingHooks are the hooks that can stop a failover.
	BlockingHooks []BlockingHook `json:"blocking_hooks,omitempty"`
	// Untrusted are the servers that get no password, because the leader's file does not list them.
	Untrusted []topology.Addr `json:"untrusted,omitempty"`
	// Pods are the pods of the nodes that run on Kubernetes, by node.
	Pods map[string]topology.Pod `json:"pods,omitempty"`
}

// Samples are the results of slow readings, which no cycle waits for.
type Samples struct {
	// ServerTests are the results of the leader's last tests on the servers.
	ServerTests []ServerTest `json:"server_tests,omitempty"`
	Heartbeats  Heartbeats   `json:"heartbeats,omitzero"`
	// OwnTables is set only for the decision about one clone.
	OwnTables *OwnTables `json:"-"`
	// TableNames is the last comparison of the names of tables.
	TableNames TableNames `json:"table_names,omitzero"`
	// Upstream describes the servers outside of the cluster that it follows, or may follow.
	Upstream Upstream `json:"upstream,omitzero"`
	// FailedQueries are the queries of the policy that have failed.
	FailedQueries []FailedQuery `json:"failed_queries,omitempty"`
	// WithoutDNS are the servers for whose names the leader gets no prompt answer from a name server.
	WithoutDNS []topology.Addr `json:"without_dns,omitempty"`
	// Foreign are the servers of other clusters that replicate from this one, or from which this
	// one replicates.
	Foreign []topology.Addr `json:"foreign,omitempty"`
}

// LeaderMemory is what the present leader has done and observed. The next one starts without it.
type LeaderMemory struct {
	// Attempts are the recent runs of steps. Those of a recovery belong to the open intent.
	Attempts Attempts `json:"attempts,omitempty"`
	// PendingStatements are the servers on which a statement that starts replication may still be
	// running.
	PendingStatements []PendingStatement `json:"pending_statements,omitempty"`
	// Reverts are the reverts that are running.
	Reverts []RunningRevert `json:"reverts,omitempty"`
	// Preparation is the wait of a requested switchover for its target.
	Preparation *Preparation `json:"preparation,omitempty"`
	// ActiveFindings are the present findings, each with the time of its beginning.
	ActiveFindings []ActiveFinding `json:"active_findings,omitempty"`
	ObservedWriter ObservedWriter  `json:"observed_writer,omitzero"`
	FirstSeen      FirstSeen       `json:"first_seen,omitzero"`
	Symptoms       Symptoms        `json:"symptoms,omitzero"`
	// Claims are the transactions of replicas that the leader has not found on the primary yet.
	Claims []Claim `json:"claims,omitempty"`
	// FailedChecks are the reasons why the last attempt to manage a new cluster was refused.
	FailedChecks []Refusal `json:"failed_checks,omitempty"`
}

// FailedQuery describes why the queries of the policy have failed on a server.
type FailedQuery struct {
	Server topology.Addr `json:"server"`
	// Error describes the failure.
	Error string `json:"error"`
}

// Downtime is a period in which a server causes no automatic failover.
type Downtime struct {
	Server topology.Addr `json:"server"`
	// Until is the end of the downtime. A drain has none.
	Until  time.Time `json:"until,omitzero"`
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by,omitempty"`
	// Operation is the ID of the operation that has drained the server.
	Operation string `json:"operation,omitempty"`
	// WasStopped is true if a person had stopped replication before the drain.
	WasStopped bool `json:"was_stopped,omitempty"`
}

// IsDrain reports whether the downtime lasts until somebody ends it.
func (d *Downtime) IsDrain() bool { return d.Operation != "" }

// Lasts reports whether the downtime has not ended at a time.
func (d *Downtime) Lasts(now time.Time) bool { return d.IsDrain() || d.Until.After(now) }

// FirstSeen contains the times when this leader first saw the committed state, on its own clock.
// The times in the ledger are from the clock of an earlier leader, which may be different. Zero:
// unknown.
type FirstSeen struct {
	// Intent is when this leader first saw the open intent.
	Intent time.Time `json:"intent,omitzero"`
	// Route is when this leader first saw the route at its epoch.
	Route time.Time `json:"route,omitzero"`
	// Sources has the time since which each server has had its present source, or none, in every
	// reading during the open intent.
	Sources map[topology.Addr]time.Time `json:"sources,omitempty"`
	// Backlog is the highest number of unapplied transactions of each server during the open intent.
	Backlog map[topology.Addr]uint64 `json:"backlog,omitempty"`
	// Unpromoted is true if this leader has not promoted the new primary, and no route names it. If
	// it is writable, an earlier leader or a person has done that. So the promotion is repeated.
	Unpromoted bool `json:"unpromoted,omitempty"`
	// Ended is when this node saw the end of the last recovery. Zero: it was not running or not up to
	// date then.
	Ended time.Time `json:"ended,omitzero"`
}

// ClockTolerance is how far the clocks of two sidecars may differ.
const ClockTolerance = time.Minute

// PendingStatement is a server that may still execute a statement of an interrupted repair or an
// abandoned act. A stopped replica may start to receive from the old primary a moment later. Its
// readings prove nothing until that is over. A server that cannot be read is no special case, so
// nobody waits longer for a frozen server.
type PendingStatement struct {
	Server topology.Addr `json:"server"`
	// Until is when that was over: a later reading counts. Zero: it is not over.
	Until time.Time `json:"until,omitzero"`
}

// Claim is a set of transactions that a replica has executed and that claim to be from the primary.
// No reading of the primary has had them so far, usually because the replica was read later.
type Claim struct {
	Server topology.Addr `json:"server"`
	// Set contains the GTIDs of the transactions.
	Set gtid.Set `json:"set"`
	// Since is the time of the replica's reading.
	Since time.Time `json:"since"`
	// BootID is the boot ID of the primary at that time.
	BootID string `json:"boot_id,omitempty"`
	// Uptime is the uptime of the primary at that time.
	Uptime topology.Duration `json:"uptime"`
}
