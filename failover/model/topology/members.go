package topology

import (
	"cmp"
	"slices"
)

// Members is what the ledger knows of the servers of a cluster. [Merge] uses it to find out which
// addresses belong to which server.
type Members struct {
	// Identities are the recorded identities, by each known address of a server.
	Identities map[Addr]Identity
	// Aliases are the addresses in Identities that are only additional names of a server.
	Aliases []Addr
	Writer  Addr // of the route
	// Changing are the old and the new primary of the open intent. Readers are the readers of the
	// route. These servers keep their addresses, even if they have other names.
	Changing []Addr
	Readers  []Reader
}

// replaced returns the views after marking those in which another server answers at the address of
// a server; nil if there is none. Then the server counts as unreachable, and Remora does not
// change the other server.
func (m *Members) replaced(servers []Server, views []View) []View {
	var marked []View
	s := Snapshot{Servers: servers}
	for n, v := range views {
		known := m.Identities[v.Server]
		if v.State == nil || known.Matches(v.State) || m.takesOver(&s, v) {
			continue
		}
		if marked == nil {
			marked = slices.Clone(views)
		}
		v.Error = otherServer(known, v.State)
		v.State, v.StateAt = nil, v.At
		if v.Alive() {
			v.Reach, v.Failures = Replaced, max(v.Failures, 1)
		}
		marked[n] = v
	}
	return marked
}

// takesOver reports whether an operator has replaced a server with a new server on purpose. A
// replica can be replaced by a server that replicates from a server of the cluster, and it can get
// a new ID if it had that of another server. The writer, and the servers in an open intent, can be
// replaced by a server with the same IDs, or with the same data if it is not another server of the
// cluster.
func (m *Members) takesOver(s *Snapshot, v View) bool {
	known := m.Identities[v.Server]
	if v.Server == m.Writer || slices.Contains(m.Changing, v.Server) {
		return known.SameIDs(v.State.Identity()) || (known.hasMostDataIn(v.State) && !v.State.IsReplica() && !m.isAnother(v))
	}
	for n := range v.State.Sources {
		source := s.Server(s.SourceOfChannel(&v.State.Sources[n]))
		if source != nil && source.Addr != v.Server && (source.State == nil ||
			m.Identities[source.Addr].Matches(source.State)) {
			return true
		}
	}
	if known.Machine == v.State.Machine && known.hasMostDataIn(v.State) && m.sharesID(known) && !m.isAnother(v) {
		return true
	}
	return known.Machine != "" && known.SameIDs(v.State.Identity()) &&
		(isBackupOf(v.State, s.State(m.Writer)) || known.hasLostNewestOrigin(v.State))
}

// isBackupOf reports whether a backup of the primary has replaced the data of a server. Its GTID
// position then names only the newest origin.
func isBackupOf(st, primary *State) bool {
	return primary != nil && !st.Writable() && !st.Executed.Empty() && primary.Executed.Contains(st.Executed)
}

// hasLostNewestOrigin recognizes a power failure soon after a promotion, which can remove all
// transactions of the newest origin. The sequence numbers of a domain continue across origins, so
// they still show how much is left.
func (d Identity) hasLostNewestOrigin(st *State) bool {
	left, had := st.Executed.Last().Count(), d.History.Count()
	return left < had && 2*left >= had
}

// isAnother reports whether the server of a view is a server that is known by another address.
func (m *Members) isAnother(v View) bool {
	for a, known := range m.Identities {
		if a != v.Server && known.ID() == v.State.ID() {
			return true
		}
	}
	return false
}

// sharesID reports whether a server on another machine is recorded with the same ID.
func (m *Members) sharesID(d Identity) bool {
	for _, known := range m.Identities {
		if known.ID() == d.ID() && onDifferentMachines(known, d) {
			return true
		}
	}
	return false
}

func onDifferentMachines(a, b Identity) bool {
	return a.Machine != "" && b.Machine != "" && a.Machine != b.Machine
}

// unite removes duplicates: a server that was found at several addresses becomes one server.
func (m *Members) unite(servers []Server) []Server {
	byKey := make(map[serverKey][]*Server, len(servers))
	for n := range servers {
		key := servers[n].key()
		byKey[key] = append(byKey[key], &servers[n])
	}
	unread := byKey[serverKey{}]
	if len(byKey) == len(servers) && len(unread) == 0 {
		return servers
	}
	names := map[Addr]Addr{}
	for key, group := range byKey {
		if key != (serverKey{}) {
			m.uniteGroup(group, names)
		}
	}
	uniteUnread(servers, unread, names)
	if len(names) == 0 {
		return servers
	}
	s := Snapshot{Servers: slices.Clone(servers)}
	for n := range servers {
		o := &servers[n]
		if names[o.Addr] == "" {
			continue
		}
		server := s.Server(names[o.Addr])
		server.Names = append(server.Names, o.Addr)
		if server.Reach == Unclear && o.Fresh() { // the server has answered at the other address
			server.Reach, server.State, server.ReadAt = o.Reach, o.State, o.ReadAt
		}
	}
	return slices.DeleteFunc(s.Servers, func(server Server) bool { return names[server.Addr] != "" })
}

// uniteGroup finds servers that are the same server, among servers with the same ID. In names,
// it maps their additional addresses to the one to keep.
func (m *Members) uniteGroup(group []*Server, names map[Addr]Addr) {
	// If one of the addresses answers, prefer it to those that do not.
	answers := slices.ContainsFunc(group, (*Server).Fresh)
	slices.SortFunc(group, func(a, b *Server) int {
		return cmp.Or(cmp.Compare(m.rank(a, answers), m.rank(b, answers)), cmp.Compare(reportsItself(b), reportsItself(a)),
			cmp.Compare(a.Addr, b.Addr))
	})
	for n, s := range group {
		if names[s.Addr] != "" {
			continue
		}
		for _, o := range group[n+1:] {
			// Two recorded servers remain two when one of them cannot be read.
			recorded := onDifferentMachines(m.Identities[s.Addr], m.Identities[o.Addr]) && s.machine() != o.machine()
			if names[o.Addr] == "" && !recorded && sameServer(s, o) {
				names[o.Addr] = s.Addr
			}
		}
	}
}

// uniteUnread adds addresses to names that a server reports for itself, but at which no sidecar
// has ever reached it, for example because of NAT.
func uniteUnread(servers []Server, unread []*Server, names map[Addr]Addr) {
	for _, s := range unread {
		if s.Reach == Up || s.Reach == Unclear {
			continue
		}
		for k := range servers {
			if o := &servers[k]; o.Fresh() && o.State.ReportedAs == s.Addr && names[o.Addr] == "" {
				names[s.Addr] = o.Addr
				break
			}
		}
	}
}

// rank returns a lower number for a better address. Addresses in the route or in an open intent are
// the best, then recorded ones. The writer and the primaries of the intent keep their address even
// if the server only answers at another one.
func (m *Members) rank(s *Server, answers bool) int {
	_, noted := m.Identities[s.Addr]
	rank := 4
	switch {
	case s.Addr == m.Writer:
		return 0
	case slices.Contains(m.Changing, s.Addr):
		return 1
	case slices.ContainsFunc(m.Readers, func(r Reader) bool { return r.Addr == s.Addr }):
		rank = 2
	case noted && !slices.Contains(m.Aliases, s.Addr):
		rank = 3
	}
	if answers && s.Reach == Down {
		rank += 10
	}
	return rank
}

func reportsItself(s *Server) int {
	if s.State != nil && s.State.ReportedAs == s.Addr {
		return 1
	}
	return 0
}
