package model

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Kind is the kind of a recovery.
type Kind string

// The kinds.
const (
	KindFailover   Kind = "failover"
	KindSwitchover Kind = "switchover"
	// KindOutage is an outage of the primary that ended without a failover. It exists in the history
	// only.
	KindOutage Kind = "outage"
	// KindTakeover is the takeover of a site. It exists in the history only.
	KindTakeover Kind = "takeover"
	// KindSuppressed is a failover that did not start because the cluster was paused or observed. It
	// exists in the history only.
	KindSuppressed Kind = "suppressed"
)

// Intent is the committed decision to change the primary of a cluster. While it is open, every
// proxy blocks writes: fenced for a failover, paused for a switchover, which may first regroup
// replicas. It ends when the route is committed, with To as writer or after a rollback with From.
// It has many fields because it is one flat JSON document.
type Intent struct {
	// ID identifies the recovery for people, as in "main-12".
	ID string `json:"id"`
	// Request is the ID of the operator's request. It is empty for an automatic recovery.
	Request string `json:"request,omitempty"`
	Cluster string `json:"cluster"`
	// Kind is the kind of recovery, such as "failover" or "switchover".
	Kind Kind `json:"kind"`
	// From is the old primary.
	From topology.Addr `json:"from"`
	// To is the server to promote.
	To topology.Addr `json:"to"`
	// Reason describes in a sentence why the recovery started.
	Reason string `json:"reason"`
	// By names who asked.
	By string `json:"by,omitempty"`
	// Waived are the codes of the rules that do not apply to this recovery.
	Waived Waived `json:"waived,omitempty"`
	// Guarantee indicates whether To has every acknowledged transaction. It can only become weaker.
	Guarantee Guarantee `json:"guarantee,omitzero"`
	// Chosen is true if an operator named To. No other server replaces it; one with more transactions
	// becomes its donor.
	Chosen bool `json:"chosen,omitempty"`
	// Epoch is the epoch at which the proxies block writes. The ledger sets it.
	Epoch uint64 `json:"epoch"`
	// At is the time of the proposal. A switchover that has not passed its point of no return by
	// Deadline is rolled back.
	At time.Time `json:"at"`
	// Deadline is when a switchover is rolled back.
	Deadline time.Time `json:"deadline,omitzero"`

	Failure
	Origin
	Course
}

// Failure describes the outage for which a recovery has started.
type Failure struct {
	// Code is the finding that caused the recovery.
	Code Code `json:"code,omitempty"`
	// Evidence are the observations on which the decision was based.
	Evidence []string `json:"evidence,omitempty"`
	// WasDead is true if From was dead at the start. Otherwise it is replaced although it answers.
	WasDead bool `json:"was_dead,omitempty"`
	// LastWritable is the last time when clients were seen to write, if they could not write at the
	// start of the failover.
	LastWritable time.Time `json:"last_writable,omitzero"`
	// LastBlocked is the last time at which an outage was still seen. Other kinds do not have it.
	LastBlocked time.Time `json:"last_blocked,omitzero"`
	// IsUnconfirmed is true if only the sidecars noticed the outage. The primary did not restart, and
	// no proxy reported an error, so clients may have written all the time.
	IsUnconfirmed bool `json:"is_unconfirmed,omitempty"`
	// ChosenWithoutLeader is true if an operator promoted To while there was no leader. Nobody knows
	// for how long writes were impossible.
	ChosenWithoutLeader bool `json:"chosen_without_leader,omitempty"`
}

// Origin is the state of the cluster at the start of a recovery. It does not change afterwards.
type Origin struct {
	// FromBootID is the last known boot ID of From.
	FromBootID string `json:"from_boot_id,omitempty"`
	// WasUnsynced is true if From did not sync its commits to disk before a failover.
	WasUnsynced bool `json:"was_unsynced,omitempty"`
	// Risks are the places where a condition of the promises was not met.
	Risks []Risk `json:"risks,omitzero" feature:"risks"`
	// IsInStandby is true if the cluster is a standby, so that no client writes to From.
	IsInStandby bool `json:"is_in_standby,omitempty"`
	// Positions is true if the replicas use file and offset instead of GTID. Anchor is the position
	// at which they follow To. It is nil until that is known, which is before To becomes writable.
	Positions bool `json:"positions,omitempty"`
	// Replicas are the replicas of From at the time of the decision.
	Replicas []topology.Addr `json:"replicas,omitempty"`
	// Stopped are those of Replicas that were stopped or unreadable before the recovery.
	Stopped []topology.Addr `json:"stopped,omitempty"`
	// Settings are those that a person had made. Remora restores the ones that the recovery changes.
	Settings []ServerSettings `json:"settings,omitempty"`
	// OutsideSources are the sources of From that are not part of the cluster. To does not get them.
	OutsideSources []topology.Addr `json:"outside_sources,omitempty"`
	// Strangers are the replicas of From that are not members of the cluster. They keep their source.
	Strangers Strangers `json:"strangers,omitzero"`
}

