package diagnosis

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/topology"
)

// WriteInterruption is when the first proxy held writes for the open recovery, and when the last
// one opened for the new primary. Zero: not known, or not yet.
func WriteInterruption(c *assess.Cluster) (held, opened time.Time) {
	in, all := c.Intent, true
	for _, p := range c.Snapshot.Proxies {
		if p.WritesHeldAt.After(in.At) && (held.IsZero() || p.WritesHeldAt.Before(held)) {
			held = p.WritesHeldAt
		}
		if p.WritesOpenedAt.After(opened) {
			opened = p.WritesOpenedAt
		}
		all = all && p.Mode == topology.Open && p.Writer == in.To && p.WritesOpenedAt.After(in.At)
	}
	// The interruption has not ended while commits wait for a replica, or clients cannot log in. After
	// a failover they may also miss a database.
	refusesUsers := c.DescribeRefusedUsers(in.To)+c.DescribeUsersAtRisk(in.From, in.To) != ""
	lacksData := in.Kind == failover.KindFailover && c.MissingDatabase(in.To, in.From) != ""
	if !all || refusesUsers || lacksData || awaitsReplica(c, c.Server(in.To)) {
		opened = time.Time{}
	}
	return held, opened
}

// awaitsReplica says that commits on the new primary wait for a replica that is missing, or that
// has had enough time to connect.
func awaitsReplica(c *assess.Cluster, to *assess.Server) bool {
	const connectTime = 500 * time.Millisecond
	if !to.Fresh() || !to.Commits.WaitForever || !to.Commits.LackReplicas() {
		return false
	}
	return len(c.MissingReplicas(to.Addr)) > 0 || len(c.ReplicasOf(to.Addr)) == 0 ||
		to.Commits.Waiting > 0 && to.ReadAt.Sub(c.FirstSeen.Route) >= connectTime
}

// moveDelay is how long the moves of replicas that no client needs wait for the proxies to open.
const moveDelay = 100 * time.Millisecond

// AwaitsWritableProxy says that a proxy will open soon, and that the next stage should wait for
// that. This applies to the end of the recovery, and to moves of replicas if the new primary can
// commit without them.
func AwaitsWritableProxy(c *assess.Cluster, next failover.Stage) bool {
	var limit time.Duration
	switch isOther := func(s failover.Step) bool { return s.Act != failover.Repoint }; {
	case next[0].Act == failover.Conclude:
		limit = failover.OpeningTime
	case c.Routed() && !slices.ContainsFunc(next, isOther) &&
		c.Server(c.Intent.To).HasEnoughAcknowledgers():
		limit = moveDelay
	default:
		return false
	}
	if c.Dead(c.Intent.To) || c.Snapshot.TakenAt.Sub(c.FirstSeen.Route) >= limit {
		return false
	}
	return slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		able := !p.Seen.IsZero() && !p.Silent && !p.LeaseExpired && !p.RoutesNothing() && !p.Hung && p.Conflict == "" &&
			p.Error == ""
		return able && (p.Mode != topology.Open || p.Writer != c.Intent.To)
	})
}
