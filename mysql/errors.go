package mysql

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Error is returned by all steps.
type Error struct {
	Op        string        // the step
	Addr      topology.Addr // the server
	Statement string        // without passwords; empty if no statement failed
	// ServerAnswered is true if the server answered: with an error, or with an unexpected state. If
	// it is false, the server may have executed the statement or not.
	ServerAnswered bool
	Err            error
}

// Error implements error.
func (e *Error) Error() string {
	if e.Statement == "" {
		return fmt.Sprintf("operation %q failed on %s: %v", e.Op, e.Addr, e.Err)
	}
	what := "did not respond to"
	if e.ServerAnswered {
		what = "rejected"
	}
	return fmt.Sprintf("operation %q failed, because %s %s [%s]: %v", e.Op, e.Addr, what, e.Statement, e.Err)
}

// Unwrap returns the error of the server or the network.
func (e *Error) Unwrap() error { return e.Err }
