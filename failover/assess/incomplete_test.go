package assess_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// After a power failure, the primary has lost transactions that were not synced to disk. No replica
// has them, so no replica is incomplete.
func TestReplicasAreCompleteWithoutLostTransactions(t *testing.T) {
	lost := func(st *topology.State) {
		st.Lost, st.Executed = gtid.MustParse("0-1-(96..100)"), gtid.MustParse("0-1-95")
	}
	scene.Primary("a").Replica("b", scene.Has("0-1-95", "0-1-95")).Pass(time.Second).Change("a", lost).Record(t)
}

// The replica has skipped transactions whose GTIDs it has, so nobody can save or count them.
func TestTheLossAfterThePromotionOfAnIncompleteReplicaIsNeverExact(t *testing.T) {
	b := scene.Primary("a").Replica("b").Kill("a").Begin()
	b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
		Reason: model.HistoryShortened}})
	r := model.Recovery{Intent: *b.Case.Intent, Outcome: model.Succeeded,
		Lost: append(b.Assessed().LostTransactions(),
			model.LostPart{Set: gtid.MustParse("0-1-30"), Precision: model.LossExact})}
	if got := r.Loss().Summary; got != "30 transactions, possibly more" {
		t.Errorf("the loss is %q", got)
	}
}

func TestACloneDoesNotEndTheLossWhileThePrimaryLogsTooLittle(t *testing.T) {
	for reason, isLoss := range map[model.TaintReason]bool{
		model.LogWasFiltered: true, model.LogWasClosed: true, model.HistoryShortened: false,
	} {
		b := scene.Primary("a").Replica("b").Kill("a").Begin()
		b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
			Reason:  reason,
			IsEnded: true}})
		lost := b.Assessed().LostTransactions()
		if slices.ContainsFunc(lost, func(x model.LostPart) bool {
			return x.Server == "" &&
				x.Precision == model.LossPossible
		}) != isLoss {
			t.Errorf("%s: %v", reason, lost)
		}
	}
}

func TestReplicasBelowAFilterLackRows(t *testing.T) {
	filter := func(st *topology.State) { st.BinlogFilters = "binlog_ignore_db=shop" }
	chain := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Replica("d", scene.Under("c")).Replica("e").
			Change("b", filter)
	}
	chain().Record(t, "c", "d")
	chain().Change("a", filter).Record(t) // no replica is meant to have these rows
	skips := scene.With(func(st *topology.State) { st.Sources[0].Filters = "ignore_db=shop" })
	scene.Primary("a").Replica("b", skips).Replica("c", scene.Under("b")).Replica("d", scene.Under("b"), skips).
		Record(t, "c")
}

func TestARelayLogWithoutALastCopyDoesNotPreventARejoin(t *testing.T) {
	missed := func(received, executed string) *scene.Builder {
		return scene.Primary("b").Orphan("a").Replica("c", scene.Under("a"), scene.Has(received, executed)).Kill("a")
	}
	for name, b := range map[string]*scene.Builder{
		"saved and reverted":                missed("0-1-105", "0-1-100").Rescued("c", "0-1-105", ""),
		"an errant transaction and backlog": missed("0-1-100", "0-1-90,1-3-1"),
	} {
		if f := b.Assessed(); f.HasLastCopyInRelayLog(f.Server(scene.At("c"))) {
			t.Error(name)
		}
	}
}

func TestARollbackLosesOnlyWhatThePrimaryHadNotFlushed(t *testing.T) {
	for _, tt := range []struct {
		isUnsynced, isLoss bool
		run                string
	}{{true, true, "2"}, {false, false, "2"}, {true, false, "1"}} {
		b := scene.Primary("a").Replica("b").SemiSync(1).
			Change("a", func(st *topology.State) { st.Boot = tt.run })
		b.Case.Intent = &model.Intent{
			Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
			At:     b.Case.Snapshot.TakenAt.Add(-time.Minute),
			Origin: model.Origin{WasUnsynced: tt.isUnsynced},
		}
		if lost := b.Assessed().LostDespiteRollback(); (len(lost) > 0) != tt.isLoss {
			t.Errorf("%+v: %v", tt, lost)
		}
	}
}

func TestALostTailMattersOnlyIfThePrimaryLacksIt(t *testing.T) {
	for tail, want := range map[string][]string{"0-1-(91..100)": nil, "0-2-(101..110)": {"b"}} {
		scene.Primary("a").Replica("c").Orphan("b").
			Change("b", func(st *topology.State) { st.LostTail = gtid.MustParse(tail) }).Record(t, want...)
	}
}

func TestAllReplicasMayLackTheRowsThatThePrimaryLostFromItsLog(t *testing.T) {
	crashed := func(run string, readOnly bool) *scene.Builder {
		return scene.Three().Kill("c").Change("a", func(st *topology.State) {
			st.LostTail, st.Boot, st.ReadOnly = gtid.MustParse("0-1-(101..110)"), run, readOnly
		})
	}
	crashed("2", false).Record(t, "b", "c")
	crashed("2", true).Record(t)  // a failover may follow
	crashed("1", false).Record(t) // it crashed before its promotion
}
