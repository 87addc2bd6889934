package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ReplicaCounts counts the replicas of one source. The names are those of orchestrator.
type ReplicaCounts struct {
	All        int
	Valid      int // with a recent reading
	Receiving  int // receive from the source
	Running    int // both threads run
	Connecting int // IO thread tries to connect, SQL thread runs
	Lagging    int // valid, and their lag exceeds the limit of the policy
	Delayed    int // valid, and with a configured delay
	Stranded   int // replicas of dead intermediate primaries, with a recent reading
}

// AllLag reports whether all replicas lag, except delayed ones.
func (t ReplicaCounts) AllLag() bool { return t.Lagging > 0 && t.Lagging+t.Delayed == t.Valid }

// CountReplicas counts the replicas of a source by their state.
func (c *Cluster) CountReplicas(source topology.Addr) ReplicaCounts {
	var t ReplicaCounts
	if source == c.PrimaryAddr {
		for _, r := range slices.Concat(c.Orphans, c.MovedReplicas()) {
			t.All++
			if r.Fresh() {
				t.Valid++
			}
		}
		for _, r := range c.Under(source) {
			if from := c.SourceOf(r.Addr); from != source && r.Fresh() && c.IsDead(from) {
				t.Stranded++
			}
		}
	}
	for _, r := range c.ReplicasOf(source) {
		t.All++
		if !r.Fresh() {
			continue
		}
		t.Valid++
		src := r.ChannelTo(source)
		if r.Receives(source) {
			t.Receiving++
		}
		if src.Runs() {
			t.Running++
		}
		if src.SQL == topology.ThreadYes && src.IO == topology.ThreadConnecting {
			t.Connecting++
		}
		if lag, _ := r.Lag(); r.IsDelayed() {
			t.Delayed++
		} else if lag > c.Policy.Lag.Max.D() {
			t.Lagging++
		}
	}
	return t
}

// MovedReplicas lists the replicas of the primary that the open recovery has already moved to the
// new one, and the new one once it is promoted.
func (c *Cluster) MovedReplicas() []*Server {
	in := c.Intent
	if in == nil || c.IsNewRouteCommitted() || c.Server(in.To) == nil || c.ReplicatesFrom(in.To, c.PrimaryAddr) {
		return nil
	}
	return append(c.Under(in.To), c.Server(in.To))
}

// SpareAcknowledgers is the only answer to how many replicas would still acknowledge commits if a
// command took a server away.
func (c *Cluster) SpareAcknowledgers(s *Server) int {
	return c.CountWithout(xslices.Filter(c.Acknowledgers(c.PrimaryAddr), (*Server).Replicates), s)
}

// CountWithout counts the replicas of a list that stay in service without a server. For the
// primary, one of them takes its place.
func (c *Cluster) CountWithout(replicas []*Server, s *Server) int {
	n := len(xslices.Filter(replicas, func(o *Server) bool {
		op := c.OperationOn(o.Addr)
		isBeingChanged := op != nil && op.Server == o.Addr && op.Kind != model.DrainServer
		return o != s && c.Downtime(o.Addr) == nil && !isBeingChanged
	}))
	if s == c.Primary {
		n--
	}
	return n
}
