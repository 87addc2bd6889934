package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func TestFailoverPlan(t *testing.T) {
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"a killed primary", primary("a").replica("b").replica("c").kill("a").begin(), []string{
			"proxies: writer fenced", "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306", "finish",
		}},
		{"a relay log to apply", primary("a").replica("b", has("0-1-100", "0-1-95")).replica("c",
			has("0-1-99", "0-1-99")).kill("a").begin(), []string{
			"proxies: writer fenced", "apply the relay log on b:3306", "promote b:3306", "route writes to b:3306",
			"repoint c:3306 to b:3306", "finish",
		}},
		{"a frozen primary whose connections still stand", primary("a").replica("b").replica("c").freeze("a",
			2*time.Second).begin(), []string{
			"proxies: writer fenced", "apply the relay log on b:3306", "promote b:3306", "route writes to b:3306",
			"repoint c:3306 to b:3306", "finish",
		}},
		{"the most advanced must not be promoted: it is the donor",
			primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c").rule("c",
				policy.ServerRule{Promotion: policy.MustNot}).kill("a").begin(), []string{
				"proxies: writer fenced", "repoint b:3306 to c:3306", "wait for b:3306 to catch up", "apply the relay log on b:3306", "promote b:3306",
				"route writes to b:3306", "repoint c:3306 to b:3306", "finish",
			}},
		{"a preferred replica that received less fetches the rest",
			primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c").rule("b",
				policy.ServerRule{Promotion: policy.Prefer}).kill("a").begin(), []string{
				"proxies: writer fenced", "repoint b:3306 to c:3306", "wait for b:3306 to catch up", "apply the relay log on b:3306", "promote b:3306",
				"route writes to b:3306", "repoint c:3306 to b:3306", "finish",
			}},
		{"a lagging replica that received more is only the donor",
			primary("a").replica("b", has("0-1-100", "0-1-5"), lag(2*time.Hour)).replica("c",
				has("0-1-99", "0-1-99")).kill("a").begin(), []string{
				"proxies: writer fenced", "apply the relay log on b:3306", "repoint c:3306 to b:3306", "wait for c:3306 to catch up", "apply the relay log on c:3306",
				"promote c:3306", "route writes to c:3306", "repoint b:3306 to c:3306", "finish",
			}},
		{"a donor that has the position of the target applies the rest while the target fetches it",
			primary("a").replica("b", has("0-1-100", "0-1-90"), lag(2*time.Hour)).replica("c",
				has("0-1-90", "0-1-90")).kill("a").begin(), []string{
				"proxies: writer fenced", "repoint c:3306 to b:3306", "apply the relay log on b:3306, wait for c:3306 to catch up", "apply the relay log on c:3306",
				"promote c:3306", "route writes to c:3306", "repoint b:3306 to c:3306", "finish",
			}},
		{"a replica that cannot apply rows is left",
			primary("a").replica("b").replica("c", logs("STATEMENT")).replica("d").onMySQL().
				rule("b", policy.ServerRule{Promotion: policy.Prefer}).kill("a").begin(), []string{
				"proxies: writer fenced", "promote b:3306", "route writes to b:3306", "repoint d:3306 to b:3306", "finish",
			}},
		{"the target is a replica for cluster its donor, but its IO thread is stopped",
			primary("a").replica("b").replica("c", under("b"), has("0-1-90", "0-1-90"), failedBy(-1, 0)).rule("b",
				policy.ServerRule{Promotion: policy.MustNot}).kill("a").begin(), []string{
				"proxies: writer fenced", "repoint c:3306 to b:3306", "wait for c:3306 to catch up", "apply the relay log on c:3306", "promote c:3306",
				"route writes to c:3306", "repoint b:3306 to c:3306", "finish",
			}},
		{"a delayed replica is moved last", primary("a").replica("b").replica("c",
			delay(time.Hour)).replica("d").kill("a").begin(), []string{
			"proxies: writer fenced", "promote b:3306", "route writes to b:3306", "repoint d:3306 to b:3306",
			"repoint c:3306 to b:3306", "finish",
		}},
		{"semi-sync: the acknowledging replicas move while the target is opened",
			primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a").begin(), []string{
				"proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306, stop the IO thread on d:3306",
				"promote b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "route writes to b:3306", "finish",
			}},
		{"a replica moves together with its own replicas", primary("a").replica("b").replica("c").replica("d", under("c")).kill("a").begin(),
			[]string{
				"proxies: writer fenced", "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306", "finish",
			}},
		{"forced, with a living primary", primary("a").replica("b").replica("c").ask(failover.Request{ID: "r1", Kind: failover.KindFailover,
			Force: true}).begin(), []string{
			"proxies: writer fenced, set a:3306 read-only", "apply the relay log on b:3306", "promote b:3306", "route writes to b:3306",
			"repoint a:3306 to b:3306, repoint c:3306 to b:3306", "finish",
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			expectPlan(t, plan.Remaining(tt.b.assessed()), tt.want...)
			interrupt(t, tt.b)
		})
	}
}

