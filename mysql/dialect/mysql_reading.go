package dialect

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// mysqlSets: SHOW GLOBAL VARIABLES would truncate them after 1,024 characters without a warning.
var mysqlSets = "SELECT @@GLOBAL.gtid_executed AS executed, @@GLOBAL.gtid_purged AS purged" +
	selectRun("performance_schema")

// mysqlVariables may be absent: SHOW GLOBAL VARIABLES accepts that, @@name would not. Some were
// renamed within a series and have both names.
const mysqlVariables = "SHOW GLOBAL VARIABLES WHERE Variable_name IN (" +
	"'version','server_id','server_uuid','read_only','super_read_only','log_bin'," +
	"'log_replica_updates','log_slave_updates'," +
	"'binlog_format','gtid_mode','report_host','report_port','port','max_connections','max_prepared_stmt_count'," +
	"'transaction_read_only','offline_mode','sync_binlog','innodb_flush_log_at_trx_commit'," +
	"'rpl_semi_sync_source_enabled','rpl_semi_sync_source_timeout','rpl_semi_sync_source_wait_for_replica_count'," +
	"'rpl_semi_sync_master_enabled','rpl_semi_sync_master_timeout','rpl_semi_sync_master_wait_for_slave_count'," +
	"'rpl_semi_sync_source_wait_point','rpl_semi_sync_source_wait_no_replica'," +
	"'rpl_semi_sync_master_wait_point','rpl_semi_sync_master_wait_no_slave'," +
	"'rpl_semi_sync_replica_enabled','rpl_semi_sync_slave_enabled','group_replication_group_name')"

const mysqlStatus = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Uptime','Threads_connected','Prepared_stmt_count'," +
	"'Rpl_semi_sync_source_status','Rpl_semi_sync_source_clients','Rpl_semi_sync_source_wait_sessions'," +
	"'Rpl_semi_sync_replica_status'," +
	"'Rpl_semi_sync_master_status','Rpl_semi_sync_master_clients','Rpl_semi_sync_master_wait_sessions'," +
	"'Rpl_semi_sync_slave_status'," + accountStatus + galeraStatus + ")"

// mysqlHeartbeats has no rows if the performance schema is off. Servers from 8.0.22 on execute the
// text in the comment: that release added the automatic change of the source.
const mysqlHeartbeats = "SELECT c.CHANNEL_NAME AS channel, c.HEARTBEAT_INTERVAL AS period," +
	" s.COUNT_RECEIVED_HEARTBEATS AS beats," +
	" s.LAST_HEARTBEAT_TIMESTAMP AS last, s.LAST_QUEUED_TRANSACTION AS queued, s.QUEUEING_TRANSACTION AS queueing" +
	", s.LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP AS queued_at, w.applied_at AS applied_at," +
	" w.applies AS applies /*!80022 , c.SOURCE_CONNECTION_AUTO_FAILOVER AS auto_failover */" +
	" FROM performance_schema.replication_connection_configuration c" +
	" LEFT JOIN performance_schema.replication_connection_status s ON s.CHANNEL_NAME = c.CHANNEL_NAME" +
	" LEFT JOIN (SELECT CHANNEL_NAME, MAX(LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) AS applied_at," +
	" MAX(IF(APPLYING_TRANSACTION = '', 0, TIMESTAMPDIFF(SECOND, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP," +
	" NOW(6)))) AS applies FROM performance_schema.replication_applier_status_by_worker GROUP BY CHANNEL_NAME) w" +
	" ON w.CHANNEL_NAME = c.CHANNEL_NAME"

// mysqlPersisted reads the variables of SET PERSIST that apply at the next start.
const mysqlPersisted = "SELECT VARIABLE_NAME AS Variable_name, VARIABLE_VALUE AS Value" +
	" FROM performance_schema.persisted_variables WHERE VARIABLE_NAME IN ('read_only','super_read_only')"

// mysqlGroup reads whether the server takes part in Group Replication. A member that never started
// has no row, and there are no rows if the performance schema is off.
const mysqlGroup = "SELECT @@GLOBAL.performance_schema AS told, (SELECT MAX(MEMBER_STATE)" +
	" FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@GLOBAL.server_uuid) AS state"

