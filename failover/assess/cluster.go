package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Related reports whether a server replicates from the primary or from the target of the open
// recovery. It is also true if the server replicated from the previous primary, or was a replica
// when the recovery began.
func (c *Cluster) Related(a topology.Addr) bool {
	orphan := func(o *Server) bool { return o.Addr == a }
	if c.ReplicatesFrom(a, c.PrimaryAddr) || c.IsBeingPromoted(a) || slices.ContainsFunc(c.Orphans, orphan) {
		return true
	}
	in := c.Intent
	if in == nil {
		return false
	}
	return c.ReplicatesFrom(a, in.To) || slices.ContainsFunc(in.Replicas,
		func(r topology.Addr) bool { return a == r || c.ReplicatesFrom(a, r) })
}

// Cluster is the assessment of an input. It never changes, and all its lists are sorted, so that
// their order in the input does not matter.
type Cluster struct {
	// Case is the input. Decisions use all of it except the servers of its snapshot.
	*model.Input
	// Site is the record of the site. It is the zero value for a cluster without an upstream.
	Site model.Site
	// Servers are all servers that the policy does not ignore, sorted by address.
	Servers []*Server
	// PrimaryAddr is the routed writer. While an intent is open and its end is not routed, it is the
	// intent's From, because the state of that server matters.
	PrimaryAddr    topology.Addr
	Primary        *Server   // nil if there is no primary or it is not in the snapshot
	DirectReplicas []*Server // replicas of the primary, by their last reading
	// Orphans still replicate from the previous primary, because the current one died before the
	// recovery had moved them.
	Orphans []*Server
	// UsesGTID is true if at least one replica uses GTID positioning. A replica can then continue at
	// any server that has its transactions. Otherwise it can change its source only at the
	// [model.Anchor] of a recovery.
	UsesGTID bool
	// Product is that of the primary, or of most replicas if the primary was never read.
	Product string
	Traits  Traits

	taints   []model.Taint     // those in the ledger, about all servers
	snapshot topology.Snapshot // without ignored servers
}

// IsNewRouteCommitted reports whether the route of the open intent is committed: its To is the
// writer.
func (c *Cluster) IsNewRouteCommitted() bool {
	in := c.Intent
	return in != nil && c.Snapshot.Route.Writer == in.To && c.Snapshot.Route.Epoch > in.Epoch
}

// IsChangingPrimary reports whether a recovery is open and has not committed its route yet.
func (c *Cluster) IsChangingPrimary() bool { return c.Intent != nil && !c.IsNewRouteCommitted() }

// ReplicasOf lists the servers that replicate directly from a, on any channel, by their last
// reading.
func (c *Cluster) ReplicasOf(a topology.Addr) []*Server {
	return xslices.Filter(c.Servers, func(s *Server) bool { return s.Addr != a && s.ChannelTo(a) != nil })
}

// Under lists the servers that replicate from a, directly or through others, by their last
// reading.
func (c *Cluster) Under(a topology.Addr) []*Server {
	return xslices.Filter(c.Servers, func(s *Server) bool {
		return s.Addr != a && s.Addr != c.PrimaryAddr && s.IsReplica() && c.ReplicatesFrom(s.Addr, a)
	})
}

// largeEvent is how long one event of a transaction may take to arrive. Meanwhile a living primary
// may answer no sidecar, because its network or threads are busy.
const largeEvent = 10 * time.Second

// Receivers returns the replicas that certainly still receive from a source.
func (c *Cluster) Receivers(source topology.Addr) []*Server {
	return xslices.Filter(c.ReplicasOf(source), func(r *Server) bool { return r.Receives(source) })
}

// IsDead is the only definition of a dead server: a majority of all sidecars cannot reach it, none
// can, and no replica still receives from it. So a frozen server is dead once its replicas receive
// no heartbeats. A server that only the sidecars cannot reach is not dead. A primary that shuts
// down can be dead before its replicas are disconnected, see [Cluster.IsShuttingDown].
func (c *Cluster) IsDead(a topology.Addr) bool {
	s := c.Server(a)
	if s == nil || s.Reach != topology.Down {
		return false
	}
	return len(c.Receivers(a)) == 0 || (s == c.Primary && c.mayLeaveDuringShutdown())
}

// Downtime is the current downtime of a server; nil without one.
func (c *Cluster) Downtime(a topology.Addr) *model.Downtime {
	return xslices.FindPointer(c.Input.Downtime, func(d *model.Downtime) bool {
		return d.Server == a && d.Lasts(c.Snapshot.TakenAt)
	})
}

