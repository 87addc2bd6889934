package judge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Kind is one of the six kinds of statements.
type Kind int

// The kinds.
const (
	Writes Kind = iota
	Cause
	Loss
	Outage
	Readiness
	Advice
	kinds
)

func (k Kind) String() string {
	return [kinds]string{"writes", "cause", "loss", "outage", "readiness", "advice"}[k]
}

// Count has the number of statements of one kind with each result.
type Count struct{ True, Unknown, False int }

// Falsehood is the first false statement of a class in one run.
type Falsehood struct {
	Kind          Kind
	Class, Detail string
}

func (f Falsehood) String() string { return fmt.Sprintf("%s: %s: %s", f.Kind, f.Class, f.Detail) }

// Naming indicates whether the cause of a single fault was named, and how long after its beginning.
type Naming struct {
	Fault   string
	IsNamed bool
	After   time.Duration
}

// NamingAim is the time within which the cause of a single fault should be named.
const NamingAim = 10 * time.Second

// Report is the result of one or more runs. The zero value is empty.
type Report struct {
	Counts     [kinds]Count
	Falsehoods []Falsehood
	Namings    []Naming
	// Claims counts what followed when the primary was killed at the end of a run.
	Claims map[Claim]int
}

// Claim is a level of the readiness, and the result of the failover that has tested it.
type Claim string

// NewClaim returns the columns of a claim in the report.
func NewClaim(level, outcome string) Claim { return Claim(level + ":\t" + outcome) }

// Tested counts a claim.
func (r *Report) Tested(c Claim, times int) {
	if r.Claims == nil {
		r.Claims = map[Claim]int{}
	}
	r.Claims[c] += times
}

// Confirm counts a true statement.
func (r *Report) Confirm(k Kind) { r.Counts[k].True++ }

// Skip counts a statement that is not known, or that the test cannot decide.
func (r *Report) Skip(k Kind) { r.Counts[k].Unknown++ }

// Refute counts a false statement.
func (r *Report) Refute(k Kind, class, format string, args ...any) {
	r.Counts[k].False++
	if !slices.ContainsFunc(r.Falsehoods, func(f Falsehood) bool { return f.Kind == k && f.Class == class }) {
		r.Falsehoods = append(r.Falsehoods, Falsehood{k, class, fmt.Sprintf(format, args...)})
	}
}

// Add adds another report.
func (r *Report) Add(o Report) {
	for k, n := range o.Counts {
		sum := &r.Counts[k]
		sum.True, sum.Unknown, sum.False = sum.True+n.True, sum.Unknown+n.Unknown, sum.False+n.False
	}
	for c, times := range o.Claims {
		r.Tested(c, times)
	}
	r.Falsehoods, r.Namings = append(r.Falsehoods, o.Falsehoods...), append(r.Namings, o.Namings...)
}

// String returns a table of the counts, and a summary of the single faults.
func (r Report) String() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "STATEMENT\tTRUE\tUNKNOWN\tFALSE")
	for k, n := range r.Counts {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\n", Kind(k), n.True, n.Unknown, n.False)
	}
	table.Flush()
	for _, c := range slices.Sorted(maps.Keys(r.Claims)) {
		fmt.Fprintf(table, "After %s\t%d\n", c, r.Claims[c])
	}
	table.Flush()

	var times []time.Duration
	var missed []string
	for _, n := range r.Namings {
		if n.IsNamed {
			times = append(times, n.After.Round(100*time.Millisecond))
		} else {
			missed = append(missed, n.Fault)
		}
	}
	slices.Sort(times)
	slices.Sort(missed)
	fmt.Fprintf(&b, "%d of %d single faults were named within %v", len(times), len(r.Namings), NamingAim)
	if n := len(times); n > 0 {
		fmt.Fprintf(&b, " (minimum %v, median %v, maximum %v)", times[0], times[n/2], times[n-1])
	}
	if len(missed) > 0 {
		fmt.Fprintf(&b, "\nnot always named: %s", strings.Join(slices.Compact(missed), "; "))
	}
	return b.String()
}
