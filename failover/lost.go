package failover

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// Loss says which transactions a recovery has lost, as far as it is known.
type Loss struct {
	// Summary are a part of a sentence: "nothing", "5 transactions", or "at least 3 transactions
	// (estimate)". They are empty for a failover that never ran.
	Summary string `json:"summary"`
	HasLoss bool   `json:"has_loss,omitempty"` // acknowledged transactions are lost, or may be
	// Details name the transactions. Estimates are missing when the final number is known.
	Details []string `json:"details,omitempty"`
}

// Loss returns what a recovery has lost. The number of transactions is an estimate from the last
// readings, until Remora has saved those that only the old primary has.
func (r *Recovery) Loss(d policy.Durability) Loss {
	if r.Intent.Kind == KindSuppressed {
		return Loss{}
	}
	loss := r.lossInWords(d)
	loss.Details = r.Lost
	if _, final := r.savedCount(); final {
		loss.Details = slices.DeleteFunc(slices.Clone(r.Lost), r.isEstimate)
	}
	return loss
}

// isEstimate says that an element of Lost is from the last readings of the old primary.
func (r *Recovery) isEstimate(lost string) bool {
	return strings.Contains(lost, fmt.Sprintf(" of %s (read ", r.Intent.From)) ||
		strings.HasPrefix(lost, fmt.Sprintf("writes of %s ", r.Intent.From))
}

func (r *Recovery) lossInWords(d policy.Durability) Loss {
	isFailover := r.Intent.Kind == KindFailover && r.Outcome == Succeeded
	protected := isFailover && d == policy.SemiSync && !r.Intent.Forced
	saved, final := r.savedCount()
	known := max(r.LostCount, saved)
	switch {
	case protected && r.lostOnlyUnacknowledged():
		return Loss{Summary: "no acknowledged transaction (durability: semi_sync)"}
	case final:
		return Loss{Summary: phrase.Count(known, "transaction"), HasLoss: true}
	case known > 0:
		return Loss{Summary: fmt.Sprintf("at least %s (estimate)", phrase.Count(known, "transaction")), HasLoss: true}
	case len(r.Lost) > 0, r.Intent.Code == codeRestartedUnsynced:
		return Loss{Summary: "perhaps some transactions", HasLoss: true}
	case r.Outcome == InProgress:
		return Loss{Summary: "not known yet"}
	case isFailover && r.Intent.Forced:
		return Loss{Summary: "nothing known, but the failover was forced"}
	case isFailover || r.Intent.Kind == KindOutage:
		return Loss{Summary: "nothing known"}
	}
	return Loss{Summary: "nothing"}
}

// DescribeLoss returns the words of [Recovery.Loss] with all details.
func (r *Recovery) DescribeLoss(d policy.Durability) string {
	loss := r.Loss(d)
	details := strings.TrimSuffix(strings.Join(loss.Details, "; "), ".")
	switch {
	case details == "":
		return loss.Summary
	case !loss.HasLoss:
		return fmt.Sprintf("%s. Only %s had: %s", loss.Summary, r.Intent.From, details)
	}
	return loss.Summary + ": " + details
}

// savedTransactions matches the number of transactions in [Rescued.String].
var savedTransactions = regexp.MustCompile(`saved as SQL in .* \(([0-9]+) transactions?, `)

// savedOf returns how many transactions of the old primary an element of Lost says were saved.
func (r *Recovery) savedOf(lost string) (n uint64, ok bool) {
	match := savedTransactions.FindStringSubmatch(lost)
	if match == nil || !strings.Contains(lost, fmt.Sprintf(" of %s were ", r.Intent.From)) {
		return 0, false
	}
	n, _ = strconv.ParseUint(match[1], 10, 64)
	return n, true
}

// savedCount returns how many transactions of the old primary were saved. It is final if all were,
// because Remora saves them when it can read the old primary again.
func (r *Recovery) savedCount() (sum uint64, final bool) {
	incomplete := false
	for _, lost := range r.Lost {
		n, ok := r.savedOf(lost)
		sum, final = sum+n, final || ok
		incomplete = incomplete || ok && strings.Contains(lost, " were not all saved ")
	}
	return sum, final && !incomplete
}

// lostOnlyUnacknowledged says that no client knows the lost transactions to be committed: only the
// old primary had them, and it was still waiting for acknowledgements.
func (r *Recovery) lostOnlyUnacknowledged() bool {
	return !slices.ContainsFunc(r.Lost, func(lost string) bool {
		_, saved := r.savedOf(lost)
		return !saved && !strings.HasSuffix(lost, "no replica had acknowledged them")
	})
}
