package model

import (
	"errors"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Owner is the part of the leader for which a step runs. It determines the priority of the step,
// and how its attempts are counted.
type Owner string

// The owners.
const (
	// OwnerRecovery has priority: its steps start at once, and cancel the short steps of all others.
	OwnerRecovery Owner = "recovery"
	OwnerRepair   Owner = "repair"
	OwnerSite     Owner = "site"
	// OwnerCommand stands for commands, the fixes of the doctor, and the short steps of operations.
	OwnerCommand Owner = "command"
	// OwnerOperation stands for the saves, reverts and clones of operations.
	OwnerOperation Owner = "operation"
)

// Attempt summarizes the recent runs of one step.
type Attempt struct {
	// Step identifies the step.
	Step StepKey `json:"step"`
	// Owner is the part of the leader for which it ran.
	Owner Owner `json:"owner"`
	// Count is the number of runs. For a recovery, these are the failures since the last success. For
	// other owners successful runs count too: a repair that is needed again has not helped.
	Count int `json:"count"`
	// First is when the first of these runs began.
	First time.Time `json:"first"`
	// Last is when the last run ended.
	Last time.Time `json:"last"`
	// Error is the error of the last run.
	Error string `json:"error,omitempty"`
	// IsTimeout is true if the last run has only reached its time limit.
	IsTimeout bool `json:"is_timeout,omitempty"`
	// HasSucceeded is true if any run has succeeded.
	HasSucceeded bool `json:"has_succeeded,omitempty"`
	// Solution is what an operator must do before the step can succeed. It is empty if the next run
	// may succeed.
	Solution string `json:"solution,omitempty"`
	// Until contains the transactions of the step that failed with a Solution.
	Until gtid.Set `json:"until,omitzero"`
}

// AppliesTo reports whether the attempt counts for a step. A final failure does not count if the
// step is about other transactions.
func (t *Attempt) AppliesTo(step Step) bool {
	return t.Step == step.Key() && (t.Solution == "" || t.Until.Equal(step.Until))
}

// Attempts are what the leader remembers of the steps that it has run, the most recent last. No
// method changes the list, because inputs share it.
type Attempts []Attempt

// Of returns the attempts of an owner.
func (l Attempts) Of(owner Owner) Attempts {
	return xslices.Filter(l, func(t Attempt) bool { return t.Owner == owner })
}

// Failing returns the steps of the open recovery whose last run has failed.
func (l Attempts) Failing() Attempts {
	return xslices.Filter(l, func(t Attempt) bool { return t.Owner == OwnerRecovery && t.Failed() })
}

// LastError returns the error of an owner's last run; empty if it has succeeded, or there was none.
func (l Attempts) LastError(owner Owner) string {
	own := l.Of(owner)
	if len(own) == 0 {
		return ""
	}
	return own[len(own)-1].Error
}

// Find returns the attempt of an owner at a step; the zero value if there is none.
func (l Attempts) Find(owner Owner, step Step) Attempt {
	t, _ := xslices.Find(l, func(t Attempt) bool { return t.Owner == owner && t.AppliesTo(step) })
	return t
}

// With returns the list after a run of a step. If err is a [FinalError], its solution is recorded.
// The attempts at repairs expire after [policy.RepairWindow].
func (l Attempts) With(owner Owner, res StepResult, err error) Attempts {
	l = xslices.Filter(l, func(t Attempt) bool {
		return t.Owner != OwnerRepair || res.Started.Sub(t.First) < policy.RepairWindow
	})
	if res.Step.Kind == Revert && res.Error == "" { // the next extra transactions are other ones
		saving := StepKey{Kind: SaveErrant, Target: res.Step.Target}
		l = xslices.Filter(l, func(t Attempt) bool { return t.Step != saving })
	}
	if res.Step.Kind == Detach && owner != OwnerRepair { // so the need for a source has not "returned"
		l = xslices.Filter(l, func(t Attempt) bool {
			return t.Step.Kind != Repoint || t.Step.Target != res.Step.Target || t.Failed()
		})
	}
	t := l.Find(owner, res.Step)
	if t.Step.Kind == "" || (owner == OwnerRecovery && !t.Failed()) {
		t.Step, t.Owner, t.First = res.Step.Key(), owner, res.Started
	}
	t.note(res, err)
	others := xslices.Filter(l, func(o Attempt) bool { return o.Owner != owner || o.Step != t.Step })
	return append(others, t)
}

func (t *Attempt) note(res StepResult, err error) {
	hasFailed := res.Error != ""
	t.Count++
	t.Last, t.Error = res.Started.Add(res.Took.D()), res.Error
	t.IsTimeout = hasFailed && res.Took.D() >= res.Step.Limit()
	t.HasSucceeded = t.HasSucceeded || !hasFailed
	t.Solution, t.Until = "", gtid.Set{}
	if final, ok := errors.AsType[*FinalError](err); ok {
		t.Solution, t.Until = final.Solution, res.Step.Until
	}
	countsOnlyFailures := t.Owner == OwnerRecovery || res.Step.Kind.Info().InParts
	if res.Step.OnlyWaits || (countsOnlyFailures && !hasFailed) {
		t.Count, t.Error = 0, ""
	}
}

// FinalError is an error that remains until an operator has applied the solution.
type FinalError struct {
	Err      error
	Solution string
}

func (e *FinalError) Error() string { return e.Err.Error() + "; " + e.Solution }

// Unwrap returns the cause.
func (e *FinalError) Unwrap() error { return e.Err }

// ActiveFinding is since when a finding has existed without interruption, as far as this leader
// knows.
type ActiveFinding struct {
	// Code is the code of the finding.
	Code   Code          `json:"code"`
	Server topology.Addr `json:"server,omitempty"`
	// TextKey is the sentence without numbers. It identifies a finding without a server, because
	// it names the sidecar or proxy.
	TextKey string `json:"text_key,omitempty"`
	// Since is when the leader first saw the finding.
	Since time.Time `json:"since"`
}

// ObservedWriter is what the current leader has observed of the routed writer.
type ObservedWriter struct {
	// Since is the start of the leader's term. Earlier changes are unknown.
	Since time.Time `json:"since"`
	// Writer is the writer of the route.
	Writer topology.Addr `json:"writer,omitempty"`
	// Open is when the writer was last seen writable.
	Open    time.Time   `json:"open,omitzero"`
	Commits SeenCommits `json:"commits,omitzero"`
	Writes  Stopped     `json:"writes,omitzero"`
}

// Failed reports whether the attempt exists and ended with an error.
func (t *Attempt) Failed() bool { return t != nil && t.Error != "" }

// RetriesForever are repairs that are repeated without limit: they make servers read-only or
// durable, and release blocked writes that must not wait.
func (s Step) RetriesForever() bool {
	disablesSemiSync := s.Kind == SetSemiSync && s.SemiSync != nil && *s.SemiSync == (SemiSyncPlan{})
	releasesWrites := (s.BlocksWrites && s.Retry == NoRetry) || disablesSemiSync || s.Limits.LowersWait
	return s.Kind == SetReadOnly || s.Kind == RestoreSyncing || releasesWrites
}
