// Package reason has the result of a question such as "why must this server not be promoted?".
//
// Like an error, the result is nil if there is nothing to report. A decision depends only on that,
// so no change of the wording can change it.
package reason

import (
	"fmt"
	"strings"
)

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

// MarshalText lets a log show the text.
func (r *Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// Join returns one reason with all parts; nil if there are none.
func Join(parts []string, separator string) *Reason {
	return If(len(parts) > 0, "%s", strings.Join(parts, separator))
}

// Reported quotes an optional field of a reading or of the ledger, such as the last error of a
// thread. It returns nil if the field is not set.
func Reported(field string) *Reason { return If(field != "", "%s", field) }
