package dialect

import (
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// mariadb is MariaDB from 10.5 on, which has semi-sync built in and privileges that replace SUPER.
type mariadb struct {
	// hasNewNames is true from 11.1.1 on. The old names of the variables are deprecated there.
	hasNewNames bool
	// hasReadOnlyLevels is true from 12.0 on: read_only can also be NO_LOCK or NO_LOCK_NO_ADMIN.
	hasReadOnlyLevels bool
}

func (d mariadb) Parts() []Part {
	if d.hasNewNames {
		return newMariaDBParts
	}
	return oldMariaDBParts
}

var oldMariaDBParts, newMariaDBParts = mariadbParts("tx_read_only"), mariadbParts("transaction_read_only")

func mariadbParts(txReadOnly string) []Part {
	return []Part{
		{Name: partVariables, Essential: true, Privilege: "a login", SQL: "SELECT VERSION() AS version" +
			selectGlobals("server_id", "read_only", txReadOnly, "log_bin", "log_slave_updates", "binlog_format",
				"gtid_strict_mode", "sync_binlog", "innodb_flush_log_at_trx_commit",
				// In this order, the binary log is never behind the position only because time has passed.
				"gtid_slave_pos", "gtid_binlog_state", "report_host", "report_port", "max_connections", "slave_parallel_threads",
				"rpl_semi_sync_master_enabled", "rpl_semi_sync_master_timeout", "rpl_semi_sync_master_wait_point",
				"rpl_semi_sync_master_wait_no_slave", "rpl_semi_sync_slave_enabled", "port", "max_prepared_stmt_count") +
			selectRun("information_schema")},
		{Name: partReplication, Essential: true, Privilege: "SLAVE MONITOR ON *.*", SQL: "SHOW ALL SLAVES STATUS"},
		{Name: partStatus, Essential: true, Privilege: "a login", SQL: "SHOW GLOBAL STATUS WHERE Variable_name IN (" +
			"'Uptime','Threads_connected','Prepared_stmt_count','Rpl_semi_sync_master_status','Rpl_semi_sync_master_clients'," +
			"'Rpl_semi_sync_master_yes_tx','Rpl_semi_sync_master_get_ack','Rpl_semi_sync_master_no_tx'," +
			"'Rpl_semi_sync_master_no_times','Rpl_status'," +
			"'Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_slave_status'," + accountStatus + galeraStatus + ")"},
		{Name: partReplicas, Privilege: "REPLICATION MASTER ADMIN ON *.*", SQL: "SHOW SLAVE HOSTS"},
	}
}

// selectGlobals returns the columns for variables that the server must have.
func selectGlobals(names ...string) string {
	var b strings.Builder
	for _, name := range names {
		fmt.Fprintf(&b, ", @@global.%s AS %s", name, name)
	}
	return b.String()
}

func (mariadb) Parse(results map[string]sqltext.Result) (*Reading, error) {
	vars, status := results[partVariables].First(), results[partStatus].Pairs()
	st := &topology.State{
		Flavor: string(gtid.MariaDB), Version: vars["version"], ServerID: uint32(vars.Integer("server_id")),
		ReportedAs: vars.Addr("report_host", "report_port"),
		ReadOnly:   !isOff(vars["read_only"]), TxReadOnly: vars.On("transaction_read_only", "tx_read_only"),
		LogBin: vars.On("log_bin"), LogReplicaUpdates: vars.On("log_slave_updates"), BinlogFormat: vars["binlog_format"],
		GTIDMode: "ON", GTIDStrict: vars.On("gtid_strict_mode"),
		Connections: status.Integer("threads_connected"), MaxConnections: vars.Integer("max_connections"),
		FullStatementLimit: fullStatementLimit(vars, status),
		Waits: topology.WaitCounters{
			Ended: status.Integer("rpl_semi_sync_master_yes_tx"), Acks: status.Integer("rpl_semi_sync_master_get_ack"),
			Fallbacks: status.Integer("rpl_semi_sync_master_no_times") + status.Integer("rpl_semi_sync_master_no_tx"),
		},
		SemiSync: topology.SemiSync{
			SourceEnabled: vars.On("rpl_semi_sync_master_enabled"), SourceActive: status.On("rpl_semi_sync_master_status"),
			Timeout: milliseconds(vars.Get("rpl_semi_sync_master_timeout")), WaitCount: 1,
			WaitPoint:            vars["rpl_semi_sync_master_wait_point"],
			WaitsWithoutReplicas: vars.On("rpl_semi_sync_master_wait_no_slave"),
			Clients:              status.Integer("rpl_semi_sync_master_clients"),
			Waiting:              status.Integer("rpl_semi_sync_master_wait_sessions"),
			ReplicaEnabled:       vars.On("rpl_semi_sync_slave_enabled"),
			ReplicaActive:        status.On("rpl_semi_sync_slave_status"),
			StartsAsReplica:      strings.HasSuffix(status["rpl_status"], "_SLAVE"),
		},
	}
	st.Machine, st.Boot = runOf(vars, vars["port"])
	st.Uptime, _ = status.Seconds("uptime")
	st.AccountChanges = accountChanges(status)
	if inGalera(status) {
		st.Group = topology.Galera
	}
	binlog, err1 := gtid.ParseMariaDB(vars["gtid_binlog_state"])
	applied, err2 := gtid.ParseMariaDB(vars["gtid_slave_pos"])
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	binlog = withoutRevert(st, binlog)
	st.Replicas = attached(results[partReplicas])
	r := &Reading{
		State: st, SlavePos: applied, binlogState: binlog, semiSync: semiSyncWords{"master", "slave"},
		Workers: vars.Integer("slave_parallel_threads"), isNoAdmin: vars["read_only"] == "NO_LOCK_NO_ADMIN",
	}
	for _, line := range results[partReplication] {
		c, err := mariadbChannel(line)
		if err != nil {
			return nil, err
		}
		if c == nil {
			continue
		}
		c.TLS.VerifiesByPassword = c.TLS.Verify && c.TLS.CA+c.TLS.CAPath == "" && r.Release() >= FirstVerifyingMariaDB
		r.Channels = append(r.Channels, *c)
	}
	r.addExecuted(binlog)
	r.markOldPosition()
	for _, c := range r.Channels {
		st.Sources = append(st.Sources, c.Source)
	}
	r.addCommon(results, vars)
	return r, nil
}

// mariadbChannel reads a row of SHOW ALL SLAVES STATUS. It returns nil for a channel without a
// source.
func mariadbChannel(line sqltext.Row) (*Channel, error) {
	c := newChannel(line, oldColumns)
	if c == nil {
		return nil, nil
	}
	var err error
	c.Channel = line["Connection_name"]
	c.Received, err = gtid.ParseMariaDB(line["Gtid_IO_Pos"])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	c.GTID = line["Using_Gtid"] == "Slave_Pos" || line["Using_Gtid"] == "Current_Pos"
	c.addPositions(line, oldColumns)
	// A power failure can leave relay-log.info empty.
	c.noteMissingRelayLog(line, line["Relay_Log_Pos"] == "0" && line["Relay_Log_Space"] == "0")
	c.HeartbeatPeriod, _ = line.Seconds("Slave_heartbeat_period")
	c.Activity = strings.Join([]string{c.SourceLog, c.ReadPosition, line["Gtid_IO_Pos"],
		line["Slave_received_heartbeats"]}, " ")
	return c, nil
}
