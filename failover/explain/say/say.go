// Package say has the sentences with which decisions give their reasons. A decision names a
// sentence and passes its arguments, so its code shows only the rule.
//
// A placeholder such as {server} stands for an argument. The arguments have the order in which
// their placeholders first appear. A placeholder can have a verb of package fmt, as in {rate:%.0f}.
// Between backticks, an address is quoted for the shell. A test compares each call with its
// sentence.
package say

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Text returns a sentence, or a part of one, with its arguments filled in.
type Text func(args ...any) string

// Reason returns the text as a reason.
func (t Text) Reason(args ...any) *reason.Reason { return reason.New(t(args...)) }

// If returns the text as a reason if the condition holds, and otherwise nil.
func (t Text) If(holds bool, args ...any) *reason.Reason {
	if !holds {
		return nil
	}
	return t.Reason(args...)
}

// When returns the text if the condition holds, and otherwise the empty string.
func (t Text) When(holds bool, args ...any) string { return t.If(holds, args...).String() }

var placeholder = regexp.MustCompile(`\{(\w+)(?::(%[^}]+))?\}`)

// Placeholders returns the names of the arguments of a template, in their order.
func Placeholders(template string) (names []string) {
	for _, m := range placeholder.FindAllStringSubmatch(template, -1) {
		if !slices.Contains(names, m[1]) {
			names = append(names, m[1])
		}
	}
	return names
}

// New returns the text of a template.
func New(template string) Text { return WithArguments(template, Placeholders(template)) }

// WithArguments is [New] for a template that uses only some of the named arguments.
func WithArguments(template string, names []string) Text {
	matches := placeholder.FindAllStringSubmatchIndex(template, -1)
	return func(args ...any) string {
		var out strings.Builder
		end := 0
		for _, m := range matches {
			arg, verb := args[slices.Index(names, template[m[2]:m[3]])], "%v"
			if m[4] >= 0 {
				verb = template[m[4]:m[5]]
			}
			isInCommand := strings.Count(template[:m[0]], "`")%2 == 1
			if addr, ok := arg.(topology.Addr); ok && isInCommand {
				arg = addr.ShellWord()
			}
			out.WriteString(template[end:m[0]])
			fmt.Fprintf(&out, verb, arg)
			end = m[1]
		}
		return out.String() + template[end:]
	}
}
