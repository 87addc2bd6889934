package decision_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

func TestOnlyTheOpenRecoveryCanBeCancelledBeforeItsPromotion(t *testing.T) {
	b := scene.Three()
	wantRefusal := func(id, words string) {
		t.Helper()
		if no := decision.RefuseCancel(b.Assessed(), id); no == nil || !strings.Contains(no.Message, words) {
			t.Errorf("the refusal is %v, want %q", no, words)
		}
	}
	wantRefusal("", "no recovery is running")

	b.Ask(model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
	if no := decision.RefuseCancel(b.Assessed(), b.Case.Intent.ID); no != nil {
		t.Errorf("a new switchover cannot be cancelled: %v", no)
	}
	wantRefusal("another", "the running recovery is now")

	b.Until(t, model.Promote)
	wantRefusal("", "point of no return")
}
