package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

var (
	// ErrNotLeader reports that this node is not the leader, which this operation needs. Nothing was
	// done. The error is a [*NotLeaderError].
	ErrNotLeader = errors.New("not the leader")
	// ErrAmbiguous reports that a command may have been applied, or may be applied later, because the
	// leader changed or the time ran out. Send it again with the same ID.
	ErrAmbiguous = errors.New("outcome unknown")
	// ErrClosed reports that the node is closed.
	ErrClosed = errors.New("node is closed")
	// ErrDirInUse reports that another process holds the node's directory.
	ErrDirInUse = errors.New("the directory is in use by another process")
	// ErrForeignDir reports that another program or node wrote the content of the directory. It stays
	// unchanged.
	ErrForeignDir = errors.New("the directory does not belong to this node")
	// ErrDamagedDir reports that the log in the directory cannot be read.
	ErrDamagedDir = errors.New("the Raft log is damaged")
	// ErrNotInspected reports that [Inspect] could not copy the log of a running node. It says nothing
	// about that log.
	ErrNotInspected = errors.New("cannot copy the log of the running sidecar")
	// ErrHalted reports that this node received an entry or a snapshot that it cannot read, and
	// applies nothing more, because its state would differ from the others. The log is kept, and a
	// newer version continues from there.
	ErrHalted = errors.New("node has halted")
)

// NotLeaderError is an [ErrNotLeader] that names the leader.
type NotLeaderError struct {
	Leader string // empty when unknown
}

func (e *NotLeaderError) Error() string {
	if e.Leader == "" {
		return "this node is not the leader, and no leader is known"
	}
	return fmt.Sprintf("this node is not the leader (the leader is %s)", e.Leader)
}

// Is reports that the error is an [ErrNotLeader].
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// notStarted reports whether Raft certainly did nothing.
func notStarted(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
}
