package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// LastKnown is like [Node.State], but also covers the time after a restart until Raft has applied
// its log. Without a leader, it loads only its snapshot, which can be months old, so LastKnown adds
// the stored log. The last entries may be uncommitted: never change a server or a route because of
// this state.
func (n *Node) LastKnown() *ledger.State { return n.lastKnown().current.Load().state }

// Unreadable returns an [ErrHalted] if [Node.State] or [Node.LastKnown] lacks entries that this
// node cannot read. No answer may come from these states then.
func (n *Node) Unreadable() error { return cmp.Or(n.Halted(), n.lastKnown().halted()) }

func (n *Node) lastKnown() *machine {
	if n.raft.CommitIndex() > 0 && n.hasReplayed(n.State()) {
		return n.machine
	}
	return n.stored()
}

func commandIndexes(logs []*raft.Log) (indexes []uint64) {
	for _, log := range logs {
		if log.Type == raft.LogCommand {
			indexes = append(indexes, log.Index)
		}
	}
	return indexes
}

// hasReplayed reports whether a state contains all commands that were stored at the start, except
// those that a leader has replaced. An earlier state could contain a revoked token, for example.
func (n *Node) hasReplayed(state *ledger.State) bool {
	next, _ := slices.BinarySearch(n.storedCommands, state.Index+1)
	if next == len(n.storedCommands) || n.stores.log == nil {
		return true
	}
	cut := n.stores.log.removedFrom.Load()
	return cut != 0 && cut <= n.storedCommands[next]
}

// replayLater returns a function that returns a machine after the entries. It applies them when it
// is first called, to keep restarts fast.
func (n *Node) replayLater(logs []*raft.Log) func() *machine {
	snapshot := n.State()
	if len(logs) == 0 || logs[0].Index != n.raft.AppliedIndex()+1 { // Raft is already applying them
		return func() *machine { return n.machine }
	}
	return sync.OnceValue(func() *machine {
		m := newMachine(n.cfg.decode)
		m.log = n.cfg.Log
		m.publish(snapshot)
		m.ApplyBatch(logs)
		return m
	})
}

// replay returns the state after all stored entries. Like Raft, it uses an older snapshot if the
// newest one is damaged.
func (s *Stores) replay(decode func([]byte) (ledger.Command, error)) (*ledger.State, error) {
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return nil, err
	}
	m, next := newMachine(decode), uint64(1)
	for _, snapshot := range snapshots {
		var content io.ReadCloser
		if _, content, err = s.Snapshots.Open(snapshot.ID); err == nil {
			err, next = errors.Join(m.Restore(content), content.Close()), snapshot.Index+1
			break
		}
		err = &FileError{Path: filepath.Join(snapshotsDir, snapshot.ID), Err: fmt.Errorf("%w: %w", ErrDamagedDir, err)}
	}
	if err != nil {
		return nil, err
	}
	logs, err := s.logsFrom(next)
	if err != nil {
		return nil, fmt.Errorf("%w after index %d: %w", ErrDamagedDir, next-1, err)
	}
	m.ApplyBatch(logs)
	if err := m.halted(); err != nil {
		return nil, err
	}
	return m.current.Load().state, nil
}

// logsAfterSnapshot returns the entries that the newest snapshot does not contain.
func (s *Stores) logsAfterSnapshot() (logs []*raft.Log, err error) {
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return nil, err
	}
	if len(snapshots) == 0 {
		return s.logsFrom(1)
	}
	return s.logsFrom(snapshots[0].Index + 1)
}

func (s *Stores) logsFrom(next uint64) (logs []*raft.Log, err error) {
	last, err := s.Logs.LastIndex()
	for ; next <= last && err == nil; next++ {
		logs = append(logs, &raft.Log{})
		err = s.Logs.GetLog(next, logs[len(logs)-1])
	}
	if err != nil {
		return nil, err
	}
	return logs, nil
}