// DescribeDowntime describes the downtime of a server; nil without one.
func (c *Cluster) DescribeDowntime(a topology.Addr) *reason.Reason {
	d := c.Downtime(a)
	if d == nil {
		return nil
	}
	words := fmt.Sprintf("%s is in downtime for another %s", a, phrase.Duration(d.Until.Sub(c.Snapshot.TakenAt)))
	if d.IsDrain() {
		words = fmt.Sprintf("%s is %sdrained", a, phrase.When(c.IsBeingDrained(a), "being "))
	}
	if d.By != "" {
		words += fmt.Sprintf(", set by %s", d.By)
	}
	return reason.New(words + phrase.Colon(d.Reason))
}

// IsBeingPromoted reports whether a server is the target of the open intent.
func (c *Cluster) IsBeingPromoted(a topology.Addr) bool { return c.Intent != nil && c.Intent.To == a }

// Promotion returns the recovery that has promoted the primary; nil if there was none, or if
// another one was rolled back since.
func (c *Cluster) Promotion() *model.PrimaryChange {
	if h := c.Record(c.PrimaryAddr).PrimaryChange; h != nil && h.To == c.PrimaryAddr {
		return h
	}
	return nil
}

// Of assesses an input, which it does not change.
func Of(input *model.Input) *Cluster {
	sorted := *input
	sorted.Snapshot = input.Snapshot.Sorted()
	c := &Cluster{Input: &sorted, Site: *cmp.Or(input.Site, &model.Site{}), snapshot: sorted.Snapshot,
		taints: input.Records.Taints()}
	c.snapshot.Servers = make([]topology.Server, 0, len(sorted.Snapshot.Servers))
	for n, server := range sorted.Snapshot.Servers {
		isTwice := n > 0 && sorted.Snapshot.Servers[n-1].Addr == server.Addr // only possible in an edited snapshot
		if !isTwice && !c.Policy.Server(server.Addr).Ignore && !c.isOfOtherSite(server.State) {
			c.snapshot.Servers = append(c.snapshot.Servers, server)
		}
	}
	if c.isNewSite() {
		c.Site = c.firstSite()
	}
	for n := range c.snapshot.Servers {
		c.Servers = append(c.Servers, c.newServer(&c.snapshot.Servers[n]))
	}
	c.findRoles()
	c.addHistories()
	c.updateRecords()
	for _, s := range c.Servers {
		s.Errant = c.errant(s)
	}
	c.updateExtras()
	for _, s := range c.Servers {
		s.Integrity = c.integrityOf(s, c.taints)
	}
	c.updateDoubts()
	return c
}

func (c *Cluster) findRoles() {
	c.PrimaryAddr = c.Snapshot.Route.Writer
	if c.IsChangingPrimary() {
		c.PrimaryAddr = c.Intent.From
	}
	c.Primary, c.DirectReplicas = c.Server(c.PrimaryAddr), c.ReplicasOf(c.PrimaryAddr)
	if h := c.Promotion(); h != nil && h.TargetDied {
		c.Orphans = c.Under(h.From)
	}
	c.UsesGTID = !c.WithoutGTIDPositioning()
	if c.Primary.WasRead() {
		c.Product = c.Primary.Product
	} else {
		c.Product = c.MostCommon(func(s *Server) string { return s.Product })
	}
	c.Traits = traitsOf(c.Product)
	if lost := c.confirmedLoss(); !lost.Empty() {
		st := *c.Primary.state
		st.Lost = st.Lost.Union(lost)
		c.Primary.state = &st
	}
}

// With assesses a changed copy of the input, such as the one after a proposed intent. `change` must
// replace lists and not change their elements.
func (c *Cluster) With(change func(*model.Input)) *Cluster {
	changed := *c.Input
	change(&changed)
	return Of(&changed)
}

// Server returns the server with an address; nil if there is none, or if the policy ignores it.
func (c *Cluster) Server(a topology.Addr) *Server {
	if n, ok := slices.BinarySearchFunc(c.Servers, a, func(s *Server, a topology.Addr) int {
		return cmp.Compare(s.Addr,
			a)
	}); ok {
		return c.Servers[n]
	}
	return nil
}

func (c *Cluster) stateOf(a topology.Addr) *topology.State {
	if s := c.Server(a); s != nil {
		return s.state
	}
	return nil
}

// Resolve returns the address of the server with a name. It returns an unknown name unchanged.
func (c *Cluster) Resolve(a topology.Addr) topology.Addr { return c.snapshot.Resolve(a) }