// Course is what later commits add to an open recovery.
type Course struct {
	// Regroup are replicas that a switchover first moves to To, while the proxies still send writes
	// to From. It is empty once that has ended. See regroup.go.
	Regroup []topology.Addr `json:"regroup,omitempty"`
	Anchor  *Anchor         `json:"anchor,omitempty"`
	// LackingErrant are the servers that may never receive the errant transactions of To. They
	// count as incomplete once the route is committed.
	LackingErrant []topology.Addr `json:"lacking_errant,omitempty"`
	// Reopening indicates whether a failover returns to From. It is omitted if that was never tried.
	Reopening Reopening `json:"reopening,omitempty"`
	// CancelledBy is the operator who has cancelled the recovery. Nothing is promoted after that.
	CancelledBy string `json:"cancelled_by,omitempty"`
}

// Reopening is the state of a failover's return to its old primary.
type Reopening string

// The states.
const (
	ReopeningStarted   Reopening = "started"
	ReopeningAbandoned Reopening = "abandoned" // the failover continues, and does not try that again
)

// Title names the kind of the recovery for people, such as "forced failover". No decision may
// depend on it.
func (i *Intent) Title() string {
	return phrase.When(i.Waived.IsMoreThanPostponement(), "forced ") + string(i.Kind)
}

// Continue makes a reversed recovery promote To again.
func (i *Intent) Continue() {
	i.CancelledBy = ""
	if i.Reopening == ReopeningStarted {
		i.Reopening = ReopeningAbandoned
	}
}

// IsReversed reports whether the recovery no longer promotes To: it is cancelled, or it reopens
// From.
func (i *Intent) IsReversed() bool { return i.CancelledBy != "" || i.Reopening == ReopeningStarted }

// DescribeState completes a sentence whose subject is the open recovery: "is in progress".
func (i *Intent) DescribeState() string {
	switch {
	case i.CancelledBy != "":
		return "was cancelled by " + i.CancelledBy
	case i.Reopening == ReopeningStarted:
		return "is being rolled back"
	}
	return "is in progress"
}

// Is reports whether an ID is that of the recovery or that of its request.
func (i *Intent) Is(id string) bool { return id != "" && (i.ID == id || i.Request == id) }

// Mode returns what the proxies do with the writer while the intent blocks writes.
func (i *Intent) Mode() topology.Mode {
	if i.Kind == KindSwitchover {
		return topology.Paused
	}
	return topology.Fenced
}

