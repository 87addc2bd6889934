package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// donorAlone returns a failover with semi_sync. Only c has the last acknowledged transactions, and
// c must not become the primary.
func donorAlone() *scene.Builder {
	return scene.Primary("a").Replica("b", scene.Has("0-1-99", "0-1-99")).Replica("c").
		Replica("d", scene.Has("0-1-99", "0-1-99")).
		Rule("c", policy.ServerRule{Promotion: policy.MustNot}).SemiSync(1).Kill("a").Begin()
}

// aheadAlone returns a similar failover in which c may become the primary.
func aheadAlone() *scene.Builder {
	return scene.Primary("a").Replica("b", scene.Has("0-1-99", "0-1-99")).Replica("c").
		Replica("d", scene.Has("0-1-99", "0-1-99")).
		SemiSync(1).Kill("a").Begin()
}

// makeUnread makes a server unreadable. It does not count as down.
func makeUnread(b *scene.Builder, name string) *scene.Builder {
	b.Inst(name).Reach = topology.Unclear
	return b
}

// died simulates the death of a server just after its last reading.
func died(b *scene.Builder, name string) *scene.Builder {
	at := b.Inst(name).ReadAt
	b.Kill(name).Inst(name).ReadAt = at
	return b
}

// A second failure of the cluster while its recovery is open.
func TestAFailureDuringARecovery(t *testing.T) {
	four := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").Replica("d").Kill("a").Begin()
	}
	tests := []struct {
		name string
		b    func(t *testing.T) *scene.Builder
		plan []string
	}{
		{"the candidate dies at once", func(*testing.T) *scene.Builder { return four().Kill("b") },
			[]string{"proxies: writer fenced", "choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate dies when the proxies are closed", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.FenceProxies).Kill("b")
		},
			[]string{"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate dies when it was promoted", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.Promote).Kill("b")
		},
			[]string{"choose c:3306 as the new primary", "promote c:3306", "route writes to c:3306",
				"repoint d:3306 to c:3306", "finish"}},
		{"the candidate is not heard when it was promoted, nor called dead", func(t *testing.T) *scene.Builder {
			b := four().Until(t, model.Promote)
			b.Inst("b").Reach = topology.Unclear
			return b
		}, []string{"promote b:3306", "route writes to b:3306",
			"repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"another replica dies", func(t *testing.T) *scene.Builder { return four().Until(t, model.Promote).Kill("c") },
			[]string{"route writes to b:3306", "repoint d:3306 to b:3306", "finish"}},
		{"all other replicas die", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.FenceProxies).Kill("c", "d")
		},
			[]string{"promote b:3306", "route writes to b:3306", "finish"}},
		{"the new primary dies when it is routed", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.CommitRoute).Kill("b")
		},
			[]string{"finish"}},
		{"the new primary is not heard when it is routed", func(t *testing.T) *scene.Builder {
			b := four().Until(t, model.CommitRoute)
			b.Inst("b").Reach = topology.Unclear
			return b
		}, []string{"wait for b:3306 to catch up", "repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back before the promotion", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.FenceProxies).Returns("a", scene.Writable())
		}, []string{"apply the relay log on b:3306, set a:3306 read-only", "promote b:3306", "route writes to b:3306",
			"repoint a:3306 to b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back after it", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.Promote).Returns("a", scene.Writable())
		}, []string{"route writes to b:3306",
			"set a:3306 read-only, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "finish"}},
		{"the old primary comes back when all candidates are dead", func(t *testing.T) *scene.Builder {
			return four().Until(t, model.FenceProxies).Kill("b", "c", "d").Returns("a", scene.Writable())
		}, []string{"roll back to a:3306"}},
		// With semi_sync, transactions that only one server received may be acknowledged. So the plan
		// waits for it.
		{"the donor is not read for a while", func(t *testing.T) *scene.Builder {
			return makeUnread(donorAlone().Until(t, model.FenceProxies), "c")
		}, []string{"wait for c:3306 to catch up"}},
		{"the donor is not read for a while, and comes back", func(t *testing.T) *scene.Builder {
			return makeUnread(donorAlone().Until(t, model.FenceProxies), "c").Returns("c")
		}, []string{"repoint b:3306 to c:3306", "wait for b:3306 to catch up", "apply the relay log on b:3306",
			"promote b:3306, repoint c:3306 to b:3306, repoint d:3306 to b:3306", "route writes to b:3306", "finish"}},
		{"the donor dies", func(t *testing.T) *scene.Builder {
			return donorAlone().Until(t, model.FenceProxies).Kill("c")
		},
			[]string{"wait for c:3306 to catch up"}},
		{"the donor dies, and the old primary comes back", func(t *testing.T) *scene.Builder {
			return donorAlone().Until(t, model.FenceProxies).Kill("c").Returns("a", scene.Writable())
		}, []string{"repoint b:3306 to a:3306, repoint d:3306 to a:3306", "roll back to a:3306"}},
		{"the candidate that alone has everything restarts", func(t *testing.T) *scene.Builder {
			return aheadAlone().Until(t, model.FenceProxies).Kill("c")
		}, []string{"wait for c:3306 to catch up"}},
		{"the candidate that alone has everything is forgotten", func(t *testing.T) *scene.Builder {
			return aheadAlone().Until(t, model.FenceProxies).Kill("c").Rule("c", policy.ServerRule{Ignore: true})
		}, []string{"choose b:3306 as the new primary", "promote b:3306, repoint d:3306 to b:3306",
			"route writes to b:3306", "finish"}},
		{"the candidate dies when others were moved to it", func(t *testing.T) *scene.Builder {
			b := donorAlone().Until(t, model.Promote)
			return died(b, "b").Until(t, model.Retarget)
		}, []string{"repoint d:3306 to c:3306", "wait for d:3306 to catch up", "apply the relay log on d:3306",
			"repoint c:3306 to d:3306",
			"promote d:3306", "route writes to d:3306", "finish"}},
		{"one that may have acknowledged what nobody else has dies before it was stopped", func(t *testing.T) *scene.Builder {
			return stopReceivers(acknowledge(scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).
				Kill("a").Begin().Kill("d")), "b", "c")
		}, []string{"wait for d:3306 to catch up"}},
		{"the same dies when it was stopped, and a proxy was still open", func(t *testing.T) *scene.Builder {
			return died(scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).Kill("a").Begin().
				Until(t, model.FenceProxies), "d")
		}, []string{"wait for d:3306 to catch up"}},
		{"the same dies when it was stopped, and read after the fence", func(t *testing.T) *scene.Builder {
			b := scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).Kill("a").Begin()
			return died(fencedAt(b, b.Case.Snapshot.TakenAt).Until(t, model.FenceProxies), "d")
		}, []string{"repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306", "finish"}},
		{"the candidate of a switchover dies", func(t *testing.T) *scene.Builder {
			return scene.Primary("a").Replica("b").Replica("c").Ask(model.Request{ID: "s", Kind: model.KindSwitchover,
				To: scene.At("b")}).Begin().
				Until(t, model.SetReadOnly).Kill("b")
		}, []string{"set a:3306 writable", "roll back to a:3306"}},
		{"the primary of a switchover dies", func(t *testing.T) *scene.Builder {
			return scene.Primary("a").Replica("b").Replica("c").Ask(model.Request{ID: "s", Kind: model.KindSwitchover,
				To: scene.At("b")}).Begin().
				Until(t, model.SetReadOnly).Kill("a")
		}, []string{"promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306", "finish"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := tt.b(t)
			got := scene.PlanLines(plan.Remaining(b.Assessed()))
			if !slices.Equal(got, tt.plan) {
				t.Errorf("the plan is\n%s\nwant\n%s", scene.Indent(got), scene.Indent(tt.plan))
			}
			if len(got) == 1 && strings.HasSuffix(got[0], "to catch up") {
				return // the plan waits for a server
			}
			for range 20 { // the recovery must end, and there must never be two writers
				stages := plan.Remaining(b.Assessed())
				if stages == nil {
					return
				}
				b.Perform(stages[0])
				b.OneWriter(t)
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
			b := scene.Primary("a").Replica("b").Replica("c").Replica("d").Kill("a").Begin().Until(t, model.CommitRoute)
			if moved {
				b.Effect(model.Step{Kind: model.Repoint, Target: scene.At("c"), Source: scene.At("b")})
			}
			b.Pass(time.Second).Kill("b")
			if words := plan.NewPrimaryDeath(b.Assessed()); words != "b:3306 died before the failover finished" {
				t.Errorf("the recovery's error is %q", words)
			}
			b.Conclude(plan.NewPrimaryDeath(b.Assessed()))
			d := decision.Decide(b.Assessed())
			if d.Intent == nil {
				t.Fatalf("nothing is begun: %s", d.Message)
			}
			if d.Intent.From != scene.At("b") || d.Intent.To != scene.At("c") || len(d.Loss) == 0 {
				t.Errorf("from %s to %s, loss %q", d.Intent.From, d.Intent.To, d.Loss)
			}
			b.Begin().Until(t, model.Conclude)
			if b.Case.Intent != nil || b.Case.Snapshot.SourceOf(scene.At("d")) != scene.At("c") {
				t.Errorf("at the end d replicates from %s, the intent is %+v", b.Case.Snapshot.SourceOf(scene.At("d")),
					b.Case.Intent)
			}
		})
	}
}

