package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// rollback starts a switchover from a to b, executes n stages, and advances the time to the
// deadline.
func rollback(n int) *build {
	b := primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c").ask(failover.Request{ID: "r1",
		Kind: failover.KindSwitchover,
		To:   at("b")}).begin()
	for range n {
		b.perform(plan.Remaining(b.assessed())[0])
	}
	return b.pass(time.Minute)
}

func TestSwitchoverIsRolledBackBeforeThePointOfNoReturn(t *testing.T) {
	tests := []struct {
		name   string
		stages int
		want   []string
	}{
		{"begun", 0, []string{"roll back to a:3306"}},
		{"proxies paused", 1, []string{"roll back to a:3306"}},
		{"old primary closed", 2, []string{"set a:3306 writable", "roll back to a:3306"}},
		{"caught up", 3, []string{"set a:3306 writable", "roll back to a:3306"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := rollback(tt.stages)
			expectPlan(t, plan.Remaining(b.assessed()), tt.want...)
			interrupt(t, b)
			if w := b.c.Snapshot.Route.Writer; w != at("a") || !b.inst("a").State.Writable() {
				t.Errorf("the writer is %s; a writable: %v", w, b.inst("a").State.Writable())
			}
		})
	}
	t.Run("a sidecar fell silent before its proxy paused", func(t *testing.T) {
		b := rollback(0).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		expectPlan(t, plan.Remaining(b.assessed()), "roll back to a:3306")
		b.c.Intent.Forced = true // then it counts as fenced, because the operator accepts the risk
		if first := plan.Remaining(b.assessed())[0]; first.String() != "proxies: writer paused" ||
			!strings.Contains(first[0].Reason, "on s1 and s3 must") {
			t.Errorf("forced, the first stage is %s: %s", first, first[0].Reason)
		}
	})
	t.Run("or after it: forward", func(t *testing.T) {
		b := rollback(1).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		if first := plan.Remaining(b.assessed())[0]; first.String() != "set a:3306 read-only" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("or when the old primary is closed: forward", func(t *testing.T) {
		b := rollback(2).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired, p.Epoch = true, 0 })
		if first := plan.Remaining(b.assessed())[0]; first.String() != "wait for b:3306 to catch up" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("promoted: only forward", func(t *testing.T) {
		b := rollback(4)
		expectPlan(t, plan.Remaining(b.assessed()), "route writes to b:3306", "repoint a:3306 to b:3306, repoint c:3306 "+
			"to b:3306",
			"finish")
	})
	t.Run("it forgot its source and was not opened", func(t *testing.T) {
		b := rollback(3)
		b.inst("b").State.Sources = nil
		expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable", "roll back to a:3306, repoint b:3306 to a:3306")
		b.inst("b").State.Executed = gtid.MustParse("0-1-100,0-2-101")
		expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable",
			"roll back to a:3306") // otherwise b would lose the transactions that a lacks, or its replication would stop
	})
	t.Run("the old primary was made its replica, and it cannot be read since", func(t *testing.T) {
		b := rollback(3)
		b.perform(failover.Stage{{Act: failover.Repoint, Target: at("a"), Source: at("b")}})
		b.inst("b").Reach = topology.Unclear
		expectPlan(t, plan.Remaining(b.assessed()), "set b:3306 read-only", "detach a:3306", "set a:3306 writable",
			"roll back to a:3306")
	})
	t.Run("a ring stays one", func(t *testing.T) {
		b := ring().ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}).begin()
		b.perform(plan.Remaining(b.assessed())[0])
		b.perform(plan.Remaining(b.assessed())[0])
		if plan := strings.Join(words(plan.Remaining(assess.Of(&b.pass(time.Minute).c))), ", "); !strings.Contains(plan,
			"roll back to a:3306") || strings.Contains(plan, "detach") {
			t.Errorf("the plan is %s", plan)
		}
	})
	t.Run("whether it was opened is not known: it is closed first", func(t *testing.T) {
		b := rollback(3)
		b.inst("b").Reach = topology.Unclear
		expectPlan(t, plan.Remaining(b.assessed()), "set b:3306 read-only", "set a:3306 writable", "roll back to a:3306")
	})
	t.Run("it died", func(t *testing.T) {
		b := rollback(2).pass(-time.Minute).kill("b")
		expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable", "roll back to a:3306")
	})
}

