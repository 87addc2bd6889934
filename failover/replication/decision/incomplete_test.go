package decision_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func reset(st *topology.State) { st.Lost, st.Executed = gtid.MustParse("0-1-100"), gtid.Set{} }

// After RESET MASTER on the primary, the replicas skip new transactions with known numbers. They
// stay incomplete, even if the numbers of both are equal again.
func TestReplicasOfAPrimaryThatWasResetAreNotPromoted(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Record(t).Change("a", reset).Policy(func(p *policy.Policy) {
		p.Clone.Command = "copy"
	})
	found := diagnosis.Analyze(b.Assessed())
	if len(found) == 0 || found[0].Code != "PrimaryHistoryShortened" {
		t.Errorf("found are %v", found)
	}
	b.Record(t, "b", "c")
	b.Change("a", func(st *topology.State) {
		st.Lost, st.Executed = gtid.Set{}, gtid.MustParse("0-1-100")
	}).Record(t, "b", "c")
	for _, r := range []model.Request{{ID: "s", Kind: model.KindSwitchover},
		{ID: "s", Kind: model.KindSwitchover, To: scene.At("b")}} {
		b.Ask(r)
		if d := decision.Decide(b.Assessed()); d.Intent != nil ||
			!strings.Contains(scene.ToJSON(d.Refusals), "may differ from those on primary a:3306") {
			t.Errorf("%+v: %s", r, d.Message)
		}
	}
	b.Case.Request = nil
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b")}); no == nil ||
		no.Rule != "incomplete" {
		t.Errorf("b rejoins: %v", no)
	}
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b may have rows that the primary has lost, and is cloned: %v", no)
	}
	if steps, no := repair.PlanRejoin(b.Assessed(),
		model.RejoinRequest{Server: scene.At("b"), Clone: true, AllowDataLoss: true}); no != nil ||
		steps[0].Source != scene.At("a") {
		t.Errorf("b is cloned by %v, %v", steps, no)
	}
	b.Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent != nil {
		t.Error(d.Message)
	}
	// After a forced promotion of b, b and c have the same rows, and a differs.
	b.Ask(model.Request{ID: "f", Kind: model.KindFailover, Force: true, To: scene.At("b")}).Begin()
	for b.Case.Intent != nil {
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	b.Returns("a")
	for _, s := range repair.Repairs(b.Assessed()) {
		if s.Kind == model.Repoint && s.Target == scene.At("a") {
			t.Errorf("it would %s: %s", s, s.Reason)
		}
	}
	if f := b.Assessed(); f.RowsMayDiffer(scene.At("c"), scene.At("b")) != nil ||
		f.RowsMayDiffer(scene.At("a"), scene.At("b")) == nil {
		t.Error("c is apart from b, or a is not")
	}
}

func TestAnUnreadableReplicaLeavesAWayToMakeThePrimaryWritable(t *testing.T) {
	b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	b.Inst("b").Reach, b.Inst("b").State = topology.Stuck, nil
	if w := explain.Examine(b.Assessed()).Writes; scene.Actions(w.Actions) != "read b:3306, force_writable a:3306" {
		t.Errorf("%+v", w)
	}
}

func TestTheAdviceForAReadOnlyPrimaryNamesAReplicaThatHasMore(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-105", "0-1-105")).
		Change("a", func(st *topology.State) { st.ReadOnly = true }).
		Policy(func(p *policy.Policy) { p.Repair.ReadOnlyPrimary = policy.ReadOnlyNever })
	if w := explain.Examine(b.Assessed()).Writes; !strings.HasPrefix(scene.Actions(w.Actions), "failover b:3306") {
		t.Errorf("%+v", w)
	}
}

func TestAFailoverThatLosesItsLastCandidateHasARemedy(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a").Begin().Pass(10*time.Second).Change("b", func(st *topology.State) {
		st.BinlogFilters, st.Sources[0].IO = "binlog_ignore_db=shop", topology.ThreadNo
	})
	for n := range b.Case.Snapshot.Proxies {
		p := &b.Case.Snapshot.Proxies[n]
		p.Epoch, p.Mode = b.Case.Intent.Epoch, topology.Fenced
	}
	if w := diagnosis.ClientWrites(b.Assessed()); scene.Actions(w.Actions) != "start_server a:3306, failover b:3306" {
		t.Errorf("%#v; the plan is %v", w, explain.Examine(b.Assessed()).Plan)
	}
}
