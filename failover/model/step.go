package model

import (
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Step is one remaining action. A plan is data: one place executes it, and only [Remaining] says
// whether a step is done.
type Step struct {
	// Kind is what the step does.
	Kind StepKind `json:"kind"`
	// Target is the server that the step changes.
	Target topology.Addr `json:"target,omitempty"`
	// Source is the new source for Repoint, and the old primary for Locate. For StopReceiving it is
	// the old source, by the name that Target uses.
	Source topology.Addr `json:"source,omitempty"`
	// Until is what Target must have executed for CatchUp. For SaveErrant, Discard and Inject it
	// contains the transactions concerned, and for ReleaseCommits those that the replicas have.
	// For Repoint, a replica with an old GTID position continues after them.
	Until gtid.Set `json:"until,omitzero"`
	// Without GTID. CatchUp: the position of its source's binary log that Target must have executed.
	// Repoint: the position in the log of Source at which Target continues, if it is at
	// CurrentPosition in the log of its present source, or without one at the end of its own log.
	Position topology.Coordinates `json:"position,omitzero"`
	// CurrentPosition is where Target must be for a Repoint without GTID.
	CurrentPosition topology.Coordinates `json:"current_position,omitzero"`
	// Wait is how long the step may take. With zero, the default of the executor applies.
	Wait policy.Duration `json:"wait,omitempty"`
	// GracePeriod is how long open transactions may continue before SetReadOnly ends them. 0: it ends
	// them at once.
	GracePeriod policy.Duration `json:"grace_period,omitempty"`
	// ProxiesAreIdle is true if no proxy can send another statement, so SetReadOnly need not wait
	// until the sessions are idle.
	ProxiesAreIdle bool `json:"-"`
	// Mode is what the proxies must acknowledge for FenceProxies.
	Mode topology.Mode `json:"mode,omitempty"`
	// Reconnect makes StartReplica restart a running IO thread.
	Reconnect bool `json:"-"`
	// TestsCommit makes SetWritable fail unless Target first commits a test write.
	TestsCommit bool `json:"-"`
	// NewPassword makes Repoint set the replication account even if the source stays the same.
	NewPassword bool `json:"new_password,omitempty"`
	// SemiSync describes how to set semi-sync on Target (Promote, Repoint, SetSemiSync).
	SemiSync *SemiSyncPlan `json:"semi_sync,omitempty"`
	// BlocksWrites is true if writes wait for Target, which becomes the primary or has to acknowledge
	// (CatchUp, ApplyRelayLog, Locate, Promote, Repoint, StartReplica). Then sessions are ended that
	// block its applier or the stop of replication. ApplyRelayLog and Repoint also remove its
	// replication delay.
	BlocksWrites bool `json:"blocks_writes,omitempty"`
	// Events are those of the old primary (Promote), of which the disabled ones stay disabled; nil:
	// unknown. With SetWritable, the events are enabled again that were enabled before. The history
	// does not contain this field.
	Events *topology.Events `json:"-"`
	// EventsOf is the server to which Events belong (Promote, EnableEvents); empty for another site.
	EventsOf topology.Addr `json:"-"`
	// Model is a replica whose security options the new channel of Target gets (Repoint). The history
	// does not contain this field.
	Model topology.Addr `json:"-"`
	// Replaces selects the channel of a multi-source replica by its present source (Repoint). The
	// history does not contain this field.
	Replaces topology.Addr `json:"-"`
	// Undo is the source from which Target replicates without errors before a Repoint. If Target
	// cannot replicate from Source, it returns there. The history does not contain this field.
	Undo topology.Addr `json:"-"`
	// Delay is a replication delay that Repoint sets again.
	Delay policy.Duration `json:"delay,omitempty"`
	// Effects are what the step destroys, and the settings of a person that it changes.
	Effects []Effect `json:"effects,omitempty"`
	// Upstream is set by the executor. The history does not contain this field.
	Upstream *UpstreamPlan `json:"-"`
	// Suspended is that of the record of Target. It is set by the executor.
	Suspended Suspended `json:"-"`
	// Relaxed is that of the record of Target. It is set by the executor.
	Relaxed Relaxed `json:"-"`
	// Settings are the variables of SetVariables and ConfigureApplier.
	Settings []Setting `json:"-"`
	// Announce commits a temporary change before the adapter makes it. It is set by the executor.
	Announce func(Change) error `json:"-"`
	// Limits are set by the guard. The history does not contain this field.
	Limits Limits `json:"-"`
	// Optional steps may fail: the recovery continues, and a repair does the rest later.
	Optional bool `json:"optional,omitempty"`
	// OnlyWaits is true if the step waits for something that others must change. Its success does not
	// advance the plan.
	OnlyWaits bool `json:"only_waits,omitempty"`
	// EndsWithFailover is true if an operator can end the wait with a forced failover.
	EndsWithFailover bool `json:"-"`
	// Reason describes in a sentence why the step is needed.
	Reason string `json:"reason"`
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

// String returns the step in words: "repoint b:3306 to c:3306".
func (s Step) String() string {
	if s.Reconnect { // attempts are counted by this text, and must not use up those of a start
		return "reconnect " + string(s.Target) + " to " + string(s.Source)
	}
	return strings.NewReplacer(
		"TARGET", string(s.Target), "SOURCE", string(s.Source), "MODE", string(s.Mode), "SETTINGS", s.SemiSync.String(),
	).Replace(s.Kind.Info().Name)
}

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
		if s.Position.IsZero() && s.Undo == "" {
			return s.Source, true
		}
		return "", true
	case StartsFromAnySource:
		return "", true
	default:
		return "", false
	}
}