// Request is the request of an operator for a recovery.
type Request struct {
	// ID stays the same if the request is repeated.
	ID string `json:"id"`
	// Kind is the kind of recovery, such as "failover" or "switchover".
	Kind Kind `json:"kind"`
	// To is the new primary. If it is empty, Remora chooses the best candidate.
	To topology.Addr `json:"to,omitempty"`
	// Force overrides the rules that can be overridden.
	Force  bool   `json:"force,omitempty"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Confirmed limits Force to the rules with these codes, which a person has seen in a dry run. If
	// it is omitted, there is no limit.
	Confirmed []string `json:"confirmed,omitzero"`
	// MayCatchUp lets the target of a switchover catch up first. Meanwhile the reply has no recovery,
	// and its decision has a preparation. Repeat the request within 5 s, or the preparation ends.
	MayCatchUp bool `json:"may_catch_up,omitempty"`
	// Throttle lets the proxies slow down writes during that time, as switchover.throttle does.
	Throttle bool `json:"throttle,omitempty"`
	// Timeout is the time limit. With zero, that of the policy applies.
	Timeout policy.Duration `json:"timeout,omitempty"`
}

// Recovery is one failover or switchover with its outcome, kept as history.
type Recovery struct {
	Intent Intent `json:"intent"`
	// Outcome describes how the recovery ended.
	Outcome Outcome `json:"outcome"`
	// To is the primary after the recovery.
	To topology.Addr `json:"to,omitempty"`
	// Steps are the executed steps with their results.
	Steps []StepResult `json:"steps"`
	// RoutedAt is when the new route was committed.
	RoutedAt time.Time `json:"routed_at,omitzero"`
	// PromotedWith are the transactions that To had at that time.
	PromotedWith gtid.Set `json:"promoted_with,omitzero"`
	// EndedAt is when the recovery ended.
	EndedAt time.Time `json:"ended_at,omitzero"`
	// WritesHeldAt is when the first proxy held writes, and WritesOpenedAt when the last one opened
	// for the new primary. Zero: not known.
	WritesHeldAt time.Time `json:"writes_held_at,omitzero"`
	// WritesOpenedAt is when the last proxy opened for the new primary.
	WritesOpenedAt time.Time `json:"writes_opened_at,omitzero"`
	// CommittedAt is when the first commit on the new primary had succeeded.
	CommittedAt time.Time `json:"committed_at,omitzero"`
	// AwaitsCommit is true if Remora expects such a commit, and has not seen it yet.
	AwaitsCommit bool `json:"awaits_commit,omitempty"`
	// Error describes what went wrong, if anything.
	Error string `json:"error,omitempty"`
	// Lost describes the known lost transactions, and the replicas that could not follow.
	Lost []LostPart `json:"lost,omitempty"`
	// IsCompared is true if the old primary has returned, and Lost has all that only it had.
	IsCompared bool `json:"is_compared,omitempty"`
	// Unreplicated are all transactions that only the old primary had when it returned. A reader of
	// its binary log may have published them. Until then, that applies to all beyond PromotedWith.
	Unreplicated gtid.Set `json:"unreplicated,omitzero" since:"3"`
	// HasNewLoss is true if a loss became known after the last acknowledgement.
	HasNewLoss bool `json:"has_new_loss,omitempty"`
	// MissingReplicas are those of the intent's Replicas that did not replicate from the primary when
	// the recovery ended.
	MissingReplicas []topology.Addr `json:"missing_replicas,omitempty"`
	// Hooks are the results of its hooks, in their order.
	Hooks []HookResult `json:"hooks,omitempty"`
	// PendingHooks are the hooks that still have to run: those that are missing in Hooks.
	PendingHooks policy.HookPoint `json:"pending_hooks,omitempty"`
	// Acknowledged is set when an operator has acknowledged the recovery. This ends the anti-flap
	// period.
	Acknowledged *Acknowledgement `json:"acknowledged,omitempty"`
}

// FailoversPerPeriod is how many automatic failovers without loss the anti-flap period allows.
const FailoversPerPeriod = 3

// ChainStart returns the end of the first of the last [FailoversPerPeriod] failovers in a history
// that begins with its oldest recovery. It is zero if there were fewer since an operator last
// acknowledged a recovery or switched over.
func ChainStart(history []Recovery) time.Time {
	count := 0
	for _, r := range slices.Backward(history) {
		hasFailed := r.Intent.Kind == KindFailover && r.Outcome == RolledBack && !r.Intent.IsReversed()
		if !r.Outcome.HasPromoted() && !hasFailed && r.Acknowledged == nil {
			continue
		}
		if r.Acknowledged != nil || r.Intent.Kind != KindFailover {
			break
		}
		if count++; count == FailoversPerPeriod {
			return r.EndedAt
		}
	}
	return time.Time{}
}

// NewPrimaryDied reports whether the new primary died before the recovery had ended. Its death is a
// new failure, so the anti-flap period does not apply.
func (r *Recovery) NewPrimaryDied() bool { return r != nil && r.Outcome.HasPromoted() && r.Error != "" }

// HasReopened reports whether a failover has ended by reopening its old primary. It accepts nil.
func (r *Recovery) HasReopened() bool {
	return r != nil && r.Outcome == RolledBack && r.Intent.Reopening == ReopeningStarted
}

// IsCancelledWithoutWrites reports whether a cancelled failover has not made its old primary
// writable.
func (r *Recovery) IsCancelledWithoutWrites() bool {
	return r.Intent.Kind == KindFailover && r.Intent.CancelledBy != "" && !r.HasReopened()
}

// HookResult is the result of a hook, for the history.
type HookResult struct {
	// Hook is the point at which the hook ran, such as "before_failover".
	Hook policy.HookPoint `json:"hook"`
	// Number is the position among the hooks of this point, counted from 1.
	Number int `json:"number"`
	// Command names the command in the configuration file, such as "commands.page".
	Command string `json:"command"`
	// Started is when the hook started.
	Started time.Time       `json:"started"`
	Took    policy.Duration `json:"took"`
	// Node is the leader that ran it.
	Node string `json:"node"`
	// Exit is the exit code; -1 if it did not start or was killed.
	Exit int `json:"exit"`
	// Output contains stdout and stderr. The middle of a long text is omitted. Only the routes for
	// recoveries have it, and only for the role operate.
	Output string `json:"output,omitempty"`
	// Error is empty if the hook succeeded.
	Error string `json:"error,omitempty"`
}

// String returns the name of the hook: "hook before_failover 1".
func (r HookResult) String() string { return fmt.Sprintf("hook %s %d", r.Hook, r.Number) }

// WithoutHookTexts returns the recovery as the role read may see it; nil for nil. The output of a
// hook can have passwords and rows, and earlier releases have stored its whole command line.
func (r *Recovery) WithoutHookTexts() *Recovery {
	if r == nil || len(r.Hooks) == 0 {
		return r
	}
	public := *r
	public.Hooks = slices.Clone(r.Hooks)
	for n := range public.Hooks {
		public.Hooks[n].Command, public.Hooks[n].Output = "", ""
	}
	return &public
}

// Acknowledgement records that an operator has seen a recovery.
type Acknowledgement struct {
	By string `json:"by"`
	// Comment is the operator's note.
	Comment string `json:"comment,omitempty"`
	// At is the time of the acknowledgement.
	At time.Time `json:"at"`
}

// Outcome is the result of a recovery.
type Outcome string

// The outcomes.
const (
	InProgress Outcome = "in progress"
	Succeeded  Outcome = "succeeded"
	// NoCommit is the outcome while the new primary is routed, but has not committed. Its first
	// commit changes this to Succeeded.
	NoCommit   Outcome = "no commit yet"
	RolledBack Outcome = "rolled back"
	Aborted    Outcome = "aborted" // stopped before it changed anything
)

// HasPromoted reports whether the recovery has ended with another primary.
func (o Outcome) HasPromoted() bool { return o == Succeeded || o == NoCommit }

// Without GTID positioning, a replica reports its position in the binary log of its source only.
// Positions in the logs of two servers have no relation. So the replicas of one source can be
// compared, but none of them can tell where to continue in the log of another one.
//
// One position is known in both logs: that of the new primary after it has applied everything and
// before it accepts writes. This is the anchor. A replica that is at the same position in the log
// of the old primary continues at the anchor in the log of the new one. No other replica can
// follow, because Remora cannot find out what it lacks.

// Anchor is one position in the history of a cluster, in the binary logs of the old primary and of
// the new one.
type Anchor struct {
	// Target is the new primary.
	Target topology.Addr `json:"target"`
	// Source is a position in the log of the old primary. Target had executed everything before it.
	Source topology.Coordinates `json:"source"`
	// At is a position in the log of Target. The old primary never had what follows it.
	At topology.Coordinates `json:"at"`
	// Complete is true if the log of From ended at Source, and From accepted no more writes.
	Complete bool `json:"complete,omitempty"`
}

// Regroups reports whether the recovery is still moving replicas below its target, and so does not
// block writes yet. It accepts nil.
func (i *Intent) Regroups() bool { return i != nil && len(i.Regroup) > 0 }

// CodeProxyDrift is the finding about changes in ProxySQL that Remora has reverted.
const CodeProxyDrift Code = "ProxyDrift"

// CodeRestartedUnsynced marks an outage in which the primary may have lost commits.
const CodeRestartedUnsynced Code = "PrimaryRestartedUnsynced"

// EndsOutage reports whether the state is one in which clients can write.
func (s State) EndsOutage() bool {
	return s == StateHealthy || s == StateNotReady || s == StateDegraded || s == StateMaintenance
}
