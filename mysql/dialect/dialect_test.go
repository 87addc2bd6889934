package dialect

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

var compareSets = cmp.Comparer(func(a, b gtid.Set) bool { return a.Equal(b) })

func TestTheVersionChoosesTheDialect(t *testing.T) {
	for version, want := range map[string]Dialect{
		"5.5.5-10.5.23-MariaDB-1:10.5.23+maria~ubu2004-log": mariadb{},
		"10.11.19-MariaDB-0+deb12u1-log":                    mariadb{},
		"11.8.2-MariaDB":                                    mariadb{hasNewNames: true},
		"8.0.21":                                            mysql80,
		"8.0.36-28":                                         mysql80,
		"8.4.3":                                             mysql84,
		"9.7.4-2":                                           mysql84,
	} {
		if got, err := Of(version); err != nil || got != want {
			t.Errorf("%s: %T, %v; want %T", version, got, err, want)
		}
	}
	if _, err := Of("5.7.44-log"); !errors.Is(err, errTooOld) || client.Reach(err) != topology.InvalidAnswer {
		t.Errorf("a version before the first that we know: %v", err)
	}
	if _, err := Of("nonsense"); err == nil || client.Reach(err) != topology.InvalidAnswer {
		t.Errorf("a version that is none: %v", err)
	}
}

// variables returns a result with names and values.
func variables(pairs ...string) sqltext.Result {
	var res sqltext.Result
	for i := 0; i < len(pairs); i += 2 {
		res = append(res, sqltext.Row{"Variable_name": pairs[i], "Value": pairs[i+1]})
	}
	return res
}

func second(n int) *topology.Duration {
	d := topology.Duration(time.Duration(n) * time.Second)
	return &d
}

func TestAReplicaOfMariaDB(t *testing.T) {
	r, err := mariadb{}.Parse(map[string]sqltext.Result{
		partVariables: {{
			"version": "10.11.6-MariaDB-log", "server_id": "3", "read_only": "1", "log_bin": "1", "log_slave_updates": "1",
			"binlog_format": "MIXED", "gtid_strict_mode": "0", "gtid_binlog_state": "0-1-90,0-2-100,1-1-7",
			"gtid_slave_pos": "0-2-101,2-9-1",
			"report_host":    "DB3", "report_port": "3307", "max_connections": "151", "slave_parallel_threads": "4",
			"rpl_semi_sync_master_enabled": "0", "rpl_semi_sync_master_timeout": "10000", "rpl_semi_sync_slave_enabled": "1",
		}},
		partReplication: {{
			"Connection_name": "", "Master_Host": "db2.example", "Master_Port": "3306", "Master_User": "repl",
			"Slave_IO_Running": "Connecting", "Slave_SQL_Running": "Yes", "Last_IO_Errno": "2003",
			"Last_IO_Error":  "error connecting",
			"Last_SQL_Errno": "0", "Last_SQL_Error": "", "Using_Gtid": "Slave_Pos", "Gtid_IO_Pos": "0-2-120",
			"Master_Log_File": "b.2", "Read_Master_Log_Pos": "500", "Relay_Master_Log_File": "b.2", "Exec_Master_Log_Pos": "400",
			"SQL_Delay": "60", "Slave_heartbeat_period": "0.500", "Slave_received_heartbeats": "12",
			"Replicate_Do_DB": "", "Replicate_Ignore_Table": "a.b,a.c", "Replicate_Wild_Do_Table": "x.%",
			"Slave_SQL_Running_State": "Waiting until MASTER_DELAY seconds after master executed event",
		}, {
			"Connection_name": "other", "Master_Host": "", "Master_Port": "3306", // a channel without a source
		}, {
			"Connection_name": "third", "Master_Host": "bad_host_", "Master_Port": "3306", "Slave_IO_Running": "No",
			"Slave_SQL_Running": "No",
			"Using_Gtid":        "No", "Seconds_Behind_Master": "7", "Gtid_IO_Pos": "", "SQL_Delay": "0",
		}},
		partStatus: variables("Uptime", "77", "Threads_connected", "9", "Rpl_semi_sync_slave_status", "ON",
			"wsrep_cluster_size", "0"),
		partReplicas: {
			{"Server_id": "4", "Host": "db4", "Port": "3306"}, {"Server_id": "5", "Host": "", "Port": "3306"},
			{"Server_id": "6", "Host": "db1", "Port": "3310"},
		},
	})
	must(t, err)
	want := &topology.State{
		Flavor: "mariadb", Version: "10.11.6-MariaDB-log", ServerID: 3, ReportedAs: "db3:3307", ReadOnly: true,
		LogBin: true, LogReplicaUpdates: true, BinlogFormat: "MIXED", GTIDMode: "ON",
		Executed: gtid.MustParse("0-1-90,0-2-101,1-1-7,2-9-1"),
		Sources: []topology.Source{{
			Addr: "db2.example:3306", IO: topology.ThreadConnecting, SQL: topology.ThreadYes, IOError: "error connecting",
			IOErrno:  2003,
			Received: gtid.MustParse("0-2-120"), Delay: *second(60), GTID: true, AppliedOffset: 400, UnappliedBytes: 100,
			Filters:         "ignore_table=a.b,a.c wild_do_table=x.%",
			HeartbeatPeriod: topology.Duration(500 * time.Millisecond),
		}, {
			Channel: "third", IO: topology.ThreadNo, SQL: topology.ThreadNo, NeverConnected: true, Lag: second(7),
		}},
		Replicas: []topology.Addr{"db1:3310", "db4:3306"}, UnnamedReplicas: 1,
		SemiSync: topology.SemiSync{Timeout: *second(10), WaitCount: 1, ReplicaEnabled: true, ReplicaActive: true},
		Uptime:   *second(77), Connections: 9, MaxConnections: 151,
	}
	if diff := cmp.Diff(want, r.State, compareSets); diff != "" {
		t.Error(diff)
	}
	if c := r.DefaultChannel(); c.IOErrno != 2003 || c.User != "repl" || c.ReadPosition != "b.2:500" ||
		c.AppliedPosition != "b.2:400" || c.AppliedAll() || r.Workers != 4 {
		t.Errorf("%+v, %d workers", c, r.Workers)
	}
}

