package ledger

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestRecoveriesHaveConsecutiveNumbers(t *testing.T) {
	bk := routed(t)
	want := func(id string) {
		t.Helper()
		if got := bk.main().NextID(); got != id {
			t.Fatalf("got %s, want %s", got, id)
		}
	}
	want("main-1")
	bk.must(decline("main-1", "ann", model.KindSwitchover))
	again := decline("main-2", "ann", model.KindSwitchover)
	again.Replaces = "main-1"
	bk.must(again)
	want("main-2")
	bk.must(begin("main-2", model.KindFailover, 10))
	bk.must(&CommitRoute{Cluster: "main", IntentID: "main-2", Writer: b})
	want("main-3")
	bk.must(&Conclude{Cluster: "main", IntentID: "main-2", Outcome: model.Succeeded})
	want("main-3")
	named := decline("main-3", "ann", model.KindSwitchover)
	named.Intent.Request = "main-4"
	bk.must(named)
	want("main-5")
	if got := bk.s.Recovered(Recovery{}).Clusters["main"].NextID(); got != "main-1004" {
		t.Errorf("a recovered fleet continues with %s", got)
	}
	for n := range 2 * KeptRecoveries {
		bk.must(decline(bk.main().NextID(), "ann", model.KindSwitchover))
		want(fmt.Sprint("main-", n+6))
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
