package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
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
		count := strconv.Itoa(r.passed())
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

func (r *result) hasRun() bool { return r.passed() > 0 || r.isCommand }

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
	notRun, long := map[string][]string{}, map[string]bool{}
	for _, r := range results {
		if r.unavailable != "" {
			notRun[r.unavailable] = append(notRun[r.unavailable], "the stage "+r.stage)
		}
		for _, test := range r.tests.Skipped() { // others give no reason of package suite, such as those of the other flavor
			if _, rest, found := strings.Cut(r.output(test), suite.NotRun); found {
				reason, _, _ := strings.Cut(rest, "\n")
				notRun[reason] = append(notRun[reason], nameOf(test))
			}
			if strings.Contains(r.output(test), suite.LongOnly) {
				long[nameOf(test)] = true
			}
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
	again := *o
	for _, test := range r.tests.Failed() {
		fmt.Fprintf(out, "  %s\n", nameOf(test))
		for _, line := range lastMessages(r.output(test)) {
			fmt.Fprintf(out, "    %.400s\n", strings.TrimSpace(line))
		}
		if test.Test != "" {
			again.filter, _ = test.Test.Split()
		}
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

// message matches the first line of a text that a test logs, a panic, and the command that replays
// a simulation.
var message = regexp.MustCompile(`(?m)^(    \w+\.go:\d+: |panic: | +again: ).*`)

// lastMessages returns what the summary repeats, because CI may keep only the end of the output.
func lastMessages(output string) []string {
	const count = 3
	lines := slices.DeleteFunc(message.FindAllString(output, -1), func(line string) bool {
		return strings.Contains(line, ": lab: ")
	})
	return lines[max(0, len(lines)-count):]
}
