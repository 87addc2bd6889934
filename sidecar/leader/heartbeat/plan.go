package heartbeat

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Plan describes what the leader measures next.
type Plan struct {
	// Primary gets a write; empty: nothing is written. Replicated says that the write is a row of the
	// heartbeat table, and not a test write that stays on the server.
	Primary    topology.Addr
	Replicated bool
	// LagQuery measures the lag of Replicas; empty: Remora's own table does.
	LagQuery string
	// Watched is the primary whose clients are checked for writes that hang, also in observe mode.
	Watched  *assess.Server
	Replicas []*assess.Server // their table or their lag is read
	Blocked  []*assess.Server // their process list is read, to explain a wait
}

// PlanFor returns what the leader may write and read now. While a recovery still moves the
// replicas, clients already use the new primary, so it gets heartbeats too.
func PlanFor(c *assess.Cluster) (plan Plan) {
	plan.Blocked = mayBeBlocked(c)
	if c.IsChangingPrimary() || c.PrimaryAddr == "" || c.Primary.IsGroupMember() {
		return plan
	}
	if c.Policy.Heartbeat.Interval > 0 && c.Primary.IsOpen() && c.Site.State.MayWrite() {
		plan.Watched = c.Primary
	}
	if plan.Watched != nil && !c.Observed {
		plan.Primary, plan.Replicated = c.PrimaryAddr, mayReplicateHeartbeats(c)
	}
	if !c.IsLagQueryStale() {
		plan.LagQuery = c.Policy.Heartbeat.LagQuery
	}
	for _, s := range c.Under(c.PrimaryAddr) {
		if !s.Fresh() || c.Intent != nil {
			continue
		}
		getsHeartbeats := plan.Replicated && !isBehindFilter(c, s)
		if getsHeartbeats || plan.LagQuery != "" {
			plan.Replicas = append(plan.Replicas, s)
		}
	}
	return plan
}

// mayBeBlocked returns a primary whose writes hang, and the replicas for whose applier somebody has
// waited for a while. These are at most three servers, with the new primary of a recovery first.
func mayBeBlocked(c *assess.Cluster) (list []*assess.Server) {
	isSlow := c.Intent != nil && c.Snapshot.TakenAt.Sub(c.RecoveryStart()) > time.Second
	for _, s := range c.Servers {
		lag, _ := s.Lag()
		if !s.Fresh() {
			continue
		}
		switch {
		case s == c.Primary:
			if c.Heartbeats.LockedWrites > 0 || c.Heartbeats.Stall != nil || c.RefusesWrites(s) != nil {
				list = append(list, s)
			}
		case s.Channel() == nil || s.Channel().SQL != topology.ThreadYes || s.IsDelayed():
			continue
		case isSlow && s.Addr == c.Intent.To && s.Unapplied() > 0:
			list = slices.Insert(list, 0, s)
		case isSlow && s.Unapplied() > 0, max(lag, c.MeasuredLag(s.Addr), s.ApplyTime().Longest) > c.Policy.LagLimit():
			list = append(list, s)
		}
	}
	return list[:min(len(list), 3)]
}

// mayReplicateHeartbeats reports whether a heartbeat in the binary log can do no harm.
func mayReplicateHeartbeats(c *assess.Cluster) bool {
	if c.RefuseInactive() != nil || c.Downtime(c.PrimaryAddr) != nil {
		return false // somebody may rely on an idle log
	}
	if !c.UsesGTID || c.Primary.GTIDMode != "ON" || !c.Policy.Repair.SaveErrant {
		return false // an old primary with an extra heartbeat could not rejoin by itself
	}
	if len(c.OutsideSources()) > 0 || c.FollowsUpstream() {
		return false // it could collide with a transaction of that source
	}
	return !slices.ContainsFunc(c.Servers, (*assess.Server).CannotLogRows)
}

// isBehindFilter reports whether a filter between the primary and a replica may drop the
// heartbeats.
func isBehindFilter(c *assess.Cluster, s *assess.Server) bool {
	for range c.Servers { // a ring has no end
		source := c.Server(c.SourceOf(s.Addr))
		switch {
		case source == nil || !source.WasRead() || s.Channel().Filters != "" || source.BinlogFilters != "":
			return true
		case source == c.Primary || !source.IsReplica():
			return false
		}
		s = source
	}
	return false
}
