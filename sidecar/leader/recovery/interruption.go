package recovery

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/leader/heartbeat"
)

// writeInterruption is when the first proxy held writes for the open recovery, and when the last
// one opened for the new primary. Zero: not known, or not yet.
func writeInterruption(c *assess.Cluster) (held, opened time.Time) {
	in, all := c.Intent, true
	for _, p := range c.Snapshot.Proxies {
		if p.WritesOpenedAt.After(opened) {
			opened = p.WritesOpenedAt
		}
		all = all && p.Mode == topology.Open && p.Writer == in.To && p.WritesOpenedAt.After(in.At)
	}
	// The interruption has not ended while clients cannot log in. After a
	// failover they may also miss a database.
	refusesUsers := c.DescribeFailingLogins(in.To) != nil || c.DescribeUsersAtRisk(in.From, in.To) != nil
	lacksData := in.Kind == model.KindFailover && c.MissingDatabase(in.To, in.From) != ""
	if !all || refusesUsers || lacksData {
		opened = time.Time{}
	}
	return c.Snapshot.FirstHeldAfter(in.At), opened
}

// awaitsCommit reports whether the new primary has not committed yet, although a heartbeat or a
// client should. Without either, the test write of the promotion is the last evidence.
func awaitsCommit(c *assess.Cluster) bool {
	hasHeartbeats := c.Heartbeats.Primary != "" && c.Heartbeats.Unavailable == "" && heartbeat.PlanFor(c).Replicated
	return c.SeenCommits().First.IsZero() && (hasHeartbeats || HasNoCommit(c))
}

// HasNoCommit reports whether the new primary has not committed yet, and Remora sees it blocked.
func HasNoCommit(c *assess.Cluster) bool {
	if !c.SeenCommits().First.IsZero() || !c.Primary.Fresh() || !c.Site.State.MayWrite() {
		return false
	}
	return c.StallOf() != nil || c.Primary.Commits.Stalled >= assess.StalledFor || awaitsReplica(c, c.Primary)
}

// awaitsReplica reports whether commits on the new primary wait for a replica that is missing, or
// that has had enough time to connect.
func awaitsReplica(c *assess.Cluster, to *assess.Server) bool {
	const connectTime = 500 * time.Millisecond
	if !to.Fresh() || !to.Commits.WaitForever || !to.Commits.LackReplicas() {
		return false
	}
	readable := xslices.Filter(c.ReplicasOf(to.Addr), (*assess.Server).Fresh)
	hasWaited := to.Commits.Waiting > 0 && to.ReadAt.Sub(c.FirstSeen.Route) >= connectTime
	return len(readable) < to.Commits.Required || hasWaited
}

// moveDelay is how long the moves of replicas that no client needs wait for the proxies to open.
const moveDelay = 100 * time.Millisecond

// AwaitsWritableProxy reports whether a proxy will open soon, and the next stage should wait for
// that. This applies to the end of the recovery, and to moves of replicas if the new primary can
// commit without them. The end also waits for the first commit.
func AwaitsWritableProxy(c *assess.Cluster, next model.Stage) bool {
	var limit time.Duration
	switch isOther := func(s model.Step) bool { return s.Kind != model.Repoint }; {
	case next[0].Kind == model.Conclude:
		limit = model.OpeningTime
	case c.IsNewRouteCommitted() && !slices.ContainsFunc(next, isOther) &&
		c.Server(c.Intent.To).HasEnoughAcknowledgers():
		limit = moveDelay
	default:
		return false
	}
	if c.IsDead(c.Intent.To) || c.Snapshot.TakenAt.Sub(c.FirstSeen.Route) >= limit {
		return false
	}
	if next[0].Kind == model.Conclude && awaitsCommit(c) && !HasNoCommit(c) {
		return true
	}
	return slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		return canOpen(p) && (p.Mode != topology.Open || p.Writer != c.Intent.To)
	})
}

// canOpen reports whether nothing keeps a proxy from applying a route.
func canOpen(p topology.Proxy) bool {
	isReporting := !p.Seen.IsZero() && !p.Silent && !p.LeaseExpired
	hasFailed := p.Hung || p.Conflict != "" || p.Error != ""
	return isReporting && !hasFailed && !p.RoutesNothing()
}
