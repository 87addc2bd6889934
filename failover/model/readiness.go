package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// ReadinessLevel indicates whether an automatic failover would work if the primary died now.
type ReadinessLevel string

// The levels.
const (
	ReadyWithoutLoss ReadinessLevel = "ready"
	ReadyWithLoss    ReadinessLevel = "ready_with_loss" // writes can be lost or repeated, or results can change
	NotReady         ReadinessLevel = "not_ready"
	ReadinessOff     ReadinessLevel = "off" // an operator has turned automatic failovers off
	ReadinessUnknown ReadinessLevel = "unknown"
)

// ReadinessLevels are all values of ReadinessLevel.
var ReadinessLevels = []ReadinessLevel{ReadyWithoutLoss, ReadyWithLoss, NotReady, ReadinessOff, ReadinessUnknown}

// Readiness is the result of the preflight of a failover. It never prevents a real one.
type Readiness struct {
	// Level indicates whether a failover would work, and whether it can lose transactions.
	Level ReadinessLevel `json:"level"`
	// Message is the level in words, with its main reason.
	Message string `json:"message"`
	// Target is the server that would be promoted.
	Target topology.Addr `json:"target,omitempty"`
	// Outage is how long that failover would stop writes. It is omitted if there are obstacles.
	Outage Estimate `json:"outage,omitzero"`
	// Obstacles are the reasons why a failover would not work.
	Obstacles []Refusal `json:"obstacles,omitempty"`
	// Evidence describes for each server and proxy on which a ready failover relies what was shown.
	Evidence []string `json:"evidence,omitempty"`
	// Risks are the places where a condition of the promises is not met. They prevent no failover.
	Risks []Risk `json:"risks,omitempty"`
	// Warnings name what may become an obstacle, such as a certificate that expires soon.
	Warnings []string `json:"warnings,omitempty"`
	// PreflightAt is when the oldest test on a server began. It is omitted if a test is missing.
	PreflightAt time.Time `json:"preflight_at,omitzero"`
}

// NewReadiness returns a readiness with the words of its level, and the reason if there is one.
func NewReadiness(level ReadinessLevel, reason string) Readiness {
	return Readiness{Level: level, Message: map[ReadinessLevel]string{
		ReadyWithoutLoss: "ready, without loss", ReadyWithLoss: "ready, but can lose transactions", NotReady: "not ready",
		ReadinessOff: "off", ReadinessUnknown: "not known",
	}[level] + phrase.Colon(reason)}
}

// IsReady reports whether an automatic failover would work.
func (r Readiness) IsReady() bool { return r.Level == ReadyWithoutLoss || r.Level == ReadyWithLoss }

// BlockingHook is what the leader knows about a hook whose failure stops a failover.
type BlockingHook struct {
	// Name is the name of the hook: "hook before_failover 1".
	Name string `json:"name"`
	// HasSucceeded is true if its present command has succeeded in the service of the leader.
	HasSucceeded bool `json:"has_succeeded,omitempty"`
	// Error is the reason why it cannot run there, or why its last run has failed.
	Error string `json:"error,omitempty"`
}
