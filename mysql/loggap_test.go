package mysql

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

func TestReadingsShowAGapInTheBinaryLog(t *testing.T) {
	type reading struct {
		logs             bool
		logged, executed string
	}
	for _, tt := range []struct {
		name     string
		readings []reading
		want     string
	}{
		{"everything is logged", []reading{{true, "0-1-5", "0-1-5"}, {true, "0-1-9", "0-1-9"}}, ""},
		{"the log was off", []reading{{false, "", "0-1-9"}, {true, "0-1-20", "0-1-20"}}, "0-1-9"},
		{"it has applied more before its restart", []reading{{false, "", "0-1-7"}, {true, "0-1-5", "0-1-9"}}, "0-1-9"},
		{"the log was reset", []reading{{true, "0-1-9", "0-1-9"}, {true, "", "0-1-9"},
			{true, "0-1-20", "0-1-20"}}, "0-1-9"},
		{"the numbers have restarted", []reading{{true, "", "0-1-9"}, {true, "0-2-1", "0-2-1"}}, ""},
		{"a filter omits a transaction", []reading{{true, "0-1-5", "0-1-6"}}, ""},
		{"a domain has disappeared", []reading{{true, "", "1-1-5"}, {true, "", "2-1-5"}}, "2-1-5"},
	} {
		var g logGap
		var st *topology.State
		for _, r := range tt.readings {
			st = &topology.State{Flavor: "mariadb", LogBin: r.logs, LogReplicaUpdates: true,
				Executed: gtid.MustParse(r.executed), LogEmpty: r.logged == ""}
			g.note(st, gtid.MustParse(r.logged))
		}
		if !st.LogGap.Equal(gtid.MustParse(tt.want)) {
			t.Errorf("%s: the gap is %q", tt.name, st.LogGap)
		}
	}
}

func TestWhichBinaryLogsCanFollowAGap(t *testing.T) {
	var logs sqltext.Result
	for n, size := range []string{"100", "7", "100", "7", "7", "100", "7", "100", "7"} {
		logs = append(logs, sqltext.Row{"Log_name": fmt.Sprint(n), "File_size": size})
	}
	if got := filesAfterGaps(logs, 100); !slices.Equal(got, []string{"0", "4", "5", "7"}) {
		t.Errorf("got %v", got)
	}
}

func TestFilesShowAGapInTheBinaryLog(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	replica := top.Servers[1]
	if replica.Flavor() != lab.MariaDB {
		t.Skip("MySQL reports gaps in gtid_purged")
	}
	leastPrivileges(t, top)
	s, rows := servers(t, testConfig()), 0
	// after runs statements on the stopped replica, and returns its position at that time.
	after := func(statements ...string) gtid.Set {
		position := look(t, replica).Executed.Heads()
		for _, statement := range slices.Concat([]string{"STOP SLAVE"}, statements, []string{"START SLAVE"}) {
			must(t, replica.Exec(testContext(t), statement))
		}
		rows++
		write(t, top.Primary(), rows)
		hasWritten(t, replica, rows)
		return position
	}
	check := func(name string, want gtid.Set) {
		t.Helper()
		if found := s.Test(testContext(t), addr(replica), false); !found.HasReadLogs || !found.Purged.Equal(want) {
			t.Errorf("%s: got %q, want %q", name, found.Purged, want)
		}
	}
	after()
	reset := after("RESET MASTER")
	check("after a reset", reset)
	after("FLUSH BINARY LOGS")
	check("after a rotation", reset)

	must(t, replica.Exec(testContext(t), "STOP SLAVE"))
	must(t, top.Primary().Exec(testContext(t), "CREATE DATABASE skipped"))
	skipped := look(t, top.Primary()).Executed.Heads()
	after("FLUSH BINARY LOGS", "SET GLOBAL gtid_slave_pos='"+skipped.String()+"'")
	check("after a transaction that is not logged", skipped)

	if found := s.Test(testContext(t), addr(top.Primary()), false); found.HasReadLogs {
		t.Error("the logs of a writable server were read")
	}
}
