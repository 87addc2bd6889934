package explore

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/remora-ha/remora/test/judge"
)

// Batch runs several scenarios and prints their results.
type Batch struct {
	// Run runs one scenario. It keeps the logs of a failure only if keepLogs is true.
	Run     func(ctx context.Context, s Scenario, keepLogs bool) Result
	Machine Machine
	// Jobs is the number of scenarios that run at the same time.
	Jobs  int
	Known KnownFailures
	// Written is true if the scenarios are files. A file is skipped if the machine cannot run all of
	// it.
	Written bool
	// Reduce reduces each failed scenario.
	Reduce bool
	// Variables make `make explore` run a scenario as this batch does, such as "FLAVOR=mysql".
	Variables []string
	Out       io.Writer
}

// Outcome is what a batch found out about one scenario.
type Outcome struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	Result
	Error   string   `json:"error,omitempty"`
	Seconds float64  `json:"seconds"`
	Skipped []string `json:"skipped,omitempty"`
	// Scenario is the text of the file that replays the run; after a reduction, of the reduced one.
	Scenario string `json:"scenario"`
	// Command runs the scenario again.
	Command string `json:"command"`

	fitted Scenario
}

// Play runs the scenarios. If ctx ends, it returns the outcomes of those that have finished.
func (b Batch) Play(ctx context.Context, scenarios []Scenario) []Outcome {
	outcomes := make([]Outcome, len(scenarios))
	var printing sync.Mutex
	finished := 0
	b.each(ctx, len(scenarios), func(i int) {
		if o := b.play(ctx, scenarios[i]); ctx.Err() == nil {
			printing.Lock()
			defer printing.Unlock()
			outcomes[i], finished = o, finished+1
			b.print(fmt.Sprintf("[%*d/%d]", len(fmt.Sprint(len(scenarios))), finished, len(scenarios)), o)
		}
	})
	outcomes = slices.DeleteFunc(outcomes, func(o Outcome) bool { return o.Verdict == "" })
	b.each(ctx, len(outcomes), func(i int) {
		if o := &outcomes[i]; b.Reduce && o.Verdict == Failed {
			text := b.reduce(ctx, o)
			printing.Lock()
			defer printing.Unlock()
			fmt.Fprint(b.Out, text)
		}
	})
	return outcomes
}

func (b Batch) each(ctx context.Context, n int, do func(i int)) {
	var jobs errgroup.Group
	jobs.SetLimit(b.Jobs)
	for i := 0; i < n && ctx.Err() == nil; i++ {
		jobs.Go(func() error { do(i); return nil })
	}
	_ = jobs.Wait() // no job returns an error
}

func (b Batch) play(ctx context.Context, s Scenario) Outcome {
	o := Outcome{Name: s.Name, Verdict: Skipped, Command: b.command(s)}
	o.fitted, o.Skipped = b.Machine.Fit(s)
	o.Scenario = o.fitted.String()
	if b.Written && len(o.Skipped) > 0 {
		return o
	}
	began := time.Now()
	o.Result = b.Run(ctx, o.fitted, true)
	o.Seconds, o.Verdict = time.Since(began).Round(time.Second/10).Seconds(), b.Known.verdict(s.Name, o.Result)
	if o.Err != nil {
		o.Error = o.Err.Error()
	}
	return o
}

// command returns the command that runs a scenario again. It names a file if the scenario has one.
func (b Batch) command(s Scenario) string {
	if s.Length > 0 && s.File == "" {
		return fmt.Sprintf("make soak FOR=%s SEED=%s SERVERS=%d %s", s.Length, strings.TrimPrefix(s.Name, "soak-"),
			s.Environment.servers(), strings.Join(b.Variables, " "))
	}
	selection := "FILE=" + s.File
	if s.File == "" {
		selection = "N=1 SEED=" + strings.TrimPrefix(s.Name, "seed-")
	}
	if seed, isOfSymptoms := strings.CutPrefix(s.Name, symptomsPrefix); isOfSymptoms && s.File == "" {
		selection = "ARGS=-symptoms N=1 SEED=" + seed
	}
	return strings.Join(append([]string{"make explore", selection}, b.Variables...), " ")
}

