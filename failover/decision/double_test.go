package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// until executes the plan stage by stage until an act is done.
func (b *build) until(t *testing.T, do failover.Act) *build {
	t.Helper()
	for range 20 {
		stages := plan.Remaining(b.assessed())
		if len(stages) == 0 {
			t.Fatalf("the plan has no %s", do)
		}
		b.perform(stages[0])
		if slices.ContainsFunc(stages[0], func(s failover.Step) bool { return s.Act == do }) {
			return b
		}
	}
	t.Fatalf("the plan does not come to %s", do)
	return b
}

// returns makes a killed server answer again.
func (b *build) returns(name string, opts ...option) *build {
	i := b.inst(name)
	i.Reach, i.ReadAt = topology.Up, b.c.Snapshot.TakenAt
	for k := range i.Views {
		i.Views[k].Reach, i.Views[k].Failures, i.Views[k].Error = topology.Answered, 0, ""
	}
	for _, o := range opts {
		o(b, i)
	}
	return b
}

// donorAlone returns a failover with semi_sync. Only c has the last acknowledged transactions, and
// c must not become the primary.
func donorAlone() *build {
	return primary("a").replica("b", has("0-1-99", "0-1-99")).replica("c").replica("d", has("0-1-99", "0-1-99")).
		rule("c", policy.ServerRule{Promotion: policy.MustNot}).semiSync(1).kill("a").begin()
}

// aheadAlone returns a similar failover in which c may become the primary.
func aheadAlone() *build {
	return primary("a").replica("b", has("0-1-99", "0-1-99")).replica("c").replica("d", has("0-1-99", "0-1-99")).
		semiSync(1).kill("a").begin()
}

// unread makes a server unreadable. It does not count as down.
func (b *build) unread(name string) *build {
	b.inst(name).Reach = topology.Unclear
	return b
}

// died simulates the death of a server just after its last reading.
func (b *build) died(name string) *build {
	at := b.inst(name).ReadAt
	b.kill(name).inst(name).ReadAt = at
	return b
}

