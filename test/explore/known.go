package explore

import (
	"fmt"
	"slices"
	"strings"
)

// KnownFailures are the checks that scenarios are known to fail, by the name of the scenario.
type KnownFailures map[string][]Check

// ParseKnownFailures reads lines of the form "NAME CHECK[,CHECK...] DESCRIPTION". It ignores empty
// lines and those that start with #.
func ParseKnownFailures(text string) (KnownFailures, error) {
	known := KnownFailures{}
	for i, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 || known[fields[0]] != nil {
			return nil, fmt.Errorf("line %d: expected a new name, checks and a description", i+1)
		}
		for check := range strings.SplitSeq(fields[1], ",") {
			if !slices.Contains(Checks, Check(check)) {
				return nil, fmt.Errorf("line %d: the check %q does not exist; use one of %v", i+1, check, Checks)
			}
			known[fields[0]] = append(known[fields[0]], Check(check))
		}
	}
	return known, nil
}

// Verdict classifies the result of a scenario.
type Verdict string

// The verdicts. Only Failed and Broken make the whole run fail.
const (
	Passed Verdict = "ok"
	Failed Verdict = "FAIL"
	// Broken means that the scenario could not be judged.
	Broken Verdict = "ERROR"
	// Known means that only the listed checks failed.
	Known Verdict = "KNOWN"
	// Fixed means that a known failure has passed.
	Fixed Verdict = "FIXED"
	// Skipped means that this machine cannot run the scenario file.
	Skipped Verdict = "SKIP"
)

// unexpected returns the violations that are not listed for the scenario.
func (k KnownFailures) unexpected(name string, r Result) []Violation {
	return slices.DeleteFunc(slices.Clone(r.Violations), func(v Violation) bool {
		return slices.Contains(k[name], v.Check)
	})
}

func (k KnownFailures) verdict(name string, r Result) Verdict {
	switch {
	case len(k.unexpected(name, r)) > 0:
		return Failed
	case r.Err != nil:
		return Broken
	case len(r.Violations) > 0:
		return Known
	case k[name] != nil:
		return Fixed
	}
	return Passed
}