// returnsWith restarts a, read-only and with some of its transactions.
func (b *build) returnsWith(executed string) *build {
	return b.restart(5*time.Second, "a").change("a", func(st *topology.State) {
		st.Lost = st.Executed.SubtractCertain(gtid.MustParse(executed))
		st.ReadOnly, st.SuperReadOnly, st.Executed = true, true, gtid.MustParse(executed)
	})
}

// switchingOver starts a switchover to b, and advances the time to its deadline.
func (b *build) switchingOver() *build {
	b.ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}).begin()
	b.c.Intent.Regroup = nil
	return b.pass(time.Minute)
}

func TestARecoveryNeverOpensAPrimaryThatLostData(t *testing.T) {
	unfit := func(st *topology.State) { st.LogBin = false }
	manual := func(p *policy.Policy) { p.Failover = policy.Manual }
	failingOver := func() *build {
		b := primary("a").replica("b").replica("c").kill("a").begin().pass(time.Minute)
		b.inst("a").Reach, b.inst("a").ReadAt = topology.Up, b.c.Snapshot.TakenAt
		return b.change("b", unfit).change("c", unfit)
	}
	early := func() *build { return rollback(1).pass(-55 * time.Second) }
	behind := has("0-1-90", "0-1-90")
	onlyInRelayLog := primary("a").replica("b", behind).replica("c", has("0-1-100", "0-1-90")).replica("d", behind).
		semiSync(1).switchingOver().returnsWith("0-1-90").unclear("d")
	source(onlyInRelayLog.inst("c")).IO = topology.ThreadNo
	deadReplica := func(since time.Duration, isUnsynced bool) *build {
		return primary("a").replica("b", behind).replica("c", behind).semiSync(1).switchingOver().kill("c").
			readAgo("c", since).returnsWith("0-1-90").change("a", func(st *topology.State) { st.MayLoseCommits = isUnsynced })
	}
	wrongClock := rollback(2).unclear("c").kill("b")
	wrongClock.c.Intent.At, wrongClock.c.FirstSeen.Intent = noon.Add(time.Hour), noon

	const opens, stays = "set a:3306 writable, roll back to a:3306", "roll back to a:3306"
	for _, tt := range []struct {
		name string
		b    *build
		want string // the plan, or the new primary
	}{
		{"it has lost nothing", rollback(1).returnsWith("0-1-100"), opens},
		{"it has not restarted, but the last leader had a wrong clock", wrongClock, opens},
		{"the target has more", rollback(3).returnsWith("0-1-90"), "b"},
		{"only another replica has more", rollback(1).returnsWith("0-1-98"), "c"},
		{"the same before the deadline", early().returnsWith("0-1-98"), "c"},
		{"failovers are manual", rollback(1).policy(manual).returnsWith("0-1-90"), stays},
		{"a replica cannot be read", rollback(1).returnsWith("0-1-98").unclear("c"), stays},
		{"the same after the target was detached", rollback(3).returnsWith("0-1-90").unclear("c").
			change("b", func(st *topology.State) { st.Sources = nil }), "b"},
		{"a relay log has the last copy", onlyInRelayLog, stays},
		{"a dead replica may have acknowledged more", deadReplica(time.Minute, true), stays},
		{"it has been dead for a day", deadReplica(24*time.Hour, true).ledger(at("c"), func(r *failover.Record) { r.Acks = failover.Acks{} }), opens},
		{"the primary flushes each commit", deadReplica(time.Minute, false), opens},
		{"it has not restarted, but its history was reset long ago", rollback(1).unclear("c").
			change("a", func(st *topology.State) { st.Lost = gtid.MustParse("0-1-5000").Subtract(st.Executed) }), stays},
		{"it has restarted writable", rollback(1).returnsWith("0-1-90").
			change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = false, false }),
			"set a:3306 read-only, " + stays},
		{"there are no GTIDs", primary("a").replica("b").replica("c", stands(120, 120)).byPosition().switchingOver().
			pass(-55 * time.Second).returnsWith(""), opens},
		{"no replica can be promoted", rollback(1).returnsWith("0-1-90").change("b", unfit).change("c", unfit), stays},
		{"a failover has no candidate", failingOver().returnsWith("0-1-90"), stays},
		{"the same without a loss", failingOver().returnsWith("0-1-100"), opens},
		{"it cannot be read for a moment", rollback(3).pass(-45 * time.Second).unclear("a"),
			"wait for b:3306 to catch up, " + opens},
		{"it cannot be read for long", rollback(3).unclear("a"), stays},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := strings.Join(words(plan.Remaining(tt.b.assessed())), ", ")
			if got != tt.want && !strings.Contains(got, "route writes to "+tt.want+":") {
				t.Errorf("the plan is %s", got)
			}
		})
	}
}

