package api

import (
	"errors"
	"fmt"

	"github.com/remora-ha/remora/failover/model"
)

// Errors that a [Node] returns. The server answers with the matching status code.
var (
	ErrNotFound  = errors.New("not found")
	ErrNoLeader  = errors.New("no leader")
	ErrBadInput  = errors.New("bad request")
	ErrNotLeader = errors.New("not the leader")
	// ErrUnauthorized means that the token is missing or wrong. Only the [Client] returns it.
	ErrUnauthorized = errors.New("unauthorized")
	// ErrForbidden means that the role or the certificate of the caller does not permit the request.
	ErrForbidden = errors.New("forbidden")
	// ErrConnectionClosed means that a node has ended a stream. Only the [Client] returns it.
	ErrConnectionClosed = errors.New("the connection was closed")
)

// RefusedError is a refusal with its reasons.
type RefusedError struct {
	Message  string
	Refusals []model.Refusal
	Checks   []model.Check
}

func (e *RefusedError) Error() string { return e.Message }

// Refusef returns a [RefusedError] that has only a message.
func Refusef(format string, args ...any) error {
	return &RefusedError{Message: fmt.Sprintf(format, args...)}
}
