package doctor

import (
	"fmt"

	"github.com/remora-ha/remora/api/diagnostics"
)

// otherConnections are left for the sidecars, the replicas and people, and spareFiles for the
// threads, logs and databases of ProxySQL.
const otherConnections, spareFiles = 20, 100

// comparePools reports servers that would refuse connections as the primary while the proxies still
// open more.
func comparePools(f *Facts, found *hits) {
	for _, c := range f.Clusters {
		demand := 0
		for _, n := range f.Nodes {
			if n.hasProxy() && c.WriterGroup != c.ReaderGroup {
				demand += n.Proxy.poolOf(c.WriterGroup)
			}
		}
		for _, s := range c.Servers {
			if !s.read() || demand == 0 || s.is.MaxConnections >= demand+otherConnections {
				continue
			}
			found.at(c.Name, string(s.Addr))(diagnostics.Warning,
				fmt.Sprintf("Raise max_connections on the servers to %d, also in their option files. Or lower "+
					"max_connections of the rows in mysql_servers of each proxy.", demand+otherConnections),
				"the proxies may open %d connections to the primary, but max_connections is %d", demand, s.is.MaxConnections)
		}
	}
}

// poolOf returns how many connections a proxy can have to one server of a hostgroup.
func (p *Proxy) poolOf(group int) int {
	if clients := number(p.Runtime[varClients]); clients > 0 {
		return min(clients, p.Pools[group])
	}
	return p.Pools[group]
}

// compareOpenFiles counts the clients, and the connections to servers that they can use.
func compareOpenFiles(_ *Facts, _ *Node, p *Proxy, add proxyAdder) {
	clients, pooled := number(p.Runtime[varClients]), 0
	for group, pool := range p.Pools {
		pooled += pool * p.Groups[group]
	}
	if needed := clients + min(clients, pooled) + spareFiles; p.OpenFiles > 0 && p.OpenFiles < needed {
		add(diagnostics.Warning, "", fmt.Sprintf("Start ProxySQL with a limit of at least %d, for example with "+
			"LimitNOFILE in its unit. Or lower %s.", needed, varClients),
			"ProxySQL may open only %d files, but %s is %d", p.OpenFiles, varClients, clients)
	}
}
