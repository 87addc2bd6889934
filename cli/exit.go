package cli

import (
	"errors"
)

// The exit codes; exitHelp explains them.
const (
	exitOK         = 0
	exitError      = 1
	exitUnhealthy  = 2
	exitRefused    = 3
	exitRolledBack = 4
	exitUnknown    = 5
	exitUnchecked  = 6
	exitNotReady   = 7
	exitStopped    = 8
)

const exitHelp = `All commands use these exit codes:

  0  Success. For ` + "`remora status`" + `, this means that clients can write. For a dry run, it means
     that the request would be accepted.
  1  Error, such as invalid arguments, no reachable sidecar, missing permissions or an
     invalid file. Nothing was changed, unless the message says so.
  2  The command found a problem:
       status        some clients cannot write, Remora cannot tell whether they can, or a
                     failover is needed
       doctor        there are errors or warnings
       kv            a key-value store is out of date or not responding
       config check  a server rejected the login, or this version cannot use the node's data
       config diff   the file differs from the fleet's configuration
       fleet leader  there is no leader
       node list     there is no leader
  3  Remora refused the request, you did not confirm it, or a hook stopped it. Nothing was
     changed. The output shows the reason and what to do.
  4  The switchover or failover was rolled back. The primary has not changed.
  5  The result is unknown. The operation may still be running. After a switchover or
     failover, run ` + "`remora recovery list`" + `. After other commands, run ` + "`remora status`" + `.
  6  Some doctor checks could not run. The other checks found no problems.
  7  For ` + "`remora status`" + `: clients can write, but a cluster is not ready for a failover,
     or is a standby that needs a rebuild.
  8  A long operation has failed, is paused, or was cancelled. The output shows the next step.`

// codedError is an error with an exit code. err is nil if the output already contains the error.
type codedError struct {
	code int
	err  error
}

func (e *codedError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e *codedError) Unwrap() error { return e.err }

func exit(code int) error { return &codedError{code: code} }

// exitIf returns an exit code if a condition holds, otherwise nil.
func exitIf(condition bool, code int) error {
	if !condition {
		return nil
	}
	return exit(code)
}

func exitWith(code int, err error) error { return &codedError{code: code, err: err} }

// codeOf returns the exit code for an error.
func codeOf(err error) int {
	var e *codedError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &e):
		return e.code
	case isRefusal(err) != nil:
		return exitRefused
	default:
		return exitError
	}
}
