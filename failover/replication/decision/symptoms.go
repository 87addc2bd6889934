package decision

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// NextSymptoms returns what the leader must remember after the present readings.
func NextSymptoms(c *assess.Cluster) model.Symptoms {
	next := model.Symptoms{IrreplaceableAt: c.Symptoms.IrreplaceableAt, Checkpoints: c.NextCheckpoints(),
		FailedReaders: c.NextFailedReaders()}
	if c.StoppedWrites() == nil {
		return next
	}
	next.IsReplaceable = c.Intent == nil && c.IsStallOfPrimary() && hasLosslessSuccessor(c)
	// After a release, the replicas are behind for a moment.
	if !next.IsReplaceable && !c.FollowsRelease(c.Snapshot.TakenAt) {
		next.IrreplaceableAt = c.Snapshot.TakenAt
	}
	return next
}

// hasLosslessSuccessor reports whether a failover would keep the guarantee, and has a candidate and
// enough replicas to acknowledge. That they cannot receive from the primary is no obstacle.
func hasLosslessSuccessor(c *assess.Cluster) bool {
	ch := promotion.Choose(c, promotion.Criteria{Kind: model.KindFailover})
	if !ch.Ok() || !c.Guarantee(ch.Best.Server).Holds || len(ch.Unusable(ch.Best)) > 0 {
		return false
	}
	if c.WhyDoubted(ch.Best.Server) != nil {
		return false
	}
	isFit := func(a topology.Addr) bool {
		s := c.Server(a)
		x := s.Channel()
		isLeftStopped := x != nil && x.IsIdle() && !s.IsInterrupted(x) // starting it is the remedy
		return !isLeftStopped && !s.CannotApply() && len(c.WhyStepsFail(s)) == 0
	}
	followers := xslices.Filter(ch.Followers(), isFit)
	// A primary that only lacks acknowledgements can run alone just as well as its successor.
	needsNoFollower := c.MayRunAlone(ch.Best.Server) && c.StoppedWrites().Cause != topology.CauseAcknowledgement
	return isFit(ch.Best.Addr) && (needsNoFollower || len(followers) >= c.WaitCount(ch.Best.Server))
}
