package dialect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// recorded returns the recorded answers of a server from testdata/answers. In these files, "[part]"
// starts a row, or for names and values the whole result. Each line is a column. Comments contain
// the origin.
func recorded(t *testing.T, file string) (version string, results map[string]sqltext.Result) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "answers", file+".txt"))
	must(t, err)
	return recordedIn(string(text))
}

func recordedIn(text string) (version string, results map[string]sqltext.Result) {
	results = map[string]sqltext.Result{partVariables: {}, partStatus: {}, partReplication: {}, partSets: {{}}}
	part := ""
	pairs := func() bool {
		return part == partStatus || (part == partVariables && !strings.Contains(version, "MariaDB"))
	} // this result has columns
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		name, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "["):
			if part = strings.Trim(line, "[]"); part == partSets {
				results[part] = nil
			}
			if !pairs() {
				results[part] = append(results[part], sqltext.Row{})
			}
		case part == "":
			version = value
		case pairs():
			results[part] = append(results[part], sqltext.Row{"Variable_name": name, "Value": value})
		default:
			rows := results[part]
			rows[len(rows)-1][name] = value
		}
	}
	results[partVariables] = append(results[partVariables], sqltext.Row{"Variable_name": "version", "Value": version})
	return version, results
}

func readRecorded(t *testing.T, file string) *Reading {
	t.Helper()
	version, results := recorded(t, file)
	d, err := Of(version)
	must(t, err)
	r, err := d.Parse(results)
	must(t, err)
	return r
}

func TestRecordedReplicas(t *testing.T) {
	for _, c := range []struct {
		file               string
		source             topology.Addr
		received, executed string // GTIDs
		position           string
		filters            string
		lag, tls           bool
	}{
		{file: "percona-8.0.20", source: "192.168.5.100:3306", position: "mysql-bin.000002:120506", lag: true,
			filters:  "ignore_table=bet.events_on_demand,bet.v_same_event",
			executed: "15ed3c14-d5d1-11ea-b8e6-5254004d77d3:1,b96e573b-d5d0-11ea-b8d9-5254004d77d3:1-39"},
		{file: "mysql-8.0", source: "10.0.26.101:3306", position: "mysql-bin.000001:94252", lag: true,
			received: "dbfed031-5754-11f0-9249-080027bb5920:40", executed: "dbfed031-5754-11f0-9249-080027bb5920:1-40"},
		{file: "mysql-8.4.7-tls", source: "192.168.80.129:3306", position: "mysql-bin.000006:198", lag: true, tls: true,
			executed: "30e3a66e-d6b2-11f0-855c-000c29467e5d:1-6,652ef6a5-d5b4-11f0-8255-000c290f7624:1-1035"},
		{file: "percona-8.0.46-new-words", source: "172.19.0.6:3306", position: "mysql-bin.000001:475",
			filters: "ignore_table=bet.events_on_demand,bet.v_same_event"},
	} {
		r := readRecorded(t, c.file)
		src, ch := r.State.Source(), r.DefaultChannel()
		if src == nil {
			t.Errorf("%s: it is no replica", c.file)
			continue
		}
		if src.Addr != c.source || src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || !src.GTID ||
			src.Filters != c.filters ||
			src.HeartbeatPeriod != 0 || src.Channel != "" || (src.Lag != nil) != c.lag || src.NeverConnected || r.State.MultiSource() {
			t.Errorf("%s: %+v", c.file, src)
		}
		if ch.ReadPosition != c.position || ch.AppliedPosition != c.position || ch.User != "repl" || ch.TLS.On != c.tls ||
			(c.lag && !ch.AppliedAll()) {
			t.Errorf("%s: %+v", c.file, ch)
		}
		if !src.Received.Equal(gtid.MustParse(c.received)) || !r.State.Executed.Equal(gtid.MustParse(c.executed)) ||
			!r.State.HasApplied(src.Received) {
			t.Errorf("%s: received %s, executed %s", c.file, src.Received, r.State.Executed)
		}
	}
}

func TestRecordedSemiSyncOfTheOldPlugins(t *testing.T) {
	r := readRecorded(t, "mysql-8.0")
	s := r.State.SemiSync
	if !s.SourceEnabled || !s.SourceActive || s.Clients != 2 || s.WaitCount != 1 || !s.WaitsWithoutReplicas ||
		s.WaitPoint != "AFTER_SYNC" || s.ReplicaEnabled || s.ReplicaActive {
		t.Errorf("%+v", s)
	}
	if r.semiSync != (semiSyncWords{"master", "slave"}) {
		t.Errorf("%+v", r.semiSync)
	}
	if len(r.State.Replicas) != 1 || r.State.Replicas[0] != "node1:3306" {
		t.Errorf("%v", r.State.Replicas)
	}
	// From 8.0.26 on, a server can have the old plugin for one role and the new one for the other.
	mixed, err := mysql84.SetSemiSync(&Reading{semiSync: semiSyncWords{"source", "slave"}},
		SemiSyncOptions{Source: true, WaitCount: 1, Timeout: "1"})
	must(t, err)
	want := "SET GLOBAL rpl_semi_sync_slave_enabled=0, GLOBAL rpl_semi_sync_source_wait_for_replica_count=1," +
		" GLOBAL rpl_semi_sync_source_timeout=1," +
		" GLOBAL rpl_semi_sync_source_wait_point='AFTER_SYNC', GLOBAL rpl_semi_sync_source_wait_no_replica=1," +
		" GLOBAL rpl_semi_sync_source_enabled=1"
	if mixed.SQL != want {
		t.Error(mixed.SQL)
	}
}

func TestARecordedMemberOfAClusterIsKnown(t *testing.T) {
	for file, member := range map[string]string{
		"pxc-8.0": "galera", "pxc-8.0-joining": "galera", "mariadb-10.11-galera-left": "galera", "pxc-8.0-no-provider": "",
		"mariadb-10.11": "", "mysql-8.0": "",
	} {
		if r := readRecorded(t, file); string(r.State.Group) != member || (len(r.Channels) > 0 && member != "") {
			t.Errorf("%s: %+v", file, r.State)
		}
	}
}
