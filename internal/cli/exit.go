package cli

import (
	"errors"

	"github.com/spf13/cobra"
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
)

const exitHelp = `Exit codes of all commands:

  0  success. status: clients can write. Dry run: the request is possible
  1  error: wrong usage, no sidecar answered, no permission, or an invalid file.
     Nothing was changed
  2  a problem was found. status: some clients cannot write, or that is not known;
     no leader answers; or a finding requires a recovery. kv: a store differs or does
     not answer. doctor: errors or warnings. config check: a login failed
  3  refused, not confirmed, or stopped by a hook. Nothing was changed. The output
     shows the reason and the solution
  4  a switchover or failover was rolled back. The primary is the same as before
  5  the result is not known: the request may have started, or has not ended yet.
     Run remora recoveries, or for a rejoin remora status
  6  doctor: some checks could not be completed; the others found no problems`

func exitCodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Exit codes", Long: exitHelp}
}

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
