package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// summarize prints what ran, what did not, and what failed. It reports whether the suite has
// passed: something has run, and nothing has failed.
func (o *options) summarize(out io.Writer, results []*result, took time.Duration) bool {
	var hasRun, hasFailed bool
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSTAGE\tRESULT\tPASSED\tTIME\tPROGRAMS")
	for _, r := range results {
		hasRun = hasRun || r.hasRun()
		hasFailed = hasFailed || r.err != nil
		count := strconv.Itoa(r.passed)
		if r.isCommand {
			count = "-"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", r.stage, r.verdict(), count, r.took.Round(time.Second),
			cmp.Or(r.programs, "-"))
	}
	_ = table.Flush()
	o.printNotRun(out, results)
	for _, r := range results {
		o.printFailures(out, r)
	}
	switch {
	case hasFailed:
		fmt.Fprintf(out, "\nThe output is in %s, and the logs of failed labs are in %s.\n", logDir, lab.FailureDir())
		fmt.Fprintf(out, "make %s FAILED after %s.\n", o.suite, took.Round(time.Second))
	case !hasRun:
		fmt.Fprintf(out, "\nmake %s FAILED, because no test has run.\n", o.suite)
	case slices.ContainsFunc(results, func(r *result) bool { return !r.hasRun() }):
		fmt.Fprintf(out, "\nmake %s passed in %s, but some stages did NOT RUN.\n", o.suite, took.Round(time.Second))
	default:
		fmt.Fprintf(out, "\nmake %s passed in %s.\n", o.suite, took.Round(time.Second))
	}
	return hasRun && !hasFailed
}

func (r *result) hasRun() bool { return r.passed > 0 || r.isCommand }

func (r *result) verdict() string {
	switch {
	case r.err != nil:
		return "FAILED"
	case !r.hasRun():
		return "NOT RUN"
	}
	return "passed"
}

func (o *options) printNotRun(out io.Writer, results []*result) {
	notRun, long := map[string][]string{}, map[name]bool{}
	for _, r := range results {
		if r.unavailable != "" {
			notRun[r.unavailable] = append(notRun[r.unavailable], "the stage "+r.stage)
		}
		for reason, tests := range r.notRun {
			for _, n := range tests {
				notRun[reason] = append(notRun[reason], n.String())
			}
		}
		for _, n := range r.long {
			long[n] = true
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(notRun)) {
		slices.Sort(notRun[reason])
		fmt.Fprintf(out, "\nNot run, because %s:\n  %s\n", reason, strings.Join(slices.Compact(notRun[reason]), "\n  "))
	}
	fmt.Fprintln(out)
	if len(long) > 0 {
		fmt.Fprintf(out, "Long tests that were skipped in these packages: %d\n", len(long))
	}
	if o.suite == quickSuite {
		fmt.Fprintln(out, "`make test-all` runs MySQL, the other fleets, the simulation, the web UI and the integrations.")
	}
	if o.suite != longSuite {
		fmt.Fprintln(out, "`make test-long` runs random seeds, the default timeouts and limits on time.")
	}
}

func (o *options) printFailures(out io.Writer, r *result) {
	if r.err == nil {
		return
	}
	fmt.Fprintf(out, "\nThe stage %s failed: %v\n", r.stage, r.err)
	for _, f := range r.failures {
		fmt.Fprintf(out, "  %s\n", f.name)
		for _, line := range f.messages {
			fmt.Fprintf(out, "    %.400s\n", strings.TrimSpace(line))
		}
	}
	again := *o
	if len(r.failures) > 0 && r.failures[0].test != "" {
		again.filter, _, _ = strings.Cut(r.failures[0].test, "/")
	}
	fmt.Fprintf(out, "  To reproduce it: %s\n", again.commandFor(r.stage))
}

// commandFor returns the command that runs a stage with the same random choices.
func (o *options) commandFor(stage string) string {
	line := fmt.Sprintf("make %s ONLY=%s", o.suite, stage)
	if o.packages != "" {
		line = fmt.Sprintf("make %s PKG='%s' FLAVOR=%s", o.suite, o.packages, cmp.Or(os.Getenv("REMORA_FLAVOR"), "mariadb"))
	}
	if o.filter != "" {
		line += fmt.Sprintf(" RUN='%s'", o.filter)
	}
	if suite.IsNightly() {
		line += " NIGHTLY=1"
	}
	return fmt.Sprint(line, " SEED=", o.seed)
}
