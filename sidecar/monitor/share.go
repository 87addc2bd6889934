package monitor

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	// forever is the maxReadingAge of servers that another sidecar reads: this sidecar only pings
	// them.
	forever = time.Duration(math.MaxInt64)
	// MissedReports is the number of missed reports after which other sidecars take over the
	// share of a sidecar.
	MissedReports = 5
	// shareInterval limits how often a sidecar computes its share, even if the ledger changes all the
	// time.
	shareInterval = time.Second
)

// weight returns the priority of a node for a server. The nodes with the highest values probe
// it. So, when a node joins or leaves, only its own servers move (rendezvous hashing).
func weight(node string, a topology.Addr) uint64 {
	sum := sha256.Sum256([]byte(node + " " + string(a)))
	return binary.BigEndian.Uint64(sum[:])
}

// Rank returns the position of a node among all nodes that could probe a server. The first one
// is 0. It returns -1 if `nodes` does not contain the node.
func Rank(node string, nodes []string, a topology.Addr) int {
	if !slices.Contains(nodes, node) {
		return -1
	}
	own, ahead := weight(node, a), 0
	for _, n := range nodes {
		if w := weight(n, a); w > own || (w == own && n < node) {
			ahead++
		}
	}
	return ahead
}

// Share selects the servers that this sidecar probes. It is not safe for concurrent use.
type Share struct {
	Node  string
	nodes []string // that share the servers
	ranks map[topology.Addr]int
}

// SetNodes sets the nodes that share the servers.
func (s *Share) SetNodes(nodes []string) {
	if !slices.Equal(nodes, s.nodes) || s.ranks == nil {
		s.nodes, s.ranks = slices.Clone(nodes), map[topology.Addr]int{}
	}
}

// Position returns the position of this sidecar among the n sidecars that probe a server. ok is
// false if it is not one of them. The first one reads the server, the others only ping it.
func (s *Share) Position(a topology.Addr, n int) (place int, ok bool) {
	place, known := s.ranks[a]
	if !known {
		place = Rank(s.Node, s.nodes, a)
		s.ranks[a] = place
	}
	return place, 0 <= place && place < n
}

// probeGroup identifies the settings that determine what a sidecar probes. Only sidecars with the
// same settings share servers.
func probeGroup(c *config.Config) string {
	return fmt.Sprintf("%d/%d", c.Sharding.PrimaryObservers, c.Sharding.ReplicaObservers)
}

// assign returns how to probe each server, and which of them are in this sidecar's share. In a
// small fleet these are all. During a recovery, all sidecars that probe a server of the cluster
// read it at each interval.
func (o *Monitor) assign(own *Share) map[topology.Addr]Target {
	want := make(map[topology.Addr]Target, len(own.ranks))
	// If two clusters contain a server, it belongs to the first one in alphabetical order. So all
	// nodes agree.
	specs := o.ledger.Specs()
	for _, name := range specs.Names() {
		for _, a := range o.Servers(name) {
			if _, taken := want[a]; !taken {
				want[a] = Target{Cluster: name, Detection: specs.Clusters[name].Policy.Detection, isOwn: true}
			}
		}
	}
	shared := len(want) >= o.cfg.Sharding.MinServers
	o.Sharing.Store(shared)
	if !shared {
		return want
	}
	nodes := o.ledger.State().Voters()
	if len(nodes) == 0 { // the ledger is not loaded yet
		nodes = o.cfg.NodeNames()
	}
	if members := o.probeGroupMembers.Load(); members != nil {
		nodes = *members
	}
	own.SetNodes(nodes)
	clusters := o.ledger.State().Clusters
	for a, t := range want {
		cl, n := clusters[t.Cluster], o.cfg.Sharding.ReplicaObservers
		if a == cl.Route.Writer {
			n = o.cfg.Sharding.PrimaryObservers
		}
		t.primaryChanging, t.isSpread = cl.Intent != nil, true
		place, isOwn := own.Position(a, n)
		t.isOwn = isOwn
		if isOwn && !t.primaryChanging {
			t.maxReadingAge = o.cfg.Sharding.ReadInterval.D()
			if place > 0 {
				t.maxReadingAge = forever
			}
		}
		want[a] = t
	}
	return want
}

// ShareWith stores the names of the sidecars that share the servers, as the leader sent them.
func (o *Monitor) ShareWith(nodes []string) {
	if len(nodes) == 0 {
		return
	}
	if old := o.probeGroupMembers.Swap(&nodes); old == nil || !slices.Equal(*old, nodes) {
		o.log.Info("monitoring divided among sidecars", "nodes", nodes)
		o.groupChanged.Notify()
	}
}
