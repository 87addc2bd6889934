// Package reason has the result of a question such as "why must this server not be promoted?".
//
// Like an error, the result is nil if there is nothing to report. A decision depends only on that,
// so no change of the wording can change it.
package reason

import "fmt"

// Reason is something that Remora has found. Its text gives the evidence, as a part of a sentence
// for operators.
type Reason struct{ text string }

// New returns a reason. It is never nil.
func New(text string) *Reason { return &Reason{text} }

// Newf is [New] with a format.
func Newf(format string, args ...any) *Reason { return New(fmt.Sprintf(format, args...)) }

// If returns a reason if the condition holds, and otherwise nil.
func If(holds bool, format string, args ...any) *Reason {
	if !holds {
		return nil
	}
	return Newf(format, args...)
}

// String returns the text; it is empty for nil.
func (r *Reason) String() string {
	if r == nil {
		return ""
	}
	return r.text
}

// MarshalText encodes a reason as its text.
func (r *Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText is the opposite of [Reason.MarshalText].
func (r *Reason) UnmarshalText(text []byte) error {
	r.text = string(text)
	return nil
}
