package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// CodePrimaryCannotCommit is the finding for [Cluster.CannotCommit].
const CodePrimaryCannotCommit = "PrimaryCannotCommit"

const (
	// measuredFor is how long a measurement is valid after the next one was due.
	measuredFor = 5 * time.Second
	// stallReportedAfter is how long a stall lasts before clients count as unable to write.
	stallReportedAfter = 3 * time.Second
	// shortestRiskyStall is how long a stall lasts at least before a failover that is not shown to
	// restore writes without a loss.
	shortestRiskyStall = 30 * time.Second
)

// heartbeatOf returns the current measurement of a replica; nil if there is none.
func (c *Cluster) heartbeatOf(a topology.Addr) *model.ReplicaHeartbeat {
	if c.Heartbeats.Primary != c.PrimaryAddr {
		return nil
	}
	return xslices.FindPointer(c.Heartbeats.Replicas, func(r *model.ReplicaHeartbeat) bool { return r.Server == a })
}

// StallOf returns the current stall of a primary that answers; nil if it commits, or if that is
// unknown.
func (c *Cluster) StallOf() *model.Stall {
	s := c.Heartbeats.Stall
	if s == nil || c.IsChangingPrimary() || c.Heartbeats.Primary != c.PrimaryAddr {
		return nil
	}
	if !c.Primary.Fresh() || !c.Primary.IsWritableOrTop() {
		return nil
	}
	isShort := s.Seen.Sub(s.Since) < stallReportedAfter
	isOutdated := c.Snapshot.TakenAt.Sub(s.Seen) > measuredFor
	if isShort || isOutdated {
		return nil
	}
	return s
}

// StoppedWrites is the only answer to whether a primary that is not dead confirms no commit; nil if
// it does, or if that is unknown. If no sidecar reaches it, its replicas show that.
func (c *Cluster) StoppedWrites() *model.Stall {
	if !c.isReachedOnlyByReplicas() {
		return c.withReleases(c.StallOf())
	}
	s := &model.Stall{Since: c.Primary.ReadAt, Seen: c.Snapshot.TakenAt, Cause: topology.CauseTimeout}
	for _, r := range c.DirectReplicas {
		if r.Fresh() {
			s.Since = later(s.Since, r.ReadAt.Add(-r.state.UnchangedFor.D()))
		}
	}
	if s.Seen.Sub(s.Since) < stallReportedAfter {
		return nil
	}
	return s
}

// withReleases extends a stall back to Remora's first release of waiting commits, if the commits
// have waited again at once after the last one. It accepts nil.
func (c *Cluster) withReleases(s *model.Stall) *model.Stall {
	const longestSeries = 30 * time.Second
	if s == nil || !c.FollowsRelease(s.Since) {
		return s
	}
	longer := *s
	if first := c.lastRelease().First; first.Before(s.Since) && s.Since.Sub(first) < longestSeries {
		longer.Since = first
	}
	return &longer
}

// FollowsRelease reports whether a time is not later than the first heartbeat after Remora's last
// release of waiting commits.
func (c *Cluster) FollowsRelease(at time.Time) bool {
	t := c.lastRelease()
	return t != nil && at.Sub(t.Last) < c.Policy.Heartbeat.Interval.D()+time.Second
}

func (c *Cluster) lastRelease() *model.Attempt {
	return c.LastTry(model.Step{Kind: model.ReleaseCommits, Target: c.PrimaryAddr})
}

// isReachedOnlyByReplicas reports whether no sidecar can open a TCP connection to a primary that is
// not dead. One that accepts connections and answers none is overloaded.
func (c *Cluster) isReachedOnlyByReplicas() bool {
	if c.Reach(c.PrimaryAddr) != topology.Down || c.IsDead(c.PrimaryAddr) || c.Intent != nil {
		return false
	}
	expectsHeartbeats := c.Policy.Heartbeat.Interval > 0 && c.Site.State.MayWrite() && c.wasTakingChanges()
	if !expectsHeartbeats || c.NextShutdown() != nil {
		return false
	}
	for _, v := range c.Primary.Views {
		switch {
		case v.Reach == topology.Unknown:
		case !v.IsUnconnected:
			return false
		case v.Cause != topology.CauseTimeout && !c.allProxiesFailToWrite():
			return false // a firewall that rejects new connections leaves the proxies their pools
		}
	}
	return true
}

