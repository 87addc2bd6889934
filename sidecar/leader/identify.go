package leader

import (
	"context"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// members returns what the ledger knows about the servers of a cluster.
func members(cl *ledger.Cluster) topology.Members {
	m := topology.Members{Writer: cl.Route.Writer, Readers: cl.Route.Readers,
		Identities: make(map[topology.Addr]topology.Identity, len(cl.Records))}
	for _, x := range cl.Records {
		if x.Identity.IsZero() {
			continue
		}
		m.Identities[x.Addr] = x.Identity
		for _, name := range x.Names {
			m.Identities[name] = x.Identity
		}
		m.Aliases = append(m.Aliases, x.Names...)
	}
	if cl.Intent != nil {
		m.Changing = []topology.Addr{cl.Intent.To, cl.Intent.From}
	}
	return m
}

// identify records the identity of the server at each address. So Remora notices when another
// server gets the address later.
func (s *discovery) identify(ctx context.Context, c *model.Input) {
	if c.Intent != nil {
		return
	}
	cl := s.raft.State().Clusters[s.cluster]
	var found []model.Record
	for _, server := range c.Snapshot.Servers {
		hasID := server.State != nil && server.State.ID() != ""
		hasLastReading := server.Fresh() || server.Reach == topology.Down
		if !hasID || !hasLastReading || c.Records.Of(server.Addr).Cloning != nil { // a clone can change the identity
			continue
		}
		x, changed := noteServer(&cl, &server)
		if !changed {
			continue
		}
		if noted, ok := cl.Server(server.Addr); ok && noted.Identity.ID() != x.Identity.ID() {
			s.log.Warn("server replaced", "server", server.Addr, "was", noted.Identity.ID(), "is", x.Identity.ID())
		}
		found = append(found, x)
	}
	if len(found) == 0 {
		return
	}
	if _, err := s.proposer.Commit(ctx, ledger.Command{Identify: &ledger.Identify{Cluster: s.cluster,
		Servers: found}}); err != nil {
		s.log.Warn("server identities not recorded", "error", err)
	}
}

// noteServer returns the ledger's entry for a server; changed is false if the ledger has it
// already. A server with several names keeps the address under which it was recorded first.
func noteServer(cl *ledger.Cluster, s *topology.Server) (x model.Record, changed bool) {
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

// resolveNames replaces the other names of servers in requests, downtimes and rules by their
// addresses, because an operator may use any name of a server.
func resolveNames(c *model.Input) {
	s := &c.Snapshot
	if !slices.ContainsFunc(s.Servers, func(server topology.Server) bool { return len(server.Names) > 0 }) {
		return
	}
	if c.Request != nil {
		request := *c.Request
		request.To = s.Resolve(request.To)
		c.Request = &request
	}
	c.Downtime = slices.Clone(c.Downtime)
	for n := range c.Downtime {
		c.Downtime[n].Server = s.Resolve(c.Downtime[n].Server)
	}
	for _, server := range s.Servers {
		for _, name := range server.Names { // the ledger may not have united their records yet
			if x := c.Records.Of(name).Cloning; x != nil {
				c.Records = c.Records.With(server.Addr, func(r *model.Record) { r.Cloning = x })
			}
		}
	}
	c.Policy.Servers = rulesOfNames(c.Policy.Servers, s)
}

// rulesOfNames copies each rule that matches only another name of a server, so that it also
// matches the address of the server.
func rulesOfNames(rules []policy.ServerRule, s *topology.Snapshot) []policy.ServerRule {
	var all []policy.ServerRule
	for _, r := range rules {
		all = append(all, r)
		for _, server := range s.Servers {
			if !r.Matches(server.Addr) && slices.ContainsFunc(server.Names, r.Matches) {
				also := r
				also.Match = string(server.Addr)
				all = append(all, also)
			}
		}
	}
	return all
}
