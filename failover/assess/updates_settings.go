package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// updateHeld records which threads of a replica a person has stopped. During a recovery, Remora
// stops threads itself, so only those count that were stopped before.
func (c *Cluster) updateHeld(i *Server, r *model.Record) {
	x := i.Channel()
	switch {
	case !i.Fresh():
		return
	case x == nil || i.MultiSource():
		r.Held, r.StartedIdle = model.Threads{}, false
		return
	}
	r.StartedIdle = (r.StartedIdle || i.Restarted) && x.IO == topology.ThreadNo && x.SQL == topology.ThreadNo
	var before model.Threads
	if c.Intent != nil {
		before = c.Intent.SettingsOf(i.Addr).Stopped
	}
	isManual := r.Manual.IsHold() || (!r.StartedIdle && c.respectsStop(i))
	stopped := stoppedThreads(x).Without(r.Interrupted.On(x.Name))
	r.Held = model.Threads{
		Receiver: stopped.Receiver && (isManual || r.Held.Receiver || before.Receiver),
		Applier:  stopped.Applier && (isManual || r.Held.Applier || before.Applier),
	}
	if x.HasUntil { // a person has told the applier where to stop
		r.Held.Applier = true
	}
}

// updateTemporary removes the temporary changes that have ended although no step has said so.
func (c *Cluster) updateTemporary(i *Server, r *model.Record) {
	if !i.Fresh() || c.Intent != nil {
		return
	}
	if i.Restarted {
		r.Suspended = model.Suspended{}
	}
	if i == c.Primary || (i.RefusesChanges() && i.ReadAt.After(c.endOf(r.PrimaryChange))) {
		r.NeedsSuperReadOnly = false
	}
	// Until its time limit, the step may still stop the threads that a reading shows running.
	deadline := c.LocalTime(r.Interrupted.At).Add(model.Repoint.Info().Limit)
	isOver := i.ReadAt.After(deadline) && !c.HasPendingStatement(i)
	if r.Manual.IsHold() || (isOver && i.InterruptedChannel() == nil) {
		r.Interrupted = model.TemporaryStop{}
	}
}

// IsInterrupted reports whether Remora has stopped a thread of a channel, and has to start it
// again.
func (s *Server) IsInterrupted(x *Channel) bool {
	return x != nil && s.Record.Interrupted.On(x.Name).Among(stoppedThreads(x)).Any()
}

// InterruptedChannel returns the channel for which [Server.IsInterrupted] is true, or nil.
func (s *Server) InterruptedChannel() *Channel {
	if x := s.UpstreamChannel(); s.IsInterrupted(x) {
		return x
	}
	x, _ := xslices.Find(s.Channels, s.IsInterrupted)
	return x
}

// respectsStop reports whether Remora cannot have caused a stop of replication, and must not end
// it.
func (c *Cluster) respectsStop(i *Server) bool {
	return c.Intent == nil && !c.mayHaveStopped(i) && c.Policy.Repair.Stopped != policy.StoppedStart
}

// stoppedThreads returns the threads that have stopped without an error.
func stoppedThreads(x *Channel) model.Threads {
	return model.Threads{
		Receiver: x.IO == topology.ThreadNo && x.IOErrno == 0 && x.IOError == "",
		Applier:  x.SQL == topology.ThreadNo && x.SQLErrno == 0 && x.SQLError == "",
	}
}

// mayHaveStopped reports whether a step of Remora may have left replication stopped.
func (c *Cluster) mayHaveStopped(i *Server) bool {
	r := i.Record
	hasFailed := slices.ContainsFunc(c.RepairAttempts, func(t model.RepairAttempt) bool {
		return t.Server == i.Addr && t.Failed() && i.Channel().Source != c.PrimaryAddr
	})
	wasLeftStopped := hasFailed || r.StoppedBy != "" || i.Channel().NeverConnected
	isBeingStarted := r.Manual.Action == model.MoveStart || c.HasPendingStatement(i)
	isBeingChanged := r.Cloning != nil || c.IsMoving(i.Addr) || c.ActiveRejoin(i.Addr) != nil
	return wasLeftStopped || isBeingStarted || isBeingChanged
}

// updateRestore removes the settings that have their earlier values. After a restart, the
// configuration of the server applies.
func (c *Cluster) updateRestore(i *Server, r *model.Record) {
	if !i.Fresh() || c.Intent != nil || r.Restore == (model.ManualSettings{}) ||
		!i.ReadAt.After(c.endOf(r.PrimaryChange)) {
		return
	}
	if i != c.Primary && c.HasPendingStatement(i) { // a step may have announced a change that it has not made yet
		return
	}
	x, todo := i.Channel(), &r.Restore
	lacksOwnSemiSync := i == c.Primary && !i.Commits.IsEnabled && c.Policy.Durability != policy.SemiSync
	if !lacksOwnSemiSync || i.Restarted {
		todo.SemiSync = false
	}
	receiverRuns := x != nil && x.IO != topology.ThreadNo
	// A person who starts the applier wants replication.
	wasApplierStarted := c.Records.Of(i.Addr).Held.Applier && !r.Held.Applier
	if !receiverRuns || wasApplierStarted || i.Restarted {
		todo.Stopped.Receiver = false
	}
	if i == c.Primary || i.IsDelayed() {
		todo.Delay = 0
	}
}

// DescribeChangedSettings describes what Remora still has to restore on a server; nil if nothing.
func (s *Server) DescribeChangedSettings() *reason.Reason {
	todo := s.Record.Restore
	if !s.Fresh() {
		return nil
	}
	switch {
	case todo.SemiSync && !s.Commits.IsEnabled:
		return reason.Newf("semi-sync is off on %s since the last recovery, so a failover can lose more transactions",
			s.Addr)
	case todo.Delay > 0 && !s.IsDelayed():
		return reason.Newf("the last recovery removed the replication delay of %s on %s", todo.Delay, s.Addr)
	case todo.Stopped.Receiver && s.IsReplica() && s.Channel().IO != topology.ThreadNo:
		return reason.Newf("the last recovery started the IO thread on %s, which was stopped manually", s.Addr)
	}
	return nil
}
