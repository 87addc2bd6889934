package discovery

import (
	"context"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// Identify records the identity of the server at each address. So Remora notices when another
// server gets the address later.
func (s *Discovery) Identify(ctx context.Context, c *model.Input) {
	if c.Intent != nil {
		return
	}
	cl := s.Raft.State().Clusters[s.Cluster]
	var found []model.Record
	for _, server := range c.Snapshot.Servers {
		hasID := server.State != nil && server.State.ID() != ""
		hasLastReading := server.Fresh() || server.Reach == topology.Down
		if !hasID || !hasLastReading || c.Records.Of(server.Addr).Cloning != nil { // a clone can change the identity
			continue
		}
		x, changed := NoteServer(&cl, &server)
		if !changed {
			continue
		}
		if noted, ok := cl.Server(server.Addr); ok && noted.Identity.ID() != x.Identity.ID() {
			s.Log.Warn("server replaced", "server", server.Addr, "was", noted.Identity.ID(), "is", x.Identity.ID())
		}
		found = append(found, x)
	}
	if len(found) == 0 {
		return
	}
	if _, err := s.Proposer.Commit(ctx, ledger.Command{Identify: &ledger.Identify{Cluster: s.Cluster,
		Servers: found}}); err != nil {
		s.Log.Warn("server identities not recorded", "error", err)
	}
}

// NoteServer returns the ledger's entry for a server; changed is false if the ledger has it
// already. A server with several names keeps the address under which it was recorded first.
func NoteServer(cl *ledger.Cluster, s *topology.Server) (x model.Record, changed bool) {
	addrs := append([]topology.Addr{s.Addr}, s.Names...)
	addrs = slices.DeleteFunc(addrs, func(a topology.Addr) bool { return !slices.Contains(cl.Servers, a) })
	if len(addrs) == 0 {
		return x, false
	}
	x = model.Record{Addr: addrs[0], Identity: s.State.Identity()}
	noted, ok := cl.Server(s.Addr)
	if ok && slices.Contains(addrs, noted.Addr) {
		x.Addr = noted.Addr
	}
	x.Names = slices.DeleteFunc(addrs, func(a topology.Addr) bool { return a == x.Addr })
	lacks := func(a topology.Addr) bool { return !slices.Contains(noted.Names, a) }
	// A MariaDB server keeps its IDs when its data are replaced. Only its history shows the
	// difference.
	sameServer := ok && noted.Identity.SameIDs(x.Identity) && noted.Identity.Matches(s.State)
	sameNames := noted.Addr == x.Addr && !slices.ContainsFunc(x.Names, lacks)
	if !sameServer || !sameNames {
		return x, true
	}
	// The history of a running server grows all the time. So it is updated only when the server is
	// down.
	return x, !s.Fresh() && !noted.Identity.History.Contains(x.Identity.History)
}
