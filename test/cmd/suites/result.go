package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/suite"
)

const module = "github.com/remora-ha/remora/"

// name identifies a test or a subtest. Without a test it identifies the package.
type name struct{ pkg, test string }

func (n name) String() string { return strings.TrimSpace(n.pkg + " " + n.test) }

func (n name) isTopLevel() bool { return n.test != "" && !strings.Contains(n.test, "/") }

// failure is a failed test with its last messages.
type failure struct {
	name
	messages []string
}

// result is what has happened in a stage.
type result struct {
	stage    string
	programs string
	began    time.Time
	took     time.Duration
	// unavailable is the reason why the stage could not run; empty if it has run.
	unavailable string
	// err alone decides whether the stage has failed.
	err       error
	isCommand bool
	// showsFigures prints what the tests measure, also if they pass.
	showsFigures bool

	passed   int // without subtests
	passedIn map[string]int
	failures []failure
	notRun   map[string][]name // by the reason
	long     []name

	out     io.Writer
	outputs map[name][]string // of the tests that have not ended
	running []name
}

func newResult(stage string, out io.Writer) *result {
	return &result{stage: stage, began: time.Now(), out: out,
		passedIn: map[string]int{}, notRun: map[string][]name{}, outputs: map[name][]string{}}
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // in seconds
}

// read reads the events of `go test -json`. It prints the progress, and the output of failed tests.
func (r *result) read(events io.Reader) error {
	scanner, lines := bufio.NewScanner(events), make(chan string)
	scanner.Buffer(nil, 1<<26)
	go func() {
		defer close(lines)
		for scanner.Scan() {
			lines <- scanner.Text()
		}
	}()
	progress := time.NewTicker(20 * time.Second)
	defer progress.Stop()
	for {
		select {
		case <-progress.C:
			r.printProgress()
		case line, ok := <-lines:
			if !ok {
				return scanner.Err()
			}
			var e event
			if json.Unmarshal([]byte(line), &e) != nil {
				e = event{Output: line + "\n"}
			}
			r.add(e)
		}
	}
}

const progressPrefix = "  ...  "

func (r *result) printProgress() {
	activity := "compiling"
	if len(r.running) > 0 {
		activity = "running " + r.running[0].String()
	}
	fmt.Fprintf(r.out, progressPrefix+"%s: %d passed, %s\n", time.Since(r.began).Round(time.Second), r.passed, activity)
}

func (r *result) add(e event) {
	if e.Package == "" { // from the compiler
		fmt.Fprint(r.out, e.Output)
		return
	}
	n := name{strings.TrimPrefix(e.Package, module), e.Test}
	switch e.Action {
	case "run", "cont":
		r.running = append(r.running, n)
	case "pause":
		r.stop(n)
	case "output":
		if r.showsFigures && strings.HasPrefix(e.Output, "MEASURED ") {
			fmt.Fprint(r.out, "  ", e.Output)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			r.outputs[n] = append(r.outputs[n], e.Output)
		}
	case "pass":
		r.pass(n, e.Elapsed)
	case "skip":
		r.skip(n)
	case "fail":
		r.fail(n)
	}
}

func (r *result) stop(n name) {
	r.running = slices.DeleteFunc(r.running, func(other name) bool { return other == n })
}

// end returns the output of a test that has ended.
func (r *result) end(n name) string {
	r.stop(n)
	output := strings.Join(r.outputs[n], "")
	delete(r.outputs, n)
	return output
}

func (r *result) pass(n name, seconds float64) {
	output := r.end(n)
	if n.isTopLevel() {
		r.passed++
		r.passedIn[n.pkg]++
	}
	if n.test != "" {
		return
	}
	if strings.Contains(output, "no tests to run") { // a test also passes if RUN matches none of its subtests
		r.passed -= r.passedIn[n.pkg]
		return
	}
	fmt.Fprintf(r.out, "  ok   %-28s %6.1fs\n", n, seconds)
}

// skip ignores a test that gives no reason of package suite, such as one for the other flavor.
func (r *result) skip(n name) {
	output := r.end(n)
	if _, rest, found := strings.Cut(output, suite.NotRun); found {
		reason, _, _ := strings.Cut(rest, "\n")
		r.notRun[reason] = append(r.notRun[reason], n)
	}
	if strings.Contains(output, suite.LongOnly) {
		r.long = append(r.long, n)
	}
}

func (r *result) fail(n name) {
	if n.test == "" {
		for _, unfinished := range slices.Clone(r.running) { // after a crash or a timeout
			if unfinished.pkg == n.pkg {
				r.fail(unfinished)
			}
		}
	}
	output := r.end(n)
	fmt.Fprint(r.out, output)
	isExplained := n.test == "" && slices.ContainsFunc(r.failures, func(f failure) bool { return f.pkg == n.pkg })
	if !isExplained {
		r.failures = append(r.failures, failure{n, lastMessages(output)})
	}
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
