package kind

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheRouteDeterminesTheKindOfACluster(t *testing.T) {
	b := scene.Three()
	if Of(b.Assessed()) != &replication {
		t.Error("a primary with replicas is treated as a group")
	}
	b.Case.Snapshot.Route.Replication = []topology.ListedServer{
		{Addr: scene.At("a"), GroupKind: topology.GroupReplication, Group: "g"},
	}
	if Of(b.Assessed()) != &groups {
		t.Error("a group is treated as a primary with replicas")
	}
}

func TestOnlyTheOpenRecoveryCanBeCancelledBeforeItsPromotion(t *testing.T) {
	b := scene.Three()
	wantRefusal := func(id, words string) {
		t.Helper()
		if no := RefuseCancel(b.Assessed(), id); no == nil || !strings.Contains(no.Message, words) {
			t.Errorf("the refusal is %v, want %q", no, words)
		}
	}
	wantRefusal("", "no recovery is running")

	b.Ask(model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
	if no := RefuseCancel(b.Assessed(), b.Case.Intent.ID); no != nil {
		t.Errorf("a new switchover cannot be cancelled: %v", no)
	}
	wantRefusal("another", "the running recovery is now")

	b.Until(t, model.Promote)
	wantRefusal("", "point of no return")
}
