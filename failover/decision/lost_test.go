package decision

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
)

// Users must not take the first number, which comes from the last readings, for the final one.
func TestTheNumberOfLostTransactionsIsMarkedAsAnEstimate(t *testing.T) {
	const none = "no acknowledged transactions (durability: semi_sync)"
	var (
		read    = failover.LostPart{Message: "3 transactions (read 90ms ago)", IsEstimate: true}
		unread  = failover.LostPart{Message: "later writes are unknown", IsEstimate: true}
		saved   = failover.LostPart{Message: "saved", Saved: &failover.SavedPart{Transactions: 5, IsComplete: true}}
		partly  = failover.LostPart{Message: "not all saved", Saved: &failover.SavedPart{Transactions: 4}}
		unacked = failover.LostPart{Message: "no replica had acknowledged them", IsEstimate: true, IsUnacknowledged: true}
	)
	for name, tc := range map[string]struct {
		lost       []failover.LostPart
		known      uint64
		durability policy.Durability
		forced     bool
		want       string
		some       bool
	}{
		"nothing is known":                  {nil, 0, policy.Async, false, "nothing known", false},
		"from the last readings":            {[]failover.LostPart{read, unread}, 3, policy.Async, false, "an estimated 3 transactions, possibly more", true},
		"the old primary was not read":      {[]failover.LostPart{unread}, 0, policy.Async, false, "an unknown number of transactions", true},
		"it has returned":                   {[]failover.LostPart{read, unread, saved}, 3, policy.Async, false, "5 transactions", true},
		"it has returned, not all is saved": {[]failover.LostPart{read, unread, partly}, 3, policy.Async, false, "an estimated 4 transactions, possibly more", true},
		"semi-sync":                         {nil, 0, policy.SemiSync, false, none, false},
		"semi-sync, it has returned":        {[]failover.LostPart{unacked, saved}, 0, policy.SemiSync, false, none, false},
		"semi-sync, forced":                 {[]failover.LostPart{saved}, 0, policy.SemiSync, true, "5 transactions", true},
		"semi-sync, others have lost some":  {[]failover.LostPart{saved, {Message: "1 transaction that c:3306 has lost"}}, 0, policy.SemiSync, false, "5 transactions", true},
	} {
		r := failover.Recovery{Intent: failover.Intent{Kind: failover.KindFailover, From: "a:3306", To: "b:3306",
			Forced: tc.forced, Durability: tc.durability},
			Outcome: failover.Succeeded, Lost: tc.lost, LostCount: tc.known}
		if got := r.Loss(); got.Summary != tc.want || got.HasLoss != tc.some {
			t.Errorf("%s: %+v, want %q", name, got, tc.want)
		}
		if got := r.DescribeLoss(); !strings.HasPrefix(got, tc.want) ||
			len(tc.lost) > 0 && !strings.Contains(got, tc.lost[len(tc.lost)-1].Message) {
			t.Errorf("%s: %q", name, got)
		}
		_, final := r.SavedCount()
		if got := r.DescribeLoss(); final && strings.Contains(got, "read 90ms ago") {
			t.Errorf("%s: an estimate stands next to the final number: %q", name, got)
		}
	}
}

func TestAFailoverThatNeverRanHasNoLoss(t *testing.T) {
	r := failover.Recovery{Intent: failover.Intent{Kind: failover.KindSuppressed, From: "a:3306", To: "b:3306"},
		Outcome: failover.Aborted}
	if got := r.DescribeLoss(); got != "" {
		t.Errorf("%q", got)
	}
}
