package proxysql

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// state is the state of one cluster, read from the admin interface in one statement, so that its
// parts are consistent.
type state struct {
	isWriterIdle bool                  // see [topology.Proxy.IsWriterIdle]
	attached     []topology.Connection // see [topology.Proxy.Attached]

	hasTable bool // remora_epoch exists: ProxySQL has not restarted since the last epoch
	epoch    uint64
	applied  uint64
	ticket   string

	memory, runtime []row // of the two hostgroups
	// limit is max_num_online_servers of the writer hostgroup in memory and
	// runtime; -1: no row.
	limit, runtimeLimit int
	hasOwnLimit         bool // Remora has created that row. Unlike the epoch, it survives a restart.
	claims              []claim
	pending             []string // rows of other hostgroups that the next LOAD would change
}

// claim is a row that makes ProxySQL's monitor move servers from or to one of Remora's hostgroups.
type claim struct {
	table          string // mysql_replication_hostgroups, runtime_mysql_…
	writer, reader int
}

func (c claim) isOfGroup() bool { return topology.IsGroupTable(c.table) }

// claimTables are the tables that make ProxySQL's monitor manage hostgroups, with their columns.
var claimTables = []struct {
	table string
	hg    []string
}{
	{"mysql_replication_hostgroups", []string{"writer_hostgroup", "reader_hostgroup"}},
	{"mysql_group_replication_hostgroups",
		[]string{"writer_hostgroup", "backup_writer_hostgroup", "reader_hostgroup", "offline_hostgroup"}},
	{"mysql_galera_hostgroups",
		[]string{"writer_hostgroup", "backup_writer_hostgroup", "reader_hostgroup", "offline_hostgroup"}},
	{"mysql_aws_aurora_hostgroups", []string{"writer_hostgroup", "reader_hostgroup"}},
	{"mysql_aws_rds_bgd_hostgroups", []string{"writer_hostgroup", "reader_hostgroup", green("writer"), green("reader")}},
}

// green selects a green hostgroup of a blue/green deployment. That is NULL in a row that ProxySQL
// has discovered itself; the blue one then takes its place.
func green(role string) string {
	return fmt.Sprintf("CASE WHEN green_%s_hostgroup IS NULL THEN %[1]s_hostgroup ELSE green_%[1]s_hostgroup END", role)
}

// names returns the SQL condition for rows that name one of the hostgroups in the given columns.
// `groups` is a list or a SELECT.
func names(columns []string, groups string) string {
	return xslices.Join(columns, " OR ", func(c string) string { return fmt.Sprintf("%s IN (%s)", c, groups) })
}

// proxy describes what runtime does for the cluster.
func (s *state) proxy(route topology.Route, hg Hostgroups) topology.Proxy {
	p := topology.Proxy{Epoch: s.applied, Mode: topology.Fenced}
	for _, r := range s.runtime {
		if r.Hostgroup != hg.Writer || forwards(route, r) {
			continue
		}
		a := r.addr()
		switch {
		case r.Status.routed() && (p.Mode != topology.Open || p.Writer == route.Writer):
			p.Writer, p.Mode = a, topology.Open // if there are two, report the wrong one
		case r.Status == offlineSoft && (p.Mode == topology.Fenced || (p.Mode == topology.Paused && p.Writer != route.Writer)):
			p.Writer, p.Mode = a, topology.Paused
		}
	}
	if route.IsStandby && p.Writer == "" && p.Epoch == route.Epoch { // it does what the route says for the top server
		p.Writer, p.Mode = route.Writer, route.Mode
	}
	return p
}

// readers returns the servers that are ONLINE in the reader hostgroup.
func (s *state) readers(hg Hostgroups) (list []topology.Addr) {
	for _, r := range s.runtime {
		if r.Hostgroup == hg.Reader && r.Status == online {
			list = append(list, r.addr())
		}
	}
	return list
}

// claimedBy reports whether the table contains a claim on the cluster's hostgroups.
func (s *state) claimedBy(table string) bool {
	return slices.ContainsFunc(s.claims, func(c claim) bool { return c.table == table })
}
