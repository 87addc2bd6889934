package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover/topology"
)

// Server is a server of a cluster with all its addresses.
type Server struct {
	Addr topology.Addr `json:"addr"` // the address that Remora uses for it
	// Names are other known addresses of the same server, sorted.
	Names    []topology.Addr   `json:"names,omitempty"`
	Identity topology.Identity `json:"identity"`
}

func (i *Identify) apply(s *State, _ entry) Result {
	const action = "recording the identity of servers"
	c, refusal := s.cluster(i.Cluster, action)
	if refusal.Refused != "" {
		return refusal
	}
	if len(i.Servers) == 0 {
		return refuse(RuleCommand, "%s is refused: none is given", action)
	}
	for _, x := range i.Servers {
		if x.Identity.IsZero() {
			return refuse(RuleCommand, "%s is refused: that of %s is empty", action, orNone(x.Addr))
		}
		for _, a := range append([]topology.Addr{x.Addr}, x.Names...) {
			if !c.knows(a) {
				return refuse(RuleUnknown, "%s is refused: cluster %s does not know %s; known are %s", action, c.Name,
					orNone(a),
					topology.JoinAddrs(c.Instances))
			}
			c.Servers = withoutAddr(c.Servers, a)
		}
		x.Names = slices.DeleteFunc(topology.SortAddrs(slices.Clone(x.Names)), func(a topology.Addr) bool {
			return a == x.Addr
		})
		if len(x.Names) == 0 {
			x.Names = nil
		}
		at, _ := slices.BinarySearchFunc(c.Servers, x.Addr, func(x Server, a topology.Addr) int {
			return compareAddr(x.Addr, a)
		})
		c.Servers = slices.Insert(slices.Clone(c.Servers), at, x)
	}
	s.Clusters[c.Name] = c
	return Result{}
}

// withoutAddr returns a copy of the list in which no server has an address; nil if it is empty.
func withoutAddr(list []Server, a topology.Addr) []Server {
	var kept []Server
	for _, x := range list {
		if x.Addr == a {
			continue
		}
		if slices.Contains(x.Names, a) {
			x.Names = slices.DeleteFunc(slices.Clone(x.Names), func(name topology.Addr) bool { return name == a })
			if len(x.Names) == 0 {
				x.Names = nil
			}
		}
		kept = append(kept, x)
	}
	return kept
}

// Server returns the server that is recorded for an address.
func (c Cluster) Server(a topology.Addr) (x Server, ok bool) {
	for _, x := range c.Servers {
		if x.Addr == a || slices.Contains(x.Names, a) {
			return x, true
		}
	}
	return Server{}, false
}
