package lease

import (
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// maxMissedReports is the number of missed reports after which a sidecar counts as silent.
const maxMissedReports = 2

// Grantor records the leases that the leader granted, and estimates those that earlier leaders
// granted. All times are readings of [Instant.Boot]. It is safe for concurrent use.
type Grantor struct {
	lease config.Lease

	mu        sync.Mutex
	termStart time.Duration
	// earlierUntil is when the last lease of an earlier leader ends at the latest. After that, the
	// slowest node needs the time `fence` to fence its proxy. Both never decrease in a term.
	earlierUntil, fence time.Duration
	ttl                 time.Duration // the longest of all nodes
	// Only Forget removes an entry. A node without one may still have a lease from an earlier leader.
	nodes map[string]*nodeLease
}

// nodeLease contains the leases and the ledger position of one node.
type nodeLease struct {
	lastGrant time.Duration // when the leader sent the last lease
	until     time.Duration // when the lease that lasts longest ends
	goal      uint64        // ledger index that the node must reach next
	goalAt    time.Duration // when the leader's ledger was at this index
	isRemoved bool          // it is being removed, and gets no lease
}

// NewGrantor returns a Grantor for a term that began at the given boot time.
func NewGrantor(lease config.Lease, began time.Duration) *Grantor {
	return &Grantor{lease: lease, termStart: began, earlierUntil: began + lease.TTL.D(), fence: lease.FenceTime.D(),
		ttl: lease.TTL.D(), nodes: map[string]*nodeLease{}}
}

// Begin sets the start of the term. `nodes` are the registered nodes. Each of them may have led
// before, and have granted leases with its own TTL. So the longest TTL counts.
func (g *Grantor) Begin(now time.Duration, nodes map[string]ledger.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	ttl := g.lease.TTL
	for _, n := range nodes {
		ttl, g.fence = max(ttl, min(n.TTL, config.LongestLease)), max(g.fence, min(n.FenceTime, config.LongestLease).D())
	}
	g.termStart, g.earlierUntil, g.ttl = now, now+ttl.D(), max(g.ttl, ttl.D())
}

// NoteTimes reports the TTL and the fence time of a node. The Grantor uses the longest.
func (g *Grantor) NoteTimes(ttl, fence time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ttl, g.fence = max(g.ttl, ttl), max(g.fence, fence)
}

// node returns the entry of a node. The caller holds g.mu.
func (g *Grantor) node(name string) *nodeLease {
	if g.nodes[name] == nil {
		g.nodes[name] = &nodeLease{}
	}
	return g.nodes[name]
}

// Grant records that the leader grants a lease now. It returns false if it must not.
func (g *Grantor) Grant(name string, now time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.node(name)
	if !n.isRemoved {
		n.lastGrant, n.until = max(n.lastGrant, now), max(n.until, now+g.lease.TTL.D())
	}
	return !n.isRemoved
}

// Withhold grants a node no more leases until Forget is called. It returns false and changes
// nothing unless its last lease and the fence time had ended at the given time.
func (g *Grantor) Withhold(name string, ended time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.node(name)
	n.isRemoved = n.isRemoved || max(g.earlierUntil, n.until)+g.fence <= ended
	return n.isRemoved
}

// TimeUntilFenced returns the time until the node's proxy is certainly fenced: the rest of its
// lease, and the fence time. An earlier leader may have granted a lease until the start of this
// term, with a longer TTL.
func (g *Grantor) TimeUntilFenced(name string, now time.Duration) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(g.earlierUntil, g.node(name).until) + g.fence - now
}

// LeaseTime returns how long any node may route writes after the servers last confirmed its route.
func (g *Grantor) LeaseTime() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ttl + g.fence
}

// MayHaveEarlierLease reports whether a lease of an earlier leader may still be valid.
func (g *Grantor) MayHaveEarlierLease(now time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return now < g.earlierUntil+g.fence
}

// HasMissedReports reports whether a node has missed several reports.
func (g *Grantor) HasMissedReports(name string, now time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	interval := g.lease.ReportInterval.D()
	if topology.IsAgentName(name) {
		interval = AgentInterval(g.lease)
	}
	return now-max(g.termStart, g.node(name).lastGrant) > maxMissedReports*interval
}

// AgentInterval is the time between two reports of an agent. Agents report no servers, so they
// only have to renew their leases before half of the time is over.
func AgentInterval(l config.Lease) time.Duration { return l.TTL.D() / 3 }

// Forget removes a node whose lease has ended.
func (g *Grantor) Forget(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.nodes, name)
}

// LedgerDelay returns for how long the node's ledger has lacked entries of the leader's. `has` is
// the node's ledger index, and `index` is the leader's.
func (g *Grantor) LedgerDelay(name string, has, index uint64, now time.Duration) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.node(name)
	if has >= n.goal {
		n.goal, n.goalAt = index, now
	}
	return now - n.goalAt
}
