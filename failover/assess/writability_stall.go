package assess

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// measuredFor is how long a measurement is valid after the next one was due.
const measuredFor = 5 * time.Second

// heartbeatOf returns the current measurement of a replica; nil if there is none.
func (c *Cluster) heartbeatOf(a topology.Addr) *model.ReplicaHeartbeat {
	if c.Heartbeats.Primary != c.PrimaryAddr {
		return nil
	}
	for n := range c.Heartbeats.Replicas {
		if r := &c.Heartbeats.Replicas[n]; r.Server == a {
			return r
		}
	}
	return nil
}

// stallReportedAfter is how long a stall lasts before clients count as unable to write.
const stallReportedAfter = 3 * time.Second

// StallOf returns the current stall of the primary; nil if it commits, or if that is unknown.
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

// CannotCommit reports whether the primary has to be replaced although it answers. Without GTID,
// Remora does not see the commits of clients, so it leaves the decision to an operator.
func (c *Cluster) CannotCommit() bool {
	s, limit := c.StallOf(), c.Policy.Heartbeat.FailoverAfter.D()
	if s == nil || s.IsExcused() || c.Intent != nil {
		return false
	}
	return limit > 0 && s.Seen.Sub(s.CountsFrom()) >= limit && c.Primary.state.GTIDMode == "ON"
}

// SeenCommits returns the evidence that the primary commits.
func (c *Cluster) SeenCommits() model.SeenCommits {
	if c.ObservedWriter.Commits.Primary != c.PrimaryAddr {
		return model.SeenCommits{}
	}
	return c.ObservedWriter.Commits
}
