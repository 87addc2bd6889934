package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func hasStepOn(steps []model.Step, kind model.StepKind, name string) bool {
	return slices.ContainsFunc(steps, func(s model.Step) bool { return s.Kind == kind && s.Target == scene.At(name) })
}

func TestSyncingIsKeptOnlyWithConsentAndAfterAStart(t *testing.T) {
	from := func(origin string) func(*scene.Builder) {
		return func(b *scene.Builder) {
			b.Case.ServerTests = []model.ServerTest{{Server: scene.At("b"), At: scene.Noon, Setup: model.ServerSetup{
				BootID: b.Inst("b").State.BootID(), Variables: map[string]string{"sync_binlog": "0"},
				FromStart: map[string]string{"sync_binlog": origin}}}}
		}
	}
	for name, tt := range map[string]struct {
		change func(*scene.Builder)
		want   bool
	}{
		"from the option file": {from("config"), true},
		"not tested yet":       {func(*scene.Builder) {}, true},
		"without a primary":    {func(b *scene.Builder) { b.Kill("a") }, true},
		"set by a person":      {from(""), false},
		"without consent":      {func(b *scene.Builder) { b.Case.KeepsSettings = false }, false},
		"async":                {func(b *scene.Builder) { b.Case.Policy.Durability = policy.Async }, false},
		"paused":               {func(b *scene.Builder) { b.Paused(time.Hour) }, false},
		"accepted": {func(b *scene.Builder) {
			b.Case.Policy.Exceptions = []policy.Exception{{Condition: "durability", Name: "b"}}
		}, false},
	} {
		b := scene.Three().SemiSync(1).Change("b", func(st *topology.State) { st.MayLoseCommits = true })
		b.Case.KeepsSettings = true
		tt.change(b)
		c := b.Assessed()
		if got := hasStepOn(repair.WhilePrimaryIsSuspect(c, repair.Repairs(c)), model.RestoreSyncing, "b"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestReplicasAreClosedWithoutAPrimary(t *testing.T) {
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	with := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", append(opts, scene.Writable())...).Recorded()
	}
	restarted := with(stopped).Restart(time.Second, "c").Change("c", func(st *topology.State) { st.ReadOnly = false })
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want bool
	}{
		"a replica":                {with(), true},
		"restarted":                {restarted, true},
		"a person has stopped it":  {with(stopped), false},
		"a person has promoted it": {with().Change("c", func(st *topology.State) { st.Sources = nil }), false},
		"the policy allows it":     {with().Repair(func(r *policy.Repair) { r.WritableReplica = false }), false},
	} {
		c := tt.b.Kill("a").Assessed()
		if got := hasStepOn(repair.WhilePrimaryIsSuspect(c, repair.Repairs(c)), model.SetReadOnly, "c"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestAWaitingFailoverClosesReplicas(t *testing.T) {
	b := scene.Three().Kill("a").Begin()
	b.Case.FirstSeen.Intent = b.Case.Snapshot.TakenAt
	other := map[topology.Addr]string{scene.At("b"): "c", scene.At("c"): "b"}[b.Case.Intent.To]
	b.Change(other, func(st *topology.State) { st.ReadOnly = false })
	if hasStepOn(plan.Remaining(b.Assessed())[0], model.SetReadOnly, other) {
		t.Error("the step could delay a quick failover")
	}
	b.Case.FirstSeen.Intent = b.Case.FirstSeen.Intent.Add(-3 * time.Second)
	if stages := plan.Remaining(b.Assessed()); !hasStepOn(stages[0], model.SetReadOnly, other) {
		t.Errorf("the plan is %v", scene.PlanLines(stages))
	}
}