func TestSwitchoverPlan(t *testing.T) {
	ask := failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b"), By: "ann"}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"planned", primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c").ask(ask).begin(), []string{
			"proxies: writer paused", "set a:3306 read-only", "wait for b:3306 to catch up", "promote b:3306", "route writes to b:3306",
			"repoint a:3306 to b:3306, repoint c:3306 to b:3306", "finish",
		}},
		{"semi-sync: the acknowledging replicas move before writes are paused",
			primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c",
				has("0-1-98", "0-1-98")).semiSync(1).ask(ask).begin(), []string{
				"stop the IO thread on c:3306", "repoint c:3306 to b:3306", "pause writes to a:3306", "proxies: writer paused",
				"set a:3306 read-only", "wait for b:3306 to catch up",
				"promote b:3306", "route writes to b:3306, repoint a:3306 to b:3306", "finish",
			}},
		{"semi-sync: only the necessary number of replicas is moved early",
			primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c", has("0-1-98", "0-1-98")).replica("d",
				has("0-1-98", "0-1-98")).replica("e").onMySQL().semiSync(2).ask(ask).begin(), []string{
				"stop the IO thread on c:3306, stop the IO thread on d:3306", "repoint c:3306 to b:3306, repoint d:3306 to b:3306",
				"pause writes to a:3306", "proxies: writer paused",
				"set a:3306 read-only", "wait for b:3306 to catch up", "promote b:3306, repoint e:3306 to b:3306",
				"route writes to b:3306, repoint a:3306 to b:3306", "finish",
			}},
		{"semi-sync: no replica can be moved before the old primary is closed",
			primary("a").replica("b", has("0-1-98",
				"0-1-98")).replica("c").replica("d").onMySQL().semiSync(2).ask(ask).begin(), []string{
				"proxies: writer paused", "set a:3306 read-only", "wait for b:3306 to catch up",
				"promote b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306",
				"route writes to b:3306, repoint a:3306 to b:3306", "finish",
			}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			expectPlan(t, plan.Remaining(tt.b.assessed()), tt.want...)
			interrupt(t, tt.b)
		})
	}
}

// An interrupted repair has left the IO thread of the target stopped. The switchover must start it,
// because the target would otherwise never receive the missing transactions.
func TestASwitchoverStartsTheStoppedTarget(t *testing.T) {
	ask := failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b"), By: "ann"}
	const pause, start = "proxies: writer paused", "start replication on b:3306"
	rest := []string{"promote b:3306", "route writes to b:3306", "repoint a:3306 to b:3306, repoint c:3306 to b:3306",
		"finish"}
	lags := func() *build { return primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c") }
	tests := []struct {
		name   string
		b      *build
		closed bool
		want   []string
	}{
		{"the target lags", lags(), false, []string{pause, start, "set a:3306 read-only", "wait for b:3306 to catch up"}},
		{"the target lags, and the old primary is already closed", lags(), true, []string{pause, start, "wait for b:3306 to catch up"}},
		{"the target has everything, and the old primary is already closed", primary("a").replica("b").replica("c"), true, []string{pause}},
		{"without GTID", primary("a").replica("b", stands(90, 90)).replica("c").byPosition(), false,
			[]string{pause, start, "set a:3306 read-only", "read the position of b:3306"}},
	}
	halt := func(b *build, ioError string) {
		b.ask(ask).begin()
		src := source(b.inst("b"))
		src.IO, src.IOError = topology.ThreadNo, ioError
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			halt(tt.b, "")
			if tt.closed {
				tt.b.effect(failover.Step{Act: failover.SetReadOnly, Target: at("a")})
			}
			expectPlan(t, plan.Remaining(tt.b.assessed()), append(tt.want, rest...)...)
			interrupt(t, tt.b)
		})
	}
	b := lags()
	halt(b, "could not find the log file")
	expectPlan(t, plan.Remaining(b.assessed()), append([]string{pause, "set a:3306 read-only",
		"wait for b:3306 to catch up"},
		rest...)...)
}