func TestASwitchoverReportsWhatARestartHasLost(t *testing.T) {
	b := primary("a").replica("b", has("0-1-95", "0-1-95")).switchingOver().returnsWith("0-1-95")
	if len(b.assessed().LostTransactions()) == 0 {
		t.Error("no loss is reported")
	}
}

func TestAPrimaryThatLostDataIsReplacedByAFailover(t *testing.T) {
	lost := func() *build {
		return primary("a").replica("b").replica("c").pass(time.Minute).returnsWith("0-1-90")
	}
	afterRollback := func(kind failover.Kind) *build {
		b := lost().watched(0, 0) // by a new leader
		return b.last(&failover.Recovery{Intent: failover.Intent{Kind: kind, From: at("a"), To: at("b"), At: noon},
			Outcome: failover.RolledBack, To: at("a"), EndedAt: b.c.Snapshot.TakenAt.Add(-time.Second)})
	}
	quick := lost().change("a", func(st *topology.State) { st.Boot, st.Uptime = "clock-2", topology.Duration(time.Hour) })
	for name, b := range map[string]*build{
		"a switchover left it read-only": afterRollback(failover.KindSwitchover),
		"a failover left it read-only":   afterRollback(failover.KindFailover),
		"its uptime shows no restart":    quick,
	} {
		if d := Examine(b.assessed()).Decision; d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
	quick.inst("a").State.Boot = "clock-1" // only its clock was set back
	if d := Examine(assess.Of(&quick.c)).Decision; d.Intent != nil {
		t.Errorf("without a restart: %s", d.Message)
	}
	b := lost().ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b"), Force: true})
	if d := Examine(b.assessed()).Decision; d.Intent != nil {
		t.Errorf("a forced switchover starts: %s", d.Message)
	}
	b = lost().repair(func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyNever }).
		change("a", func(st *topology.State) { st.Sources = []topology.Source{{Addr: at("b"), GTID: true}} })
	if w := Examine(b.assessed()).Writes; w.Actions[0].Kind != advice.Failover {
		t.Errorf("after a restore from a replica's backup, the advice is %#v", w)
	}
}

func TestABrokenReaderDoesNotReturnDuringARecovery(t *testing.T) {
	b := primary("a").replica("b").replica("c", lag(time.Hour)).switchingOver()
	b.c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("c"), Leaving: true}}
	if route := routing.RouteTo(b.assessed(), at("b")); route.Serves(at("c")) {
		t.Errorf("the readers are %v", route.Readers)
	}
}

func TestSwitchoverWhosePrimaryDiesBecomesAFailover(t *testing.T) {
	b := rollback(1).pass(-time.Minute).kill("a")
	expectPlan(t, plan.Remaining(b.assessed()), // c has received more, and replaces b
		"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306", "repoint b:3306 to c:3306", "finish")
	b = rollback(1).kill("a") // even after its deadline, because a rollback is impossible
	b.inst("b").State.Sources[0].Received = b.inst("a").State.Executed
	expectPlan(t, plan.Remaining(b.assessed()), "apply the relay log on b:3306", "promote b:3306",
		"route writes to b:3306",
		"repoint c:3306 to b:3306",
		"finish")
}