// SourceOf returns the source of a server on its default channel. It is empty if the server is no
// replica or was never read.
func (c *Cluster) SourceOf(a topology.Addr) topology.Addr {
	if x := c.Server(a).Channel(); x != nil {
		return x.Source
	}
	return ""
}

// ReplicatesFrom reports whether a server replicates from `root`, directly or through others.
func (c *Cluster) ReplicatesFrom(a, root topology.Addr) bool {
	for range c.Servers { // a ring has no end
		a = c.SourceOf(a)
		if a == "" || a == root {
			return a != ""
		}
	}
	return false
}

// Between lists the servers through which a replica gets the transactions of the primary, the
// nearest first. The list ends before a server that is unknown or no replica.
func (c *Cluster) Between(s *Server) (list []*Server) {
	for range c.Servers { // a ring has no end
		s = c.Server(c.SourceOf(s.Addr))
		if s == c.Primary || !s.IsReplica() {
			break
		}
		list = append(list, s)
	}
	return list
}

// RingPartner returns the replica from which the primary replicates; nil if there is none. Remora
// reports such a ring, and treats the partner like any other replica.
func (c *Cluster) RingPartner() *Server {
	s, _ := xslices.Find(c.DirectReplicas, func(r *Server) bool { return c.Primary.ChannelTo(r.Addr) != nil })
	return s
}

// silenceLimit computes [Channel.SilenceLimit].
func (c *Cluster) silenceLimit(src *topology.Source) time.Duration {
	limit := time.Duration(max(c.Policy.Detection.MissedHeartbeats, 1) * float64(src.HeartbeatPeriod))
	if limit > 0 && src.PartialTransaction {
		return max(limit, largeEvent)
	}
	return limit
}

// primaryReading returns the last reading of the primary since it got this role; nil if there is
// none.
func (c *Cluster) primaryReading() *topology.State {
	since := c.Snapshot.Route.Began()
	if seen := c.FirstSeen.Route; !seen.IsZero() && seen.Before(since) {
		since = seen // the clock of the earlier leader was ahead
	}
	if !c.Primary.WasRead() || c.Primary.ReadAt.Before(since) {
		return nil
	}
	return c.Primary.state
}

// wasTakingChanges reports whether the primary was writable, or was the top server of a standby, in
// its [Cluster.primaryReading].
func (c *Cluster) wasTakingChanges() bool {
	return c.primaryReading() != nil && c.Primary.IsWritableOrTop()
}

// Reach returns whether and how the sidecars reach a server; Unclear for an unknown address.
func (c *Cluster) Reach(a topology.Addr) topology.Reachability {
	if s := c.Server(a); s != nil {
		return s.Reach
	}
	return topology.Unclear
}

// MostCommon is the value that most readable replicas have. If several are equally common, that of
// the primary wins, then the first in order.
func (c *Cluster) MostCommon(value func(*Server) string) string {
	counts, primary := map[string]int{}, ""
	if c.Primary.WasRead() {
		primary = value(c.Primary)
	}
	for _, s := range c.Servers {
		if s != c.Primary && s.Fresh() {
			counts[value(s)]++
		}
	}
	return cmp.Or(slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(-cmp.Compare(counts[a], counts[b]), FalseFirst(a != primary, b != primary), cmp.Compare(a, b))
	})...)
}

// Others returns the servers that must be read-only: all except the primary and the target of the
// open intent.
func (c *Cluster) Others() []*Server {
	return xslices.Filter(c.Servers, func(s *Server) bool {
		return c.PrimaryAddr != "" && s != c.Primary && !c.IsBeingPromoted(s.Addr)
	})
}

// Addresses returns those of all servers, including the ones that the policy ignores.
func (c *Cluster) Addresses() []topology.Addr {
	return topology.SortAddrs(xslices.Map(c.Snapshot.Servers, func(s topology.Server) topology.Addr { return s.Addr }))
}

// LocalTime is a time from the clock of an earlier leader. A time in the future comes from a wrong
// clock, and becomes zero.
func (c *Cluster) LocalTime(t time.Time) time.Time {
	if t.After(c.Snapshot.TakenAt.Add(model.ClockTolerance)) {
		return time.Time{}
	}
	return t
}

// ModelFor returns another replica for a MySQL server that has no channel; empty if there is none.
func (c *Cluster) ModelFor(s *Server, source topology.Addr) topology.Addr {
	if s == nil || s.state == nil || s.IsReplica() || s.state.Flavor != "mysql" {
		return ""
	}
	for _, o := range c.Servers {
		if o.Addr != source && o.Fresh() && o.IsReplica() && !o.state.IsUnmanaged() {
			return o.Addr
		}
	}
	return ""
}
