package proxysql

import (
	"context"
	"net"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Layout is how a ProxySQL uses its hostgroups at runtime.
type Layout struct {
	Version string
	Servers []Member     // without those that are OFFLINE_HARD
	Pairs   []Hostgroups // the rows of mysql_replication_hostgroups
	Used    []int        // the hostgroups of all servers, users and query rules
	// Pinned are the sessions that keep their connection at this moment, unless PinnedError is set.
	Pinned      []diagnostics.PinnedSessions
	PinnedError error
}

// Member is a server in a hostgroup.
type Member struct {
	Hostgroup int
	Addr      topology.Addr
}

// Layout reads the hostgroups. It changes nothing.
func (a *Admin) Layout(ctx context.Context) (l Layout, err error) {
	end, err := a.begin(ctx)
	if err != nil {
		return l, err
	}
	defer end()
	read := func(what string, columns int, query string) (rows [][]string) {
		if err == nil {
			rows, err = a.query(ctx, columns, statement{"read " + what, query})
		}
		return rows
	}
	for _, r := range read("the version", 1, "SELECT version()") {
		l.Version = r[0]
	}
	for _, r := range read("the servers", 3, "SELECT hostgroup_id, hostname, port FROM runtime_mysql_servers "+
		"WHERE status <> 'OFFLINE_HARD' ORDER BY 1, 2, 3") {
		if addr, err := topology.ParseAddr(net.JoinHostPort(r[1], r[2])); err == nil { // not a Unix socket
			l.Servers = append(l.Servers, Member{ints(r[:1])[0], addr})
		}
	}
	for _, r := range read("the replication hostgroups", 2,
		"SELECT writer_hostgroup, reader_hostgroup FROM runtime_mysql_replication_hostgroups") {
		l.Pairs = append(l.Pairs, Hostgroups{Writer: ints(r)[0], Reader: ints(r)[1]})
	}
	for _, r := range read("the hostgroups", 1, "SELECT hostgroup_id FROM mysql_servers UNION "+
		monitoredHostgroups(a.tables)+" "+
		"UNION SELECT default_hostgroup FROM mysql_users "+
		"UNION SELECT destination_hostgroup FROM mysql_query_rules WHERE destination_hostgroup IS NOT NULL") {
		l.Used = append(l.Used, ints(r)[0])
	}
	if err == nil {
		l.Pinned, l.PinnedError = a.pinnedSessions(ctx, nil)
	}
	return l, err
}
