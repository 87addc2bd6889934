package model

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// OperationKind is the kind of a long operation.
type OperationKind string

// The kinds.
const (
	AddServer           OperationKind = "add"
	RejoinServer        OperationKind = "rejoin"
	MoveReplicas        OperationKind = "move"
	DrainServer         OperationKind = "drain"
	UndrainServer       OperationKind = "undrain"
	RollingRestart      OperationKind = "rolling_restart"
	ScheduledSwitchover OperationKind = "switchover"
	SiteSwitch          OperationKind = "site_switch"
	SiteTakeover        OperationKind = "site_takeover"
	SiteRejoin          OperationKind = "site_rejoin"
	SiteRebuild         OperationKind = "site_rebuild"
)

// IsOfSite reports whether the kind is a site switch, a takeover or a site rejoin. These change the
// record of the site.
func (k OperationKind) IsOfSite() bool {
	return k == SiteSwitch || k == SiteTakeover || k == SiteRejoin
}

// OperationState indicates whether an operation continues.
type OperationState string

// The states. An operator can resume an operation that is paused or has failed.
const (
	OperationScheduled OperationState = "scheduled"
	OperationRunning   OperationState = "running"
	OperationPaused    OperationState = "paused"
	OperationFailed    OperationState = "failed"
	OperationSucceeded OperationState = "succeeded"
	OperationCancelled OperationState = "cancelled"
	OperationExpired   OperationState = "expired"
)

// Phase describes how far an operation has come with one server.
type Phase string

// The phases, in their order. No operation has all of them.
const (
	PhaseWaiting    Phase = "waiting"
	PhaseSwitching  Phase = "switching"
	PhaseDraining   Phase = "draining"
	PhaseCommand    Phase = "command"
	PhaseCopying    Phase = "copying"
	PhaseReverting  Phase = "reverting"
	PhaseStarting   Phase = "starting"
	PhaseAttaching  Phase = "attaching"
	PhaseMoving     Phase = "moving"
	PhaseCatchingUp Phase = "catching_up"
	PhaseDone       Phase = "done"
)

// DependsOnLeader reports whether a change of the leader interrupts the phase.
func (p Phase) DependsOnLeader() bool {
	return p == PhaseCommand || p == PhaseCopying || p == PhaseReverting
}

// Order is what an operator asks of a long operation.
type Order struct {
	// Kind is the kind of operation. In a request, the route determines it.
	Kind OperationKind `json:"kind,omitempty"`
	// Server is the server to add, rejoin, drain or undrain.
	Server topology.Addr `json:"server,omitempty"`
	// Clone replaces all data of Server with a copy (add, rejoin).
	Clone bool `json:"clone,omitempty"`
	// Donor is the server to copy. If it is empty, Remora chooses one.
	Donor topology.Addr `json:"donor,omitempty"`
	// Discard reverts the transactions that the primary lacks (rejoin).
	Discard bool `json:"discard,omitempty"`
	// AllowDataLoss continues if such transactions cannot be saved (rejoin, site rebuild).
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Restored confirms that the data are complete (rejoin).
	Restored bool `json:"restored,omitempty"`
	// Moves run in this order, with one task each. The first failure, or a recovery, ends them (move).
	Moves []Move `json:"moves,omitempty"`
	// Command names the entry of `commands` that restarts one server (rolling restart).
	Command string `json:"command,omitempty"`
	// Series is the release series to which the command upgrades, such as "8.4".
	Series string `json:"series,omitempty"`
	// PauseBeforeSwitchover pauses a rolling restart when only the primary remains.
	PauseBeforeSwitchover bool `json:"pause_before_switchover,omitempty"`
	// To is the new primary of the switchover. If it is empty, Remora chooses one.
	To topology.Addr `json:"to,omitempty"`
	// Throttle lets the proxies slow down writes until a replica has caught up (drain, rolling
	// restart, scheduled switchover).
	Throttle bool `json:"throttle,omitempty"`
	// Holds makes the proxies hold writes during a site switch from an upstream without a fleet.
	Holds bool `json:"holds,omitempty"`
	// StartAt is the time of the start. Without it, the operation starts at once.
	StartAt time.Time `json:"start_at,omitzero"`
	// Timeout limits each phase of a server. The default is one hour, or clone.timeout for a copy.
	Timeout policy.Duration `json:"timeout,omitempty"`
	// SwitchoverTimeout replaces switchover.timeout of the policy.
	SwitchoverTimeout policy.Duration `json:"switchover_timeout,omitempty"`
	// EndReadsAfter is how long a drain waits for sessions that still read. They get errors when the
	// server stops. With zero, the drain fails at Timeout instead.
	EndReadsAfter policy.Duration `json:"end_reads_after,omitempty"`
	Reason        string          `json:"reason,omitempty"`
	By            string          `json:"by,omitempty"`
}

