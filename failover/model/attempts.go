package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// RepairAttempt counts the recent attempts of a repair, including successful ones: if a repair is
// needed again, it did not help.
type RepairAttempt struct {
	// Step describes the repair.
	Step string `json:"step"`
	// Server is the address of the repaired server.
	Server topology.Addr `json:"server"`
	// Count is the number of attempts.
	Count int `json:"count"`
	// First is the time of the first attempt.
	First time.Time `json:"first"`
	// Last is the time of the last attempt.
	Last time.Time `json:"last"`
	// Error is the error of the last attempt.
	Error string `json:"error,omitempty"`
	// IsTimeout is true if the last attempt has only reached its time limit.
	IsTimeout bool `json:"is_timeout,omitempty"`
	// Solution is what an operator must do before the step can succeed. It is empty if the next
	// attempt may succeed.
	Solution string `json:"solution,omitempty"`
	// Until contains the transactions of the step that failed with a Solution.
	Until gtid.Set `json:"until,omitzero"`
}

// AppliesTo reports whether the attempt counts for a step. A final failure does not count if the
// step is about other transactions.
func (t *RepairAttempt) AppliesTo(step Step) bool {
	return t.Step == step.String() && (t.Solution == "" || t.Until.Equal(step.Until))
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
func (t *RepairAttempt) Failed() bool { return t != nil && t.Error != "" }

// RetriesForever are repairs that are repeated without limit: they make servers read-only or
// durable, and release blocked writes that must not wait.
func (s Step) RetriesForever() bool {
	disablesSemiSync := s.Kind == SetSemiSync && s.SemiSync != nil && *s.SemiSync == (SemiSyncPlan{})
	return s.Kind == SetReadOnly || s.Kind == RestoreSyncing || s.BlocksWrites || disablesSemiSync
}
