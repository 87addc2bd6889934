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
	what := "got no response"
	if e.ServerAnswered {
		what = "failed"
	}
	if e.Statement == "" {
		return fmt.Sprintf("%s %s: %v", e.Op, e.Addr, e.Err)
	}
	return fmt.Sprintf("%s %s: the statement [%s] %s: %v", e.Op, e.Addr, e.Statement, what, e.Err)
}

// Unwrap returns the error of the server or the network.
func (e *Error) Unwrap() error { return e.Err }
