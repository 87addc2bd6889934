package survey

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// Members returns what the ledger knows about the servers of a cluster.
func Members(cl *ledger.Cluster) topology.Members {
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

// ResolveNames replaces the other names of servers in requests, downtimes and rules by their
// addresses, because an operator may use any name of a server.
func ResolveNames(c *model.Input) {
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

// separateConsumers moves the addresses at which no server has ever answered from the snapshot to
// the consumers. Programs that read the binary log register like replicas.
func separateConsumers(c *model.Input, cl *ledger.Cluster, seeds []topology.Addr) {
	c.Snapshot.Servers = slices.DeleteFunc(c.Snapshot.Servers, func(s topology.Server) bool {
		if s.State != nil || s.Reach != topology.Down || cl.Route.Epoch == 0 || len(cl.Records) == 0 {
			return false
		}
		_, identified := cl.Server(s.Addr)
		r := cl.Records.Of(s.Addr)
		wasPrimary := r.PrimaryChange != nil && r.PrimaryChange.From == s.Addr
		isRecordedServer := identified || wasPrimary || r.Cloning != nil
		isRouted := s.Addr == cl.Route.Writer || cl.Route.Reads(s.Addr)
		if isRecordedServer || isRouted || slices.Contains(seeds, s.Addr) {
			return false
		}
		c.Consumers = append(c.Consumers, s.Addr)
		return true
	})
}
