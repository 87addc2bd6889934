package plan_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

func TestSwitchoverIsRolledBackBeforeThePointOfNoReturn(t *testing.T) {
	t.Run("a sidecar fell silent before its proxy paused", func(t *testing.T) {
		b := scene.LateSwitchover(0).Pass(-time.Minute).Proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		expectPlan(t, plan.Remaining(b.Assessed()), "roll back to a:3306")
		b.Case.Intent.Waived = model.Waived{model.RuleProxies} // then it counts as fenced, because the operator accepts the risk
		if first := plan.Remaining(b.Assessed())[0]; first.String() != "proxies: writer paused" ||
			!strings.Contains(first[0].Reason, "on s1 and s3 must") {
			t.Errorf("forced, the first stage is %s: %s", first, first[0].Reason)
		}
	})
	t.Run("or after it: forward", func(t *testing.T) {
		b := scene.LateSwitchover(1).Pass(-time.Minute).Proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		if first := plan.Remaining(b.Assessed())[0]; first.String() != "set a:3306 read-only" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("or when the old primary is closed: forward", func(t *testing.T) {
		b := scene.LateSwitchover(2).Pass(-time.Minute).Proxy("s2", func(p *topology.Proxy) {
			p.LeaseExpired, p.Epoch = true, 0
		})
		if first := plan.Remaining(b.Assessed())[0]; first.String() != "wait for b:3306 to catch up" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("a ring stays one", func(t *testing.T) {
		b := scene.Ring().Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
		b.Perform(plan.Remaining(b.Assessed())[0])
		b.Perform(plan.Remaining(b.Assessed())[0])
		if plan := strings.Join(scene.PlanLines(plan.Remaining(assess.Of(&b.Pass(time.Minute).Case))),
			", "); !strings.Contains(plan,
			"roll back to a:3306") || strings.Contains(plan, "detach") {
			t.Errorf("the plan is %s", plan)
		}
	})
}

func TestARecoveryNeverOpensAPrimaryThatLostData(t *testing.T) {
	unfit := func(st *topology.State) { st.LogBin = false }
	manual := func(p *policy.Policy) { p.Failover = policy.Manual }
	failingOver := func() *scene.Builder {
		b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin().Pass(time.Minute)
		b.Inst("a").Reach, b.Inst("a").ReadAt = topology.Up, b.Case.Snapshot.TakenAt
		return b.Change("b", unfit).Change("c", unfit)
	}
	early := func() *scene.Builder { return scene.LateSwitchover(1).Pass(-55 * time.Second) }
	behind := scene.Has("0-1-90", "0-1-90")
	onlyInRelayLog := makeUnclear(scene.Primary("a").Replica("b", behind).Replica("c", scene.Has("0-1-100", "0-1-90")).
		Replica("d", behind).
		SemiSync(1).SwitchingOver().ReturnsWith("0-1-90"), "d")
	scene.Source(onlyInRelayLog.Inst("c")).IO = topology.ThreadNo
	deadReplica := func(since time.Duration, isUnsynced bool) *scene.Builder {
		return scene.Primary("a").Replica("b", behind).Replica("c", behind).SemiSync(1).SwitchingOver().Kill("c").
			ReadAgo("c", since).ReturnsWith("0-1-90").Change("a", func(st *topology.State) { st.MayLoseCommits = isUnsynced })
	}
	wrongClock := makeUnclear(scene.LateSwitchover(2), "c").Kill("b")
	wrongClock.Case.Intent.At, wrongClock.Case.FirstSeen.Intent = scene.Noon.Add(time.Hour), scene.Noon

	const opens, stays = "set a:3306 writable, roll back to a:3306", "roll back to a:3306"
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want string // the plan, or the new primary
	}{
		{"it has lost nothing", scene.LateSwitchover(1).ReturnsWith("0-1-100"), opens},
		{"it has not restarted, but the last leader had a wrong clock", wrongClock, opens},
		{"the target has more", scene.LateSwitchover(3).ReturnsWith("0-1-90"), "b"},
		{"only another replica has more", scene.LateSwitchover(1).ReturnsWith("0-1-98"), "c"},
		{"the same before the deadline", early().ReturnsWith("0-1-98"), "c"},
		{"failovers are manual", scene.LateSwitchover(1).Policy(manual).ReturnsWith("0-1-90"), stays},
		{"a replica cannot be read", makeUnclear(scene.LateSwitchover(1).ReturnsWith("0-1-98"), "c"), stays},
		{"the same after the target was detached", makeUnclear(scene.LateSwitchover(3).ReturnsWith("0-1-90"), "c").
			Change("b", func(st *topology.State) { st.Sources = nil }), "b"},
		{"a relay log has the last copy", onlyInRelayLog, stays},
		{"a dead replica may have acknowledged more", deadReplica(time.Minute, true), stays},
		{"it has been dead for a day", deadReplica(24*time.Hour, true).
			Ledger(scene.At("c"), func(r *model.Record) { r.Acks = model.Acks{} }), opens},
		{"the primary flushes each commit", deadReplica(time.Minute, false), opens},
		{"it has not restarted, but its history was reset long ago", makeUnclear(scene.LateSwitchover(1), "c").
			Change("a", func(st *topology.State) { st.Lost = gtid.MustParse("0-1-5000").Subtract(st.Executed) }), stays},
		{"it has restarted writable", scene.LateSwitchover(1).ReturnsWith("0-1-90").
			Change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = false, false }),
			"set a:3306 read-only, " + stays},
		{"there are no GTIDs", scene.Primary("a").Replica("b").Replica("c", scene.AtPosition(120, 120)).ByPosition().
			SwitchingOver().
			Pass(-55 * time.Second).ReturnsWith(""), opens},
		{"no replica can be promoted", scene.LateSwitchover(1).ReturnsWith("0-1-90").Change("b", unfit).Change("c", unfit),
			stays},
		{"a failover has no candidate", failingOver().ReturnsWith("0-1-90"), stays},
		{"the same without a loss", failingOver().ReturnsWith("0-1-100"), opens},
		{"it cannot be read for a moment", makeUnclear(scene.LateSwitchover(3).Pass(-45*time.Second), "a"),
			"wait for b:3306 to catch up, " + opens},
		{"it cannot be read for long", makeUnclear(scene.LateSwitchover(3), "a"), stays},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := strings.Join(scene.PlanLines(plan.Remaining(tt.b.Assessed())), ", ")
			if got != tt.want && !strings.Contains(got, "route writes to "+tt.want+":") {
				t.Errorf("the plan is %s", got)
			}
		})
	}
}