// A second failure of the cluster while its recovery is open.
func TestAFailureDuringARecovery(t *testing.T) {
	four := func() *build { return primary("a").replica("b").replica("c").replica("d").kill("a").begin() }
	tests := []struct {
		name string
		b    func(t *testing.T) *build
		plan []string
	}{
		{"the candidate dies at once", func(*testing.T) *build { return four().kill("b") },
			[]string{"proxies: writer fenced", "choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate dies when the proxies are closed", func(t *testing.T) *build { return four().until(t, failover.CloseProxies).kill("b") },
			[]string{"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate dies when it was promoted", func(t *testing.T) *build { return four().until(t, failover.Promote).kill("b") },
			[]string{"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate is not heard when it was promoted, nor called dead", func(t *testing.T) *build {
			b := four().until(t, failover.Promote)
			b.inst("b").Reach = topology.Unclear
			return b
		}, []string{"promote b:3306", "route writes to b:3306",
			"repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"another replica dies", func(t *testing.T) *build { return four().until(t, failover.Promote).kill("c") },
			[]string{"route writes to b:3306", "repoint d:3306 to b:3306", "finish"}},
		{"all other replicas die", func(t *testing.T) *build { return four().until(t, failover.CloseProxies).kill("c", "d") },
			[]string{"promote b:3306", "route writes to b:3306", "finish"}},
		{"the new primary dies when it is routed", func(t *testing.T) *build { return four().until(t, failover.CommitRoute).kill("b") },
			[]string{"finish"}},
		{"the new primary is not heard when it is routed", func(t *testing.T) *build {
			b := four().until(t, failover.CommitRoute)
			b.inst("b").Reach = topology.Unclear
			return b
		}, []string{"wait for b:3306 to catch up", "repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back before the promotion", func(t *testing.T) *build {
			return four().until(t, failover.CloseProxies).returns("a", writable())
		}, []string{"apply the relay log on b:3306, set a:3306 read-only", "promote b:3306", "route writes to b:3306",
			"repoint a:3306 to b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back after it", func(t *testing.T) *build {
			return four().until(t, failover.Promote).returns("a", writable())
		}, []string{"route writes to b:3306",
			"set a:3306 read-only, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back when all candidates are dead", func(t *testing.T) *build {
			return four().until(t, failover.CloseProxies).kill("b", "c", "d").returns("a", writable())
		}, []string{"roll back to a:3306"}},
		// With semi_sync, transactions that only one server received may be acknowledged. So the plan
		// waits for it.
		{"the donor is not read for a while", func(t *testing.T) *build {
			return donorAlone().until(t, failover.CloseProxies).unread("c")
		}, []string{"wait for c:3306 to catch up"}},
		{"the donor is not read for a while, and comes back", func(t *testing.T) *build {
			return donorAlone().until(t, failover.CloseProxies).unread("c").returns("c")
		}, []string{"repoint b:3306 to c:3306", "wait for b:3306 to catch up", "apply the relay log on b:3306",
			"promote b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "route writes to b:3306", "finish"}},
		{"the donor dies", func(t *testing.T) *build { return donorAlone().until(t, failover.CloseProxies).kill("c") },
			[]string{"wait for c:3306 to catch up"}},
		{"the donor dies, and the old primary comes back", func(t *testing.T) *build {
			return donorAlone().until(t, failover.CloseProxies).kill("c").returns("a", writable())
		}, []string{"repoint b:3306 to a:3306, repoint d:3306 to a:3306", "roll back to a:3306"}},
		{"the candidate that alone has everything restarts", func(t *testing.T) *build {
			return aheadAlone().until(t, failover.CloseProxies).kill("c")
		}, []string{"wait for c:3306 to catch up"}},
		{"the candidate that alone has everything is forgotten", func(t *testing.T) *build {
			return aheadAlone().until(t, failover.CloseProxies).kill("c").rule("c", policy.ServerRule{Ignore: true})
		}, []string{"choose b:3306 as the new primary", "promote b:3306, repoint d:3306 to b:3306",
			"route writes to b:3306", "finish"}},
		{"the candidate dies when others were moved to it", func(t *testing.T) *build {
			b := donorAlone().until(t, failover.Promote)
			return b.died("b").until(t, failover.Retarget)
		}, []string{"repoint d:3306 to c:3306", "wait for d:3306 to catch up", "apply the relay log on d:3306",
			"repoint c:3306 to d:3306",
			"promote d:3306", "route writes to d:3306", "finish"}},
		{"one that may have acknowledged what nobody else has dies before it was stopped", func(t *testing.T) *build {
			return primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a").begin().kill("d").
				acknowledge().stop("b", "c")
		}, []string{"wait for d:3306 to catch up"}},
		{"the same dies when it was stopped, and a proxy was still open", func(t *testing.T) *build {
			return primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a").begin().
				until(t, failover.CloseProxies).died("d")
		}, []string{"wait for d:3306 to catch up"}},
		{"the same dies when it was stopped, and read after the fence", func(t *testing.T) *build {
			b := primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a").begin()
			return b.fencedAt(b.c.Snapshot.TakenAt).until(t, failover.CloseProxies).died("d")
		}, []string{"repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306", "finish"}},
		{"the candidate of a switchover dies", func(t *testing.T) *build {
			return primary("a").replica("b").replica("c").ask(failover.Request{ID: "s", Kind: failover.KindSwitchover,
				To: at("b")}).begin().
				until(t, failover.SetReadOnly).kill("b")
		}, []string{"set a:3306 writable", "roll back to a:3306"}},
		{"the primary of a switchover dies", func(t *testing.T) *build {
			return primary("a").replica("b").replica("c").ask(failover.Request{ID: "s", Kind: failover.KindSwitchover,
				To: at("b")}).begin().
				until(t, failover.SetReadOnly).kill("a")
		}, []string{"promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306", "finish"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := tt.b(t)
			got := words(plan.Remaining(b.assessed()))
			if !slices.Equal(got, tt.plan) {
				t.Errorf("the plan is\n%s\nwant\n%s", indent(got), indent(tt.plan))
			}
			if len(got) == 1 && strings.HasSuffix(got[0], "to catch up") {
				return // the plan waits for a server
			}
			for range 20 { // the recovery must end, and there must never be two writers
				stages := plan.Remaining(b.assessed())
				if stages == nil {
					return
				}
				b.perform(stages[0])
				b.oneWriter(t)
			}
			t.Error("the plan does not end")
		})
	}
}

// The new primary dies just after the commit of the route. The recovery ends immediately, and the
// anti-flap period does not delay the next one, even if no replica was moved yet.
func TestTheNewPrimaryDiesBeforeTheFailoverHasEnded(t *testing.T) {
	for name, moved := range map[string]bool{"before the others follow it": false, "when one follows it": true} {
		t.Run(name, func(t *testing.T) {
			b := primary("a").replica("b").replica("c").replica("d").kill("a").begin().until(t, failover.CommitRoute)
			if moved {
				b.effect(failover.Step{Act: failover.Repoint, Target: at("c"), Source: at("b")})
			}
			b.pass(time.Second).kill("b")
			if words := plan.NewPrimaryDeath(b.assessed()); words != "b:3306 died before the failover finished" {
				t.Errorf("the recovery's error is %q", words)
			}
			b.conclude(plan.NewPrimaryDeath(b.assessed()))
			d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
			if d.Intent == nil {
				t.Fatalf("nothing is begun: %s", d.Message)
			}
			if d.Intent.From != at("b") || d.Intent.To != at("c") || len(d.Loss) == 0 {
				t.Errorf("from %s to %s, loss %q", d.Intent.From, d.Intent.To, d.Loss)
			}
			b.begin().until(t, failover.Conclude)
			if b.c.Intent != nil || b.c.Snapshot.SourceOf(at("d")) != at("c") {
				t.Errorf("at the end d replicates from %s, the intent is %+v", b.c.Snapshot.SourceOf(at("d")), b.c.Intent)
			}
		})
	}
}

// If the new primary dies after the end of the recovery, the anti-flap period applies.
func TestTheNewPrimaryDiesAfterTheFailoverHasEnded(t *testing.T) {
	b := primary("a").replica("b").replica("c").kill("a").begin().until(t, failover.Repoint).pass(time.Second)
	b.conclude(plan.NewPrimaryDeath(b.assessed()))
	b.pass(time.Second).kill("b")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil ||
		!strings.Contains(d.Message, "automatic failover is blocked until") {
		t.Errorf("the sentence is %q", d.Message)
	}
}

// conclude ends the open recovery as the ledger does.
func (b *build) conclude(problem string) {
	endRecovery(&b.c, &failover.Recovery{Intent: *b.c.Intent, Outcome: failover.Succeeded, To: b.c.Intent.To,
		EndedAt: b.c.Snapshot.TakenAt,
		Error:   problem})
	b.c.Intent = nil
}

func TestAFormerPrimaryAcknowledgesInTheNextFailover(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).kill("a").begin().acknowledge()
	b.change("b", func(st *topology.State) {
		st.Sources, st.ReadOnly, st.SemiSync = nil, false, b.inst("a").State.SemiSync
	})
	b.change("c", func(st *topology.State) { st.Sources[0].Addr, st.Sources[0].IO = at("b"), topology.ThreadYes })
	b.c.Snapshot.Route.Writer = at("b")
	b.conclude("")
	b.pass(time.Hour).kill("b")
	if d := Examine(b.assessed()).Decision; d.Intent != nil {
		t.Fatalf("without a second replica: %s", d.Message)
	}
	b.returns("a").change("a", func(st *topology.State) { st.ReadOnly = true })
	if d := Examine(b.assessed()).Decision; d.Intent == nil {
		t.Fatalf("after a has returned: %s", d.Message)
	}
	if stages := fmt.Sprint(plan.Remaining(b.begin().assessed())); !strings.Contains(stages, "repoint a:3306 to c:3306") {
		t.Errorf("the plan is %s", stages)
	}
}

func TestAWrongPositionIsNoLossOfAcknowledgedTransactions(t *testing.T) {
	for lostFor, want := range map[time.Duration]bool{0: false, time.Minute: true} {
		b := primary("a").replica("b").replica("c").semiSync(1).change("c", func(st *topology.State) {
			st.Lost, st.LostFor = gtid.MustParse("0-1-90000").SubtractCertain(st.Executed), topology.Duration(lostFor)
		}).kill("a")
		if d := Examine(b.assessed()).Decision; (d.Intent != nil) != want {
			t.Errorf("lost for %s: %s", lostFor, d.Message)
		}
	}
}
