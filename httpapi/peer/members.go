package peer

// Hello introduces a voter to another one. Nodes send it to start a fleet, to join one, and to
// find each other after their addresses have changed.
type Hello struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	Raft string `json:"raft"` // host:port
	API  string `json:"api"`  // host:port
	// IsEmpty is true if it has no log, and so belongs to no fleet.
	IsEmpty bool `json:"is_empty,omitempty"`
	// Fleet is the ID of its fleet; empty if it has not loaded its ledger yet.
	Fleet  string `json:"fleet,omitempty"`
	Format int    `json:"format"` // the newest format version that it supports
}

// HelloReply introduces the receiver, and says what its ledger knows about the sender.
type HelloReply struct {
	Hello
	Leader string `json:"leader,omitempty"` // host:port of the leader's API
	// IsRetired is true if the sender was removed, or its fleet was replaced.
	IsRetired bool `json:"is_retired,omitempty"`
	// IsAwaited is true if failovers still wait for the proxy of a retired sender.
	IsAwaited bool `json:"is_awaited,omitempty"`
	// IsCopy is true if a node with the ID of the sender has just answered at another address.
	IsCopy bool `json:"is_copy,omitempty"`
	// Refused is the reason why the leader does not accept the sender.
	Refused string `json:"refused,omitempty"`
}