// The test interrupts each kind of recovery after every step.
func TestInterruptedAnywhere(t *testing.T) {
	cases := map[string]*build{
		"failover": primary("a").replica("b", has("0-1-100", "0-1-95")).replica("c", has("0-1-99", "0-1-99")).replica("d",
			delay(time.Hour)).kill("a").begin(),
		"donor": primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c").rule("c",
			policy.ServerRule{Promotion: policy.MustNot}).kill("a").begin(),
		"semisync": primary("a").replica("b").replica("c").replica("d").semiSync(2).kill("a").begin(),
		"planned": primary("a").replica("b", has("0-1-98", "0-1-98")).replica("c").ask(failover.Request{ID: "r",
			Kind: failover.KindSwitchover}).begin(),
		"forced": primary("a").replica("b").replica("c").ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true}).begin(),
	}
	for name, b := range cases {
		t.Run(name, func(t *testing.T) { interruptSteps(t, b) })
	}
}

func TestNothingIsPromotedWhileAProxyDoesNotHold(t *testing.T) {
	b := primary("a").replica("b").replica("c").kill("a").begin()
	for n := range 2 {
		b.c.Snapshot.Proxies[n].Epoch = b.c.Intent.Epoch
	}
	stages := plan.Remaining(b.assessed())
	if stages[0][0].Act != failover.CloseProxies ||
		stages[0][0].Reason != "ProxySQL on s3 must first stop sending writes to a:3306" {
		t.Errorf("the first stage is %s: %s", stages[0], stages[0][0].Reason)
	}
	b.c.Snapshot.Proxies[2].LeaseExpired = true
	if first := plan.Remaining(b.assessed())[0]; first.String() != "promote b:3306" {
		t.Errorf("its lease is over, and the first stage is %s", first)
	}
}

// During a switchover, the primary becomes unreachable. It may return soon, with transactions that
// no other server has.
func TestASwitchoverWaitsForAnUnreachablePrimary(t *testing.T) {
	cut := func(late time.Duration, change func(*policy.Policy)) string {
		b := rollback(1).pass(late-time.Minute).policy(change).freeze("a", time.Minute)
		b.inst("a").Reach = topology.Down
		for n := range b.inst("a").Views {
			b.inst("a").Views[n].Reach = topology.TimedOut
		}
		stage := plan.Remaining(b.assessed())[0]
		return stage.String() + ": " + stage[0].Reason
	}
	for _, tt := range []struct {
		name   string
		late   time.Duration
		change func(*policy.Policy)
		want   string
	}{
		{"the primary has time until the deadline", time.Second, func(*policy.Policy) {}, "set a:3306 read-only"},
		{"after the deadline, there is a failover", time.Minute, func(*policy.Policy) {}, "choose c:3306 as the new primary"},
		{"with semi-sync, there is a failover at once", time.Second, func(p *policy.Policy) { p.Durability = policy.SemiSync },
			"choose c:3306 as the new primary"},
		{"without automatic failover, the switchover waits", time.Minute, func(p *policy.Policy) { p.Failover = policy.Manual },
			"run `remora failover main`"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := cut(tt.late, tt.change); !strings.Contains(got, tt.want) {
				t.Errorf("the first stage is %s, want %q", got, tt.want)
			}
		})
	}
}

func TestSwitchoverDoesNotPromoteWhileTheOldPrimaryIsNotKnownToBeClosed(t *testing.T) {
	b := rollback(3).pass(-time.Minute)
	b.inst("a").Reach = topology.Unclear
	if first := plan.Remaining(b.assessed())[0]; first.String() != "set a:3306 read-only" {
		t.Errorf("the first stage is %s", first)
	}
}