func mysqlParts(replication, replicas string) []Part {
	return []Part{
		{Name: partVariables, Essential: true, Privilege: "a login", SQL: mysqlVariables},
		{Name: partSets, Essential: true, Privilege: "a login", SQL: mysqlSets},
		{Name: partReplication, Essential: true, Privilege: "REPLICATION CLIENT ON *.*", SQL: replication},
		{Name: partStatus, Essential: true, Privilege: "a login", SQL: mysqlStatus},
		{Name: partReplicas, Privilege: "REPLICATION SLAVE ON *.*", SQL: replicas},
		{Name: partHeartbeats, Privilege: "SELECT ON performance_schema.replication_connection_status and ..._configuration",
			SQL: mysqlHeartbeats},
		{Name: partGroup, Privilege: "SELECT ON performance_schema.replication_group_members", SQL: mysqlGroup},
		{Name: partPersisted, Rare: true, Privilege: "SELECT ON performance_schema.persisted_variables",
			SQL: mysqlPersisted},
	}
}

func (m *mysql) Parse(results map[string]sqltext.Result) (*Reading, error) {
	vars, status := results[partVariables].Pairs(), results[partStatus].Pairs()
	sets := results[partSets].First()
	executed, err1 := gtid.ParseMySQL(sets["executed"])
	purged, err2 := gtid.ParseMySQL(sets["purged"])
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	st := &topology.State{
		Flavor: string(gtid.MySQL), Version: vars["version"], ServerID: uint32(vars.Integer("server_id")),
		ServerUUID: vars["server_uuid"], ReportedAs: vars.Addr("report_host", "report_port"),
		ReadOnly: vars.On("read_only"), SuperReadOnly: isSuperReadOnly(vars),
		TxReadOnly: vars.On("transaction_read_only"), OfflineMode: vars.On("offline_mode"),
		LogBin: vars.On("log_bin"), LogReplicaUpdates: vars.On("log_replica_updates", "log_slave_updates"),
		// MySQL has announced that it will remove the variable, and log only rows.
		BinlogFormat: cmp.Or(vars["binlog_format"], "ROW"), GTIDMode: vars["gtid_mode"], GTIDStrict: true,
		Executed: executed, Purged: purged, LogEmpty: purged.Contains(executed), Replicas: attached(results[partReplicas]),
		Connections: status.Integer("threads_connected"), MaxConnections: vars.Integer("max_connections"),
		FullStatementLimit: fullStatementLimit(vars, status),
		SemiSync: topology.SemiSync{
			SourceEnabled: vars.On("rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled"),
			SourceActive:  status.On("rpl_semi_sync_source_status", "rpl_semi_sync_master_status"),
			Timeout:       milliseconds(vars.Get("rpl_semi_sync_source_timeout", "rpl_semi_sync_master_timeout")),
			WaitCount: vars.Integer("rpl_semi_sync_source_wait_for_replica_count",
				"rpl_semi_sync_master_wait_for_slave_count"),
			WaitPoint:            vars.Get("rpl_semi_sync_source_wait_point", "rpl_semi_sync_master_wait_point"),
			WaitsWithoutReplicas: vars.On("rpl_semi_sync_source_wait_no_replica", "rpl_semi_sync_master_wait_no_slave"),
			Clients:              status.Integer("rpl_semi_sync_source_clients", "rpl_semi_sync_master_clients"),
			Waiting:              status.Integer("rpl_semi_sync_source_wait_sessions", "rpl_semi_sync_master_wait_sessions"),
			ReplicaEnabled:       vars.On("rpl_semi_sync_replica_enabled", "rpl_semi_sync_slave_enabled"),
			ReplicaActive:        status.On("rpl_semi_sync_replica_status", "rpl_semi_sync_slave_status"),
		},
	}
	st.Executed, st.Purged = withoutRevert(st, executed), withoutRevert(st, purged)
	st.Machine, st.Boot = runOf(sets, vars["port"])
	st.Uptime, _ = status.Seconds("uptime")
	st.AccountChanges = accountChanges(status)
	switch {
	case inGroup(vars, results[partGroup].First()):
		st.Group = topology.GroupReplication
	case inGalera(status): // Percona XtraDB Cluster
		st.Group = topology.Galera
	}
	st.PersistedWritable = persistedOpen(results[partPersisted].Pairs())
	r := &Reading{State: st, semiSync: mysqlSemiSync(vars), logsOnlyRows: vars["binlog_format"] == ""}
	st.SemiSync.NoSource, st.SemiSync.NoReplica = r.semiSync.source == "", r.semiSync.replica == ""
	for _, line := range results[partReplication] {
		c, err := mysqlChannel(line, m.columns, results[partHeartbeats])
		if err != nil {
			return nil, err
		}
		if c == nil || strings.HasPrefix(c.Channel, "group_replication_") {
			continue
		}
		r.Channels = append(r.Channels, *c)
		st.Sources = append(st.Sources, c.Source)
	}
	r.addCommon(results, vars)
	return r, nil
}