// Operation is the record of a long operation in the ledger. Package operation computes what
// remains from this record and the assessment, so every leader can continue it.
type Operation struct {
	// ID identifies the operation for people, as in "main-op3". A dry run has none.
	ID string `json:"id,omitempty"`
	// Request is the ID of the operator's request.
	Request string `json:"request,omitempty"`
	Cluster string `json:"cluster"`
	Order
	// MayDeleteData is true if the operator of an addition has allowed a copy over existing data.
	MayDeleteData bool `json:"may_delete_data,omitempty"`
	// IsAutomatic is true if the policy has asked for it.
	IsAutomatic bool `json:"is_automatic,omitempty"`
	// State is scheduled, running, paused, failed, succeeded, cancelled or expired.
	State OperationState `json:"state"`
	// IsCancelling is true if it ends as soon as that leaves no server half done.
	IsCancelling bool `json:"is_cancelling,omitempty"`
	// IsInterrupted is true if it has failed because the result of its work is unknown.
	IsInterrupted bool `json:"is_interrupted,omitempty"`
	// Message is the reason why it has this state, unless that is obvious.
	Message string `json:"message,omitempty"`
	// Remedy is the next step for an operator, if it has stopped.
	Remedy string `json:"remedy,omitempty"`
	// Warnings are what an operator should know before the start.
	Warnings []string `json:"warnings,omitempty"`
	// Tasks has one entry for each server, in the planned order.
	Tasks []Task `json:"tasks"`
	// Switchover is the request ID of its last switchover.
	Switchover string `json:"switchover,omitempty"`
	// Plan lists the expected steps of a rejoin or of moves. Only a dry run has it.
	Plan []Step `json:"plan,omitempty"`
	// RowsToRevert counts the row changes that a rejoin would revert. Only a dry run has it.
	RowsToRevert int `json:"rows_to_revert,omitempty"`
	// Steps are the last steps that it has executed on servers.
	Steps []StepResult `json:"steps,omitempty"`
	// StartedAt is when it started. It is omitted before its scheduled time.
	StartedAt time.Time `json:"started_at,omitzero"`
	// ChangedAt is the time of the last change of this record.
	ChangedAt time.Time `json:"changed_at,omitzero"`
	// Version counts the changes of this record.
	Version uint64 `json:"version,omitempty"`
	// Progress is what the leader is doing now. The ledger does not store it.
	Progress Progress `json:"progress,omitzero"`
}

// Task is the part of an operation that concerns one server.
type Task struct {
	Server topology.Addr `json:"server"`
	// Phase is waiting, switching, draining, command, copying, reverting, starting, attaching,
	// moving, catching_up or done.
	Phase Phase `json:"phase"`
	// Since is when the phase began.
	Since time.Time `json:"since,omitzero"`
	// Donor is the server from which it gets a copy.
	Donor topology.Addr `json:"donor,omitempty"`
	// BootID is the boot ID of the server before the command.
	BootID string `json:"boot_id,omitempty"`
	// Series is the release series of the server before the command.
	Series string `json:"series,omitempty"`
	// OldSource is the source of a replica before its move.
	OldSource topology.Addr `json:"old_source,omitempty"`
	// WasReplicating is true if replication ran before the moves. If they stop, a repair starts it.
	WasReplicating bool `json:"was_replicating,omitempty"`
	// StepCount counts the steps that the move has executed.
	StepCount int `json:"step_count,omitempty"`
	// Goal contains the transactions that the primary had when the server began to catch up, or
	// when its reads had ended.
	Goal gtid.Set `json:"goal,omitzero"`
}

// Progress describes the present moment of an operation.
type Progress struct {
	// Activity describes what Remora does or waits for.
	Activity string `json:"activity,omitempty"`
	// Copied is the number of bytes that a copy has transferred.
	Copied uint64 `json:"copied,omitempty"`
	// Total is the estimated size of the copy, in bytes.
	Total uint64 `json:"total,omitempty"`
	// Remaining is the estimated time until the end of the copy.
	Remaining policy.Duration `json:"remaining,omitempty"`
	// BlockedSince is since when a problem has prevented progress.
	BlockedSince time.Time `json:"blocked_since,omitzero"`
}

// NoteCopy records the bytes of a copy that has run for some time. A copy that has not advanced
// gets no estimate, because it may wait for a donor that is down.
func (p *Progress) NoteCopy(copied, total uint64, elapsed time.Duration) {
	hasAdvanced := copied > p.Copied
	p.Copied, p.Total, p.Remaining = copied, max(total, copied), 0
	if hasAdvanced {
		left := elapsed.Seconds() * float64(p.Total-copied) / float64(copied)
		p.Remaining = policy.Duration(time.Duration(min(left, 1e8)) * time.Second)
	}
}

