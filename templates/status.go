package templates

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// State is the state of a file, or the step that failed.
type State string

// The states. Status.Good reports which of them are good.
const (
	Waiting       State = "waiting"      // Consul has not answered yet
	Rendered      State = "rendered"     // the file matches Consul and was reloaded
	NoData        State = "no_data"      // Consul has no key under the prefix
	NoConsul      State = "no_consul"    // Consul does not answer, or returns an error
	BadTemplate   State = "bad_template" // the template cannot be read, parsed or executed
	RouteMismatch State = "held"         // the route in Consul is not the committed one, or is older than the file
	BadCheck      State = "check_failed" // the check command rejected the new file, or took too long
	NotWritten    State = "not_written"  // the file could not be replaced
	NotReloaded   State = "not_reloaded" // the file was replaced, but the reload failed
)

const sentenceLimit = 500 // in characters

// Status is the current state of one file.
type Status struct {
	Destination string
	State       State
	// Message describes the state for people, in at most 500 characters.
	Message string
	// Output is the output of the failed command, in at most 4 KiB.
	Output string
	// File contains the assignments of the present file; nil: it has none.
	File []Assignment
}

// Good reports whether the file is correct, or nothing is known yet.
func (s Status) Good() bool { return s.State == Rendered || s.State == Waiting }

func (s Status) same(o Status) bool {
	return s.State == o.State && s.Message == o.Message && s.Output == o.Output && slices.Equal(s.File, o.File)
}

// failure is an error with its state.
type failure struct {
	state  State
	err    error
	output string
}

func failed(state State, format string, args ...any) error {
	return &failure{state: state, err: fmt.Errorf(format, args...)}
}

func (f *failure) Error() string { return f.err.Error() }
func (f *failure) Unwrap() error { return f.err }

// Assignment is the writer of a cluster at an epoch.
type Assignment struct {
	Cluster string
	Epoch   uint64
	Writer  string // host:port, an IPv6 host in brackets; empty: no writer
	// Drains is true if there is no writer for new connections, but open ones may still use the last
	// one.
	Drains bool
}

func (a Assignment) String() string {
	return fmt.Sprintf("%s at epoch %d", cmp.Or(a.Writer, "no writer"), a.Epoch)
}

var assignmentLine = regexp.MustCompile(`(?m)^# cluster ([A-Za-z0-9_.-]+) epoch ([0-9]+) writer (\S+)$`)

// Assignments returns the assignments in a rendered file. For each cluster it contains a line "#
// cluster NAME epoch NUMBER writer HOST:PORT", with "none" if there is no writer, as in the shipped
// HAProxy template.
func Assignments(contents []byte) []Assignment {
	var list []Assignment
	for _, m := range assignmentLine.FindAllSubmatch(bytes.TrimRight(contents, "\n"), -1) {
		epoch, err := strconv.ParseUint(string(m[2]), 10, 64)
		if err != nil {
			continue
		}
		a := Assignment{Cluster: string(m[1]), Epoch: epoch, Writer: string(m[3])}
		if a.Writer == "none" {
			a.Writer = ""
		}
		list = append(list, a)
	}
	return list
}
