package consensus

import (
	"cmp"
	"strings"
	"time"
)

// Stats describes the state of a node for display.
type Stats struct {
	Name         string `json:"name"`
	State        string `json:"state"`  // "leader", "follower", "candidate" or "shutdown"
	Leader       string `json:"leader"` // empty: unknown
	Term         uint64 `json:"term"`
	LastIndex    uint64 `json:"last_index"` // newest entry in the log
	CommitIndex  uint64 `json:"commit_index"`
	AppliedIndex uint64 `json:"applied_index"` // newest entry that the ledger has applied
	// Contact is the time since the last message from the leader; 0 on the leader, -1 if there was
	// none.
	Contact time.Duration `json:"contact"`
	// Halted is the reason why the node does not follow the leader, and the solution.
	Halted string `json:"halted,omitempty"`
}

// Stats returns the current state.
func (n *Node) Stats() Stats {
	leader, _ := n.Leader()
	s := Stats{
		Name: n.cfg.Name, State: strings.ToLower(n.raft.State().String()), Leader: leader,
		Term: n.raft.CurrentTerm(), LastIndex: n.raft.LastIndex(), CommitIndex: n.raft.CommitIndex(),
		AppliedIndex: n.raft.AppliedIndex(),
	}
	if !n.IsLeader() {
		s.Contact = -1
		if last := n.raft.LastContact(); !last.IsZero() {
			s.Contact = time.Since(last)
		}
	}
	if err := cmp.Or(n.stores.trouble(), n.Halted()); err != nil {
		s.Halted = err.Error()
	}
	return s
}
