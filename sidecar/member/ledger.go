package member

import (
	"github.com/remora-ha/remora/raft/ledger"
)

// Unreadable returns why the ledger of this node is incomplete; nil if it has read all entries.
func (s *Member) Unreadable() error { return s.Ports.Consensus.Unreadable() }

// Events returns the events in this node's ledger.
func (s *Member) Events() (log *ledger.Events, changed <-chan struct{}) {
	state, changed := s.Ports.Consensus.Watch()
	return state.Events, changed
}

// LastKnownEvents also returns the events that a restarted node has stored but not yet applied.
func (s *Member) LastKnownEvents() *ledger.Events { return s.Ports.Consensus.LastKnown().Events }

// Tokens returns the API tokens in this node's ledger.
func (s *Member) Tokens() []ledger.Token { return s.Ports.Consensus.LastKnown().Tokens }
