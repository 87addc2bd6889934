package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// updateStoppedByPerson records which threads of a replica a person has stopped. During a recovery,
// Remora stops threads itself, so only those count that were stopped before.
func (c *Cluster) updateStoppedByPerson(s *Server, r *model.Record) {
	x := s.Channel()
	switch {
	case !s.Fresh():
		return
	case x == nil || s.MultiSource():
		r.Held, r.StartedIdle = model.Threads{}, false
		return
	}
	r.StartedIdle = (r.StartedIdle || s.Restarted) && x.IO == topology.ThreadNo && x.SQL == topology.ThreadNo
	var before model.Threads
	if c.Intent != nil {
		before = c.Intent.SettingsOf(s.Addr).Stopped
	}
	isManual := r.Manual.IsSuspended() || (!r.StartedIdle && c.respectsStop(s))
	stopped := stoppedThreads(x).Without(r.Undo.StoppedOn(x.Name))
	r.Held = model.Threads{
		Receiver: stopped.Receiver && (isManual || r.Held.Receiver || before.Receiver),
		Applier:  stopped.Applier && (isManual || r.Held.Applier || before.Applier),
	}
	if x.HasUntil { // a person has told the applier where to stop
		r.Held.Applier = true
	}
}

// IsInterrupted reports whether Remora has stopped a thread of a channel, and has to start it
// again.
func (s *Server) IsInterrupted(x *Channel) bool {
	return x != nil && s.Record.Undo.StoppedOn(x.Name).Among(stoppedThreads(x)).Any()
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
func (c *Cluster) respectsStop(s *Server) bool {
	return c.Intent == nil && !c.mayHaveStopped(s) && c.Policy.Repair.Stopped != policy.StoppedStart
}

// stoppedThreads returns the threads that have stopped without an error.
func stoppedThreads(x *Channel) model.Threads {
	return model.Threads{
		Receiver: x.IO == topology.ThreadNo && x.IOErrno == 0 && x.IOError == "",
		Applier:  x.SQL == topology.ThreadNo && x.SQLErrno == 0 && x.SQLError == "",
	}
}

// mayHaveStopped reports whether a step of Remora may have left replication stopped.
func (c *Cluster) mayHaveStopped(s *Server) bool {
	r := s.Record
	hasFailed := slices.ContainsFunc(c.Attempts.Of(model.OwnerRepair), func(t model.Attempt) bool {
		return t.Step.Target == s.Addr && t.Failed() && s.Channel().Source != c.PrimaryAddr
	})
	wasLeftStopped := hasFailed || r.Undo.Has(model.StoppedInRecovery) || c.IsLeftUnstarted(s)
	isBeingStarted := r.Manual.Action == model.MoveStart || c.HasPendingStatement(s)
	isBeingChanged := r.Cloning != nil || c.IsMoving(s.Addr) || c.ActiveRejoin(s.Addr) != nil
	return wasLeftStopped || isBeingStarted || isBeingChanged
}

// DescribeChangedSettings describes what Remora still has to restore on a server; nil if nothing.
func (s *Server) DescribeChangedSettings() *reason.Reason {
	todo := s.Record.Undo.ManualSettings()
	if !s.Fresh() {
		return nil
	}
	switch {
	case todo.SemiSync && !s.Commits.IsEnabled:
		return reason.Newf("semi-sync is off on %s since the last recovery, so a failover can lose more transactions", s.Addr)
	case todo.Delay > 0 && !s.IsDelayed():
		return reason.Newf("the last recovery removed the replication delay of %s on %s", todo.Delay, s.Addr)
	case todo.Stopped.Receiver && s.IsReplica() && s.Channel().IO != topology.ThreadNo:
		return reason.Newf("the last recovery started the IO thread on %s, which was stopped manually", s.Addr)
	}
	return nil
}
