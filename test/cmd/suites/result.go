package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gotest.tools/gotestsum/testjson"
)

const module = "github.com/remora-ha/remora/"

// result is what has happened in a stage.
type result struct {
	stage    string
	programs string
	// took is how long the suite waited for the stage, which may have begun in the background.
	took time.Duration
	// unavailable is the reason why the stage could not run; empty if it has run.
	unavailable string
	// err alone decides whether the stage has failed.
	err       error
	isCommand bool
	tests     *testjson.Execution
}

// progress prints the events of `go test -json` while they arrive.
type progress struct {
	testjson.EventFormatter
	out io.Writer
	// showsFigures prints what the tests measure, also if they pass.
	showsFigures bool
}

func (p progress) Event(e testjson.TestEvent, all *testjson.Execution) error {
	if p.showsFigures && strings.HasPrefix(e.Output, "MEASURED ") {
		fmt.Fprint(p.out, e.Output)
	}
	if e.Action == testjson.ActionPass && testjson.TestName(e.Test).IsSubTest() {
		return nil
	}
	return p.Format(e, all)
}

func (p progress) Err(line string) error {
	_, err := fmt.Fprintln(p.out, line)
	return err
}

// read reads the events of `go test -json`, and ends with the output of the failed tests.
func (r *result) read(events io.Reader, p progress) error {
	var err error
	r.tests, err = testjson.ScanTestOutput(testjson.ScanConfig{Stdout: events, Handler: p, IgnoreNonJSONOutputLines: true})
	testjson.PrintSummary(p.out, r.tests, testjson.SummarizeFailed|testjson.SummarizeErrors|testjson.SummarizeOutput)
	return err
}

// passed counts the tests without their subtests.
func (r *result) passed() (count int) {
	for _, name := range r.tests.Packages() {
		if strings.Contains(r.output(testjson.TestCase{Package: name}), "no tests to run") {
			continue // a test also passes if RUN matches none of its subtests
		}
		count += len(slices.DeleteFunc(slices.Clone(r.tests.Package(name).Passed),
			func(test testjson.TestCase) bool { return test.Test.IsSubTest() }))
	}
	return count
}

func (r *result) output(test testjson.TestCase) string {
	return strings.Join(r.tests.OutputLines(test), "")
}

func nameOf(test testjson.TestCase) string {
	return strings.TrimSpace(strings.TrimPrefix(test.Package, module) + " " + test.Test.Name())
}