// reduce reduces a scenario to its most serious violation, and returns the text to print.
func (b Batch) reduce(ctx context.Context, o *Outcome) string {
	goal := slices.MinFunc(b.Known.unexpected(o.Name, o.Result), func(a, b Violation) int {
		return slices.Index(Checks, a.Check) - slices.Index(Checks, b.Check)
	})
	runs, failures := 0, 1
	reduced := Reduce(o.fitted, func(s Scenario) bool {
		if ctx.Err() != nil {
			return false
		}
		found := b.Run(ctx, s, false).Violations
		i := slices.IndexFunc(found, goal.sameRule)
		if runs++; i < 0 || ctx.Err() != nil {
			return false
		}
		goal, failures = found[i], failures+1
		return true
	})
	o.Scenario = fmt.Sprintf("# Reduced from %s in %d runs. The failure was seen %d times.\n%s%s", o.Name, runs, failures,
		comment(goal.String()), reduced)
	text := "\n" + o.Scenario
	if file := filepath.Join(o.Logs, "reduced.yaml"); o.Logs != "" &&
		os.WriteFile(file, []byte(o.Scenario), 0o644) == nil {
		text += "# To replay it: " + b.command(Scenario{File: file}) + "\n"
	}
	return text
}

// comment wraps a text into comment lines.
func comment(text string) string {
	lines := []string{"#"}
	for word := range strings.FieldsSeq(text) {
		if len(lines[len(lines)-1])+len(word) >= 100 {
			lines = append(lines, "#")
		}
		lines[len(lines)-1] += " " + word
	}
	return strings.Join(lines, "\n") + "\n"
}

func (b Batch) print(position string, o Outcome) {
	fmt.Fprintf(b.Out, "%s %-5s %s (%.0f s, %d writes)\n", position, o.Verdict, o.Name, o.Seconds, o.Writes)
	for _, line := range o.Figures {
		fmt.Fprintf(b.Out, "    %s\n", line)
	}
	if !o.Failed() {
		return
	}
	for _, v := range o.Violations {
		fmt.Fprintf(b.Out, "    %s\n", v)
	}
	if o.Err != nil {
		fmt.Fprintf(b.Out, "    %v\n", o.Err)
	}
	fmt.Fprintf(b.Out, "    logs: %s\n    to repeat it: %s\n", o.Logs, o.Command)
}

// Summarize prints the totals and all that needs attention, and reports whether the batch passed.
func Summarize(w io.Writer, outcomes []Outcome, took time.Duration) (passed bool) {
	verdicts, skipped, applied := map[Verdict]int{}, map[string]int{}, map[Check]int{}
	fmt.Fprintln(w)
	passed = true
	var statements judge.Report
	for _, o := range outcomes {
		statements.Add(o.Statements)
		verdicts[o.Verdict]++
		for _, check := range o.Applied {
			applied[check]++
		}
		for _, what := range slices.Compact(slices.Sorted(slices.Values(o.Skipped))) {
			skipped[what]++
		}
		var checks []string
		for _, v := range o.Violations {
			checks = append(checks, string(v.Check))
		}
		switch o.Verdict {
		case Failed, Broken:
			passed = false
			fmt.Fprintf(w, "%-5s %s %v; logs: %s\n", o.Verdict, o.Name, slices.Compact(slices.Sorted(slices.Values(checks))),
				o.Logs)
			fmt.Fprintf(w, "      To repeat it: %s\n", o.Command)
			if o.Logs != "" {
				fmt.Fprintf(w, "      The scenario is saved in %s\n", filepath.Join(o.Logs, "scenario.yaml"))
			}
		case Fixed:
			fmt.Fprintf(w, "FIXED %s is listed as a known failure, but passed. Remove its line if it is fixed.\n", o.Name)
		}
	}
	for _, what := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(w, "NOT TESTED in %d scenarios: %s\n", skipped[what], what)
	}
	fmt.Fprintln(w, statements)
	var counts, totals []string
	for _, check := range slices.Concat(Checks[:1], []Check{zeroLoss}, Checks[1:slices.Index(Checks, Page)]) {
		counts = append(counts, fmt.Sprint(check, " ", applied[check]))
	}
	fmt.Fprintf(w, "Scenarios in which each check applied: %s\n", strings.Join(counts, ", "))
	for _, v := range []Verdict{Passed, Known, Fixed, Skipped, Failed, Broken} {
		if verdicts[v] > 0 {
			totals = append(totals, fmt.Sprint(verdicts[v], " ", v))
		}
	}
	fmt.Fprintf(w, "%d scenarios in %s: %s\n", len(outcomes), took.Round(time.Second), strings.Join(totals, ", "))
	return passed
}
