package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestARecoverySucceedsWithItsFirstCommit(t *testing.T) {
	bk := failedOver(t)
	bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded, AwaitsCommit: true})
	bk.must(&NoteCommit{Cluster: "main", Recovery: "f"})
	if got := bk.main().Recoveries[0]; got.Outcome != model.NoCommit {
		t.Errorf("without a commit, the outcome is %s", got.Outcome)
	}
	at := bk.now()
	bk.must(&NoteCommit{Cluster: "main", Recovery: "f", At: at})
	if got := bk.main().Recoveries[0]; got.Outcome != model.Succeeded || !got.CommittedAt.Equal(at) {
		t.Errorf("after a commit at %v, the record is %+v", at, got)
	}
	if !bk.apply(&NoteCommit{Cluster: "main", Recovery: "f"}).IsRefused() {
		t.Error("a later stall changes the record")
	}
}

func TestTheLossOfATakeoverIsPossibleUntilTheSitesAreCompared(t *testing.T) {
	rows := []model.LostPart{{Set: gtid.MustParse("0-1-5"), Precision: model.LossExact, Message: "rows"}}
	for _, lost := range [][]model.LostPart{nil, rows} {
		bk := routed(t)
		site := model.Site{State: model.SiteActive, Takeover: model.Takeover{Generation: 7, To: a}}
		bk.must(&SetSite{Cluster: "main", Site: site})
		if got := bk.main().Recoveries[0].Loss(); got.Certainty != model.CertaintyPossible {
			t.Errorf("before the comparison: %+v", got)
		}
		site.Version, site.Takeover.IsCompared, site.Takeover.Lost = 1, true, lost
		bk.must(&SetSite{Cluster: "main", Site: site})
		rec := bk.main().Recoveries[0]
		if got := rec.Loss(); got.Certainty != model.CertaintyKnown || rec.NeedsReview() != (lost != nil) {
			t.Errorf("after the comparison has found %v: %+v", lost, got)
		}
	}
}
