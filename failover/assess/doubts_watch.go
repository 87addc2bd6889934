package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// These functions tell the steps of a person from those of Remora and from a crash. The record has
// a [model.Watch] only while Remora has no reason to change the replica, and only for one process.

// haltSettles is the time after which another reading of a stopped applier has its last GTIDs.
const haltSettles = 200 * time.Millisecond

// updateWatch compares a replica with its watch. The end of a recovery removes all watches.
func (c *Cluster) updateWatch(s *Server) {
	switch r := s.Record; {
	case c.Intent != nil:
	case c.mayChange(s):
		r.Watch = model.Watch{}
	case r.Watch.BootID == "" || r.Watch.BootID != s.BootID():
		r.Watch = c.newWatch(s)
	case s.state.Uptime <= r.Watch.Uptime: // a delayed report may have an earlier reading
	case !s.IsReplica():
		c.noteRemovedSource(s)
	default:
		c.watchPosition(s)
	}
}

// mayChange reports whether Remora or another tool may remove the source of a server, or reset its
// GTIDs.
func (c *Cluster) mayChange(s *Server) bool {
	action := s.Record.Manual.Action
	isMoved := action == model.MoveStart || (action == model.MoveDetach && !s.IsReplica()) || c.IsMoving(s.Addr)
	isRejoined := c.ActiveRejoin(s.Addr) != nil || c.RunningRevert(s.Addr) != nil
	mayBeReverted := !s.Errant.Empty() || s.HasOpenRevert()
	isSiteChanged := c.IsChangingRole() || c.IsRewritingHistory()
	isOfOthers := c.Observed || s.state.IsUnmanaged()
	return slices.Contains([]bool{isMoved, isRejoined, mayBeReverted, isSiteChanged, isOfOthers}, true)
}

// newWatch returns the zero value unless the reading shows a replica of the cluster, and is later
// than the last steps of a recovery.
func (c *Cluster) newWatch(s *Server) model.Watch {
	isAfterRecovery := s.ReadAt.Sub(c.endOf(s.Record.PrimaryChange)) > settleTime
	if !isAfterRecovery || s.BootID() == "" || !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return model.Watch{}
	}
	w, x := model.Watch{BootID: s.BootID(), Uptime: s.state.Uptime}, s.Channel()
	if !x.NeverConnected && !c.mayReset(s) {
		w.Source = x.Source
	}
	if x.SQL == topology.ThreadNo {
		w.Halt = &model.Halt{}
	}
	return w
}

// mayReset reports whether a repair may reset the channel of a replica, or set its position.
func (c *Cluster) mayReset(s *Server) bool {
	x := s.Channel()
	needsRepair := RemedyOf(x.Stops) == RefetchIt || x.LacksGTID || x.HasOldPosition
	isBeingChanged := s.IsInterrupted(x) || c.HasPendingStatement(s)
	return needsRepair || isBeingChanged || s.Record.HasOldPassword
}

// noteRemovedSource leaves the server as `remora replica detach` does. A drain has that effect too,
// and the command that ends it attaches the server.
func (c *Cluster) noteRemovedSource(s *Server) {
	r := s.Record
	r.Doubts = r.Doubts.With(model.Doubt{Kind: model.DoubtSourceRemoved, Since: c.Snapshot.TakenAt, IsDetached: true})
	c.suspend(s, model.ManualState{Action: model.MoveDetach, Source: r.Watch.Source})
	r.Watch = model.Watch{}
}

func (c *Cluster) suspend(s *Server, state model.ManualState) {
	if d := c.Downtime(s.Addr); (d == nil || !d.IsDrain()) && s.Record.Manual.Action != state.Action {
		s.Record.Manual = state
	}
}

// endDetachment notes that a person has given the server a source again, and may not have started
// it yet.
func (c *Cluster) endDetachment(s *Server) {
	if s.Record.Manual.Action != model.MoveDetach || c.IsMoving(s.Addr) {
		return
	}
	s.Record.Manual = model.ManualState{}
	if s.Channel().IsIdle() && c.ActiveRejoin(s.Addr) == nil {
		c.suspend(s, model.ManualState{Action: model.MoveStop})
	}
}

// isResetByHand reports whether a person has made a replica forget its position in the binary log
// of its source, as RESET REPLICA does.
func (c *Cluster) isResetByHand(s *Server) bool {
	x, w := s.Channel(), &s.Record.Watch
	if x == nil || !x.NeverConnected || c.Intent != nil {
		return false
	}
	return w.BootID == s.BootID() && w.Source == x.Source && !c.mayReset(s)
}

// IsLeftUnstarted reports whether a step of Remora may have given a replica a source without
// starting it.
func (c *Cluster) IsLeftUnstarted(s *Server) bool {
	return s.IsReplica() && s.Channel().NeverConnected && !c.isResetByHand(s)
}

// watchPosition finds GTIDs that change while the applier is stopped. That is how a position is set
// on MariaDB, and how an empty transaction is injected on MySQL.
func (c *Cluster) watchPosition(s *Server) {
	w, x, mayReset := &s.Record.Watch, s.Channel(), c.mayReset(s)
	switch {
	case mayReset:
		w.Source = ""
	case !x.NeverConnected:
		w.Source = x.Source
	}
	now := &model.Halt{Uptime: s.state.Uptime, Executed: s.state.Executed.Union(s.state.Unlogged), Offset: x.raw.AppliedOffset}
	switch before := w.Halt; {
	case x.SQL != topology.ThreadNo:
		w.Halt = nil
	case mayReset:
		w.Halt = &model.Halt{}
	case before == nil && c.hasExecutedUnreceived(s):
		c.noteSetPosition(s, &model.Halt{Executed: x.raw.Received}, now)
	case before == nil || (before.Uptime == 0 && c.LocalTime(before.Since).IsZero()):
		w.Halt = &model.Halt{Since: s.ReadAt}
	case before.Uptime == 0 && s.ReadAt.Sub(before.Since) >= haltSettles:
		w.Halt = now
	case before.Uptime == 0 || now.Uptime <= before.Uptime:
	case c.isResetByHand(s):
		w.Source = ""
		c.noteSetPosition(s, before, now)
	case now.Offset != before.Offset: // the applier has run meanwhile
		w.Halt = now
	case now.Offset != 0 && !now.Executed.Equal(before.Executed):
		c.noteSetPosition(s, before, now)
	}
}

// hasExecutedUnreceived reports whether a replica claims transactions of the primary that are newer
// than all that it has received. A reading gets the executed ones first.
func (c *Cluster) hasExecutedUnreceived(s *Server) bool {
	x := s.Channel()
	if !x.GTID || x.NeverConnected || !c.Primary.WasRead() {
		return false
	}
	return !keepOrigin(s.state.Executed.NewerThan(x.raw.Received), c.Primary).Empty()
}

func (c *Cluster) noteSetPosition(s *Server, before, now *model.Halt) {
	c.doubtChanges(s, model.Doubt{Kind: model.DoubtPositionSet, After: before.Executed})
	c.suspend(s, model.ManualState{Action: model.MoveStop})
	s.Record.Watch.Halt = now
}