func (c *Cluster) allProxiesFailToWrite() bool {
	reporting := xslices.Filter(c.Snapshot.Proxies, func(p topology.Proxy) bool { return !p.Silent && !p.Agent })
	return len(reporting) > 0 && !slices.ContainsFunc(reporting, func(p topology.Proxy) bool {
		return !p.AlwaysFails(c.PrimaryAddr, true)
	})
}

// IsStallOfPrimary reports whether writes have stopped, and nothing shows a cause that would end by
// itself or follow the clients to another primary.
func (c *Cluster) IsStallOfPrimary() bool {
	s := c.StoppedWrites()
	switch {
	case s == nil || c.Primary.GTIDMode != "ON": // without GTID, Remora does not see the commits of clients
		return false
	case s.Cause == topology.CauseAcknowledgement:
		return len(c.ReplicasReceivingBacklog()) == 0
	case s.Cause == topology.CauseTimeout:
		return !slices.ContainsFunc(c.DirectReplicas, (*Server).isWithinTransaction)
	}
	return !s.IsExcused() && !slices.ContainsFunc(s.Load, model.Load.ChangesSchema)
}

// ReplicasReceivingBacklog returns the semi-sync replicas that are on their way to the commits that
// wait. A source sends heartbeats only when it has nothing else to send.
func (c *Cluster) ReplicasReceivingBacklog() []*Server {
	return xslices.Filter(c.DirectReplicas, func(r *Server) bool {
		if !r.IsSemiSyncReplica() {
			return false
		}
		isBehind := r.Receives(c.PrimaryAddr) && !c.hasWaiting(r)
		return r.isWithinTransaction() || (isBehind && !c.hasJustReconnected(r))
	})
}

// TimeUntilReplaced returns how much longer writes must be stopped before Remora replaces a primary
// that is not dead; false if it will not.
func (c *Cluster) TimeUntilReplaced() (left time.Duration, willReplace bool) {
	s, limit := c.StoppedWrites(), c.Policy.Heartbeat.FailoverAfter.D()
	if s == nil || limit == 0 || c.Intent != nil || c.Primary.GTIDMode != "ON" {
		return 0, false
	}
	left, willReplace = max(limit, shortestRiskyStall)-s.Seen.Sub(s.CountsFrom()), !s.IsExcused()
	if !c.Symptoms.IsReplaceable || c.hasRecentlyReplacedForStall() {
		return left, willReplace
	}
	// A new leader cannot know what has spoken against a failover before its term.
	from := later(s.Since, later(c.Symptoms.IrreplaceableAt, c.ObservedWriter.Since))
	early := limit - s.Seen.Sub(from)
	if willReplace {
		return min(left, early), true
	}
	return early, true
}

// hasRecentlyReplacedForStall reports whether such a failover has ended within `anti_flap`.
func (c *Cluster) hasRecentlyReplacedForStall() bool {
	if c.Last == nil || c.Last.Intent.Code != CodePrimaryCannotCommit || c.Last.Acknowledged != nil {
		return false
	}
	return c.Snapshot.TakenAt.Sub(c.LastRecoveryEnd()) < c.Policy.AntiFlap.D()
}

// CannotCommit reports whether the primary has to be replaced although it is not dead.
func (c *Cluster) CannotCommit() bool {
	left, willReplace := c.TimeUntilReplaced()
	return willReplace && left <= 0
}

// LongStatements returns the writes that have run on the primary for [model.LongStatement], and the
// schema changes that have run for seconds, even if others commit.
func (c *Cluster) LongStatements() []model.Load {
	if c.Heartbeats.Primary != c.PrimaryAddr || !c.Primary.Fresh() {
		return nil
	}
	return c.Heartbeats.LongStatements
}

// SeenCommits returns the evidence that the primary commits.
func (c *Cluster) SeenCommits() model.SeenCommits {
	if c.ObservedWriter.Commits.Primary != c.PrimaryAddr {
		return model.SeenCommits{}
	}
	return c.ObservedWriter.Commits
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
