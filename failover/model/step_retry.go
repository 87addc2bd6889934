package model

// Retry describes how a step starts an applier that has failed.
type Retry int

// The ways.
const (
	NoRetry Retry = iota
	// RetryAsItIs only starts the applier.
	RetryAsItIs
	// RetryAlone first ends the sessions of applications, because one of them may cause the error.
	RetryAlone
)

// retry is the [StepKey.Variant] of such a step.
const retry = "retry"

// IsRetry reports whether the step starts an applier that has failed.
func (k StepKey) IsRetry() bool { return k.Variant == retry }