// isSuperReadOnly reports whether super_read_only is in effect. On a writable server, SET GLOBAL
// shows it as ON at once, and then waits for running commits, or fails. read_only stays OFF until
// that wait has ended (fix_super_read_only in MySQL's sys_vars.cc). A reading gets the GTIDs after
// the variables, so those of a read-only server include all these commits.
func isSuperReadOnly(vars sqltext.Row) bool {
	return vars.On("super_read_only") && vars.On("read_only")
}

// inGroup reports whether the server is a member of a replication group. The name of a group may
// remain after the server has left it; it counts only if the state of the member cannot be read.
func inGroup(vars, group sqltext.Row) bool {
	if vars["group_replication_group_name"] == "" {
		return false
	}
	return !group.On("told") || (group["state"] != "" && group["state"] != "OFFLINE")
}

func mysqlChannel(line sqltext.Row, words columnWords, heartbeats sqltext.Result) (*Channel, error) {
	c := newChannel(line, words)
	if c == nil {
		return nil, nil
	}
	var err error
	c.Channel = line["Channel_Name"]
	c.Received, err = gtid.ParseMySQL(line["Retrieved_Gtid_Set"])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	c.GTID = line.On("Auto_Position")
	c.GivesUp = c.Retries != nil && 0 < *c.Retries && *c.Retries < SourceRetries
	c.addPositions(line, words)
	c.noteMissingRelayLog(line, false)
	c.PublicKeyFile = line[words.source+"_public_key_path"]
	activity := []string{c.SourceLog, c.ReadPosition, line["Retrieved_Gtid_Set"]}
	for _, beat := range heartbeats {
		if beat["channel"] == c.Channel {
			c.HeartbeatPeriod, _ = beat.Seconds("period")
			activity = append(activity, beat["beats"], beat["last"], beat["queued"])
			c.PartialTransaction = beat["queueing"] != ""
			c.AutoFailover = beat.On("auto_failover")
			if behind, ok := applierLag(beat); ok && c.Lag != nil {
				lag := min(*c.Lag, behind)
				c.Lag = &lag
			}
		}
	}
	c.Activity = strings.Join(activity, " ")
	return c, nil
}

// applierLag returns how long ago the source committed what the channel applies now.
// Seconds_Behind_Source depends on the difference of two clocks, which the replica measures when it
// connects: if that takes seconds, as on a busy machine, the value stays too high.
func applierLag(beat sqltext.Row) (topology.Duration, bool) {
	const layout = "2006-01-02 15:04:05"
	queued, err1 := time.Parse(layout, beat["queued_at"])
	applied, err2 := time.Parse(layout, beat["applied_at"])
	applies, ok := beat.Seconds("applies")
	if err1 != nil || err2 != nil || !ok {
		return 0, false
	}
	return max(applies, topology.Duration(queued.Sub(applied))), true
}

// persistedOpen names the variables whose persisted values make the server writable at the next
// start. super_read_only=ON also sets read_only.
func persistedOpen(vars sqltext.Row) []string {
	if vars.On("super_read_only") {
		return nil
	}
	return xslices.Filter([]string{"read_only", "super_read_only"}, func(name string) bool {
		v, persisted := vars[name]
		return persisted && isOff(v)
	})
}

// mysqlSemiSync determines from the variables which plugins are installed.
func mysqlSemiSync(vars sqltext.Row) semiSyncWords {
	installed := func(words ...string) string {
		for _, word := range words {
			if _, ok := vars["rpl_semi_sync_"+word+"_enabled"]; ok {
				return word
			}
		}
		return ""
	}
	return semiSyncWords{source: installed("source", "master"), replica: installed("replica", "slave")}
}
