package assess

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// NamesOfNonReplicas returns all names of the servers that were read without a channel to a source.
func (c *Cluster) NamesOfNonReplicas(source topology.Addr) (names []topology.Addr) {
	for _, s := range c.Servers {
		if s.WasRead() && s.Addr != source && s.ChannelTo(source) == nil {
			names = append(append(names, s.Addr, s.state.ReportedAs), s.Record.Names...)
		}
	}
	return names
}

// RunningRevert returns the revert that the leader is running on a server, or nil.
func (c *Cluster) RunningRevert(a topology.Addr) *model.RunningRevert {
	return xslices.FindPointer(c.Reverts, func(r *model.RunningRevert) bool { return r.Server == a })
}

// HasOpenRevert reports whether a revert has changed the server, and has not ended.
func (s *Server) HasOpenRevert() bool {
	return s != nil && (s.Record.Revert.IsOpen() || (s.WasRead() && s.state.HasUnprovedRevert))
}

// KnowsProgressOfRevert reports whether the ledger or a reading shows how far a revert has come.
func (c *Cluster) KnowsProgressOfRevert(s *Server) bool {
	return s != nil && (s.Record.Revert != nil || s.HasOpenRevert() || !c.ExtraOf(s).Empty())
}

// HasResetItsLogs reports whether an open revert has deleted the binary logs already.
func (s *Server) HasResetItsLogs() bool {
	x := s.Record.Revert
	return x.IsOpen() && s.Fresh() && !s.state.Executed.Contains(x.Set.Ends())
}

// openRevert is the integrity of a server between the commit of a revert and its end.
func openRevert(s *Server) Verdict {
	if s.Record.Revert.IsOpen() {
		return Verdict{No, Unproved, fmt.Sprintf("Remora has reverted rows on %s, and has not reset its GTID position yet", s.Addr)}
	}
	return Verdict{No, Unproved,
		fmt.Sprintf("Remora has reverted rows on %s, and has not proved that its tables are as before", s.Addr)}
}

// withRevertFacts removes from a reading what only seems lost, because the server has restarted
// during the reset of its binary logs.
func withRevertFacts(read *topology.State, x *model.ProvedRevert) *topology.State {
	if read == nil || x == nil {
		return read
	}
	st := *read
	st.Lost = st.Lost.Subtract(x.Before.Subtract(x.Set))
	return &st
}

// updateRevert forgets an ended revert when the readings no longer depend on it.
func updateRevert(s *Server) {
	hasMovedOn := s.Fresh() && (s.IsReplica() || s.Writable())
	if hasMovedOn && !s.Record.Revert.IsOpen() {
		s.Record.Revert = nil
	}
}
