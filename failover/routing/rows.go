package routing

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
)

// UnknownNames returns the addresses in the proxies that are no known address of a server.
func UnknownNames(s *topology.Snapshot) (names []topology.Addr) {
	for _, p := range s.Proxies {
		for _, r := range p.Rows {
			if s.Server(s.Resolve(r.Name)) == nil {
				names = append(names, r.Name)
			}
		}
	}
	return topology.SortAddrs(names)
}

// RowsOf returns the names and settings that the servers have in the proxies, sorted. If the
// proxies differ, the route keeps its row while any of them has it. `found` says which server
// answered at an unknown name: "" for another server, and no entry if nothing answered.
func RowsOf(s *topology.Snapshot, found map[topology.Addr]topology.Addr) []topology.Row {
	var reported []topology.Row
	for _, p := range s.Proxies {
		reported = append(reported, p.Rows...)
	}
	rows := []topology.Row{}
	for _, r := range slices.Concat(s.Route.Rows, reported) {
		isSame := func(o topology.Row) bool { return o.Name == r.Name && o.Writer == r.Writer }
		r.Server = ""
		if slices.ContainsFunc(reported, isSame) && !slices.Contains(reported, r) {
			continue // an operator has changed it in every proxy
		}
		r.Server = serverOf(s, r.Name, found)
		if s.Server(r.Server) != nil && !slices.ContainsFunc(rows, isSame) {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b topology.Row) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), assess.FalseFirst(a.Writer, b.Writer))
	})
	return rows
}

// serverOf returns the server that a name in a proxy stands for; empty if there is none.
func serverOf(s *topology.Snapshot, name topology.Addr, found map[topology.Addr]topology.Addr) topology.Addr {
	if known := s.Resolve(name); s.Server(known) != nil {
		return known
	}
	if server, answered := found[name]; answered {
		if isLocal(name) && !isLocal(server) {
			return "" // on another host, this name means another server
		}
		return server
	}
	for _, r := range s.Route.Rows {
		if r.Name == name {
			return s.Resolve(r.Server)
		}
	}
	return ""
}

// isLocal reports whether an address means the host on which it is used.
func isLocal(a topology.Addr) bool {
	return strings.HasPrefix(a.Host(), "127.") || slices.Contains([]string{"localhost", "::1", "0.0.0.0", "::"}, a.Host())
}
