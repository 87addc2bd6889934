package ledger

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestSavedTransactionsAreRecorded(t *testing.T) {
	bk := succeeded(t) // a failover from a to b
	oldHistory := bk.main().Recoveries
	saved := model.SavedFile{Server: a, Set: gtid.MustParse("0-1-(101..105)"), Node: "n1", File: "/r/x.sql",
		Transactions: 5, Changes: 7}
	bk.must(&RecordSaved{Cluster: "main", Rescued: saved})
	got := bk.main().Rescued
	if len(got) != 1 || got[0].File != saved.File || got[0].At.IsZero() {
		t.Errorf("recorded are %+v", got)
	}
	if bk.must(&RecordSaved{Cluster: "main", Rescued: saved}); got[0].IsCopy || !bk.main().Rescued[1].IsCopy {
		t.Errorf("only the second file is a copy: %+v", bk.main().Rescued)
	}
	found := &CorrectLoss{Cluster: "main", Comparison: model.Comparison{Recovery: bk.main().Last().Intent.ID,
		Server: a,
		Lost:   []model.LostPart{{Set: saved.Set, Precision: model.LossExact}}, IsComplete: true}}
	if bk.must(found); bk.main().Last().KnownLoss() != 5 || oldHistory[len(oldHistory)-1].KnownLoss() != 0 {
		t.Errorf("the history says %q, and that of a reader says %q", bk.main().Last().Lost, oldHistory[0].Lost)
	}
	bk.refuses(found, RuleDone, "cannot correct the loss: a:3306 was already compared")
	for range KeptSaved {
		bk.must(&RecordSaved{Cluster: "main", Rescued: saved})
	}
	if n := len(bk.main().Rescued); n != KeptSaved {
		t.Errorf("%d are kept", n)
	}
	saved.Server = x
	bk.refuses(&RecordSaved{Cluster: "main", Rescued: saved}, RuleUnknown,
		"cannot record saved transactions: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)")
	saved.Server, saved.File = a, ""
	bk.refuses(&RecordSaved{Cluster: "main", Rescued: saved}, RuleCommand,
		"cannot record saved transactions: the GTID set or the file name is missing")
	if strings.Contains(saved.String(), ";") {
		t.Errorf("without a note it says %q", saved)
	}
}

func TestACrashAfterTheFenceProvesNothing(t *testing.T) {
	waited, both := gtid.MustParse("0-1-(101..101)"), gtid.MustParse("0-1-(101..102)")
	for name, tt := range map[string]struct {
		hasSurvived bool
		saved       gtid.Set
		want        bool
	}{
		"it crashed as the primary":            {false, both, true},
		"it has only what the fence has ended": {true, waited, true},
		"somebody has written after the fence": {true, both, false},
	} {
		failover := model.Recovery{Outcome: model.Succeeded, PromotedWith: gtid.MustParse("0-1-100"),
			Intent: model.Intent{ID: "main-1", Kind: model.KindFailover, Guarantee: model.Guarantee{Holds: true}}}
		change := &model.PrimaryChange{Recovery: "main-1", AwaitsComparison: true, HasSurvived: tt.hasSurvived}
		c := Cluster{Recoveries: []model.Recovery{failover},
			Records: model.Records{{Addr: "a:3306", PrimaryChange: change, Unconfirmed: waited}}}
		if got := c.provesUnacknowledged(model.SavedFile{Server: "a:3306", Data: tt.saved}, tt.saved); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
