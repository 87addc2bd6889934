package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

// unsentBy returns a replica whose source sends nothing more, with the error text of the source.
func unsentBy(said string) scene.Option {
	return func(b *scene.Builder, i *topology.Server) {
		scene.FailedBy(1236, 0)(b, i)
		scene.Source(i).IOError = "Got fatal error 1236 from source when reading data from binary log: '" + said +
			"; the first event 'binlog.000002' at 4, the last event read from './binlog.000002' at 96'"
	}
}

// A source uses the same error number for several reasons. Remora recognises temporary ones by
// their text, which differs between MySQL and MariaDB. If the GTID sets have diverged, it must not
// try again: a later attempt could succeed with wrong data.
func TestReasonsWhyASourceDoesNotSend(t *testing.T) {
	const again, byHand = "start replication on b:3306", ""
	for said, want := range map[string]string{
		"memory allocation failed reading log event":                                    again,
		"I/O error reading log event":                                                   again,
		"binlog truncated in the middle of event; consider out of disk space":           again,
		"binlog truncated in the middle of event; consider out of disk space on master": again,

		"log event entry exceeded max_allowed_packet; Increase max_allowed_packet on source":                               byHand,
		"A replica with the same server_uuid/server_id as this replica has connected to the source":                        byHand,
		"A slave with the same server_uuid/server_id as this slave has connected to the master":                            byHand,
		"The replication sender thread cannot start in AUTO_POSITION mode: this server has GTID_MODE = OFF instead of ON.": byHand,

		"bogus data in log event":                                                                                      byHand,
		"Could not find first log file name in binary log index file":                                                  byHand,
		"Client requested source to start replication from position > file size":                                       byHand,
		"Cannot replicate because the source purged required binary logs.":                                             byHand,
		"Replica has more GTIDs than the source has, using the source's SERVER_UUID.":                                  byHand,
		"Error: connecting slave requested to start from GTID 0-1-105, which is not in the master's binlog":            byHand,
		"Could not find GTID state requested by slave in any binlog files. Probably the slave state is too old":        byHand,
		"The binlog on the master is missing the GTID 0-1-105 requested by the slave, and GTID strict mode is enabled": byHand,
	} {
		b := scene.Primary("a").Replica("b", unsentBy(said))
		steps := model.Stage(repair.Repairs(b.Assessed())).String()
		if (want == again && steps != again) || (want != again && steps != "") {
			t.Errorf("%s: repairs are %q", said, steps)
		}
		for _, x := range explain.Examine(b.Assessed()).Findings {
			if x.Code == "ReplicationBroken" && (want == again) != strings.Contains(x.Message, "Remora is restarting replication") {
				t.Errorf("%s: %s", said, x.Message)
			}
		}
	}
}

// Every known error has a description.
func TestReplicationErrorsAreExplained(t *testing.T) {
	for number, e := range assess.ReplicationErrors {
		if e.Means == "" {
			t.Errorf("error %d: %+v", number, e)
		}
	}
	for _, u := range assess.Unsent {
		if u.Means == "" {
			t.Errorf("error 1236, %q: %+v", u.Says, u)
		}
	}
	pausedRejoin := scene.Primary("a").Replica("b", scene.FailedBy(-1, -1)).Rejoins("b", "")
	pausedRejoin.Case.Operations[0].State = model.OperationPaused
	for _, tt := range []struct {
		b    *scene.Builder
		want string
	}{
		{scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)),
			"replica b:3306: its SQL thread is stopped by error 1062 (duplicate key): what the SQL thread said. Remora will not restart replication"},
		{scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)),
			"replica b:3306: its SQL thread is stopped by error 1213 (a deadlock): what the SQL thread said. Remora is restarting replication"},
		{scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)).Downtime("b"),
			"replica b:3306: its SQL thread is stopped by error 1213 (a deadlock): what the SQL thread said. Remora is not restarting replication: b:3306 is in downtime"},
		{scene.Primary("a").Replica("b", scene.FailedBy(4711, 0)),
			"replica b:3306: its IO thread is stopped by error 4711. Last_IO_Error: what the IO thread said. Remora will not restart replication"},
		{scene.Primary("a").Replica("b", scene.FailedBy(-1, -1)),
			"replica b:3306: replication is stopped; it was stopped manually and will stay stopped, because `repair.stopped` is set to `leave`"},
		{pausedRejoin, "replica b:3306: replication is stopped; the operation main-op1 is paused"},
	} {
		var got string
		for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
			if x.Code == "ReplicationBroken" || x.Code == "ReplicationStopped" {
				got = x.Message
			}
		}
		if !strings.HasPrefix(got, tt.want) {
			t.Errorf("got  %q\nwant %q", got, tt.want)
		}
	}
}

// A job with a privileged account has written on a replica, whose applier then fails.
func TestAnApplierThatFailsBehindErrantTransactionsGetsTheRevertAsAdvice(t *testing.T) {
	for _, errno := range []int{topology.OutOfOrderGTID, 1062, 1032} {
		b := scene.Primary("a").Replica("b", scene.FailedBy(0, errno), scene.Has("0-1-100", "0-1-100,0-2-101")).Replica("c")
		f, _ := xslices.Find(diagnosis.Analyze(b.Assessed()), func(f model.Finding) bool {
			return f.Code == "ReplicationBroken"
		})
		if !slices.ContainsFunc(f.Actions, func(a advice.Action) bool { return a.Kind == advice.Revert }) {
			t.Errorf("error %d: the advice is %+v", errno, f.Actions)
		}
	}
}