// If the new primary dies after the end of the recovery, the anti-flap period applies.
func TestTheNewPrimaryDiesAfterTheFailoverHasEnded(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Begin().Until(t, model.Repoint).Pass(time.Second)
	b.Conclude(plan.NewPrimaryDeath(b.Assessed()))
	b.Pass(time.Second).Kill("b")
	if d := decision.Decide(b.Assessed()); d.Intent != nil ||
		!strings.Contains(d.Message, "automatic failover is blocked until") {
		t.Errorf("the sentence is %q", d.Message)
	}
}

func TestAFormerPrimaryAcknowledgesInTheNextFailover(t *testing.T) {
	b := acknowledge(scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a").Begin())
	b.Change("b", func(st *topology.State) {
		st.Sources, st.ReadOnly, st.SemiSync = nil, false, b.Inst("a").State.SemiSync
	})
	b.Change("c", func(st *topology.State) { st.Sources[0].Addr, st.Sources[0].IO = scene.At("b"), topology.ThreadYes })
	b.Case.Snapshot.Route.Writer = scene.At("b")
	b.Conclude("")
	b.Pass(time.Hour).Kill("b")
	if d := explain.Examine(b.Assessed()).Decision; d.Intent != nil {
		t.Fatalf("without a second replica: %s", d.Message)
	}
	b.Returns("a").Change("a", func(st *topology.State) { st.ReadOnly = true })
	if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
		t.Fatalf("after a has returned: %s", d.Message)
	}
	if stages := fmt.Sprint(plan.Remaining(b.Begin().Assessed())); !strings.Contains(stages, "repoint a:3306 to c:3306") {
		t.Errorf("the plan is %s", stages)
	}
}
