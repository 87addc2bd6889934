package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Server is a server of a cluster with all its addresses.
type Server struct {
	Addr topology.Addr `json:"addr"` // the address that Remora uses for it
	// Names are other known addresses of the same server, sorted.
	Names    []topology.Addr   `json:"names,omitempty"`
	Identity topology.Identity `json:"identity"`
}

func (i *Identify) cluster() string { return i.Cluster }

func (i *Identify) change(_ *State, c *Cluster, _ entry) Result {
	if len(i.Servers) == 0 {
		return refuse(RuleCommand, "no servers were given")
	}
	for _, x := range i.Servers {
		if x.Identity.IsZero() {
			return refuse(RuleCommand, "%s has no server identity", orNone(x.Addr))
		}
		for _, a := range append([]topology.Addr{x.Addr}, x.Names...) {
			if !c.knows(a) {
				return c.refuseUnknown(a)
			}
			c.Servers = withoutAddr(c.Servers, a)
		}
		x.Names = filtered(topology.SortAddrs(slices.Clone(x.Names)), func(a topology.Addr) bool { return a == x.Addr })
		at, _ := slices.BinarySearchFunc(c.Servers, x.Addr, func(x Server, a topology.Addr) int {
			return compareAddr(x.Addr, a)
		})
		c.Servers = slices.Insert(slices.Clone(c.Servers), at, x)
	}
	return Result{}
}

// withoutAddr returns a copy of the list in which no server has an address; nil if it is empty.
func withoutAddr(list []Server, a topology.Addr) []Server {
	var kept []Server
	for _, x := range list {
		if x.Addr == a {
			continue
		}
		x.Names = filtered(x.Names, func(name topology.Addr) bool { return name == a })
		kept = append(kept, x)
	}
	return kept
}

// Server returns the server that is recorded for an address.
func (c Cluster) Server(a topology.Addr) (x Server, ok bool) {
	return xslices.Find(c.Servers, func(x Server) bool {
		return x.Addr == a || slices.Contains(x.Names, a)
	})
}
