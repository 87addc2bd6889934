package repair_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// a was the primary until 0-1-100 and has lost its last transactions.
func TestAServerThatHasLostItsOwnTransactions(t *testing.T) {
	newPrimary := func() *scene.Builder { return scene.Primary("b", scene.Has("", "0-1-100,0-2-110")).Replica("c") }
	tests := []struct {
		name       string
		b          *scene.Builder
		incomplete bool
		repair     string
	}{
		{"MariaDB gets them as a semi-sync replica", newPrimary().Orphan("a", scene.Has("", "0-1-95")), false,
			"repoint a:3306 to b:3306"},
		{"not before 10.6", newPrimary().Orphan("a", scene.Has("", "0-1-95"), scene.Version("10.5.20-MariaDB")), true, ""},
		{"it has skipped them", newPrimary().Replica("a", scene.Has("0-2-110", "0-1-95,0-2-110")), true, ""},
		{"it has all", newPrimary().Replica("a"), false, ""},
		{"it was restored from a later backup", newPrimary().Replica("a", scene.Has("0-2-110", "0-2-110")), false, ""},
		{"MySQL skips them", newPrimary().Orphan("a").
			MySQLHistories(map[string]string{"a": "a:1-95", "b": "a:1-100,b:1-10", "c": "a:1-100,b:1-10"}), true, ""},
	}
	for _, tt := range tests {
		list, _ := scene.TaintsAfter(&tt.b.Case)
		steps := repair.Repairs(tt.b.Assessed())
		if (len(list) == 1) != tt.incomplete || model.Stage(steps).String() != tt.repair ||
			(len(steps) > 0 && (steps[0].SemiSync == nil || !steps[0].SemiSync.Replica)) {
			t.Errorf("%s: incomplete are %v, the repairs %+v", tt.name, list, steps)
		}
	}
}