func TestReadOnlyAsAWord(t *testing.T) {
	for word, want := range map[string]bool{"0": false, "OFF": false, "1": true, "ON": true, "NO_LOCK": true,
		"NO_LOCK_NO_ADMIN": true} {
		r, err := mariadb{}.Parse(map[string]sqltext.Result{partVariables: {{"read_only": word}}})
		must(t, err)
		if r.State.ReadOnly != want {
			t.Errorf("%s: %t", word, r.State.ReadOnly)
		}
	}
}

func TestGroupReplicationMembers(t *testing.T) {
	for _, c := range []struct {
		name        string
		vars, group sqltext.Row
		want        bool
	}{
		{"a member", sqltext.Row{"group_replication_group_name": uuids}, sqltext.Row{"told": "1", "state": "ONLINE"}, true},
		{"a member that joins", sqltext.Row{"group_replication_group_name": uuids},
			sqltext.Row{"told": "1", "state": "RECOVERING"}, true},
		{"a former member that still has the group's name", sqltext.Row{"group_replication_group_name": uuids},
			sqltext.Row{"told": "1", "state": "OFFLINE"}, false},
		{"a server that never started its group", sqltext.Row{"group_replication_group_name": uuids}, sqltext.Row{"told": "1"}, false},
		{"a server whose state cannot be read", sqltext.Row{"group_replication_group_name": uuids}, sqltext.Row{}, true},
		{"the performance schema is off", sqltext.Row{"group_replication_group_name": uuids}, sqltext.Row{"told": "0"}, true},
		{"without a group", sqltext.Row{}, sqltext.Row{"told": "1"}, false},
	} {
		if got := inGroup(c.vars, c.group); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}

func TestGaleraMembers(t *testing.T) {
	r, err := mariadb{}.Parse(map[string]sqltext.Result{partVariables: {{}},
		partStatus: variables("wsrep_cluster_size", "3")})
	must(t, err)
	if r.State.Group != "galera" {
		t.Error(r.State.Group)
	}
}

const uuids = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

func TestAPrimaryAndAReplicaOfMySQL(t *testing.T) {
	old := map[string]sqltext.Result{
		partVariables: variables("version", "8.0.36", "server_id", "1", "server_uuid", uuids, "read_only", "OFF",
			"super_read_only", "OFF",
			"log_bin", "ON", "log_slave_updates", "ON", "binlog_format", "ROW", "gtid_mode", "ON",
			"report_host", "", "report_port", "3306", "max_connections", "100",
			"rpl_semi_sync_master_enabled", "ON", "rpl_semi_sync_master_timeout", "1000",
			"rpl_semi_sync_master_wait_for_slave_count", "2",
			"group_replication_group_name", ""),
		partSets:        {{"executed": uuids + ":1-9,\n" + uuids + ":11", "purged": uuids + ":1-3"}},
		partReplication: {},
		partStatus: variables("Uptime", "5", "Threads_connected", "3", "Rpl_semi_sync_master_status", "ON",
			"Rpl_semi_sync_master_clients", "2"),
		partReplicas: {{"Server_Id": "2", "Host": "db2", "Port": "3306"}},
	}
	r, err := mysql80.Parse(old)
	must(t, err)
	want := &topology.State{
		Flavor: "mysql", Version: "8.0.36", ServerID: 1, ServerUUID: uuids, LogBin: true, LogReplicaUpdates: true,
		BinlogFormat: "ROW",
		GTIDMode:     "ON", GTIDStrict: true, Executed: gtid.MustParse(uuids + ":1-9:11"),
		Purged:   gtid.MustParse(uuids + ":1-3"),
		Replicas: []topology.Addr{"db2:3306"}, Uptime: *second(5), Connections: 3, MaxConnections: 100,
		SemiSync: topology.SemiSync{SourceEnabled: true, SourceActive: true, Timeout: *second(1), WaitCount: 2, Clients: 2,
			NoReplica: true},
	}
	if diff := cmp.Diff(want, r.State, compareSets); diff != "" {
		t.Error(diff)
	}
	if r.semiSync != (semiSyncWords{"master", ""}) {
		t.Errorf("%+v", r.semiSync)
	}

	r, err = mysql84.Parse(map[string]sqltext.Result{
		partVariables: variables("version", "9.7.4", "server_id", "2", "server_uuid", uuids, "read_only", "ON",
			"super_read_only", "ON",
			"log_replica_updates", "ON", "rpl_semi_sync_replica_enabled", "ON", "rpl_semi_sync_source_enabled", "OFF"),
		partSets: {{"executed": uuids + ":1-5", "purged": ""}},
		partReplication: {{
			"Channel_Name": "", "Source_Host": "db1", "Source_Port": "3306", "Source_User": "repl", "Source_SSL_Allowed": "Yes",
			"Replica_IO_Running": "Yes", "Replica_SQL_Running": "Yes", "Auto_Position": "1", "Retrieved_Gtid_Set": uuids +
				":4-7",
			"Seconds_Behind_Source": "6", "Source_Log_File": "b.1", "Read_Source_Log_Pos": "9", "SQL_Delay": "0",
			"Replica_SQL_Running_State": "Replica has read all relay log; waiting for more updates", "Last_SQL_Errno": "0",
		}},
		partHeartbeats: {{"channel": "", "period": "1.500", "beats": "42", "last": "2026-01-01 00:00:00", "queued": uuids +
			":7",
			"queued_at": "2026-01-01 00:00:09.500000", "applied_at": "2026-01-01 00:00:09.250000", "applies": "0"}},
	})
	must(t, err)
	src, c := r.State.Source(), r.DefaultChannel()
	if src.Addr != "db1:3306" || src.IO != topology.ThreadYes || !src.GTID || src.HeartbeatPeriod.D() != 1500*time.Millisecond ||
		!src.Received.Equal(gtid.MustParse(uuids+":4-7")) || src.Lag.D() != 250*time.Millisecond || !c.TLS.On ||
		!c.AppliedAll() || !strings.Contains(c.Activity, " 42 ") {
		t.Errorf("%+v", c)
	}
	if !r.State.SuperReadOnly || r.semiSync != (semiSyncWords{"source", "replica"}) || !r.State.SemiSync.ReplicaEnabled {
		t.Errorf("%+v", r)
	}
}

func TestAStatementWithAPasswordIsNotShown(t *testing.T) {
	p := SourceOptions{Channel: "c'1", Source: "db1:3307", User: "re'pl", Password: `s\e'cret`,
		HeartbeatPeriod: 500 * time.Millisecond, Retry: 1200 * time.Millisecond, TLS: &topology.ChannelTLS{On: true}, RequestKey: true}
	for _, c := range []struct {
		d         Dialect
		sql, show string
	}{
		{mariadb{}, `CHANGE MASTER 'c''1' TO MASTER_HOST='db1', MASTER_PORT=3307, MASTER_USER='re''pl', MASTER_PASSWORD='s\\e''cret', ` +
			`MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=2, MASTER_HEARTBEAT_PERIOD=0.500, MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=0`,
			"MASTER_PASSWORD=***, MASTER_USE_GTID"},
		{mysql80, `CHANGE MASTER TO MASTER_HOST='db1', MASTER_PORT=3307, MASTER_USER='re''pl', MASTER_PASSWORD='s\\e''cret', MASTER_AUTO_POSITION=1, ` +
			`MASTER_CONNECT_RETRY=2, MASTER_RETRY_COUNT=86400, MASTER_HEARTBEAT_PERIOD=0.500, GET_MASTER_PUBLIC_KEY=1, MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=0 /*!80022 , SOURCE_CONNECTION_AUTO_FAILOVER=0 */ FOR CHANNEL 'c''1'`, "MASTER_PASSWORD=***,"},
		{mysql84, `CHANGE REPLICATION SOURCE TO SOURCE_HOST='db1', SOURCE_PORT=3307, SOURCE_USER='re''pl', SOURCE_PASSWORD='s\\e''cret', SOURCE_AUTO_POSITION=1, ` +
			`SOURCE_CONNECT_RETRY=2, SOURCE_RETRY_COUNT=86400, SOURCE_HEARTBEAT_PERIOD=0.500, GET_SOURCE_PUBLIC_KEY=1, SOURCE_SSL=1, SOURCE_SSL_VERIFY_SERVER_CERT=0 /*!80022 , SOURCE_CONNECTION_AUTO_FAILOVER=0 */ FOR CHANNEL 'c''1'`, "SOURCE_PASSWORD=***,"},
	} {
		st := c.d.SetSource(p)
		if diff := cmp.Diff(c.sql, st.SQL); diff != "" {
			t.Error(diff)
		}
		if strings.Contains(st.Redacted, "cret") || !strings.Contains(st.Redacted, c.show) {
			t.Errorf("shown: %s", st.Redacted)
		}
	}
	for _, d := range []Dialect{mysql80, mysql84} {
		p.RequestKey = false
		if st := d.SetSource(p); strings.Contains(st.SQL, "PUBLIC_KEY") {
			t.Errorf("with TLS it asks for a key: %s", st.SQL)
		}
	}
	p.User, p.TLS = "", nil
	if st := (mariadb{}).SetSource(p); strings.Contains(st.SQL, "PASSWORD") || strings.Contains(st.SQL, "SSL") {
		t.Error(st.SQL)
	}
}

func TestAHistoryThatIsNotLinearHasNoPosition(t *testing.T) {
	st := &topology.State{Executed: gtid.MustParse("0-1-10,0-2-10,1-1-5")}
	if _, err := (mariadb{}).ReplicateFromExecuted(&Reading{State: st}); err == nil ||
		!strings.Contains(err.Error(), "0-1-10 and 0-2-10") {
		t.Errorf("%v", err)
	}
	st.Executed = gtid.MustParse("0-1-10,0-2-12,1-1-5")
	if got, err := (mariadb{}).ReplicateFromExecuted(&Reading{State: st}); err != nil ||
		got[0].SQL != "SET GLOBAL gtid_slave_pos='0-2-12,1-1-5'" {
		t.Errorf("%v, %v", got, err)
	}
}

func TestSemiSyncOfMySQLNeedsItsPlugins(t *testing.T) {
	none := &Reading{}
	if got, err := mysql84.SetSemiSync(none, SemiSyncOptions{}); err != nil || got.SQL != "" {
		t.Errorf("off, not installed: %v, %v", got, err)
	}
	if _, err := mysql84.SetSemiSync(none, SemiSyncOptions{Source: true}); err == nil {
		t.Error("on, not installed")
	}
	got, err := mysql84.SetSemiSync(&Reading{semiSync: semiSyncWords{"master", "slave"}},
		SemiSyncOptions{Source: true, WaitCount: 2})
	must(t, err)
	want := "SET GLOBAL rpl_semi_sync_slave_enabled=0, GLOBAL rpl_semi_sync_master_wait_for_slave_count=2," +
		" GLOBAL rpl_semi_sync_master_enabled=1"
	if got.SQL != want {
		t.Error(got.SQL)
	}
}

func TestATimeoutThatNoDurationHoldsIsForever(t *testing.T) {
	for text, want := range map[string]topology.Duration{
		"": 0, "no number": 0, "0": 0, "10000": topology.Duration(10 * time.Second),
		"18446744073709551615": topology.Forever, "99999999999999999999999": topology.Forever,
		EndlessTimeout: topology.Forever,
	} {
		if got := milliseconds(text); got != want {
			t.Errorf("%q is read as %s, want %s", text, got, want)
		}
	}
}
