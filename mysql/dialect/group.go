package dialect

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	partGaleraStatus    = "status of Galera"
	partGaleraVariables = "variables of Galera"
	partMembers         = "members of the group"
)

// groupParts are read only after a reading has shown that the server is a member.
var groupParts = []Part{
	{Name: partGaleraStatus, Of: topology.Galera, Essential: true, Privilege: "a login",
		SQL: "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_ready','wsrep_local_state'," +
			"'wsrep_cluster_state_uuid','wsrep_cluster_conf_id','wsrep_cluster_size','wsrep_incoming_addresses'," +
			"'wsrep_last_committed','wsrep_local_recv_queue','wsrep_flow_control_active','wsrep_flow_control_status'," +
			"'wsrep_local_state_comment','wsrep_local_commits')"},
	{Name: partGaleraVariables, Of: topology.Galera, Essential: true, Privilege: "a login",
		SQL: "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_desync','wsrep_reject_queries','wsrep_gtid_mode'," +
			"'gtid_mode','pxc_maint_mode')"},
	{Name: partMembers, Of: topology.GroupReplication, Essential: true,
		Privilege: "SELECT ON performance_schema.replication_group_members and ..._member_stats",
		SQL: "SELECT m.MEMBER_ID AS id, MEMBER_HOST AS host, MEMBER_PORT AS port, MEMBER_STATE AS state," +
			" MEMBER_ROLE AS role, VIEW_ID AS view_id, COUNT_TRANSACTIONS_REMOTE_APPLIED AS applied," +
			" COUNT_TRANSACTIONS_IN_QUEUE + COUNT_TRANSACTIONS_REMOTE_IN_APPLIER_QUEUE AS queue" +
			" FROM performance_schema.replication_group_members m" +
			" LEFT JOIN performance_schema.replication_group_member_stats s ON s.MEMBER_ID = m.MEMBER_ID LIMIT 100"},
}

// maxPeers limits the addresses that one member can make Remora discover.
const maxPeers = 100

func count(text string) uint64 {
	n, _ := strconv.ParseInt(text, 10, 64) // Galera shows an undefined value as -1, or as 2^64-1
	if n == 1<<63-1 {
		return 0
	}
	return uint64(max(n, 0))
}

// short copies a text of a row, which otherwise would stay in memory.
func short(text string) string { return strings.Clone(text[:min(len(text), 300)]) }

// galeraMember interprets the status variables as Galera's documentation describes them
// ("Using Status Variables"); nil if they were not read.
func galeraMember(results map[string]sqltext.Result) *topology.Member {
	if len(results[partGaleraStatus]) == 0 {
		return nil
	}
	status, vars := results[partGaleraStatus].Pairs(), results[partGaleraVariables].Pairs()
	m := &topology.Member{Group: short(status["wsrep_cluster_state_uuid"]), State: galeraState(status, vars),
		View: count(status["wsrep_cluster_conf_id"]), Size: status.Integer("wsrep_cluster_size"),
		Applied: count(status["wsrep_last_committed"]), Queue: count(status["wsrep_local_recv_queue"]),
		SharesGTIDs: vars.On("wsrep_gtid_mode", "gtid_mode"),
		IsThrottled: status["wsrep_flow_control_active"] == "true" || status.On("wsrep_flow_control_status")}
	m.OwnCommits = count(status["wsrep_local_commits"])
	for name := range strings.SplitSeq(short(status["wsrep_incoming_addresses"]), ",") {
		if name == "" && m.Servers() > 1 { // garbd has no address for clients
			m.Arbitrators++
		}
		if a, err := topology.ParseAddr(name); err == nil && strings.Contains(name, ":") && len(m.Peers) < maxPeers {
			m.Peers = append(m.Peers, a)
		}
	}
	m.Peers = topology.SortAddrs(m.Peers)
	return m
}

func galeraState(status, vars sqltext.Row) topology.MemberState {
	const donor, joined, synced = 2, 3, 4
	switch state, isReady := status.Integer("wsrep_local_state"), status.On("wsrep_ready"); {
	case status["wsrep_cluster_status"] != "Primary":
		return topology.Outside
	case cmp.Or(vars["wsrep_reject_queries"], "NONE") != "NONE", state == donor && !isReady:
		return topology.Rejecting
	case !isReady || state < donor || state > synced:
		return topology.Joining
	case cmp.Or(vars["pxc_maint_mode"], "DISABLED") != "DISABLED":
		return topology.Maintenance
	case vars.On("wsrep_desync"):
		return topology.Desynced
	case state == donor:
		return topology.Donor
	case state == joined:
		return topology.CatchingUp
	}
	return topology.Synced
}

// groupMember interprets the view of a member of Group Replication; nil if it was not read. The
// view counts only if more than half of its members are reachable (MySQL manual, "Handling a
// Network Partition and Loss of Quorum").
func groupMember(results map[string]sqltext.Result, vars sqltext.Row) *topology.Member {
	rows, ok := results[partMembers]
	if !ok {
		return nil
	}
	m := &topology.Member{Group: short(vars["group_replication_group_name"]), State: topology.Outside, Size: len(rows),
		IsMultiPrimary: !vars.On("group_replication_single_primary_mode"), SharesGTIDs: true,
		LocalAddress: short(sqltext.HostAndPort(vars["group_replication_local_address"]))}
	reachable, own := 0, sqltext.Row{}
	for _, row := range rows {
		if row["state"] == "ONLINE" || row["state"] == "RECOVERING" {
			reachable++
		}
		if row["id"] == vars["server_uuid"] {
			own = row
		}
		if row["role"] == "PRIMARY" {
			m.Primary = short(row["id"])
		}
		if a := row.Addr("host", "port"); a != "" {
			m.Peers = append(m.Peers, a)
		}
	}
	_, view, _ := strings.Cut(own["view_id"], ":")
	m.View, m.Applied, m.Queue, m.Peers = count(view), count(own["applied"]), count(own["queue"]),
		topology.SortAddrs(m.Peers)
	if state, ok := map[string]topology.MemberState{"ONLINE": topology.Synced,
		"RECOVERING": topology.Joining}[own["state"]]; ok && 2*reachable > len(rows) {
		m.State = state
	}
	return m
}

// NoCausalReads makes the queries of a session independent of the state of a Galera cluster.
const NoCausalReads = "SET SESSION wsrep_sync_wait=0"

// CausalRead returns a request that runs a query only after the member has applied all that the
// group has committed. It fails outside of a majority. The session stays in that mode.
func CausalRead(kind, query string) string {
	if kind == topology.Galera {
		return "SET SESSION wsrep_sync_wait=1;" + query
	}
	return "SET SESSION group_replication_consistency='BEFORE';" + query
}

// Elect asks Group Replication for another primary. Since 8.0.29, the group then waits only for
// some seconds for open transactions.
func Elect(r *Reading, seconds int) string {
	limit := ""
	if r.Release() >= 80029 {
		limit = ", " + strconv.Itoa(seconds)
	}
	return "SELECT group_replication_set_as_primary(" + sqltext.Quote(r.State.ServerUUID) + limit + ")"
}