func TestAPrimaryThatRestartsWithLessThanItsReplicas(t *testing.T) {
	restarted := func() *scene.Builder {
		return scene.Three().Change("a", func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-80")
		}).Policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
	}
	if v := explain.Examine(assess.Of(&restarted().Case)); v.Decision.Intent == nil ||
		v.Decision.Intent.Code != assess.CodePrimaryLostTransactions {
		t.Error(v.Decision.Message)
	}
	if v := explain.Examine(assess.Of(&restarted().Kill("c").Case)); v.Decision.Intent != nil ||
		scene.Actions(v.Writes.Actions) != "read c:3306, failover b:3306" {
		t.Errorf("c may have more: %+v", v.Writes)
	}
	if _, no := repair.PlanRejoin(assess.Of(&restarted().Case),
		model.RejoinRequest{Server: scene.At("b"), Clone: true, AllowDataLoss: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

func TestTransactionsThatChangeNoData(t *testing.T) {
	saved := func(b *scene.Builder, name, set string, heartbeats, idle int) *scene.Builder {
		b.Case.Rescued = append(b.Case.Rescued, model.SavedFile{Server: scene.At(name),
			Set:  b.Inst(name).State.Executed.Subtract(gtid.MustParse(set)),
			File: "f", Heartbeats: heartbeats, Idle: idle})
		return b
	}
	old := func() *scene.Builder { return scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-102")) }
	b := saved(old(), "a", "0-1-100", 2, 0)
	if v := explain.Examine(b.Assessed()); model.Stage(v.Repairs).String() != "revert errant transactions on a:3306" ||
		scene.HasFinding(&v,
			"OldPrimaryDiverged") {
		t.Errorf("heartbeats: %v, %v", v.Repairs, v.Findings)
	}
	for name, change := range map[string]func(*model.SavedFile){
		"a transaction of a user": func(r *model.SavedFile) { r.Transactions = 1 },
		"an incomplete file":      func(r *model.SavedFile) { r.Note = "purged" },
		"an obsolete file":        func(r *model.SavedFile) { r.Obsolete = true },
	} {
		b := saved(old(), "a", "0-1-100", 1, 0)
		if change(&b.Case.Rescued[0]); strings.Contains(model.Stage(repair.Repairs(b.Assessed())).String(), "revert") {
			t.Errorf("%s is discarded", name)
		}
	}
	b = saved(scene.Three().MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1", "c": "a:1-100"}), "b",
		scene.UUID("a")+":1-100", 0, 1)
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "inject empty transactions on a:3306" {
		t.Errorf("FLUSH on a replica: the repairs are %q", got)
	}
	if files := b.Assessed().ObsoleteSaved(); files != nil {
		t.Errorf("%v are obsolete", files)
	}
	b.Inst("b").State.Executed = b.Inst("a").State.Executed
	if len(b.Assessed().ObsoleteSaved()) != 1 {
		t.Error("the file of a discarded transaction still counts")
	}
}

func TestAServerIsNotConnectedNextToAReplicaWithItsID(t *testing.T) {
	twin := scene.With(func(st *topology.State) { st.ServerID = 7 })
	stopped := scene.With(func(st *topology.State) { st.Sources[0].IO, st.Sources[0].IOErrno = topology.ThreadNo, 2013 })
	for name, b := range map[string]*scene.Builder{
		"an old primary":    scene.Primary("a").Replica("b", twin).Orphan("c", twin),
		"a stopped replica": scene.Primary("a").Replica("b", twin).Replica("c", twin, stopped),
	} {
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c")})
		if steps := repair.Repairs(b.Assessed()); len(steps) > 0 || no == nil || no.Rule != "server_id" {
			t.Errorf("%s: repairs %v, refusal %v", name, steps, no)
		}
		b.Inst("c").State.ServerID = 8
		if len(repair.Repairs(b.Assessed())) == 0 {
			t.Errorf("%s is not connected with an ID of its own", name)
		}
	}
}

func TestRepairsOfHeartbeats(t *testing.T) {
	slow, off := scene.Beats(30*time.Second), scene.Beats(0)
	oldPassword := func(names ...string) func(*model.Input) {
		return func(c *model.Input) {
			for _, name := range names {
				c.Records = c.Records.With(scene.At(name), func(r *model.Record) { r.HasOldPassword = true })
			}
		}
	}
	semi := func(b *scene.Builder) *scene.Builder { b.Case.Policy.Durability = policy.SemiSync; return b }
	acks := scene.With(func(st *topology.State) { st.SemiSync.ReplicaEnabled, st.SemiSync.ReplicaActive = true, true })
	source := scene.With(func(st *topology.State) {
		st.ReadOnly = false
		st.SemiSync = topology.SemiSync{SourceEnabled: true, SourceActive: true, Timeout: topology.Forever, WaitCount: 1,
			WaitPoint: "AFTER_SYNC", WaitsWithoutReplicas: true, Clients: 2}
	})
	mysql := scene.With(func(st *topology.State) { st.Flavor = "mysql" })
	delayed := scene.With(func(st *topology.State) { st.Sources[0].Delay = topology.Duration(time.Hour) })
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"long heartbeat periods are corrected, one replica at a time", scene.Primary("a").Replica("b", slow).
			Replica("c", slow), "repoint b:3306 to a:3306"},
		{"a missing heartbeat is corrected", scene.Primary("a").Replica("b").Replica("c", off), "repoint c:3306 to a:3306"},
		{"an unreadable heartbeat period is not corrected", scene.Primary("a").Replica("b").Replica("c", off, mysql), ""},
		{"a correct heartbeat period stays", scene.Primary("a").Replica("b", scene.Beats(100*time.Millisecond)), ""},
		{"a difference below a millisecond is ignored", scene.Primary("a").
			Replica("b", scene.Beats(500*time.Millisecond+400*time.Microsecond)), ""},
		{"the configured address of the source stays",
			scene.Primary("a", scene.With(func(st *topology.State) { st.ReportedAs = scene.At("a2") })).
				Replica("b", slow, scene.Under("a2")), "repoint b:3306 to a2:3306"},
		{"the policy does not repair heartbeats", scene.Primary("a").Replica("b", slow).
			Repair(func(r *policy.Repair) { r.HeartbeatPeriod = false }), ""},
		{"not in downtime", scene.Primary("a").Replica("b", slow).Downtime("b"), ""},
		{"not while the primary is in doubt", scene.Primary("a").Replica("b", slow).Freeze("a", time.Second), ""},
		{"not while the replica lags", scene.Primary("a").Replica("b", slow, scene.Lag(2*time.Second)), ""},
		{"not while the replica is stopped", scene.Primary("a").Replica("b", slow, scene.FailedBy(-1, 0)), ""},
		{"not a replica of another replica", scene.Primary("a").Replica("b").Replica("c", scene.Under("b"), slow), ""},
		{"but that replica gets a new password", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			With(oldPassword("c")), "repoint c:3306 to b:3306"},
		{"after its source", scene.Primary("a").Replica("b", scene.Lag(2*time.Second)).Replica("c", scene.Under("b")).
			With(oldPassword("b", "c")), ""},
		{"a commit may need its acknowledgement", semi(scene.Primary("a", source).Replica("b", slow, acks)), ""},
		{"no commit needs its acknowledgement", semi(scene.Primary("a", source).Replica("b", slow, acks).Replica("c", acks)),
			"repoint b:3306 to a:3306"},
		{"MariaDB would discard the relay log of a delayed replica", scene.Primary("a").Replica("b", slow, delayed), ""},
		{"MySQL would not", scene.Primary("a").Replica("b", slow, delayed, mysql), "repoint b:3306 to a:3306"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}
