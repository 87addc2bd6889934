package model

import (
	"cmp"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// SeenCommits is the evidence that a primary commits. A time is zero while there is none, which
// does not say that nothing was committed.
type SeenCommits struct {
	// Primary is the server that the evidence is about.
	Primary topology.Addr `json:"primary,omitempty"`
	// Since is the first reading in which it was writable.
	Since time.Time `json:"since,omitzero"`
	// First is when the first commit after that had certainly succeeded.
	First time.Time `json:"first,omitzero"`
	// Last is the latest time after which a commit has certainly succeeded.
	Last time.Time `json:"last,omitzero"`

	run    string
	count  uint64 // of committed transactions; it decreases only with a restart
	readAt time.Time
}

// Note adds the newest reading of the primary of a route, and the last heartbeat.
func (s *SeenCommits) Note(snapshot *topology.Snapshot, h *Heartbeats) {
	if s.Primary != snapshot.Route.Writer {
		*s = SeenCommits{Primary: snapshot.Route.Writer}
	}
	if h.Primary == s.Primary && !h.CommittedAt.IsZero() {
		s.add(h.CommittedAt, h.CommittedAt)
	}
	server := snapshot.Server(s.Primary)
	if !server.Fresh() || !server.State.Writable() || !server.ReadAt.After(s.readAt) {
		return
	}
	all, committed, ok := countCommits(server.State)
	if !ok {
		return
	}
	switch {
	case s.readAt.IsZero() || server.State.RestartedSince(s.run):
		s.Since, s.run, s.count = cmp.Or(s.Since, server.ReadAt), server.State.BootID(), all
	case committed > s.count:
		s.add(s.readAt, server.ReadAt)
		s.count = committed
	}
	s.readAt = server.ReadAt
}

// countCommits returns the number of transactions of a server, and of those that wait for nothing.
func countCommits(st *topology.State) (all, committed uint64, ok bool) {
	all = st.Executed.Count()
	committed = all
	if st.SemiSync.Waiting > 0 { // MariaDB shows a GTID before its commit has been acknowledged
		committed = st.ReceivedEarlier().Count()
	}
	return all, committed, st.GTIDMode == "ON"
}

// add notes a commit between two times.
func (s *SeenCommits) add(after, before time.Time) {
	s.First = cmp.Or(s.First, before)
	if after.After(s.Last) {
		s.Last = after
	}
}
