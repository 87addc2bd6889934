package failover

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/policy"
)

// Users must not take the first number, which comes from the last readings, for the final one.
func TestTheNumberOfLostTransactionsIsMarkedAsAnEstimate(t *testing.T) {
	const (
		read    = "3 transactions of a:3306 (read 90ms ago) that b:3306 does not have: 0-1-(101..103)"
		unread  = "writes of a:3306 after its last reading, 90ms before the start of the failover, are unknown"
		saved   = "0-1-(101..105) of a:3306 were saved as SQL in /r/x.sql on n1 (5 transactions, 7 changes)"
		partly  = "0-1-(101..105) of a:3306 were not all saved as SQL in /r/x.sql on n1 (4 transactions, 7 changes); CUT"
		unacked = "1 transaction of a:3306 that b:3306 does not have: 0-1-101; no replica had acknowledged them"
		none    = "no acknowledged transaction (durability: semi_sync)"
	)
	for name, tc := range map[string]struct {
		lost       []string
		known      uint64
		durability policy.Durability
		forced     bool
		want       string
		some       bool
	}{
		"nothing is known":                  {nil, 0, policy.Async, false, "nothing known", false},
		"from the last readings":            {[]string{read, unread}, 3, policy.Async, false, "at least 3 transactions (estimate)", true},
		"the old primary was not read":      {[]string{unread}, 0, policy.Async, false, "perhaps some transactions", true},
		"it has returned":                   {[]string{read, unread, saved}, 3, policy.Async, false, "5 transactions", true},
		"it has returned, not all is saved": {[]string{read, unread, partly}, 3, policy.Async, false, "at least 4 transactions (estimate)", true},
		"semi-sync":                         {nil, 0, policy.SemiSync, false, none, false},
		"semi-sync, it has returned":        {[]string{unacked, saved}, 0, policy.SemiSync, false, none, false},
		"semi-sync, forced":                 {[]string{saved}, 0, policy.SemiSync, true, "5 transactions", true},
		"semi-sync, others have lost some":  {[]string{saved, "1 transaction that c:3306 had received and has lost"}, 0, policy.SemiSync, false, "5 transactions", true},
	} {
		r := Recovery{Intent: Intent{Kind: KindFailover, From: "a:3306", To: "b:3306", Forced: tc.forced},
			Outcome: Succeeded, Lost: tc.lost, LostCount: tc.known}
		if got := r.Loss(tc.durability); got.Summary != tc.want || got.HasLoss != tc.some {
			t.Errorf("%s: %+v, want %q", name, got, tc.want)
		}
		if got := r.DescribeLoss(tc.durability); !strings.HasPrefix(got, tc.want) ||
			len(tc.lost) > 0 && !strings.Contains(got, tc.lost[len(tc.lost)-1]) {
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
