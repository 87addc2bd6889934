package main

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"gotest.tools/gotestsum/testjson"

	"github.com/remora-ha/remora/test/suite"
)

func TestCIRunsEachPackage(t *testing.T) {
	packages, err := testedPackages("../../..")
	if err != nil {
		t.Fatal(err)
	}
	var run []string
	for _, s := range slices.Concat(stagesOf(quickSuite, packages, 1), stagesOf(allSuite, packages, 1)) {
		run = append(run, s.packages...)
	}
	slices.Sort(run)
	slices.Sort(packages)
	if run = slices.Compact(run); !slices.Equal(run, packages) {
		t.Errorf("the stages run\n%v\nand the packages with tests are\n%v", run, packages)
	}
}

// played returns the events of a test that logs a line. Without an action, it never ends.
func played(test, line string, action testjson.Action) []testjson.TestEvent {
	events := []testjson.TestEvent{
		{Action: "run", Package: module + "p", Test: test},
		{Action: "output", Package: module + "p", Test: test, Output: line + "\n"},
	}
	if action == "" {
		return events
	}
	return append(events, testjson.TestEvent{Action: action, Package: module + "p", Test: test})
}

func TestTheSummary(t *testing.T) {
	passes := played("TestA", "", "pass")
	packageFails := []testjson.TestEvent{{Action: "fail", Package: module + "p"}}
	exit := errors.New("exit status 1")
	for _, tt := range []struct {
		name   string
		events []testjson.TestEvent
		err    error
		passes bool
		says   string
	}{
		{"counts no subtests", slices.Concat(passes[:1], played("TestA/x", "", "pass"), passes[1:]), nil, true, "passed  1 "},
		{"names what needs root", slices.Concat(passes, played("TestB", suite.NotRun+"it needs root", "skip")),
			nil, true, "Not run, because it needs root:\n  p TestB\n"},
		{"counts long tests", slices.Concat(passes, played("TestB", suite.LongOnly, "skip")), nil, true, "packages: 1\n"},
		{"fails without a test", played("TestA", "", "skip"), nil, false, "no test has run"},
		{"fails without a subtest", slices.Concat(passes, played("", "ok [no tests to run]", "pass")), nil, false, "NOT RUN"},
		{"gives the cause and the seed", slices.Concat(played("TestA", "    a.go:1: lost", "fail"), packageFails),
			exit, false, "a.go:1: lost\n  To reproduce it: make test-long ONLY=s RUN='TestA' SEED=7\n"},
		{"names a test that hangs", slices.Concat(played("TestA", "panic: timed out", ""), packageFails),
			exit, false, "p TestA\n    panic: timed out"},
		{"names a package that does not compile", packageFails, exit, false, "\n  p\n"},
		{"believes the exit code", passes, exit, false, "FAILED"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var events, summary strings.Builder
			for _, e := range tt.events {
				if err := json.NewEncoder(&events).Encode(e); err != nil {
					t.Fatal(err)
				}
			}
			r, silent := &result{stage: "s"}, progress{EventFormatter: testjson.NewEventFormatter(io.Discard, "none",
				testjson.FormatOptions{}), out: io.Discard}
			r.err = errors.Join(r.read(strings.NewReader(events.String()), silent), tt.err)
			o := options{suite: longSuite, seed: 7}
			if got := o.summarize(&summary, []*result{r}, 0); got != tt.passes || !strings.Contains(summary.String(), tt.says) {
				t.Errorf("passed: %t, want %t and %q in\n%s", got, tt.passes, tt.says, &summary)
			}
		})
	}
}