// String returns the activity with the figures of a copy.
func (p Progress) String() string {
	return p.Activity + phrase.When(p.Total > 0, ": %s of %s (%d%%)", phrase.Bytes(p.Copied), phrase.Bytes(p.Total),
		int(100*float64(p.Copied)/float64(max(p.Total, p.Copied, 1)))) +
		phrase.When(p.Remaining > 0, ", about %s left", phrase.Duration(p.Remaining.D()))
}

// OperationChange is a new version of an operation, with its effect on a downtime.
type OperationChange struct {
	// Operation has the Version that it replaces.
	Operation Operation `json:"operation"`
	// Drain is a downtime to begin.
	Drain *Downtime `json:"drain,omitempty"`
	// Undrain is the server whose downtime ends.
	Undrain topology.Addr `json:"undrain,omitempty"`
	// Forget is the server of a refused addition. It leaves the cluster, so that no repair changes it.
	Forget topology.Addr `json:"forget,omitempty"`
	Top    *NewTopServer `json:"top,omitempty"`
}

// NewTopServer is the server of a standby that a rebuild has copied from the upstream.
type NewTopServer struct {
	Server topology.Addr `json:"server"`
	// Dropped are the transactions that the servers of the site had, and that the copy lacks.
	Dropped gtid.Set `json:"dropped,omitzero"`
	// Unchecked are the servers whose data could not be compared with the upstream.
	Unchecked []topology.Addr `json:"unchecked,omitempty"`
}

// String names the operation: "the drain of b:3306".
func (o *Operation) String() string {
	switch o.Kind {
	case AddServer:
		return fmt.Sprintf("the addition of %s", o.Server)
	case RollingRestart:
		return cmp.Or(phrase.When(o.Series != "", "the rolling upgrade to %s", o.Series), "the rolling restart")
	case MoveReplicas:
		first := xslices.Join(o.Moves[:min(1, len(o.Moves))], "", Move.String)
		return "the request to " + first + phrase.When(len(o.Moves) > 1, " (and %d more)", len(o.Moves)-1)
	case ScheduledSwitchover:
		return "the scheduled switchover"
	case SiteSwitch, SiteTakeover, SiteRejoin, SiteRebuild:
		return "the " + strings.ReplaceAll(string(o.Kind), "_", " ")
	default:
		return fmt.Sprintf("the %s of %s", o.Kind, o.Server)
	}
}

// IsOpen reports whether the leader works on the operation, or will.
func (o *Operation) IsOpen() bool {
	return o.State == OperationScheduled || o.State == OperationRunning || o.State == OperationPaused
}

// IsByToken reports whether a request with this API token has begun the operation. The server
// writes the end of By, so a client cannot forge it.
func (o *Operation) IsByToken(name string) bool {
	return IsSignedByToken(o.By, name)
}

// IsSignedByToken reports whether the API has added the name of a token to the name of a requester.
func IsSignedByToken(by, token string) bool {
	return by == "token "+token || strings.HasSuffix(by, " (token "+token+")")
}

// Current returns the task that has begun and not ended; nil if there is none.
func (o *Operation) Current() *Task {
	return xslices.FindPointer(o.Tasks, func(t *Task) bool { return t.Phase != PhaseWaiting && t.Phase != PhaseDone })
}

// IsResting reports whether the operation is paused, and changes nothing until an operator acts. A
// rolling restart first returns its current server to service.
func (o *Operation) IsResting() bool {
	if o.State != OperationPaused || o.IsCancelling || o.Kind.IsOfSite() {
		return false
	}
	t := o.Current()
	if t == nil {
		return true
	}
	return o.Kind != RollingRestart && !t.Phase.DependsOnLeader()
}

// Uses reports whether an open operation needs a server for itself.
func (o *Operation) Uses(a topology.Addr) bool {
	if !o.IsOpen() || a == "" {
		return false
	}
	t := cmp.Or(o.Current(), &Task{})
	isDonor := t.Phase == PhaseCopying && t.Donor == a
	return o.Server == a || t.Server == a || isDonor
}

// NeedsAdmin reports whether the operation runs a command of the configuration file, or sends a
// password to a new server.
func (k OperationKind) NeedsAdmin() bool {
	return k == AddServer || k == RollingRestart || k == SiteRebuild
}

// IsRejoin reports whether the operation makes a server a replica.
func (o *Operation) IsRejoin() bool { return o.Kind == AddServer || o.Kind == RejoinServer }

