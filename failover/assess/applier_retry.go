package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
)

// An applier that fails has rolled its transaction back, so another attempt destroys nothing,
// whatever the error was. No list of errors decides about that.

// IsRetryHarmless reports whether Remora may start an applier that has failed. It may not if a
// person has stopped the replica or has prepared a skip, or if a table cannot roll back.
func (s *Server) IsRetryHarmless() bool {
	if !s.Fresh() || !s.CannotApply() || !s.MayBeMoved() || s.IsDelayed() {
		return false
	}
	x := s.Channel()
	if x.raw.WillSkip || x.HasUntil || s.Record.Manual.IsSuspended() || s.cluster.Downtime(s.Addr) != nil {
		return false
	}
	setup := s.Setup()
	hasReadEngines := len(setup.Variables) > 0 && !slices.Contains(setup.Unread, condition.TableEngine)
	return hasReadEngines && len(setup.OtherTables) == 0
}

// StoppedAtUnknownError reports whether only an applier has failed, with an error that Remora does
// not know. Its cause may be a session, or something else that ends by itself.
func (s *Server) StoppedAtUnknownError() bool {
	x := s.Channel()
	if x == nil || x.SQL != topology.ThreadNo || x.SQLErrno == 0 {
		return false
	}
	return isUnknownError(x.SQLErrno) && !slices.ContainsFunc(x.Stops, func(stop Stop) bool {
		return stop.number != x.SQLErrno && stop.Remedy != startIt
	})
}

func isUnknownError(errno int) bool { return ReplicationErrors[errno].Means == "" }

// hasPassedByRetry reports whether an applier runs directly after Remora has started it. So the
// transaction was applied, and nobody has skipped it.
func (c *Cluster) hasPassedByRetry(s *Server) bool {
	const nextReadings = 3 * time.Second
	x := s.Channel()
	return x != nil && x.SQL == topology.ThreadYes && slices.ContainsFunc(c.Attempts, func(t model.Attempt) bool {
		isRetry := t.Step.Kind == model.StartReplica || t.Step.IsRetry()
		isRecent := s.ReadAt.After(t.First) && s.ReadAt.Sub(t.Last) < nextReadings
		return isRetry && t.Step.Target == s.Addr && t.Owner != model.OwnerCommand && isRecent
	})
}
