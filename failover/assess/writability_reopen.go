package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// WhyUnfitForReturn returns the reason why the open failover cannot return to its old primary,
// which must be readable; nil if nothing about that server or the candidates prevents it.
func (c *Cluster) WhyUnfitForReturn() *reason.Reason {
	from := c.Primary
	switch {
	case c.Intent.Reopening == model.ReopeningAbandoned:
		return reason.Newf("an attempt to reopen %s was abandoned", from.Addr)
	case !c.lossByRestart(from, c.Intent).IsZero():
		return reason.New(c.lossByRestart(from, c.Intent).Message)
	case c.Server(c.SourceOf(from.Addr)) != nil:
		return reason.Newf("%s replicates from %s", from.Addr, c.SourceOf(from.Addr))
	case from.Obstacle != nil:
		return reason.Newf("applications cannot write to %s: %s", from.Addr, from.Obstacle)
	case !from.LogBin || from.LogClosed:
		return reason.Newf("%s does not write its binary log", from.Addr)
	}
	if s, ok := xslices.Find(c.Servers, c.mayHaveBeenOpened); ok {
		return reason.Newf("%s may already have been promoted", s.Addr)
	}
	return nil
}

// mayHaveBeenOpened reports whether the open recovery may have made a candidate writable. A
// promotion removes the source first, so a read-only server that still has one was not opened.
func (c *Cluster) mayHaveBeenOpened(s *Server) bool {
	isUntouched := s.IsReplica() && !s.IsWritableOrTop()
	if c.IsBeingPromoted(s.Addr) {
		return !s.Fresh() || !isUntouched
	}
	return slices.Contains(c.Intent.Replicas, s.Addr) && s.WasRead() && !isUntouched
}

// WhyCommitsWouldWait returns the reason why the old primary could not commit under semi-sync after
// its replicas have returned to it; nil if it could.
func (c *Cluster) WhyCommitsWouldWait() *reason.Reason {
	if c.Policy.Durability != policy.SemiSync {
		return nil
	}
	if c.Primary.Commits.HasNoPlugin {
		return reason.Newf("%s does not have the semi-sync plugin", c.PrimaryAddr)
	}
	able := xslices.Filter(c.Servers, func(s *Server) bool {
		canReceive := s != c.Primary && s.Fresh() && !s.Record.Held.Receiver
		return canReceive && s.Below(c.Primary).WouldAcknowledge()
	})
	if len(able) < c.WaitCount(c.Primary) && !c.MayRunAlone(c.Primary) {
		return reason.Newf("too few replicas can acknowledge the commits of %s", c.PrimaryAddr)
	}
	return nil
}
