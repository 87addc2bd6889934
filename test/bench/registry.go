package bench

import (
	"context"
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
	// NoServers means that it uses simulated endpoints, so it runs once and not for each flavor.
	NoServers bool
	// Run performs the measurement and records its figures. Figures from before an error are
	// reported.
	Run func(context.Context, *Run) error
}

// Measurements lists all measurements in the order in which they run.
func Measurements() []Measurement {
	return slices.Concat(blows(), cuts(), switchovers(), withDelay(), contests(), busyMeasurements(), longTests())
}

// Select finds measurements by name, in the order of the registry; no names select the outages.
func Select(names []string) ([]Measurement, error) {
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
