package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheStatusExplainsTheServerThatIsClosestToAPromotion(t *testing.T) {
	for _, names := range [][2]string{{"b", "c"}, {"c", "b"}} {
		fit, unfit := names[0], names[1]
		b := scene.Primary("a").Replica(fit).
			Replica(unfit, scene.Has("0-1-100", "0-1-60"), scene.With(func(st *topology.State) { st.LogBin = false })).
			SemiSync(1).Kill("a").With(scene.LogsStartAt(fit, "0-1-90"))
		scene.Source(b.Inst(unfit)).SQL = topology.ThreadNo
		if w := explain.Examine(b.Assessed()).Writes; !strings.HasPrefix(scene.ActionText(w.Actions),
			"Start only the SQL thread on "+unfit) {
			t.Errorf("%+v", w)
		}
	}
}

func TestAFailoverThatWaitsForARelayLogSaysSo(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-100", "0-1-60")).SemiSync(1).Kill("a").
		With(scene.LogsStartAt("b", "0-1-90")).Rule("c", policy.ServerRule{Promotion: policy.MustNot})
	scene.Source(b.Inst("c")).SQL = topology.ThreadNo
	if w := explain.Examine(b.Assessed()).Writes; !strings.Contains(scene.ActionText(w.Actions),
		"only the SQL thread on c:3306") {
		t.Errorf("%+v", w)
	}
	scene.Delay(time.Hour)(b, b.Inst("c"))
	if w := explain.Examine(b.Assessed()).Writes; strings.Contains(scene.ActionText(w.Actions), "#a-replica-must-apply") {
		t.Errorf("a delayed replica would not acknowledge: %+v", w)
	}
}
