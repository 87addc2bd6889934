package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestEachRecoveryHasItsOwnID(t *testing.T) {
	bk := routed(t)
	for _, step := range []struct{ declined, request, next string }{
		{next: "main-10"},
		{declined: "main-10", next: "main-10.2"},
		{declined: "main-10.2", request: "disks", next: "main-10.3"},
		{declined: "KQ3V", next: "main-10.3"},                            // by an older version
		{declined: "main-10.3", request: "main-10.7", next: "main-10.8"}, // chosen by an operator
		{declined: "main-1", next: "main-10.8"},
	} {
		if step.declined != "" {
			op := decline(step.declined, "ann", model.KindSwitchover)
			op.Intent.Request = step.request
			bk.must(op)
		}
		if got := bk.main().NextID(); got != step.next {
			t.Errorf("after %+v: %s", step, got)
		}
	}
	bk.must(begin(bk.main().NextID(), model.KindFailover, 10))
	bk.must(&CommitRoute{Cluster: "main", IntentID: "main-10.8", Writer: b})
	bk.must(&Conclude{Cluster: "main", IntentID: "main-10.8", Outcome: model.Succeeded})
	if got := bk.main().NextID(); got == "main-10.9" {
		t.Errorf("a new route has the ID %s", got)
	}
}

func TestARequestIsExecutedOnce(t *testing.T) {
	requested := func(id, request string) *Begin {
		op := begin(id, model.KindSwitchover, 10)
		op.Intent.Request = request
		return op
	}
	bk := routed(t)
	first := bk.must(requested("main-10", "r1"))
	if again := bk.must(requested("main-10", "r1")); again.Epoch != first.Epoch {
		t.Errorf("repeated: %+v, want %+v", again, first)
	}
	if other := bk.apply(requested("main-10", "r2")); other.Rule != RuleIntentOpen {
		t.Errorf("another request with the same ID: %+v", other)
	}
	bk.must(&Conclude{Cluster: "main", IntentID: "main-10", Outcome: model.RolledBack})
	if late := bk.apply(requested("main-13", "r1")); late.Rule != RuleDone {
		t.Errorf("after its end: %+v", late)
	}
	bk.must(&Acknowledge{Cluster: "main", RecoveryID: "r1", Ack: model.Acknowledgement{By: "ann"}})
}
