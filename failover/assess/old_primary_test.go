package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnOldPrimaryHasSurvivedIfItIsFencedBeforeARestart(t *testing.T) {
	for _, hasRestarted := range []bool{false, true} {
		b := scene.Primary("b").Replica("c").Orphan("a")
		b.Inst("a").State.Boot = "2"
		change := &model.PrimaryChange{From: scene.At("a"), AwaitsComparison: true, FromBootID: "2"}
		if hasRestarted {
			change.FromBootID = "1"
		}
		b.Ledger(scene.At("a"), func(r *model.Record) { r.PrimaryChange = change })
		if got := b.Assessed().Record(scene.At("a")).PrimaryChange.HasSurvived; got == hasRestarted || change.HasSurvived {
			t.Errorf("restarted: %t, survived: %t, in the shared record: %t", hasRestarted, got, change.HasSurvived)
		}
	}
}

func TestAFailoverIsNotChargedWithTheLossOfAnEarlierOne(t *testing.T) {
	b := scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Kill("b").Begin()
	for _, part := range b.Assessed().LostTransactions() {
		if part.Server == scene.At("a") {
			t.Error(part.Message)
		}
	}
}
