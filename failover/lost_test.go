package failover

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/policy"
)

// Users must not take the first number, which comes from the last readings, for the final one.
func TestTheNumberOfLostTransactionsIsMarkedAsAnEstimate(t *testing.T) {
	const none = "no acknowledged transaction (durability: semi_sync)"
	var (
		read    = LostPart{Message: "3 transactions (read 90ms ago)", IsEstimate: true}
		unread  = LostPart{Message: "later writes are unknown", IsEstimate: true}
		saved   = LostPart{Message: "saved", Saved: &SavedPart{Transactions: 5, IsComplete: true}}
		partly  = LostPart{Message: "not all saved", Saved: &SavedPart{Transactions: 4}}
		unacked = LostPart{Message: "no replica had acknowledged them", IsEstimate: true, IsUnacknowledged: true}
	)
	for name, tc := range map[string]struct {
		lost       []LostPart
		known      uint64
		durability policy.Durability
		forced     bool
		want       string
		some       bool
	}{
		"nothing is known":                  {nil, 0, policy.Async, false, "nothing known", false},
		"from the last readings":            {[]LostPart{read, unread}, 3, policy.Async, false, "at least 3 transactions (estimate)", true},
		"the old primary was not read":      {[]LostPart{unread}, 0, policy.Async, false, "perhaps some transactions", true},
		"it has returned":                   {[]LostPart{read, unread, saved}, 3, policy.Async, false, "5 transactions", true},
		"it has returned, not all is saved": {[]LostPart{read, unread, partly}, 3, policy.Async, false, "at least 4 transactions (estimate)", true},
		"semi-sync":                         {nil, 0, policy.SemiSync, false, none, false},
		"semi-sync, it has returned":        {[]LostPart{unacked, saved}, 0, policy.SemiSync, false, none, false},
		"semi-sync, forced":                 {[]LostPart{saved}, 0, policy.SemiSync, true, "5 transactions", true},
		"semi-sync, others have lost some":  {[]LostPart{saved, {Message: "1 transaction that c:3306 has lost"}}, 0, policy.SemiSync, false, "5 transactions", true},
	} {
		r := Recovery{Intent: Intent{Kind: KindFailover, From: "a:3306", To: "b:3306", Forced: tc.forced},
			Outcome: Succeeded, Lost: tc.lost, LostCount: tc.known}
		if got := r.Loss(tc.durability); got.Summary != tc.want || got.HasLoss != tc.some {
			t.Errorf("%s: %+v, want %q", name, got, tc.want)
		}
		if got := r.DescribeLoss(tc.durability); !strings.HasPrefix(got, tc.want) ||
			len(tc.lost) > 0 && !strings.Contains(got, tc.lost[len(tc.lost)-1].Message) {
			t.Errorf("%s: %q", name, got)
		}
		_, final := r.savedCount()
		if got := r.DescribeLoss(tc.durability); final && strings.Contains(got, "read 90ms ago") {
			t.Errorf("%s: an estimate stands next to the final number: %q", name, got)
		}
	}
}

func TestAFailoverThatNeverRanHasNoLoss(t *testing.T) {
	r := Recovery{Intent: Intent{Kind: KindSuppressed, From: "a:3306", To: "b:3306"}, Outcome: Aborted}
	if got := r.DescribeLoss(policy.Async); got != "" {
		t.Errorf("%q", got)
	}
}
