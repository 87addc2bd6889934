package proxysql

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// withNames returns the route with the names that its servers have in this proxy.
func withNames(route topology.Route, s *state) topology.Route {
	if !slices.ContainsFunc(route.Rows, func(r topology.Row) bool { return r.Name != r.Server }) {
		return route
	}
	name := func(a topology.Addr) topology.Addr { return nameOf(a, route.Rows, s) }
	route.Writer, route.Servers = name(route.Writer), xslices.Map(route.Servers, name)
	route.Readers = xslices.Map(route.Readers, func(r topology.Reader) topology.Reader {
		r.Addr = name(r.Addr)
		return r
	})
	return route
}

// nameOf returns the name of a server in this proxy: the one that is in use, or else one
// that has
// a row. A proxy without rows gets the name that operators use in the others.
func nameOf(a topology.Addr, rows []topology.Row, s *state) topology.Addr {
	names := []topology.Addr{a}
	for _, r := range rows {
		if r.Server == a && r.Name != a {
			names = append(names, r.Name)
		}
	}
	isUsed := func(r row) bool { return r.Status != offlineHard }
	for _, have := range [][]row{xslices.Filter(s.runtime, isUsed), s.memory} {
		for _, name := range names {
			if slices.ContainsFunc(have, func(r row) bool { return r.addr() == name }) {
				return name
			}
		}
	}
	return names[min(1, len(names)-1)]
}

// withServers replaces the names in the state of a proxy by the addresses of the servers.
func withServers(p topology.Proxy, rows []topology.Row) topology.Proxy {
	server := func(name topology.Addr) topology.Addr {
		if r, ok := xslices.Find(rows, func(r topology.Row) bool { return r.Name == name }); ok {
			return r.Server
		}
		return name
	}
	p.Writer = server(p.Writer)
	for n := range p.Readers {
		p.Readers[n] = server(p.Readers[n])
	}
	for n := range p.Unused {
		p.Unused[n] = server(p.Unused[n])
	}
	for n := range p.Failures {
		p.Failures[n].Server = server(p.Failures[n].Server)
	}
	return p
}

// notableRows returns the rows that another proxy could not create from the route alone.
func notableRows(s *state, route topology.Route, hg Hostgroups) (list []topology.Row) {
	for _, r := range s.memory {
		r.Comment = ""
		isServer := slices.Contains(route.Servers, r.addr()) && !slices.ContainsFunc(route.Rows,
			func(x topology.Row) bool { return x.Name == r.addr() })
		if _, err := topology.ParseAddr(string(r.addr())); err != nil || (isServer && r.Weight == 1 &&
			r.attributes == defaults()) {
			continue
		}
		list = append(list, topology.Row{
			Name: r.addr(), Writer: r.Hostgroup == hg.Writer, Weight: r.Weight, MaxConnections: r.MaxConnections,
			MaxReplicationLag: r.MaxReplicationLag, MaxLatencyMS: r.MaxLatencyMS, Compression: r.Compression,
			UseSSL: r.UseSSL, GTIDPort: r.GTIDPort,
		})
	}
	return list
}

// rowLike returns a row with the settings that the server has in the other proxies.
func rowLike(p place, like *topology.Row) row {
	return row{Hostgroup: p.Hostgroup, Host: p.Addr.Host(), Port: p.Addr.Port(), Weight: like.Weight,
		attributes: attributes{
			GTIDPort: like.GTIDPort, Compression: like.Compression, MaxConnections: like.MaxConnections,
			MaxReplicationLag: like.MaxReplicationLag, UseSSL: like.UseSSL, MaxLatencyMS: like.MaxLatencyMS,
		}}
}
