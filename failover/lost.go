package failover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// LostPart is one fact about the transactions that a recovery has lost. The loss is the union of
// all parts.
type LostPart struct {
	// Message describes the fact.
	Message string `json:"message"`
	// Instance is the server whose readings the part is based on. It is omitted if no later reading
	// can correct the part.
	Instance topology.Addr `json:"instance,omitempty"`
	// Set contains the GTIDs of the transactions, as far as they are known.
	Set gtid.Set `json:"set,omitzero"`
	// Precision says how well Set describes the transactions.
	Precision Precision `json:"precision"`
	// IsUnacknowledged says that no client knows these transactions to be committed.
	IsUnacknowledged bool `json:"is_unacknowledged,omitempty"`
}

func (x LostPart) String() string { return x.Message }

// Loss says which transactions a recovery has lost, as far as it is known.
type Loss struct {
	// Summary is a part of a sentence: "nothing", "5 transactions", or "an estimated 3 transactions,
	// possibly more". It is empty for a failover that never ran.
	Summary string `json:"summary"`
	// HasLoss says that acknowledged transactions are lost, or may be.
	HasLoss bool `json:"has_loss,omitempty"`
	// Details name the transactions.
	Details []string `json:"details,omitempty"`
}

// Loss returns what a recovery has lost. It is an estimate from the last readings, until Remora has
// compared the old primary with the new one.
func (r *Recovery) Loss() Loss {
	if r.Intent.Kind == KindSuppressed {
		return Loss{}
	}
	loss := r.lossInWords()
	for _, x := range r.Lost {
		loss.Details = append(loss.Details, x.Message)
	}
	return loss
}

func (r *Recovery) lossInWords() Loss {
	isFailover := r.Intent.Kind == KindFailover && r.Outcome == Succeeded
	known := r.KnownLoss()
	switch _, precision := r.LostSet(); {
	case precision == LossExact:
		return Loss{Summary: phrase.Count(known, "transaction"), HasLoss: true}
	case known > 0:
		return Loss{Summary: "an estimated " + phrase.Count(known, "transaction") + ", possibly more", HasLoss: true}
	case r.MayHaveLost():
		return Loss{Summary: "an unknown number of transactions", HasLoss: true}
	case isFailover && r.Intent.isDurable():
		return Loss{Summary: "no acknowledged transactions (durability: semi_sync)"}
	case r.Outcome == InProgress:
		return Loss{Summary: "not known yet"}
	case r.IsCompared, r.Intent.IsInGroup && !r.Intent.Forced:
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
	set, _ := r.LostSet()
	return set.Count()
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

// Precision says how well a loss is known.
type Precision string

// The precisions.
const (
	LossPossible  Precision = "possible"  // transactions may be lost, and no GTID names them
	LossEstimated Precision = "estimated" // the set is from readings, and may include heartbeats
	LossExact     Precision = "exact"     // the set is from the binary log, and has only changes of data
)

// LostSet returns the acknowledged transactions that are known to be lost, and the lowest precision
// of the parts. That is empty if no part says that an acknowledged transaction may be lost.
func (r *Recovery) LostSet() (set gtid.Set, precision Precision) {
	order := []Precision{LossPossible, LossEstimated, LossExact, ""}
	for _, x := range r.Lost {
		if !x.IsUnacknowledged {
			set = set.Union(x.Set)
			precision = order[max(0, min(slices.Index(order, precision), slices.Index(order, x.Precision)))]
		}
	}
	if r.Intent.Code == CodeRestartedUnsynced {
		precision = LossPossible
	}
	return set, precision
}

// MayHaveLost says that acknowledged transactions are lost, or may be.
func (r *Recovery) MayHaveLost() bool {
	return r.Intent.Code == CodeRestartedUnsynced ||
		slices.ContainsFunc(r.Lost, func(x LostPart) bool { return !x.IsUnacknowledged })
}

// isDurable says that the recovery has kept every transaction that a replica acknowledged.
func (i *Intent) isDurable() bool { return i.Durability == policy.SemiSync && !i.Forced }

// Comparison is what Remora has found on the old primary of a recovery after its return.
type Comparison struct {
	Recovery string        `json:"recovery"`
	Instance topology.Addr `json:"instance"`
	// Extra is everything that only the old primary had, including heartbeats.
	Extra gtid.Set `json:"extra,omitzero"`
	// Lost describes the part of Extra that changes data, or may do so.
	Lost []LostPart `json:"lost,omitempty"`
	// IsComplete says that the old primary still had everything that it had ever committed.
	IsComplete bool `json:"is_complete,omitempty"`
}

// Corrected returns the recovery with the result of a comparison in place of the estimates.
func (r Recovery) Corrected(x Comparison) Recovery {
	var parts []LostPart
	for _, part := range r.Lost {
		isReplaced := x.IsComplete && part.Instance == x.Instance || !part.Set.Empty() && x.Extra.Contains(part.Set)
		if part.Set = part.Set.Subtract(x.Extra); !isReplaced {
			parts = append(parts, part)
		}
	}
	for _, part := range x.Lost {
		part.IsUnacknowledged = r.Intent.isDurable()
		parts = append(parts, part)
	}
	r.Lost, r.IsCompared = parts, x.IsComplete
	return r
}
