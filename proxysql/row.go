package proxysql

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// status of a row in mysql_servers.
type status string

const (
	online      status = "ONLINE"
	shunned     status = "SHUNNED" // set by ProxySQL, which can set ONLINE again at any time
	offlineSoft status = "OFFLINE_SOFT"
	offlineHard status = "OFFLINE_HARD" // equals a missing row: without connections ProxySQL removes the server
)

// routed reports whether ProxySQL sends sessions to a server with this status, now or as soon as it
// decides to.
func (s status) routed() bool { return s == online || s == shunned }

// columns of mysql_servers, in the order in which they are read and written.
const columns = "hostgroup_id, hostname, port, gtid_port, status, weight, compression, " +
	"max_connections, max_replication_lag, use_ssl, max_latency_ms, comment"

// row is one row of mysql_servers or runtime_mysql_servers.
type row struct {
	Hostgroup int
	Host      string // as written in the table
	Port      int
	Status    status
	Weight    int
	attributes
}

// attributes are the columns that belong to the operator.
type attributes struct {
	GTIDPort, Compression, MaxConnections, MaxReplicationLag, UseSSL, MaxLatencyMS int
	Comment                                                                        string
}

// addr returns the address in the form that routes use.
func (r row) addr() topology.Addr {
	return topology.Addr(net.JoinHostPort(strings.ToLower(r.Host), strconv.Itoa(r.Port)))
}

// place is a server in a hostgroup.
type place struct {
	Hostgroup int
	Addr      topology.Addr
}

func (r row) place() place { return place{r.Hostgroup, r.addr()} }

// index finds rows by address. If two rows spell one server differently, it returns the one that is
// spelled as in routes, otherwise the first. The others count as rows of unknown servers.
func index(rows []row) map[place]row {
	byPlace := make(map[place]row, len(rows))
	for _, r := range rows {
		if _, double := byPlace[r.place()]; !double || r.Host == strings.ToLower(r.Host) {
			byPlace[r.place()] = r
		}
	}
	return byPlace
}

// compareRows orders rows by hostgroup, then server.
func compareRows(a, b row) int {
	return cmp.Or(cmp.Compare(a.Hostgroup, b.Hostgroup), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port))
}

func sortRows(rows []row) []row {
	slices.SortFunc(rows, compareRows)
	return rows
}

// defaults returns ProxySQL's default values, for a row that has nothing to copy from.
func defaults() attributes { return attributes{MaxConnections: 1000} }
