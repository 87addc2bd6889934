package mysql

import (
	"fmt"

	"github.com/remora-ha/remora/failover/topology"
)

// Error is returned by all acts.
type Error struct {
	Op        string        // the act
	Addr      topology.Addr // the instance
	Statement string        // without passwords; empty if no statement failed
	// ServerAnswered says that the server answered: with an error, or with an unexpected state. If it
	// is false, the server may have executed the statement or not.
	ServerAnswered bool
	Err            error
}

// Error implements error.
func (e *Error) Error() string {
	what := "got no response from"
	if e.ServerAnswered {
		what = "failed on"
	}
	if e.Statement == "" {
		return fmt.Sprintf("operation %q failed on %s: %v", e.Op, e.Addr, e.Err)
	}
	return fmt.Sprintf("the statement [%s] %s %s during operation %q: %v", e.Statement, what, e.Addr, e.Op, e.Err)
}

// Unwrap returns the error of the server or the network.
func (e *Error) Unwrap() error { return e.Err }
