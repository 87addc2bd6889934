package assess

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

const (
	// lateFor is how long after a rollback a delayed statement can still set the primary read-only.
	// This happens if the statement waited for a transaction when its leader was killed.
	lateFor = time.Minute
	// settleTime is how long the last optional steps may continue after the end of a recovery.
	settleTime = 2 * time.Second
)

// isUndone reports whether a change has ended, although no step has said so. For example, a restart
// brings back the configuration of the server.
func (c *Cluster) isUndone(s *Server, u model.Undo) bool {
	sinceRecovery := s.ReadAt.Sub(c.endOf(s.Record.PrimaryChange))
	isPrimary := s == c.Primary
	switch u.Kind {
	case model.StoppedInRecovery:
		return isPrimary || s.Restarted || (s.Replicates() && sinceRecovery > settleTime)
	case model.LateReadOnly:
		return !isPrimary || (s.Fresh() && s.IsWritableOrTop() && sinceRecovery > lateFor)
	case model.RelaxedSyncing: // only a step can flush the logs
		return false
	}
	if !s.Fresh() || c.Intent != nil {
		return false
	}
	switch u.Kind {
	case model.SuspendedSettings:
		return s.Restarted
	case model.AllowedAdminWrites:
		return isPrimary || (s.IsFullyReadOnly() && sinceRecovery > 0)
	case model.StoppedThreads:
		// Until its time limit, the step may still stop the threads that a reading shows running.
		deadline := c.LocalTime(u.At).Add(model.Repoint.Info().Limit)
		isOver := s.ReadAt.After(deadline) && !c.HasPendingStatement(s)
		return s.Record.Manual.IsSuspended() || (isOver && s.InterruptedChannel() == nil)
	}
	mayStillChange := !isPrimary && c.HasPendingStatement(s) // a step announces a change before it makes it
	return sinceRecovery > 0 && !mayStillChange && c.isManualSettingRestored(s, u.Kind)
}

// isManualSettingRestored reports whether a person's setting is back, or no longer applies.
func (c *Cluster) isManualSettingRestored(s *Server, kind model.UndoKind) bool {
	switch kind {
	case model.DisabledSemiSync:
		isOff := s == c.Primary && !s.Commits.IsEnabled && c.Policy.Durability != policy.SemiSync
		return !isOff || s.Restarted
	case model.StartedReceiver:
		x := s.Channel()
		if x == nil || x.IO == topology.ThreadNo || s.Restarted {
			return true
		}
		isApplierStopped := stoppedThreads(x).Applier || x.HasUntil
		return s.Record.Held.Applier && !isApplierStopped // a person who starts the applier wants replication
	case model.RemovedDelay:
		return s == c.Primary || s.IsDelayed()
	}
	return false
}
