package diagnosis_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/test/scene"
)

func TestASwitchoverHasNoFindingsBetweenPromotionAndRoute(t *testing.T) {
	for name, b := range map[string]*scene.Builder{"async": scene.Three(), "semi-sync": scene.Three().SemiSync(1)} {
		b.Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")}).Begin().Until(t, model.Promote)
		for _, f := range diagnosis.Analyze(b.Assessed()) {
			t.Errorf("%s: %s: %s", name, f.Code, f.Message)
		}
	}
}

// MariaDB reports an error for an IO thread that was stopped while it had no source.
func TestAReplicaThatAFailoverHasStoppedNeedsNoPerson(t *testing.T) {
	b := scene.Three().SemiSync(1).Kill("a").Begin().Until(t, model.StopReceiving)
	before := *scene.Source(b.Inst("c"))
	before.IOErrno, before.IOError = 2003, "error reconnecting to master"
	b.Until(t, model.CommitRoute)
	*scene.Source(b.Inst("c")) = before
	if w := diagnosis.ClientWrites(b.Assessed()); len(w.Actions) == 0 || w.Actions[0].Kind != advice.Wait {
		t.Errorf("%s: %+v", w.Cause, w.Actions)
	}
}
