package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// machine is Raft's finite state machine, which contains only the ledger. Raft calls its methods
// one at a time. Everybody may read the state.
type machine struct {
	current atomic.Pointer[version]
	// fault is the reason why the machine has halted; nil: it has not.
	fault  atomic.Pointer[error]
	decode func([]byte) (ledger.Command, error)
	log    *slog.Logger // nil: no log
}

// version is the state after an entry. superseded is closed when there is a newer one.
type version struct {
	state      *ledger.State
	superseded chan struct{}
}

func newMachine(decode func([]byte) (ledger.Command, error)) *machine {
	m := &machine{decode: decode}
	m.current.Store(&version{state: ledger.NewState(), superseded: make(chan struct{})})
	return m
}

func (m *machine) publish(s *ledger.State) {
	old := m.current.Swap(&version{state: s, superseded: make(chan struct{})})
	close(old.superseded)
}

// halted returns why the machine has halted; nil: it has not.
func (m *machine) halted() error {
	if p := m.fault.Load(); p != nil {
		return *p
	}
	return nil
}

func (m *machine) halt(err error) error {
	err = fmt.Errorf("%w: %w", ErrHalted, err)
	if m.fault.Swap(&err) == nil && m.log != nil {
		m.log.Error("cannot read the ledger", "error", err)
	}
	return err
}

// Apply implements raft.FSM, see [machine.ApplyBatch].
func (m *machine) Apply(log *raft.Log) any { return m.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch implements raft.BatchingFSM. Entries that are committed together become one new state,
// because a copy of thousands of clusters takes time. The answer to each command is a
// ledger.Result, or an error after the machine has halted: it must not skip an entry that this
// version cannot read, and no later one either.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	var next *ledger.State
	for i, log := range logs {
		if log.Type != raft.LogCommand {
			continue // Raft handles configurations itself
		}
		if err := m.halted(); err != nil {
			answers[i] = err
			continue
		}
		cmd, err := m.decode(log.Data)
		if err != nil {
			if next != nil { // who sees the halt also sees the entries before it
				m.publish(next)
				next = nil
			}
			answers[i] = m.halt(fmt.Errorf("cannot decode Raft log entry %d: %w; if a newer version of Remora wrote "+
				"this entry, upgrade this node", log.Index, err))
			continue
		}
		if next == nil {
			next = m.current.Load().state.Clone()
		}
		answers[i] = next.Apply(log.Index, cmd)
	}
	if next != nil {
		m.publish(next)
	}
	return answers
}

// Snapshot implements raft.FSM. A halted machine returns none, so that the log that it could not
// read is kept. Nor does one that is still applying a legacy log.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.halted(); err != nil {
		return nil, err
	}
	state := m.current.Load().state
	if state.IsLegacy {
		return nil, raft.ErrNothingNewToSnapshot
	}
	return document{state}, nil
}

// Restore implements raft.FSM. It replaces the state only if it could read the whole document.
func (m *machine) Restore(r io.ReadCloser) error {
	s, err := ledger.Decode(r)
	if err != nil {
		return m.halt(err)
	}
	m.fault.Store(nil)
	m.publish(s)
	return nil
}

// document is a state that is being written to a snapshot. Writing may take long, because states
// never change.
type document struct{ state *ledger.State }

// Persist implements raft.FSMSnapshot.
func (d document) Persist(sink raft.SnapshotSink) error {
	if err := d.state.Encode(sink); err != nil {
		return errors.Join(fmt.Errorf("cannot write snapshot %s: %w", sink.ID(), err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("cannot finish writing snapshot %s: %w", sink.ID(), err)
	}
	return nil
}

// Release implements raft.FSMSnapshot.
func (document) Release() {}
