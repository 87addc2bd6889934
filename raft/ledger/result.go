package ledger

import (
	"errors"
	"fmt"
)

// Result is the answer to a command.
type Result struct {
	// Epoch is the epoch of the route or intent that the command has set, also for a repeated
	// command. 0 for other commands.
	Epoch uint64 `json:"epoch,omitempty"`
	// Refused is empty if the command was executed. Otherwise it is a sentence that says what was
	// refused, the reason, and the current state. Rule is the stable code of the reason.
	Refused string `json:"refused,omitempty"`
	Rule    Rule   `json:"rule,omitempty"`
}

// Rule is the stable code for the reason of a refusal.
type Rule string

// The rules.
const (
	RuleCommand      Rule = "command"        // the command is invalid
	RuleUnknown      Rule = "unknown"        // the cluster, server, node, recovery or token does not exist
	RuleStale        Rule = "stale"          // the route has changed since the decision: decide again
	RuleIntentOpen   Rule = "intent_open"    // impossible while an intent is open
	RuleIntentClosed Rule = "intent_closed"  // the intent is not the open one
	RuleOneWriter    Rule = "one_writer"     // only an intent can replace the writer
	RuleNotTheWriter Rule = "not_the_writer" // the server is not the expected writer
	RuleRouted       Rule = "routed"         // impossible after the route is committed, or before that
	RuleInUse        Rule = "in_use"         // the server or node is in use
	RuleExists       Rule = "exists"         // the name exists already
	RuleLimit        Rule = "limit"          // a limit is reached
	RuleObserved     Rule = "observed"       // impossible in observe mode, or only there
	RuleDone         Rule = "done"           // there is nothing to do, or it was done before
)

// ErrRefused matches every refusal: errors.Is(err, ErrRefused).
var ErrRefused = errors.New("refused")

// RefusedError is a refusal as an error.
type RefusedError struct {
	Rule     Rule
	Sentence string
}

func (e *RefusedError) Error() string { return e.Sentence }

// Is implements the comparison with [ErrRefused].
func (e *RefusedError) Is(target error) bool { return target == ErrRefused }

// IsRefused reports whether the command has changed nothing, because a rule forbids it.
func (r Result) IsRefused() bool { return r.Rule != "" }

// Err returns a [*RefusedError], or nil if the command was executed.
func (r Result) Err() error {
	if !r.IsRefused() {
		return nil
	}
	return &RefusedError{Rule: r.Rule, Sentence: r.Refused}
}

func refuse(rule Rule, format string, args ...any) Result {
	return Result{Rule: rule, Refused: fmt.Sprintf(format, args...)}
}
