package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
)

func TestARecoverySucceedsWithItsFirstCommit(t *testing.T) {
	bk := failedOver(t)
	bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: failover.Succeeded, AwaitsCommit: true})
	bk.must(&NoteCommit{Cluster: "main", Recovery: "f"})
	if got := bk.main().Recoveries[0]; got.Outcome != failover.NoCommit {
		t.Errorf("without a commit, the outcome is %s", got.Outcome)
	}
	at := bk.now()
	bk.must(&NoteCommit{Cluster: "main", Recovery: "f", At: at})
	if got := bk.main().Recoveries[0]; got.Outcome != failover.Succeeded || !got.CommittedAt.Equal(at) {
		t.Errorf("after a commit at %v, the record is %+v", at, got)
	}
	if !bk.apply(&NoteCommit{Cluster: "main", Recovery: "f"}).IsRefused() {
		t.Error("a later stall changes the record")
	}
}

func TestTheLossOfATakeoverIsPossibleUntilTheSitesAreCompared(t *testing.T) {
	rows := []failover.LostPart{{Set: gtid.MustParse("0-1-5"), Precision: failover.LossExact, Message: "rows"}}
	for _, lost := range [][]failover.LostPart{nil, rows} {
		bk := routed(t)
		site := failover.Site{State: failover.SiteActive, Takeover: failover.Takeover{Generation: 7, To: a}}
		bk.must(&SetSite{Cluster: "main", Site: site})
		if got := bk.main().Recoveries[0].Loss(); got.Certainty != failover.CertaintyPossible {
			t.Errorf("before the comparison: %+v", got)
		}
		site.Version, site.Takeover.IsCompared, site.Takeover.Lost = 1, true, lost
		bk.must(&SetSite{Cluster: "main", Site: site})
		rec := bk.main().Recoveries[0]
		if got := rec.Loss(); got.Certainty != failover.CertaintyKnown || rec.NeedsReview() != (lost != nil) {
			t.Errorf("after the comparison has found %v: %+v", lost, got)
		}
	}
}
