package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func noSource(s *topology.SemiSync) { s.NoSource = true }

func noReplica(s *topology.SemiSync) {
	s.NoReplica, s.ReplicaEnabled, s.ReplicaActive = true, false, false
}

// On MySQL, semi-sync consists of two plugins. A server can lack one of them.

func TestWithoutTheSourcePluginNoInstanceIsPromoted(t *testing.T) {
	b := primary("a").replica("b").replica("c").replica("d").onMySQL().semiSync(1).semi("b", noSource).kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil || d.Intent.To != at("c") {
		t.Errorf("the others have it: %s", d.Message)
	}
	b.semi("c", noSource).semi("d", noSource)
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent != nil || !slices.ContainsFunc(d.Refusals, func(r failover.Refusal) bool {
		return r.Rule == "semi_sync_plugin" && strings.Contains(r.Message, "rpl_semi_sync_source") &&
			strings.Contains(r.Remedy, "remora doctor")
	}) {
		t.Errorf("nobody has it: %s; %v", d.Message, d.Refusals)
	}
	b.ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true}).begin()
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, s := range stage {
			if s.Act == failover.Promote && (s.SemiSync == nil || *s.SemiSync != (failover.SemiSyncPlan{})) {
				t.Errorf("forced, it is to be promoted with what it does not have: %s", s.SemiSync)
			}
		}
	}
	b.policy(func(p *policy.Policy) { p.Durability = policy.Async }).c.Intent = nil
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil {
		t.Errorf("asynchronous, nobody needs it: %s", d.Message)
	}
}

func TestAReplicaWithoutThePluginDoesNotCountForAcknowledgements(t *testing.T) {
	b := primary("a").replica("b").replica("c").onMySQL().semiSync(1).semi("c", noReplica).kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil || d.Intent.To != at("c") {
		t.Errorf("b can acknowledge to c, and c not to b: %s", d.Message)
	}
	b = primary("a").replica("b").replica("c").replica("d").onMySQL().semiSync(1).semi("d", noReplica)
	if steps := repair.Repairs(b.assessed()); len(steps) > 0 {
		t.Errorf("what cannot be set is tried: %v", steps)
	}
	if !slices.ContainsFunc(diagnosis.Analyze(b.assessed()), func(x failover.Finding) bool {
		return x.Code == "PolicyMismatch" && x.Instance == at("d") && strings.Contains(x.Message, "rpl_semi_sync_replica")
	}) {
		t.Error("it is not told")
	}
	b.kill("a").begin()
	follows := false
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, s := range stage {
			if s.Act == failover.Repoint && s.Target == at("d") {
				follows = !s.SemiSync.Replica
			}
		}
	}
	if !follows {
		t.Errorf("it is not moved, or as one that acknowledges: %v", plan.Remaining(b.assessed()))
	}
}

func TestAFailoverDoesNotWaitForReplicasThatCannotAcknowledge(t *testing.T) {
	b := primary("a").replica("b").replica("c").replica("d").onMySQL().semiSync(1).semi("c", noReplica).kill("a").begin()
	b.acknowledge().stop("b", "c", "d").proxyOf("s2").Silent = true // otherwise it would wait for no replica
	for _, stage := range plan.Remaining(b.assessed()) {
		if stage[0].Act != failover.Repoint {
			continue
		}
		for _, s := range stage {
			if s.Optional != (s.Target == at("c")) {
				t.Errorf("%s, optional: %v", s, s.Optional)
			}
		}
		return
	}
	t.Errorf("nobody is moved before the promotion: %v", plan.Remaining(b.assessed()))
}

func TestAPrimaryWithoutThePluginIsReportedAndBecomesWritableAgain(t *testing.T) {
	off := func(s *topology.SemiSync) { *s = topology.SemiSync{NoSource: true} }
	b := primary("a").replica("b").replica("c").onMySQL().semiSync(1).semi("a", off)
	if steps := repair.Repairs(b.assessed()); len(steps) > 0 {
		t.Errorf("what cannot be set is tried: %v", steps)
	}
	if !slices.ContainsFunc(diagnosis.Analyze(b.assessed()), func(x failover.Finding) bool {
		return x.Code == "PolicyMismatch" && x.Instance == at("a") &&
			strings.Contains(x.Message, "the rpl_semi_sync_source plugin is not installed")
	}) {
		t.Error("it is not told")
	}
	// A failed switchover must make it writable again, although it cannot get semi-sync.
	b.ask(failover.Request{ID: "s", Kind: failover.KindSwitchover, To: at("b")}).begin().until(t, failover.SetReadOnly)
	b.kill("b").pass(time.Second)
	opens := false
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, s := range stage {
			if s.Act == failover.SetWritable && s.Target == at("a") {
				if opens = true; s.SemiSync != nil {
					t.Errorf("it is opened %s", s.SemiSync)
				}
			}
		}
	}
	if !opens {
		t.Errorf("it is not opened again: %v", plan.Remaining(b.assessed()))
	}
}

func TestAForcedPromotionDoesNotWaitForReplicasThatAreNotMoved(t *testing.T) {
	for name, other := range map[string]option{
		"several sources": alsoFrom("x"), "a member": with(func(st *topology.State) { st.ManagedBy = "galera" }),
	} {
		b := primary("a").replica("b").replica("c", other).semiSync(1).kill("a").
			ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true, To: at("b")}).begin()
		promoted := false
		for _, stage := range plan.Remaining(b.assessed()) {
			for _, s := range stage {
				if s.Act == failover.Promote {
					if promoted = true; s.SemiSync == nil || *s.SemiSync != (failover.SemiSyncPlan{}) {
						t.Errorf("%s: it is to wait for %s, which is not moved: %s", name, at("c"), s.SemiSync)
					}
				}
			}
		}
		if !promoted {
			t.Errorf("%s: %v", name, plan.Remaining(b.assessed()))
		}
	}
}

// A server that belongs to a Galera or Group Replication cluster may replicate from the primary.
func TestGaleraAndGroupReplicationMembersAreNotChanged(t *testing.T) {
	member := with(func(st *topology.State) { st.ManagedBy, st.ReadOnly = "galera", false })
	touched := func(steps []failover.Step) bool {
		return slices.ContainsFunc(steps, func(s failover.Step) bool {
			return s.Target == at("c") &&
				s.Act != failover.StopReceiving
		})
	}
	for _, durability := range []policy.Durability{policy.Async, policy.SemiSync} {
		b := primary("a").replica("b").replica("d").replica("c", member).semiSync(1).policy(func(p *policy.Policy) {
			p.Durability = durability
		})
		if steps := repair.Repairs(b.assessed()); touched(steps) {
			t.Errorf("%s: it is repaired: %v", durability, steps)
		}
		b.kill("a").begin()
		for range 12 {
			for _, stage := range plan.Remaining(b.assessed()) {
				if touched(stage) {
					t.Errorf("%s: a failover acts on it: %v", durability, stage)
				}
			}
			if len(plan.Remaining(b.assessed())) == 0 {
				break
			}
			b.perform(plan.Remaining(b.assessed())[0])
		}
	}
	b := primary("a").replica("b").replica("d").replica("c", member).semiSync(1).kill("a").begin()
	source(b.inst("c")).IO = topology.ThreadNo
	p := plan.NewPlanner(b.assessed())
	if steps := plan.ReceiveAgain(p); len(steps) != 1 || steps[0].Act != failover.StartReplica {
		t.Errorf("a roll-back does not start its channel where it stands: %v", steps)
	}
}
