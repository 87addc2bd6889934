package model

import (
	"cmp"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Step is one remaining action. A plan is data: one place executes it, and only [Remaining] says
// whether a step is done. The history contains only the fields with a JSON name.
type Step struct {
	// Kind is what the step does.
	Kind StepKind `json:"kind"`
	// Target is the server that the step changes.
	Target topology.Addr `json:"target,omitempty"`
	// Source is the new source for Repoint, and the old primary for Locate. For StopReceiving it is
	// the old source, by the name that Target uses.
	Source topology.Addr `json:"source,omitempty"`
	// Reason describes in a sentence why the step is needed.
	Reason string `json:"reason"`

	// Until is what Target must have executed for CatchUp. For SaveErrant, Revert and Inject it
	// contains the transactions concerned, and for ReleaseCommits those that the replicas have.
	// For Repoint, a replica with an old GTID position continues after them.
	Until gtid.Set `json:"until,omitzero"`
	// Without GTID. CatchUp: the position of its source's binary log that Target must have executed.
	// Repoint: the position in the log of Source at which Target continues, if it is at
	// CurrentPosition in the log of its present source, or without one at the end of its own log.
	Position topology.Coordinates `json:"position,omitzero"`
	// CurrentPosition is where Target must be for a Repoint without GTID.
	CurrentPosition topology.Coordinates `json:"current_position,omitzero"`
	// SemiSync describes how to set semi-sync on Target (Promote, Repoint, SetSemiSync).
	SemiSync *SemiSyncPlan `json:"semi_sync,omitempty"`
	// ReadsStart lets SetReadOnly first ask whether the server has started writable. The server
	// forgets that afterwards, and no fence that clients wait for has time for the question.
	ReadsStart bool `json:"-"`
	// Settings are the variables of SetVariables and ConfigureApplier. RestoreSyncing sets those
	// that still have their value from the start of the server, and Promote all that it may.
	Settings []Setting `json:"-"`
	// Events are those of the old primary (Promote), of which the disabled ones stay disabled; nil:
	// unknown. With SetWritable, the events are enabled again that were enabled before.
	Events *topology.Events `json:"-"`
	// EventsOf is the server to which Events belong (Promote, EnableEvents); empty for another site.
	EventsOf topology.Addr `json:"-"`
	// TestsCommit makes SetWritable fail unless Target first commits a test write.
	TestsCommit bool `json:"-"`

	// Mode is what the proxies must acknowledge for FenceProxies.
	Mode topology.Mode `json:"mode,omitempty"`
	// GracePeriod is how long open transactions may continue before SetReadOnly ends them. 0: it ends
	// them at once.
	GracePeriod policy.Duration `json:"grace_period,omitempty"`
	// ProxiesAreIdle is true if no proxy can send another statement, so SetReadOnly need not wait
	// until the sessions are idle.
	ProxiesAreIdle bool `json:"-"`

	// Wait is how long the step may take. With zero, the default of the executor applies.
	Wait policy.Duration `json:"wait,omitempty"`
	// Optional steps may fail: the recovery continues, and a repair does the rest later.
	Optional bool `json:"optional,omitempty"`
	// OnlyWaits is true if the step waits for something that others must change. Its success does not
	// advance the plan.
	OnlyWaits bool `json:"only_waits,omitempty"`
	// Retry makes ApplyRelayLog start an applier that has failed, and leave the receiver as it is.
	Retry Retry `json:"-"`
	// EndsWithFailover is true if an operator can end the wait with a forced failover.
	EndsWithFailover bool `json:"-"`
	// BlocksWrites is true if writes wait for Target, which becomes the primary or has to acknowledge
	// (CatchUp, ApplyRelayLog, Locate, Promote, Repoint, StartReplica). Then sessions are ended that
	// block its applier or the stop of replication. ApplyRelayLog and Repoint also remove its
	// replication delay.
	BlocksWrites bool `json:"blocks_writes,omitempty"`

	ChannelOptions
	Execution
}

// ChannelOptions describe how Repoint and StartReplica set up a replication channel.
type ChannelOptions struct {
	// NewPassword makes Repoint set the replication account even if the source stays the same.
	NewPassword bool `json:"new_password,omitempty"`
	// Reconnect makes StartReplica restart a running IO thread.
	Reconnect bool `json:"-"`
	// Delay is a replication delay that Repoint sets again.
	Delay policy.Duration `json:"delay,omitempty"`
	// Model is a replica whose security options the new channel of Target gets (Repoint).
	Model topology.Addr `json:"-"`
	// Replaces selects the channel of a multi-source replica by its present source (Repoint).
	Replaces topology.Addr `json:"-"`
	// ReturnsTo is the source from which Target replicates without errors before a Repoint. If Target
	// cannot replicate from Source, it returns there.
	ReturnsTo topology.Addr `json:"-"`
}

// Execution is what the guard and the executor add to a planned step.
type Execution struct {
	// Effects are what the step destroys, and the settings of a person that it changes.
	Effects []Effect `json:"effects,omitempty"`
	// Limits are set by the guard.
	Limits Limits `json:"-"`
	// Upstream describes the channel from the upstream.
	Upstream *UpstreamPlan `json:"-"`
	// TLS is how the cluster has encrypted its replication, for a Target that becomes a replica.
	TLS topology.ChannelTLS `json:"-"`
	// MayHaveUsedTLS is true if the ledger cannot say that. Target then uses TLS if its source has it.
	MayHaveUsedTLS bool `json:"-"`
	// UndoList is that of the record of Target.
	UndoList UndoList `json:"-"`
	// Removed are the GTIDs that Target must not give to new transactions.
	Removed gtid.Set `json:"-"`
	// Announce commits a temporary change before the adapter makes it.
	Announce func(Change) error `json:"-"`
}

// Stage is a group of steps that may run at the same time. The next stage starts when all steps
// that are not optional have ended.
type Stage []Step

// String lists the steps: "promote b:3306, repoint c:3306 to b:3306".
func (s Stage) String() string {
	return xslices.Join(s, ", ", Step.String)
}

// StepResult is the result of a step, for the history.
type StepResult struct {
	Step Step `json:"step"`
	// Started is when the step started.
	Started time.Time       `json:"started"`
	Took    policy.Duration `json:"took"`
	// Node is the leader that executed it.
	Node string `json:"node"`
	// Error is empty if the step succeeded.
	Error string `json:"error,omitempty"`
}

// StepKey identifies a step across plans. It has the values that the name of the step shows.
type StepKey struct {
	// Kind is what the step does.
	Kind StepKind `json:"kind"`
	// Target is the server that the step changes.
	Target topology.Addr `json:"target,omitempty"`
	// Source is the new source of Target.
	Source topology.Addr `json:"source,omitempty"`
	// Variant is the mode of the proxies, the semi-sync settings, or "reconnect".
	Variant string `json:"variant,omitempty"`
}

const reconnect = "reconnect"

// Key returns what identifies the step.
func (s Step) Key() StepKey {
	key := StepKey{Kind: s.Kind, Target: s.Target}
	switch {
	case s.Reconnect: // it must not use up the attempts of a start
		key.Source, key.Variant = s.Source, reconnect
	case s.Retry != NoRetry:
		key.Variant = retry
	case s.Kind == FenceProxies:
		key.Variant = string(s.Mode)
	case s.Kind == SetSemiSync:
		key.Variant = s.SemiSync.String()
	case strings.Contains(s.Kind.Info().Name, "SOURCE"):
		key.Source = s.Source
	}
	return key
}

// String returns the step in words: "repoint b:3306 to c:3306".
func (k StepKey) String() string {
	name := cmp.Or(k.Kind.Info().Name, string(k.Kind)+" TARGET") // the history can have steps of other releases
	if k.Variant == reconnect {
		name = "reconnect TARGET to SOURCE"
	}
	if k.IsRetry() {
		name = "start the failed applier on TARGET again"
	}
	return strings.NewReplacer("TARGET", string(k.Target), "SOURCE", string(k.Source), "VARIANT", k.Variant).Replace(name)
}

// String returns the words of the step's [StepKey].
func (s Step) String() string { return s.Key().String() }

// Limit returns the time limit of the step.
func (s Step) Limit() time.Duration {
	if s.Wait > 0 {
		return s.Wait.D()
	}
	return topology.Allow(s.Kind.Info().Limit, s.Limits.RoundTrip)
}

// Starts reports whether the step can start replication on its target, and returns the source. An
// empty source is the previous one of the target. See [ReplicationStart].
func (s Step) Starts() (source topology.Addr, starts bool) {
	switch s.Kind.Info().Starts {
	case StartsFromSource:
		return s.Source, true
	case StartsAfterMove:
		if s.Position.IsZero() && s.ReturnsTo == "" {
			return s.Source, true
		}
		return "", true
	case StartsFromAnySource:
		return "", true
	default:
		return "", false
	}
}
