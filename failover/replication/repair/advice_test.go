package repair_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestSetWritableRefusesASecondWriterEvenWithConsent(t *testing.T) {
	readOnly := func() *scene.Builder {
		return scene.Three().Change("a", func(st *topology.State) { st.ReadOnly = true })
	}
	for name, tt := range map[string]struct {
		b             *scene.Builder
		plain, forced string
	}{
		"it is safe":     {readOnly().Paused(0), "", ""},
		"it is writable": {scene.Three(), "target", "target"},
		"a replica is writable": {readOnly().Change("b", func(st *topology.State) { st.ReadOnly = false }), "writable",
			"writable"},
		"a writable one is overloaded": {readOnly().Change("b", func(st *topology.State) { st.ReadOnly = false }).
			Stuck("b", "too many connections"),
			"writable", "writable"},
		"a replica has more":    {scene.Three().Change("a", scene.RestartedWithout("0-1-95")), "last_copy", ""},
		"a failover is running": {scene.Three().Kill("a").Begin(), "open_intent", "open_intent"},
	} {
		for allowsLoss, want := range map[bool]string{false: tt.plain, true: tt.forced} {
			if _, no := repair.PlanWritable(tt.b.Assessed(), allowsLoss); (no == nil) != (want == "") || (no != nil &&
				no.Rule != want) {
				t.Errorf("%s, loss allowed %t: %v", name, allowsLoss, no)
			}
		}
	}
}
