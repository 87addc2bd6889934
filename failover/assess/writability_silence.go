package assess

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// lostConnectionAfter is how long a replica may receive nothing while no commit waits for it.
const lostConnectionAfter = 5 * time.Second

// NeedsReconnect reports whether a replica has received nothing for so long that Remora restarts
// its IO thread. Neither side may know that the connection is dead, and the replica would wait for
// replica_net_timeout, which is 60 s by default.
func (c *Cluster) NeedsReconnect(s *Server) bool {
	silence := s.SilentFor()
	if silence == nil || s.isWithinTransaction() || c.Shutdown != nil {
		return false
	}
	isAwaited := c.Primary.Fresh() && c.Primary.Commits.Stalled > 0 &&
		s.Acknowledges(c.PrimaryAddr).Reason == NotReceiving
	wait := StalledFor
	if !isAwaited {
		if s.Unapplied() > 0 { // relay_log_space_limit may hold the IO thread back
			return false
		}
		wait = lostConnectionAfter
	}
	// The last attempt has not helped. A large event must get the time to arrive.
	if t := c.lastReconnect(s); t != nil && c.Snapshot.TakenAt.Sub(t.Last) < silence.D()+connectTime {
		wait <<= min(t.Count, 10)
	}
	return silence.D() >= wait
}

// isWithinTransaction reports whether a connected replica has received only a part of a
// transaction. MariaDB shows that only by events that the applier has left after all others.
func (s *Server) isWithinTransaction() bool {
	x := s.Channel()
	if !s.Fresh() || x == nil || x.IO != topology.ThreadYes {
		return false
	}
	hasLeftEvents := s.Product == "mariadb" && x.GTID && s.Unapplied() == 0 && x.raw.UnappliedBytes > 0
	return x.raw.PartialTransaction || hasLeftEvents
}

// hasJustReconnected reports whether the last sign of life on a channel may be only the handshake
// after a step of Remora.
func (c *Cluster) hasJustReconnected(s *Server) bool {
	t := c.lastReconnect(s)
	return c.HasPendingStatement(s) || (t != nil && s.ReadAt.Sub(t.Last) < s.Channel().SilenceLimit+time.Second)
}

func (c *Cluster) lastReconnect(s *Server) *model.Attempt {
	return c.LastTry(model.Step{Kind: model.StartReplica, Target: s.Addr, Source: s.Channel().Addr,
		ChannelOptions: model.ChannelOptions{Reconnect: true}})
}
