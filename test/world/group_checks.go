package world

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// The faults and the expectation that only groups have.
const (
	Desync        FaultKind = "desync"
	RejectQueries FaultKind = "reject the queries on"
	Bootstrap     FaultKind = "bootstrap a second group on"
	// ExpectOneWriter requires that the clients of the nodes commit while it lasts, all on one member.
	ExpectOneWriter FaultKind = "expect one writer for"
)

// inGalera replaces faults of replication. Without a replacement, and in Group Replication, they
// are left out.
var inGalera = map[FaultKind]FaultKind{
	Errant: Bootstrap, LoseDisk: Bootstrap, StopReplica: Desync, Hold: Desync, CloseServer: RejectQueries,
	Detach: RejectQueries, Relocate: "", OpenServer: "", ClearSemiSync: "", Rename: "", ReuseAddress: "", EditProxy: "",
}

// InGroup returns the schedule for a kind of group. In one of five, the writer fails without a
// leader.
func (s Schedule) InGroup(kind string) Schedule {
	d := drawer{r: draws(s.Seed, 50), s: &s}
	s.Group, s.MySQL, s.Syncs = kind, kind == topology.GroupReplication, true
	s.SemiSync, s.WaitCount, s.Manual, s.Faulty = false, 0, false, ""
	var faults []Fault
	for _, f := range s.Faults {
		other, isReplaced := inGalera[f.Kind]
		if isReplaced && (other == "" || s.MySQL) {
			continue
		}
		if isReplaced {
			f.Kind, f.For = other, d.between(time.Second, 12*time.Second)
		}
		faults = append(faults, f)
	}
	s.Faults = faults
	if d.r.IntN(5) == 0 {
		s.Faults = d.failureWithoutLeader()
	}
	return s
}

// failureWithoutLeader silences one or more sidecars before the writer fails. That member may
// return before they do, and so may a majority of them.
func (d *drawer) failureWithoutLeader() (faults []Fault) {
	const failure, until = 8 * time.Second, 30 * time.Second
	for n, node := range nodeNames[:1+d.r.IntN(len(nodeNames))] {
		at, end := d.between(3*time.Second, failure), until
		if n > 0 && d.r.IntN(2) == 0 {
			end = d.between(12*time.Second, 20*time.Second)
		}
		faults = append(faults, d.silence(node, at, end-at))
	}
	kind := pick(d.r, Crash, ShutDown, Freeze)
	if d.s.Group == topology.Galera {
		kind = pick(d.r, kind, kind, Desync, RejectQueries, KeepLock)
	}
	faults = append(faults,
		Fault{At: failure, For: pick(d.r, 10*time.Second, until-failure), Kind: kind, Who: []string{"a"}},
		Fault{At: until - 4*time.Second, For: 3 * time.Second, Kind: ExpectOneWriter, Who: nodeNames})
	if d.s.Group == topology.Galera && d.s.Servers == 5 {
		faults = append(faults, Fault{At: faultsFrom, For: until, Kind: Bootstrap, Who: []string{"b"}})
	}
	return faults
}

// expectOneWriter checks invariant 13 for groups: a proxy needs no leader to find the next writer.
func (c *checks) expectOneWriter(f Fault) (end func()) {
	began := time.Now()
	return func() {
		c.w.mu.Lock()
		defer c.w.mu.Unlock()
		var writers []topology.Addr
		waiting := slices.Clone(f.Who)
		hasLeft := map[int]bool{} // a proxy keeps the first writer if that recovers in time
		for _, a := range c.w.history.attempts {
			hasLeft[a.client] = hasLeft[a.client] || (a.server != "" && a.server.Host() != "a")
			if !a.ended.After(began) || !a.began.After(began) {
				continue
			}
			waiting = without(waiting, c.w.nodes[a.client].name)
			if hasLeft[a.client] {
				writers = append(writers, a.server)
			}
		}
		if len(waiting) > 0 {
			c.w.failLocked("invariant 13: the group could commit, but no write through %v succeeded", waiting)
		} else if writers = topology.SortAddrs(writers); len(writers) > 1 {
			c.w.failLocked("invariant 1: all proxies saw the same failure, but they use %s", topology.JoinAddrs(writers))
		}
	}
}

// oneWriter checks invariant 1 for groups: from one lease after all sidecars reach the leader,
// their proxies use one member. The caller holds the mutex.
func (c *checks) oneWriter() {
	var writers []topology.Addr
	for _, n := range c.w.nodes {
		if (n.isInService || len(n.proxy.writers()) > 0) && !c.isLed(n) {
			c.unledAt = time.Now()
		}
		for _, a := range n.proxy.writers() {
			if s := c.w.server(a); c.w.group.contains(s) && !s.readOnly && n.proxy.thaw == nil {
				writers = append(writers, a)
			}
		}
	}
	if writers = topology.SortAddrs(writers); len(writers) > 1 && time.Since(c.unledAt) > leaseTTL+fenceTime {
		c.w.failLocked("invariant 1: all sidecars reach the leader, but their proxies use %s", topology.JoinAddrs(writers))
		c.unledAt = time.Now()
	}
}

// isLed says that a node has a lease from the leader, and follows the ledger.
func (c *checks) isLed(n *node) bool {
	p := n.running
	if p == nil || n.lease == nil || n.lease.UntilBoottimeNs < time.Since(c.w.began)+leaseTTL/2 {
		return false
	}
	if p.raft == nil {
		return true
	}
	_, hasLeader := p.raft.Leader()
	return hasLeader && p.raft.State().Index >= c.index
}

// committedAlone checks invariant 4 for groups: no proxy sends writes outside of the majority, when
// it has had the time to read the members.
func (c *checks) committedAlone(s *server) {
	if time.Since(s.member.aloneSince) > leaseTTL+fenceTime {
		c.w.failLocked("invariant 4: %s gets a write, although it was bootstrapped alone", s.addr)
	}
}
