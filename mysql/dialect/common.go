package dialect

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The names of the parts, which also appear in messages.
const (
	partVariables   = "variables"
	partSets        = "GTID sets"
	partReplication = "state of replication"
	partStatus      = "status"
	partReplicas    = "attached replicas"
	partHeartbeats  = "replication heartbeats"
	partPersisted   = "persisted variables"
	partGroup       = "Group Replication state"
)

// selectRun returns columns that differ between any two running servers, for a schema with the
// table of the global status. UUID() ends with a random number of each start and the address of a
// network card. The server computes Uptime from the start of the statement (show_starttime), so the
// difference is exactly the start time that it has stored.
func selectRun(schema string) string {
	return ", UUID() AS uuid, (SELECT UNIX_TIMESTAMP() - CAST(VARIABLE_VALUE AS SIGNED) FROM " + schema +
		".global_status WHERE VARIABLE_NAME = 'Uptime') AS started"
}

// runOf returns the machine of a server and an ID of its current run; empty if they are not known.
func runOf(r sqltext.Row, port string) (machine, boot string) {
	parts := strings.Split(r["uuid"], "-")
	started, err := strconv.ParseUint(r["started"], 10, 64)
	if len(parts) != 5 || err != nil || port == "" {
		return "", ""
	}
	return parts[4] + ":" + port, parts[3] + "-" + strconv.FormatUint(started, 16)
}

// galeraStatus names the status variables of a Galera node. A server without a provider may have
// them too, empty and 0.
const galeraStatus = "'wsrep_cluster_size','wsrep_provider_name'"

// inGalera reports whether Galera manages the server. A node that has not joined its cluster, or
// has left it, has the size 0 and can replace its data by those of the cluster at any time.
func inGalera(status sqltext.Row) bool {
	name := status["wsrep_provider_name"]
	return status.Integer("wsrep_cluster_size") > 0 || (name != "" && name != "none") // Percona's name for no provider
}

// attached reads SHOW SLAVE HOSTS or SHOW REPLICAS. It omits replicas that do not report their
// host.
func attached(lines sqltext.Result) []topology.Addr {
	addrs := xslices.Map(lines, func(line sqltext.Row) topology.Addr {
		return line.Addr("Host", "Port")
	})
	return topology.SortAddrs(addrs)
}

func isOff(v string) bool {
	switch strings.ToUpper(v) {
	case "", "0", "OFF", "NO", "FALSE":
		return true
	}
	return false
}

// milliseconds reads a timeout. It returns Forever if a Duration cannot hold it.
func milliseconds(text string) topology.Duration {
	n, err := strconv.ParseUint(text, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange), err == nil && n > uint64(math.MaxInt64/time.Millisecond):
		return topology.Forever
	case err != nil:
		return 0
	}
	return topology.Duration(n) * topology.Duration(time.Millisecond)
}

// UpstreamQuery returns two queries for a server that may be older than all dialects, and the
// parser of its GTIDs. read_only ("ro") comes first, so the "gtids" of a read-only server are
// final. "mode" is ON if it has GTIDs.
func UpstreamQuery(version string) (string, func(string) (gtid.Set, error)) {
	const first = "SELECT @@GLOBAL.read_only AS ro; "
	if strings.Contains(version, "MariaDB") {
		return first + "SELECT @@GLOBAL.gtid_binlog_state AS gtids, 'ON' AS mode", gtid.ParseMariaDB
	}
	return first + "SELECT @@GLOBAL.gtid_executed AS gtids, @@GLOBAL.gtid_mode AS mode", gtid.ParseMySQL
}
