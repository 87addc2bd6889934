package failover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// LostPart is one fact about the transactions that a recovery has lost.
type LostPart struct {
	// Message describes the fact.
	Message string `json:"message"`
	// IsEstimate says that the fact comes from the last readings of the old primary.
	IsEstimate bool `json:"is_estimate,omitempty"`
	// IsUnacknowledged says that no client knows these transactions to be committed.
	IsUnacknowledged bool `json:"is_unacknowledged,omitempty"`
	// IsUncounted says that the GTID sets do not show this loss, so its size stays unknown.
	IsUncounted bool `json:"is_uncounted,omitempty"`
	// Saved is set when Remora has saved transactions of the old primary as SQL.
	Saved *SavedPart `json:"saved,omitempty"`
}

func (x LostPart) String() string { return x.Message }

// SavedPart counts transactions that were saved as SQL.
type SavedPart struct {
	// Transactions is the number of saved transactions.
	Transactions uint64 `json:"transactions"`
	// IsComplete says that the old primary had no others.
	IsComplete bool `json:"is_complete,omitempty"`
}

// Loss says which transactions a recovery has lost, as far as it is known.
type Loss struct {
	// Summary is a part of a sentence: "nothing", "5 transactions", or "an estimated 3 transactions,
	// possibly more". It is empty for a failover that never ran.
	Summary string `json:"summary"`
	// HasLoss says that acknowledged transactions are lost, or may be.
	HasLoss bool `json:"has_loss,omitempty"`
	// Details name the transactions. Estimates are missing when the final number is known.
	Details []string `json:"details,omitempty"`
}

// Loss returns what a recovery has lost. The number of transactions is an estimate from the last
// readings, until Remora has saved those that only the old primary has.
func (r *Recovery) Loss() Loss {
	if r.Intent.Kind == KindSuppressed {
		return Loss{}
	}
	loss := r.lossInWords()
	_, final := r.SavedCount()
	for _, x := range r.Lost {
		if !final || !x.IsEstimate {
			loss.Details = append(loss.Details, x.Message)
		}
	}
	return loss
}

func (r *Recovery) lossInWords() Loss {
	isFailover := r.Intent.Kind == KindFailover && r.Outcome == Succeeded
	protected := isFailover && r.Intent.Durability == policy.SemiSync && !r.Intent.Forced
	saved, final := r.SavedCount()
	known := max(r.LostCount, saved)
	switch {
	case protected && r.lostOnlyUnacknowledged():
		return Loss{Summary: "no acknowledged transactions (durability: semi_sync)"}
	case final:
		return Loss{Summary: phrase.Count(known, "transaction"), HasLoss: true}
	case known > 0:
		return Loss{Summary: "an estimated " + phrase.Count(known, "transaction") + ", possibly more", HasLoss: true}
	case len(r.Lost) > 0, r.Intent.Code == CodeRestartedUnsynced:
		return Loss{Summary: "an unknown number of transactions", HasLoss: true}
	case r.Outcome == InProgress:
		return Loss{Summary: "not known yet"}
	case isFailover && r.Intent.Forced:
		return Loss{Summary: "nothing known, but a forced failover can lose transactions"}
	case isFailover || r.Intent.Kind == KindOutage:
		return Loss{Summary: "nothing known"}
	}
	return Loss{Summary: "nothing"}
}

// KnownLoss returns how many acknowledged transactions are known to be lost. It is 0 for a loss of
// unknown size.
func (r *Recovery) KnownLoss() uint64 {
	if !r.Loss().HasLoss {
		return 0
	}
	saved, _ := r.SavedCount()
	return max(r.LostCount, saved)
}

// DescribeLoss returns the words of [Recovery.Loss] with all details.
func (r *Recovery) DescribeLoss() string {
	loss := r.Loss()
	details := strings.TrimSuffix(strings.Join(loss.Details, "; "), ".")
	switch {
	case details == "":
		return loss.Summary
	case !loss.HasLoss:
		return fmt.Sprintf("%s. Not replicated: %s", loss.Summary, details)
	}
	return loss.Summary + ": " + details
}

// SavedCount returns how many transactions of the old primary were saved. It is final if all were,
// because Remora saves them when it can read the old primary again.
func (r *Recovery) SavedCount() (sum uint64, final bool) {
	incomplete := false
	for _, x := range r.Lost {
		if incomplete = incomplete || x.IsUncounted; x.Saved != nil {
			sum, final, incomplete = sum+x.Saved.Transactions, true, incomplete || !x.Saved.IsComplete
		}
	}
	return sum, final && !incomplete
}

// lostOnlyUnacknowledged says that no client knows the lost transactions to be committed: only the
// old primary had them, and it was still waiting for acknowledgements.
func (r *Recovery) lostOnlyUnacknowledged() bool {
	return !slices.ContainsFunc(r.Lost, func(x LostPart) bool { return x.Saved == nil && !x.IsUnacknowledged })
}
