package diagnosis_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestSemiSyncSettingsThatDifferFromThePolicyAreFound(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).ChangeSemiSync("b", scene.StopAcknowledging).
		ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.Timeout, s.WaitPoint, s.WaitsWithoutReplicas = topology.Duration(10*time.Second), "AFTER_COMMIT", false
		})
	var text strings.Builder
	for _, x := range diagnosis.Analyze(b.Assessed()) {
		if x.Code == "PolicyMismatch" {
			text.WriteString(x.Message + "\n")
		}
	}
	want := "settings on primary a:3306 do not match the policy: the semi-sync timeout is 10s instead of infinite, " +
		"the semi-sync wait point " +
		"is AFTER_COMMIT instead of AFTER_SYNC, commits do not wait for acknowledgements when too few replicas are connected\nsettings on replica b:3306 do not match the policy: replica-side semi-sync is off\n"
	if text.String() != want {
		t.Errorf("found\n%swant\n%s", text.String(), want)
	}
}

// stalledFrom returns a primary whose commits have been blocked for d, although two semi-sync
// replicas have the transactions.
func stalledFrom(d time.Duration) *scene.Builder {
	return scene.Primary("a").Replica("b").Replica("c").SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) {
		s.Waiting, s.Stalled = 2, topology.Duration(d)
	})
}

func TestBlockedCommitsWithEnoughReplicasAreFound(t *testing.T) {
	behind := func(who ...string) func(*scene.Builder) *scene.Builder {
		return func(b *scene.Builder) *scene.Builder {
			b.Change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-101") })
			for _, name := range who {
				b.Change(name, func(st *topology.State) { st.Executed = gtid.MustParse("0-1-101") })
			}
			return b
		}
	}
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	mysql := func(replicas string) *scene.Builder {
		b := scene.WithWaitCount(1, stalledFrom(time.Minute))
		for name, set := range map[string]string{"a": "1-100", "b": replicas, "c": "1-100"} {
			b.Change(name, func(st *topology.State) {
				st.Executed = gtid.MustParse(uuid + ":" + set)
				for n := range st.Sources {
					st.Sources[n].Received = gtid.Set{}
				}
			})
		}
		return b
	}
	marked := func(reason model.TaintReason) *scene.Builder {
		b := behind("c")(stalledFrom(assess.StalledFor))
		b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("c"), Primary: scene.At("a"),
			Reason: reason}})
		return b
	}
	tests := []struct {
		name, words string
		b           *scene.Builder
	}{
		{"the replica may lack new rows", "Too few replicas have received the transactions", marked(model.LogWasFiltered)},
		{"the replica lacks only old errant rows", "The transactions are already on c:3306",
			marked(model.ErrantWasPromoted)},
		{"commits have not waited for long enough", "", stalledFrom(assess.StalledFor - time.Second)},
		{"both replicas have the transactions",
			"2 sessions are waiting for 1 acknowledgement, although 2 semi-sync replicas are connected. The transactions are already on b:3306 and c:3306, so", stalledFrom(assess.StalledFor)},
		{"one replica has the transactions",
			"The transactions are already on c:3306, so Remora is unblocking the waiting commits",
			behind("c")(stalledFrom(assess.StalledFor))},
		{"no replica has the transactions", "Too few replicas have received the transactions",
			behind()(stalledFrom(assess.StalledFor))},
		{"one of two required replicas has the transactions", "Too few replicas have received the transactions",
			scene.WithWaitCount(2, behind("c")(stalledFrom(assess.StalledFor)))},
		{"MySQL: what waits is not executed", "The transactions are already on b:3306, so", mysql("1-101")},
		{"MySQL: nobody has more than is executed", "Too few replicas have received the transactions", mysql("1-100")},
		{"too few replicas are connected, which is another finding", "", stalledFrom(time.Hour).
			ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 0 })},
		{"semi-sync is off", "", stalledFrom(time.Hour).ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.SourceEnabled = false
		})},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			sentence := ""
			for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
				if x.Code == "PrimarySemiSyncStalled" {
					sentence = x.Message
				}
			}
			if !strings.Contains(sentence, tt.words) || (sentence == "") != (tt.words == "") {
				t.Errorf("found %q, which is to say %q", sentence, tt.words)
			}
		})
	}
}

// Operators must know before a failure that a failover would be refused.
func TestAnUnknownReplicaThatAcknowledgesIsAFinding(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Attached(3, "b", "c", "x")
	told := func() bool {
		return slices.ContainsFunc(diagnosis.Analyze(b.Assessed()), func(f model.Finding) bool {
			return f.Code == "UnlistedReplicaAcknowledges" && strings.Contains(f.Message,
				"unknown to Remora: x:3306. An unknown replica may have the only copy of some acknowledged transactions")
		})
	}
	if !told() {
		t.Errorf("found: %v", diagnosis.Analyze(b.Assessed()))
	}
	if b.Attached(2, "b", "c", "x"); told() {
		t.Error("one that acknowledges nothing is told of")
	}
}

func TestBlockedCommitsNameADowntimeThatPreventsTheRepair(t *testing.T) {
	b := scene.Primary("a").Replica("b").SemiSync(1).Downtime("b").
		ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients, s.Waiting = 0, 1 }).Change("b", func(st *topology.State) {
		st.Sources[0].IO, st.Sources[0].IOErrno, st.Sources[0].IOError = topology.ThreadNo, 2003, "cannot connect"
	})
	if w := diagnosis.ClientWrites(b.Assessed()); scene.Actions(w.Actions) != "end_downtime b:3306" {
		t.Errorf("%+v", w)
	}
}

// A commit is always in flight on a busy primary.
func TestUnreadableReplicasMayStillAcknowledge(t *testing.T) {
	for stalled, want := range map[time.Duration]model.Possible{0: model.WritesPossible, time.Second: model.WritesImpossible} {
		b := scene.Three().SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.Waiting, s.Stalled = 1, topology.Duration(stalled)
		})
		b.Inst("b").Reach, b.Inst("c").Reach = topology.Stuck, topology.Stuck
		v := explain.Examine(b.Assessed())
		if v.Writes.Possible != want || scene.HasFinding(&v, "NotEnoughValidSemiSyncReplicasStructureWarning") {
			t.Errorf("after a stall of %v: %s; %v", stalled, v.Writes, v.Findings)
		}
	}
}
