package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/topology"
)

// rollback starts a switchover from a to b, executes n stages, and advances the time to the
// deadline.
func rollback(n int) *build {
	b := primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c").ask(failover.Request{ID: "r1",
		Kind: failover.KindSwitchover,
		To:   at("b")}).begin()
	for range n {
		b.perform(plan.Remaining(&b.c)[0])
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
			expectPlan(t, plan.Remaining(&b.c), tt.want...)
			interrupt(t, b)
			if w := b.c.Snapshot.Route.Writer; w != at("a") || !b.inst("a").State.Writable() {
				t.Errorf("the writer is %s; a writable: %v", w, b.inst("a").State.Writable())
			}
		})
	}
	t.Run("a sidecar fell silent before its proxy paused", func(t *testing.T) {
		b := rollback(0).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		expectPlan(t, plan.Remaining(&b.c), "roll back to a:3306")
		b.c.Intent.Forced = true // then it counts as fenced, because the operator accepts the risk
		if first := plan.Remaining(&b.c)[0]; first.String() != "proxies: writer paused" ||
			!strings.Contains(first[0].Reason, "on s1 and s3 must") {
			t.Errorf("forced, the first stage is %s: %s", first, first[0].Reason)
		}
	})
	t.Run("or after it: forward", func(t *testing.T) {
		b := rollback(1).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired = true })
		if first := plan.Remaining(&b.c)[0]; first.String() != "set a:3306 read-only" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("or when the old primary is closed: forward", func(t *testing.T) {
		b := rollback(2).pass(-time.Minute).proxy("s2", func(p *topology.Proxy) { p.LeaseExpired, p.Epoch = true, 0 })
		if first := plan.Remaining(&b.c)[0]; first.String() != "wait for b:3306 to catch up" {
			t.Errorf("the first stage is %s", first)
		}
	})
	t.Run("promoted: only forward", func(t *testing.T) {
		b := rollback(4)
		expectPlan(t, plan.Remaining(&b.c), "route writes to b:3306", "repoint a:3306 to b:3306, repoint c:3306 to b:3306",
			"finish")
	})
	t.Run("it forgot its source and was not opened", func(t *testing.T) {
		b := rollback(3)
		b.inst("b").State.Sources = nil
		expectPlan(t, plan.Remaining(&b.c), "set a:3306 writable", "roll back to a:3306, repoint b:3306 to a:3306")
		b.inst("b").State.Executed = gtid.MustParse("0-1-100,0-2-101")
		expectPlan(t, plan.Remaining(&b.c), "set a:3306 writable",
			"roll back to a:3306") // otherwise b would lose the transactions that a lacks, or its replication would stop
	})
	t.Run("the old primary was made its replica, and it cannot be read since", func(t *testing.T) {
		b := rollback(3)
		b.perform(failover.Stage{{Act: failover.Repoint, Target: at("a"), Source: at("b")}})
		b.inst("b").Reach = topology.Unclear
		expectPlan(t, plan.Remaining(&b.c), "set b:3306 read-only", "detach a:3306", "set a:3306 writable",
			"roll back to a:3306")
	})
	t.Run("a ring stays one", func(t *testing.T) {
		b := ring().ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}).begin()
		b.perform(plan.Remaining(&b.c)[0])
		b.perform(plan.Remaining(&b.c)[0])
		if plan := strings.Join(words(plan.Remaining(&b.pass(time.Minute).c)), ", "); !strings.Contains(plan,
			"roll back to a:3306") || strings.Contains(plan, "detach") {
			t.Errorf("the plan is %s", plan)
		}
	})
	t.Run("whether it was opened is not known: it is closed first", func(t *testing.T) {
		b := rollback(3)
		b.inst("b").Reach = topology.Unclear
		expectPlan(t, plan.Remaining(&b.c), "set b:3306 read-only", "set a:3306 writable", "roll back to a:3306")
	})
	t.Run("it died", func(t *testing.T) {
		b := rollback(2).pass(-time.Minute).kill("b")
		expectPlan(t, plan.Remaining(&b.c), "set a:3306 writable", "roll back to a:3306")
	})
}

func TestARecoveryNeverOpensAPrimaryThatLostData(t *testing.T) {
	// returns restarts a, read-only and with some of its transactions.
	returns := func(b *build, executed string) *build {
		return b.restart(5*time.Second, "a").change("a", func(st *topology.State) {
			st.ReadOnly, st.SuperReadOnly, st.Executed = true, true, gtid.MustParse(executed)
		})
	}
	unfit := func(st *topology.State) { st.LogBin = false }
	failingOver := func() *build {
		b := primary("a").replica("b").replica("c").kill("a").begin().pass(time.Minute)
		b.inst("a").Reach, b.inst("a").ReadAt = topology.Up, b.c.Snapshot.TakenAt
		return b.change("b", unfit).change("c", unfit)
	}
	early := func() *build {
		b := rollback(1).pass(-time.Minute).pass(time.Second)
		b.c.Intent.At = b.c.Intent.At.Add(-10 * time.Second)
		return b
	}
	for _, tt := range []struct {
		name   string
		b      *build
		writer string
		opensA bool
	}{
		{"it has lost nothing", returns(rollback(1), "0-1-100"), "a", true},
		{"the target has more", returns(rollback(3), "0-1-90"), "b", false},
		{"only another replica has more", returns(rollback(1), "0-1-98"), "c", false},
		{"the same before the deadline", returns(early(), "0-1-98"), "c", false},
		{"a replica that may have more cannot be read", returns(rollback(1), "0-1-98").unclear("c"), "a", false},
		{"no replica can be promoted", returns(rollback(1), "0-1-90").change("b", unfit).change("c", unfit), "a", false},
		{"a failover has no candidate", returns(failingOver(), "0-1-90"), "a", false},
		{"the same without a loss", returns(failingOver(), "0-1-100"), "a", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := strings.Join(words(plan.Remaining(&tt.b.c)), ", ")
			end := "route writes to " + tt.writer
			if tt.writer == "a" {
				end = "roll back to a"
			}
			if !strings.Contains(got, end) || strings.Contains(got, "set a:3306 writable") != tt.opensA {
				t.Errorf("the plan is %s", got)
			}
		})
	}
	t.Run("it cannot be read, so it may have restarted", func(t *testing.T) {
		if first := rollback(3).unclear("a").first(); !first.OnlyWaits {
			t.Errorf("the first step is %s", first)
		}
	})
}

func TestSwitchoverWhosePrimaryDiesBecomesAFailover(t *testing.T) {
	b := rollback(1).pass(-time.Minute).kill("a")
	expectPlan(t, plan.Remaining(&b.c), // c has received more, and replaces b
		"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306", "repoint b:3306 to c:3306", "finish")
	b = rollback(1).kill("a") // even after its deadline, because a rollback is impossible
	b.inst("b").State.Sources[0].Received = b.inst("a").State.Executed
	expectPlan(t, plan.Remaining(&b.c), "apply the relay log on b:3306", "promote b:3306", "route writes to b:3306",
		"repoint c:3306 to b:3306",
		"finish")
}