// IsRejoining reports whether the operation is an open addition or rejoin whose server does not
// replicate yet.
func (o *Operation) IsRejoining() bool {
	t := o.Current()
	return o.IsOpen() && o.IsRejoin() && (t == nil || t.Phase != PhaseCatchingUp)
}

// Replaces returns the servers whose data or source an open operation is about to replace. Those of
// a rebuild all count from when the first one is the top server.
func (o *Operation) Replaces() (list []topology.Addr) {
	if o.IsRejoining() {
		return []topology.Addr{o.Server}
	}
	if o.Kind != SiteRebuild || !o.IsOpen() {
		return nil
	}
	for n, t := range o.Tasks {
		if t.Phase == PhaseCatchingUp || t.Phase == PhaseDone {
			continue
		}
		list = append(list, t.Server)
		if n == 0 {
			break
		}
	}
	return list
}

// Supersedes reports whether the operation leaves nothing to do for an earlier one that has failed.
func (o *Operation) Supersedes(failed *Operation) bool {
	endsDrain := o.Kind == UndrainServer && failed.Kind == DrainServer && o.Server == failed.Server
	return endsDrain || o.Repeats(failed)
}

// Repeats reports whether the operation has the same purpose as another one.
func (o *Operation) Repeats(other *Operation) bool {
	return o.Server == other.Server && (o.Kind == other.Kind || (o.IsRejoin() && other.IsRejoin()))
}

// Operations are those of one cluster, the newest last.
type Operations []Operation

// Find returns the operation with an ID, or with that of its request; nil if there is none.
func (l Operations) Find(id string) *Operation {
	if id == "" {
		return nil
	}
	return cmp.Or(xslices.FindPointer(l, func(o *Operation) bool { return o.ID == id }),
		xslices.FindPointer(l, func(o *Operation) bool { return o.Request == id })) // a client chooses the ID of its request
}

// Conflict returns an open operation that cannot run together with o; nil if there is none.
func (l Operations) Conflict(o *Operation) *Operation {
	if o.Kind == SiteTakeover { // an emergency does not wait
		return nil
	}
	t := cmp.Or(o.Current(), &Task{})
	for n := range l {
		x := &l[n]
		if x.ID == o.ID || x.Kind == SiteTakeover {
			continue
		}
		if (x.Kind == MoveReplicas) != (o.Kind == MoveReplicas) {
			continue // another operation may be waiting for this move, and each step is checked anyway
		}
		if (x.Kind == UndrainServer && o.IsRejoin()) || (o.Kind == UndrainServer && x.IsRejoin()) {
			continue // an undrain waits for the rejoin of its server
		}
		isSameWork := x.IsOpen() && o.Repeats(x)
		usesServer := x.Uses(o.Server) || x.Uses(t.Server)
		usesDonor := t.Phase == PhaseCopying && x.Uses(t.Donor)
		if isSameWork || usesServer || usesDonor {
			return x
		}
	}
	return nil
}

// FailureReportedFor is how long the status shows an operation that has failed or expired.
const FailureReportedFor = 24 * time.Hour

// Notable returns the operations that are open, and those that have failed or expired recently
// without a new attempt. A failed move leaves nothing to do. The failure of an automatic operation
// stays, because it stops further ones.
func (l Operations) Notable(now time.Time) Operations {
	return xslices.Filter(l, func(o Operation) bool {
		isReported := o.IsAutomatic || now.Sub(o.ChangedAt) < FailureReportedFor
		return o.IsOpen() || (o.AwaitsNewAttempt() && isReported)
	})
}

// AwaitsNewAttempt reports whether the operation has stopped, and a repeated request replaces it.
func (o *Operation) AwaitsNewAttempt() bool {
	return (o.State == OperationFailed || o.State == OperationExpired) && o.Kind != MoveReplicas
}

// RejoinRequest returns the fields of an order that apply to a rejoin.
func (o Order) RejoinRequest() RejoinRequest {
	return RejoinRequest{Server: o.Server, Discard: o.Discard, Clone: o.Clone, AllowDataLoss: o.AllowDataLoss,
		Restored: o.Restored, Donor: o.Donor, By: o.By}
}

// Order returns the order that begins the rejoin.
func (r RejoinRequest) Order() Order {
	return Order{Kind: RejoinServer, Server: r.Server, Discard: r.Discard, Clone: r.Clone,
		AllowDataLoss: r.AllowDataLoss, Restored: r.Restored, Donor: r.Donor, By: r.By}
}

// NeedsOperator reports whether the operation has stopped with a remedy for a person.
func (o *Operation) NeedsOperator() bool { return o.Remedy != "" }
