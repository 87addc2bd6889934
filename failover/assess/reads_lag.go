package assess

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// primaryOutage is how long the primary has been unreadable. No server has newer transactions
// than that. False if the primary was never read.
func (c *Cluster) primaryOutage() (time.Duration, bool) {
	switch {
	case c.Primary.Fresh():
		return 0, true
	case c.Primary == nil || c.Primary.ReadAt.IsZero():
		return 0, false
	default:
		return max(0, c.Snapshot.TakenAt.Sub(c.Primary.ReadAt)), true
	}
}

// ApplyLag is how far a replica is behind in applying what it has received; false if unknown. If
// the server reports no lag, its last reported lag counts until it has applied everything.
func (s *Server) ApplyLag() (time.Duration, bool) {
	switch src := s.state.Source(); {
	case src == nil:
		return 0, true
	case src.Lag != nil:
		return src.Lag.D(), true
	case s.HasAppliedAll():
		return 0, true
	case src.LastLag == nil:
		return 0, false
	case src.SQL == topology.ThreadYes:
		return src.LastLag.Lag.D(), true
	default:
		return src.LastLag.Lag.D() + s.missedTime(), true
	}
}

// missedTime is how long a thread of a replica was stopped while the primary was alive.
func (s *Server) missedTime() time.Duration {
	since, _ := s.cluster.primaryOutage()
	return max(0, s.Channel().raw.LastLag.Age.D()-since)
}

// Disconnected is how long a replica has received nothing while the primary was alive; 0 if it
// receives, or if that is unknown.
func (s *Server) Disconnected() time.Duration {
	if x := s.Channel(); x == nil || x.raw.LastLag == nil || x.IO == topology.ThreadYes {
		return 0
	}
	return s.missedTime()
}

// Lag is how far a replica is behind the primary; if false, it is at least that. The lag consists
// of what the replica still has to apply, and of the time for which it received nothing while the
// primary was alive.
func (s *Server) Lag() (time.Duration, bool) {
	lag, known := s.ApplyLag()
	src := s.state.Source()
	outage, wasPrimaryRead := s.cluster.primaryOutage()
	isPrimaryAlive := wasPrimaryRead && outage == 0
	// Only LastLag says when a replica has lost its connection.
	isDisconnectedForUnknownTime := src != nil && src.IO != topology.ThreadYes && src.LastLag == nil
	if !isDisconnectedForUnknownTime || !isPrimaryAlive {
		return max(lag, s.Disconnected()), known
	}
	if src.Silence != nil && src.HeartbeatPeriod > 0 {
		return max(lag, src.Silence.D()), false
	}
	return lag, false
}

// staleness is how old the data of a replica are. In a chain, the replica with the largest lag
// decides.
func (c *Cluster) staleness(s *Server) (time.Duration, bool) {
	worst, known := s.Lag()
	for _, o := range c.Between(s) {
		lag, sure := o.Lag()
		worst, known = max(worst, lag), known && sure
	}
	unreceived, sure := c.ReceiveLag(s)
	return max(worst, unreceived, c.MeasuredLag(s.Addr)), known && sure
}

// LagOf returns how far a replica lags; nil if neither the replica nor a measurement shows that.
func (c *Cluster) LagOf(s *topology.Server) *topology.Duration {
	src := s.State.Source()
	if src == nil {
		return nil
	}
	lag := topology.Duration(c.MeasuredLag(s.Addr))
	if server := c.Server(s.Addr); server.Fresh() {
		unreceived, _ := c.ReceiveLag(server)
		lag = max(lag, topology.Duration(unreceived))
	}
	if lag > 0 && (src.Lag == nil || lag > *src.Lag) {
		return &lag
	}
	if c.Server(s.Addr).SilentFor() != nil { // a replica that receives nothing reports no lag
		return nil
	}
	return src.Lag
}

// SilentFor returns how long a replica has received nothing although it reports a connection; nil
// if it receives, or is not connected.
func (s *Server) SilentFor() *topology.Duration {
	x := s.Channel()
	if !s.Fresh() || x == nil || x.IO != topology.ThreadYes || s.Receives(x.Source) {
		return nil
	}
	return x.Silence
}

// DescribeBacklog describes what a replica still lacks of a goal, or by how much it lags; nil if it
// has caught up. A delayed replica only has to receive the goal.
func (c *Cluster) DescribeBacklog(s *Server, goal gtid.Set) *reason.Reason {
	has := s.Executed
	if s.IsDelayed() {
		has = s.Received
	}
	missing := c.CountMissing(has, goal)
	lag, isKnown := c.staleness(s)
	if len(c.Between(s)) == 0 && s.ApplyTime().IsMeasured {
		lag, isKnown = s.TimeToCatchUp()
	}
	switch {
	case missing > 0:
		return reason.Newf("%s left", phrase.Count(missing, "transaction"))
	case !isKnown:
		return reason.New("its lag is not known yet")
	case !s.IsDelayed() && lag > c.Policy.Switchover.MaxLag.D():
		return reason.Newf("its lag is %s", phrase.Duration(lag))
	}
	return nil
}

// CountMissing counts the transactions of a goal that the primary has and a history lacks. It
// returns zero if GTIDs prove nothing in this cluster.
func (c *Cluster) CountMissing(has History, goal gtid.Set) uint64 {
	// A MariaDB replica from a backup does not know the last transactions of earlier primaries.
	goal = goal.Intersect(c.Primary.Executed.set)
	if !c.UsesGTID || !c.TrustsHistories() || has.set.Contains(goal.Heads()) {
		return 0
	}
	return max(1, goal.SubtractLinear(has.set).Count())
}

// IsLagQueryStale reports whether the user's lag query says that the primary itself lags.
func (c *Cluster) IsLagQueryStale() bool {
	h := &c.Heartbeats
	return h.Primary == c.PrimaryAddr && !c.FollowsUpstream() && h.QueryAge.D() > c.Policy.LagLimit()
}