func TestSwitchoverWhosePrimaryDiesBecomesAFailover(t *testing.T) {
	b := scene.LateSwitchover(1).Pass(-time.Minute).Kill("a")
	expectPlan(t, plan.Remaining(b.Assessed()), // c has received more, and replaces b
		"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306", "repoint b:3306 to c:3306", "finish")
	b = scene.LateSwitchover(1).Kill("a") // even after its deadline, because a rollback is impossible
	b.Inst("b").State.Sources[0].Received = b.Inst("a").State.Executed
	expectPlan(t, plan.Remaining(b.Assessed()), "apply the relay log on b:3306", "promote b:3306",
		"route writes to b:3306",
		"repoint c:3306 to b:3306",
		"finish")
}

// Setting the old primary read-only can disable its semi-sync, even if it did not become read-only.
func TestARollbackRestoresTheSemiSyncOfTheOldPrimary(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
		Ask(model.Request{ID: "s", Kind: model.KindSwitchover,
			To: scene.At("b")}).
		Begin().Until(t, model.FenceProxies).Kill("b")
	expectPlan(t, plan.Remaining(b.Assessed()), "repoint c:3306 to a:3306", "roll back to a:3306")
	b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive = false, false })
	expectPlan(t, plan.Remaining(b.Assessed()), "set a:3306 writable", "repoint c:3306 to a:3306", "roll back to a:3306")
	if plan := plan.Remaining(b.Assessed())[0][0].SemiSync; plan == nil || !plan.Source || plan.WaitCount != 1 {
		t.Errorf("it is opened %s", plan)
	}
	// The server may not support semi-sync. Then the rollback continues without it.
	expectPlan(t, plan.Remaining(assess.Of(&b.Pass(plan.Patience).Case)), "roll back to a:3306, repoint c:3306 to a:3306")
}
