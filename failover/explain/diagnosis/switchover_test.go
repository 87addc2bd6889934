package diagnosis_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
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
