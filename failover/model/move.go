package model

import (
	"errors"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Move is an operator's change of one replica. It never changes the primary, pauses no writes, and
// delays no failover.
type Move struct {
	Server topology.Addr `json:"server"`
	// Action is what to do with the replica.
	Action MoveAction `json:"action"`
	// Source is the new source, for the action relocate. For attach it is optional.
	Source topology.Addr `json:"source,omitempty"`
}

// MoveAction describes what a [Move] does.
type MoveAction string

// The actions.
const (
	MoveRelocate MoveAction = "relocate" // replicate from another source
	MoveStart    MoveAction = "start"    // start both replication threads
	MoveStop     MoveAction = "stop"     // stop both replication threads
	MoveDetach   MoveAction = "detach"   // remove the source
	MoveAttach   MoveAction = "attach"   // revert detach
)

// MaxMoves limits the moves of one request.
const MaxMoves = 200

// Validate returns an error if the fields of a move do not fit together.
func (m Move) Validate() error {
	switch {
	case m.Server == "":
		return errors.New("the request must specify a server (host:port)")
	case !slices.Contains([]MoveAction{MoveRelocate, MoveStart, MoveStop, MoveDetach, MoveAttach}, m.Action):
		return fmt.Errorf("invalid action %.20q; expected relocate, start, stop, detach or attach", m.Action)
	case m.Action == MoveRelocate && m.Source == "":
		return errors.New("relocate requires a source (host:port)")
	case m.Source != "" && m.Action != MoveRelocate && m.Action != MoveAttach:
		return fmt.Errorf("%s takes no source", m.Action)
	}
	return nil
}

// String returns the move in words: "relocate c:3306 below b:3306".
func (m Move) String() string {
	if m.Source == "" {
		return fmt.Sprintf("%s %s", m.Action, m.Server)
	}
	return fmt.Sprintf("%s %s below %s", m.Action, m.Server, m.Source)
}

// CurrentMove returns the move on which the operation works or has stopped; nil if there is none.
func (o *Operation) CurrentMove() *Move {
	n := slices.IndexFunc(o.Tasks, func(t Task) bool { return t.Phase == PhaseMoving })
	if n < 0 || n >= len(o.Moves) {
		return nil
	}
	return &o.Moves[n]
}

// CurrentMove returns the move that is running; nil if there is none. At most one runs at a time.
func (l Operations) CurrentMove() *Move {
	for n := range l {
		if l[n].Kind == MoveReplicas && l[n].IsOpen() {
			return l[n].CurrentMove()
		}
	}
	return nil
}

// ManualState is the result of a move that repairs must keep. With the action start, they must
// restore it, because a move was interrupted.
type ManualState struct {
	// Action is what the operator did.
	Action MoveAction `json:"action"`
	// Source is the source after relocate, or the one before detach.
	Source topology.Addr `json:"source,omitempty"`
	By     string        `json:"by,omitempty"`
}

// IsSuspended reports whether an operator has stopped or detached the server, so that it must not
// replicate.
func (m ManualState) IsSuspended() bool { return m.Action == MoveStop || m.Action == MoveDetach }

// DescribeStop returns the reason why an operation has not succeeded. For moves, it names the one
// that has failed.
func (o *Operation) DescribeStop() string {
	hasReverted := slices.ContainsFunc(o.Steps, func(r StepResult) bool { return r.Step.Kind == Revert && r.Error == "" })
	if hasReverted && o.State == OperationCancelled {
		return o.Message + ", but the extra transactions were already reverted"
	}
	m := o.CurrentMove()
	if m == nil || o.IsOpen() {
		return o.Message
	}
	done := slices.IndexFunc(o.Tasks, func(t Task) bool { return t.Phase != PhaseDone })
	return fmt.Sprintf("could not %s: %s (%d of %d changes completed)", m, o.Message, done, len(o.Moves))
}
