package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// intermittentObservers returns the sidecars whose probes of a server succeed and time out in turn.
func intermittentObservers(s *assess.Server) (nodes []string) {
	for _, v := range s.Views {
		if v.IsIntermittent && v.Reach != topology.Unknown {
			nodes = append(nodes, v.Observer)
		}
	}
	return nodes
}

// isIntermittent reports whether most sidecars keep losing the primary, but not all replicas. The
// evidence then points to that server, and not to the sidecars.
func isIntermittent(c *assess.Cluster) bool {
	isLostByMost := func(s *assess.Server) bool { return len(intermittentObservers(s)) > len(c.Snapshot.Observers)/2 }
	// A MySQL replica answers no probe while it starts its appliers.
	wasReplicaLately := c.Snapshot.TakenAt.Sub(c.Snapshot.Route.Began()) < topology.IntermittentWithin
	if c.Primary == nil || wasReplicaLately || !isLostByMost(c.Primary) || c.IsDead(c.PrimaryAddr) {
		return false
	}
	return slices.ContainsFunc(c.Others(), func(s *assess.Server) bool { return s.Fresh() && !isLostByMost(s) })
}

func describeIntermittent(c *assess.Cluster) string {
	return fmt.Sprintf("primary %s answers %s only at times, while another server answers them steadily",
		c.PrimaryAddr, phrase.List(intermittentObservers(c.Primary)))
}

// leaveIntermittent offers a failover too, because a switchover needs the answers of the primary.
func leaveIntermittent(c *assess.Cluster) []advice.Action {
	look := read(unreachablePage, c.PrimaryAddr).Saying("check %s for lost packets and for an overload", c.PrimaryAddr)
	return append([]advice.Action{look}, failoverActions(c)...)
}

// acceptsConnections reports whether each probe of a server has connected, and then got no answer.
func acceptsConnections(s *assess.Server) bool {
	return !slices.ContainsFunc(s.Views, func(v topology.View) bool {
		return v.Reach != topology.Unknown && (v.Reach != topology.TimedOut || v.IsUnconnected)
	})
}
