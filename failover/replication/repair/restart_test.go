package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func isRepaired(b *scene.Builder, kind model.StepKind, name string) bool {
	return slices.ContainsFunc(repair.Repairs(b.Assessed()), func(s model.Step) bool {
		return s.Kind == kind && s.Target == scene.At(name)
	})
}

func TestAReplicaWithATaintIsMovedToTheNewPrimary(t *testing.T) {
	b := scene.Three().SemiSync(1).Kill("c")
	scene.Source(b.Inst("b")).Addr = scene.At("c")
	b.Ledger(scene.At("b"), func(r *model.Record) {
		r.Taints = []model.Taint{{Server: r.Addr, Reason: model.RestartedWhileRelaxed}}
	})
	scene.Source(b.Inst("b")).IO = topology.ThreadConnecting
	if !isRepaired(b, model.Repoint, "b") {
		t.Errorf("commits wait for b, and the repairs are %v", repair.Repairs(b.Assessed()))
	}
}

func TestAPromotionIsCompletedAfterAPowerFailure(t *testing.T) {
	for _, wasDetached := range []bool{true, false} { // otherwise a person has set the source
		b := scene.Three().Kill("c").Change("a", func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
			st.Sources = []topology.Source{{Addr: scene.At("c"), IO: topology.ThreadConnecting, SQL: topology.ThreadYes, GTID: true}}
		})
		b.Ledger(scene.At("a"), func(r *model.Record) { r.BootID, r.WasDetached = "1", wasDetached })
		if isRepaired(b, model.Detach, "a") != wasDetached || isRepaired(b, model.SetWritable, "a") {
			t.Errorf("detached by its promotion: %t; the repairs are %v", wasDetached, repair.Repairs(b.Assessed()))
		}
	}
}
