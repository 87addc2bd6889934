package proxysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

func isRuntime(table string) bool { return strings.HasPrefix(table, "runtime_") }

// conflict describes what else would change the same hostgroups, and how to resolve it. It returns
// "" if there is no conflict.
func conflict(claims []claim, hg Hostgroups, c clustering) string {
	var list []string
	for _, x := range claims {
		sentence := fmt.Sprintf("%s has a row (writer_hostgroup %d, reader_hostgroup %d) that uses hostgroup %s, so "+
			"ProxySQL's monitor would move servers between hostgroups. Delete that row in memory and on disk, then run "+
			"`LOAD MYSQL SERVERS TO RUNTIME`. Alternatively, set `hostgroups.remove_conflicts` to `true` in "+
			"Remora's configuration", x.table, x.writer, x.reader, named(x, hg))
		if x.isOfGroup() {
			sentence = fmt.Sprintf("%s has a row (writer_hostgroup %d, reader_hostgroup %d) that uses hostgroup %s. "+
				"Remora leaves the hostgroups of a group to ProxySQL. Give this cluster other hostgroups, or delete that "+
				"row if its group no longer exists", x.table, x.writer, x.reader, named(x, hg))
		}
		if !slices.Contains(list, sentence) { // the same row can be in memory and in runtime
			list = append(list, sentence)
		}
	}
	if c.syncs() {
		words := fmt.Sprintf("ProxySQL Cluster would overwrite the server list, because proxysql_servers is not "+
			"empty and %s is %d. Set this variable to 0, then run `LOAD ADMIN VARIABLES TO RUNTIME; "+
			"SAVE ADMIN VARIABLES TO DISK`",
			syncLimit, c.diffs)
		if !c.copies(adminVariables) {
			words += ". Alternatively, set `hostgroups.remove_conflicts` to `true` in Remora's configuration"
		}
		list = append(list, words)
	}
	if c.isReadOnly {
		words := "ProxySQL's admin interface is read-only, so Remora would not be able to fence the " +
			"primary; run `PROXYSQL READWRITE`"
		if c.peers > 0 {
			words += ". If admin-cluster_leader_election is true, also set it to false and save it"
		}
		list = append(list, words)
	}
	return strings.Join(list, "; ")
}

// canResolve reports whether Remora may remove all conflicts, and is able to. It never removes the
// row of a group.
func (c clustering) canResolve(hg Hostgroups, claims []claim) bool {
	if !hg.RemoveConflicts || slices.ContainsFunc(claims, claim.isOfGroup) {
		return false
	}
	return !c.isReadOnly && (!c.syncs() || !c.copies(adminVariables))
}

// removals describes how Remora would remove the conflicts.
func removals(claims []claim, c clustering) (list []string) {
	for _, x := range claims {
		list = append(list, fmt.Sprintf("delete the row in %s with writer_hostgroup %d, so that ProxySQL's monitor no "+
			"longer moves servers", strings.TrimPrefix(x.table, "runtime_"), x.writer))
	}
	if c.syncs() {
		list = append(list, fmt.Sprintf("set %s to 0, so that ProxySQL Cluster no longer overwrites the "+
			"server list", syncLimit))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func named(x claim, hg Hostgroups) string {
	switch {
	case x.writer == hg.Writer || x.reader == hg.Writer:
		return fmt.Sprint(hg.Writer)
	case x.writer == hg.Reader || x.reader == hg.Reader:
		return fmt.Sprint(hg.Reader)
	}
	return fmt.Sprintf("%d or %d", hg.Writer, hg.Reader)
}

// clustering contains the settings of ProxySQL Cluster.
type clustering struct {
	peers      int      // rows of runtime_proxysql_servers
	diffs      int      // admin-cluster_mysql_servers_diffs_before_sync; 0: servers are not synced
	synced     []string // the other variables of this kind that are above 0, if there are peers
	isReadOnly bool     // PROXYSQL READONLY, or a follower with admin-cluster_leader_election
}

// Modules of ProxySQL that Remora loads and ProxySQL Cluster can copy.
const (
	queryRules     = "mysql_query_rules"
	mysqlVariables = "mysql_variables"
	adminVariables = "admin_variables"
)

func syncLimitOf(module string) string { return "admin-cluster_" + module + "_diffs_before_sync" }

// copies reports whether ProxySQL Cluster copies one of the modules. Remora must not load such a
// module: a LOAD makes the local table the newest one, and all peers replace theirs with it.
func (c clustering) copies(modules ...string) bool {
	return slices.ContainsFunc(modules, func(m string) bool { return slices.Contains(c.synced, syncLimitOf(m)) })
}

func (c clustering) syncs() bool { return c.peers > 0 && c.diffs > 0 }

const (
	readPeers    = "SELECT COUNT(*) FROM runtime_proxysql_servers"
	syncLimit    = "admin-cluster_mysql_servers_diffs_before_sync"
	readSettings = "SELECT variable_name, variable_value FROM runtime_global_variables WHERE variable_name IN ('" +
		killOnDisconnect + "', '" + queryRetries + "', '" + maxClients + "', '" + statementLimit + "', '" +
		transactionLimit + "') OR variable_name LIKE 'admin-cluster_%_diffs_before_sync'"
)

// readReadOnly asks whether the admin interface refuses changes. The variable admin-read_only does
// not tell that: it stays false on a follower of ProxySQL Cluster.
func (a *Admin) readReadOnly(ctx context.Context) (bool, error) {
	rows, err := a.query(ctx, 1, statement{"read the mode of the admin interface", "SELECT @@global.read_only"})
	return len(rows) == 1 && rows[0][0] == "1", err
}

// leaveCluster stops the synchronisation of servers. Other settings are still synchronised.
var leaveCluster = xslices.Map(
	append([]string{"UPDATE global_variables SET variable_value = '0' WHERE variable_name = '" + syncLimit + "'"},
		loadOnly("ADMIN", syncLimit)...),
	func(text string) statement { return statement{"disable server synchronization", text} })
