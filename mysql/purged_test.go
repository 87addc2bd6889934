package mysql

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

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
