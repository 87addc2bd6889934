package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Measurement is something that can be measured.
type Measurement struct {
	Name string
	// About describes in a sentence what happens.
	About string
	// Times is the default number of repetitions.
	Times int
	// IsOnce means that it runs only with the first flavor, and is compared with no other build. That
	// is so with simulated servers.
	IsOnce bool
	// Run performs the measurement and records its figures. Figures from before an error are
	// reported.
	Run func(context.Context, *Run) error
}

// Measurements lists all measurements in the order in which they run.
func Measurements() []Measurement {
	return slices.Concat(blows(), cuts(), switchovers(), withDelay(), contests(), busyMeasurements(), longTests())
}

// documented returns the measurements of docs/internals/benchmarks.md. The comparisons come first.
func documented() ([]Measurement, error) {
	const mostRounds = 5
	comparisons, err := Select([]string{"peers", "peers-30ms"})
	others, othersErr := Select([]string{"two-kill", "two-kill-replica", "leader", "cut-lease", "idle", "growth",
		"interfaces", "tables"})
	for i := range others {
		others[i].IsOnce, others[i].Times = true, min(others[i].Times, mostRounds)
	}
	return append(comparisons, others...), errors.Join(err, othersErr)
}

// Select finds measurements by name, in the order of the registry. No names select the outages, and
// "documented" selects those that the manual shows.
func Select(names []string) ([]Measurement, error) {
	if slices.Equal(names, []string{"documented"}) {
		return documented()
	}
	all := Measurements()
	if len(names) == 0 {
		return all[:len(all)-len(longTests())], nil
	}
	var known []string
	for _, m := range all {
		known = append(known, m.Name)
	}
	for _, n := range names {
		if !slices.Contains(known, n) {
			return nil, fmt.Errorf("there is no measurement %q; there are %s", n, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(all, func(m Measurement) bool { return !slices.Contains(names, m.Name) }), nil
}