func TestRetarget(t *testing.T) {
	open := func() *build { return primary("a").replica("b").replica("c").kill("a").begin() }
	closed := func(b *build) *build { b.perform(plan.Remaining(b.assessed())[0]); return b }
	t.Run("the chosen one died", func(t *testing.T) {
		b := closed(open()).kill("b")
		expectPlan(t, plan.Remaining(b.assessed()), "choose c:3306 as the new primary", "promote c:3306",
			"route writes to c:3306",
			"finish")
		interrupt(t, b)
	})
	t.Run("another one received more", func(t *testing.T) {
		b := closed(open())
		has("0-1-105", "0-1-105")(b, b.inst("c"))
		expectPlan(t, plan.Remaining(b.assessed()), "choose c:3306 as the new primary", "promote c:3306",
			"route writes to c:3306",
			"repoint b:3306 to c:3306", "finish")
	})
	t.Run("it was opened and died before a client came: given up", func(t *testing.T) {
		b := closed(open())
		b.perform(plan.Remaining(b.assessed())[0])
		b.kill("b")
		expectPlan(t, plan.Remaining(b.assessed()), "choose c:3306 as the new primary", "promote c:3306",
			"route writes to c:3306",
			"finish")
	})
	t.Run("whether it was opened is not known: wait", func(t *testing.T) {
		b := closed(open())
		b.inst("b").Reach = topology.Partial
		expectPlan(t, plan.Remaining(b.assessed()), "apply the relay log on b:3306")
	})
	t.Run("nobody is left, and the old primary answers again", func(t *testing.T) {
		b := closed(open()).kill("b", "c")
		b.inst("a").Reach = topology.Up
		expectPlan(t, plan.Remaining(b.assessed()), "roll back to a:3306")
	})
}

func TestReplicasThatCannotBeMovedDoNotDelayTheEnd(t *testing.T) {
	b := primary("a").replica("b").replica("c").kill("a").begin()
	for range 3 {
		b.perform(plan.Remaining(b.assessed())[0])
	}
	expectPlan(t, plan.Remaining(b.assessed()), "repoint c:3306 to b:3306", "finish")
	expectPlan(t, plan.Remaining(assess.Of(&b.pass(plan.Patience).c)), "finish")
	b.perform(plan.Remaining(b.assessed())[0])
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("repairs: %q", got)
	}
}

func TestAReplicaThatHoldsMoreThanTheNewPrimaryIsNotMoved(t *testing.T) {
	b := primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c", has("0-1-95", "0-1-95")).kill("a", "c").
		ask(failover.Request{ID: "r1", Kind: failover.KindFailover, Force: true, To: at("b")}).begin()
	for range 3 { // c returns after the route to b is committed
		b.perform(plan.Remaining(b.assessed())[0])
	}
	b.inst("c").Reach = topology.Up
	expectPlan(t, plan.Remaining(b.assessed()), "finish")
	b.perform(plan.Remaining(b.assessed())[0])
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "save errant transactions of c:3306" {
		t.Errorf("repairs: %s", got)
	}
}

func TestAWritableReplicaIsNotPromotedYet(t *testing.T) {
	b := primary("a").replica("b", writable()).replica("c").kill("a").begin()
	expectPlan(t, plan.Remaining(assess.Of(fencedCase(b))), "promote b:3306", "route writes to b:3306",
		"repoint c:3306 to b:3306",
		"finish")
}

func fencedCase(b *build) *failover.Case { b.perform(plan.Remaining(b.assessed())[0]); return &b.c }

func TestOnMySQLReadOnlyAloneDoesNotCloseAPrimary(t *testing.T) {
	b := rollback(2).pass(-time.Minute)
	for _, name := range []string{"a", "b", "c"} {
		b.inst(name).State.Flavor = "mysql"
	}
	if first := plan.Remaining(b.assessed())[0]; first.String() != "set a:3306 read-only" {
		t.Errorf("with read_only=1 and super_read_only=0 the first stage is %s", first)
	}
	b.inst("a").State.SuperReadOnly = true
	if first := plan.Remaining(b.assessed())[0]; first.String() != "wait for b:3306 to catch up" {
		t.Errorf("with super_read_only=1 the first stage is %s", first)
	}
}
