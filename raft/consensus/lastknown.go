package consensus

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// LastKnown is like [Node.State], but also covers the time after a restart until Raft has applied
// its log. Without a leader, it loads only its snapshot, which can be months old, so LastKnown adds
// the stored log. The last entries may be uncommitted: never change a server or a route because of
// this state.
func (n *Node) LastKnown() *ledger.State {
	if state := n.State(); n.raft.CommitIndex() > 0 && n.hasReplayed(state) {
		return state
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

// replayLater returns a function that returns the state after the entries. It applies them when it
// is first called, to keep restarts fast.
func (n *Node) replayLater(logs []*raft.Log) func() *ledger.State {
	snapshot := n.State()
	if len(logs) == 0 || logs[0].Index != n.raft.AppliedIndex()+1 { // Raft is already applying them
		return n.State
	}
	return sync.OnceValue(func() *ledger.State {
		m := newMachine(n.cfg.decode)
		m.publish(snapshot)
		m.ApplyBatch(logs)
		return m.current.Load().state
	})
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
