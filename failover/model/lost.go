package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// LostPart is one fact about the transactions that a recovery has lost. The loss is the union of
// all parts.
type LostPart struct {
	// Message describes the fact.
	Message string `json:"message"`
	// Server is the server whose readings the part is based on. It is omitted if no later reading
	// can correct the part.
	Server topology.Addr `json:"server,omitempty"`
	// Set contains the GTIDs of the transactions, as far as they are known.
	Set gtid.Set `json:"set,omitzero"`
	// Precision indicates how well Set describes the transactions.
	Precision Precision `json:"precision"`
	// Within limits the time in which a possible loss was written. It is omitted without a bound.
	Within topology.Duration `json:"within,omitempty"`
	// IsUnacknowledged is true if no client knows these transactions to be committed.
	IsUnacknowledged bool `json:"is_unacknowledged,omitempty"`
	// IsDoubt is true if the tables of the new primary may lack what its history has.
	IsDoubt bool `json:"is_doubt,omitzero" feature:"doubts"`
}

func (x LostPart) String() string { return x.Message }

// IsZero reports whether the part describes no loss.
func (x LostPart) IsZero() bool { return x.Precision == "" }

// Loss describes which transactions a recovery has lost, as far as it is known.
type Loss struct {
	// Summary is a part of a sentence: "nothing", "5 transactions", or "possibly about 3
	// transactions". It is empty for a failover that never ran.
	Summary string `json:"summary"`
	// HasLoss is true if acknowledged transactions are lost, or may be.
	HasLoss bool `json:"has_loss,omitempty"`
	// Certainty is known or possible for a loss. Without one, it is known or unknown.
	Certainty Certainty `json:"certainty,omitempty"`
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
	known := r.KnownLoss()
	set, precision := r.LostSet()
	switch {
	case known > 0:
		return Loss{Summary: phrase.Count(known, "transaction") + phrase.When(precision != LossExact, ", possibly more"),
			HasLoss: true, Certainty: CertaintyKnown}
	case !set.Empty():
		return Loss{Summary: "possibly about " + phrase.Count(set.Count(), "transaction"), HasLoss: true,
			Certainty: CertaintyPossible}
	case slices.ContainsFunc(r.Lost, func(x LostPart) bool { return x.IsDoubt }):
		return Loss{Summary: "possibly rows or tables that the new primary lacked", HasLoss: true, Certainty: CertaintyPossible}
	case r.MayHaveLost():
		return Loss{Summary: "possibly the last transactions", HasLoss: true, Certainty: CertaintyPossible}
	}
	isFailover := r.Intent.Kind == KindFailover && r.Outcome.HasPromoted()
	switch {
	case isFailover && r.Intent.Guarantee.Holds:
		hasException := slices.ContainsFunc(r.Intent.Risks, func(x Risk) bool { return x.IsAccepted })
		return Loss{Summary: "no acknowledged transactions (durability: semi_sync)" +
			phrase.When(hasException, ", apart from the risks that the policy accepts"), Certainty: CertaintyKnown}
	case r.Outcome == InProgress:
		return Loss{Summary: "not known yet", Certainty: CertaintyUnknown}
	case !r.IsCompared && (isFailover || r.Intent.Kind == KindOutage):
		return Loss{Summary: "nothing known", Certainty: CertaintyUnknown}
	}
	return Loss{Summary: "nothing", Certainty: CertaintyKnown}
}

// NeedsReview reports whether the recovery has a loss, or may have, that nobody has acknowledged.
func (r *Recovery) NeedsReview() bool {
	return r.MayHaveLost() && (r.Acknowledged == nil || r.HasNewLoss)
}

// Notice returns the statement of the status about a recovery that [Recovery.NeedsReview].
func (r *Recovery) Notice(cluster string) LossNotice {
	in, loss := &r.Intent, r.Loss()
	x := LossNotice{Recovery: in.ID, Certainty: loss.Certainty}
	if loss.Certainty == CertaintyKnown {
		x.Message = fmt.Sprintf("Cluster %s lost %s in %s %s.", cluster, loss.Summary, in.Kind, in.ID)
		return x
	}
	what := "transactions"
	if set, _ := r.LostSet(); !set.Empty() {
		what = "about " + phrase.Count(set.Count(), "transaction")
	} else if len(r.Lost) == 1 && r.Lost[0].Within > 0 {
		what = "the writes of at most " + phrase.UpperBound(r.Lost[0].Within.D())
	}
	x.Message = fmt.Sprintf("Cluster %s may have lost %s in %s %s.", cluster, what, in.Kind, in.ID)
	if slices.ContainsFunc(r.Lost, func(part LostPart) bool { return part.Server != "" && part.Server == in.From }) {
		x.Message += fmt.Sprintf(" Remora checks that when %s returns.", in.From)
	}
	return x
}

// KnownLoss returns how many lost transactions Remora has found in a binary log. A difference of
// GTID sets alone may consist of heartbeats or failed commits.
func (r *Recovery) KnownLoss() uint64 {
	var set gtid.Set
	for _, x := range r.Lost {
		if x.Precision == LossExact && !x.IsUnacknowledged {
			set = set.Union(x.Set)
		}
	}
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

// Precision describes how well a loss is known.
type Precision string

// The precisions.
const (
	LossPossible  Precision = "possible"  // transactions may be lost, and no GTID names them
	LossEstimated Precision = "estimated" // the set is from readings, and may include heartbeats
	LossExact     Precision = "exact"     // the set is from the binary log, and has only changes of data
)

// LostSet returns the acknowledged transactions that are lost or may be, and the lowest precision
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

// MayHaveLost reports whether acknowledged transactions are lost, or may be.
func (r *Recovery) MayHaveLost() bool {
	return r.Intent.Code == CodeRestartedUnsynced ||
		slices.ContainsFunc(r.Lost, func(x LostPart) bool { return !x.IsUnacknowledged })
}

// ProvesUnacknowledged reports whether no client saw transactions of the old primary succeed. The
// guarantee proves that only for those which the new primary lacked at its promotion; others may
// have been lost later. In a standby it proves nothing, because clients commit at the upstream.
func (r *Recovery) ProvesUnacknowledged(set gtid.Set) bool {
	return r.Intent.Guarantee.Holds && !r.Intent.IsInStandby && set.Intersect(r.PromotedWith).Empty()
}

// Comparison is what Remora has found on the old primary of a recovery after its return.
type Comparison struct {
	Recovery string        `json:"recovery"`
	Server   topology.Addr `json:"server"`
	// Extra is everything that only the old primary had, including heartbeats.
	Extra gtid.Set `json:"extra,omitzero"`
	// Unreplicated is Extra for [Recovery.Unreplicated], which an earlier format lacks.
	Unreplicated gtid.Set `json:"unreplicated,omitzero" feature:"revert_records"`
	// Lost describes the part of Extra that changes data, or may do so.
	Lost []LostPart `json:"lost,omitempty"`
	// IsComplete is true if the old primary still had everything that it had ever committed.
	IsComplete bool `json:"is_complete,omitempty"`
}

// Corrected returns the recovery with the result of a comparison in place of the estimates.
func (r Recovery) Corrected(x Comparison) Recovery {
	var parts []LostPart
	for _, part := range r.Lost {
		isReplaced := (x.IsComplete && part.Server == x.Server) || (!part.Set.Empty() && x.Extra.Contains(part.Set))
		part.Set = part.Set.Subtract(x.Extra)
		if part.Server == x.Server {
			part.Server, part.Message = "", part.Message+". It has returned, but may itself have lost its last commits"
		}
		if !isReplaced {
			parts = append(parts, part)
		}
	}
	for _, part := range x.Lost {
		part.IsUnacknowledged = r.ProvesUnacknowledged(part.Set)
		parts = append(parts, part)
	}
	r.Unreplicated = x.Unreplicated
	return r.WithLoss(parts, x.IsComplete)
}

// DescribePublished describes which transactions a reader of the old primary's binary log may have
// published, although the new primary lacks them. It is empty if there are none.
func (r *Recovery) DescribePublished() string {
	const subject = "a reader of the binary log of %s may have published "
	switch from := r.Intent.From; {
	case !r.Outcome.HasPromoted() || (r.IsCompared && r.Unreplicated.Empty() && len(r.Lost) == 0):
		return ""
	case r.IsCompared && !r.Unreplicated.Empty():
		return fmt.Sprintf(subject+"%s, which %s lacks", from, r.Unreplicated, r.To)
	case r.Intent.Kind != KindFailover || r.PromotedWith.Empty():
		return ""
	case !r.Unreplicated.Empty():
		return fmt.Sprintf(subject+"%s and later transactions, which %s lacks", from, r.Unreplicated, r.To)
	}
	return fmt.Sprintf("if a reader of the binary log of %s has transactions of that server beyond %s, %s lacks them",
		r.Intent.From, r.PromotedWith, r.To)
}

// WithLoss returns the recovery with newer knowledge of its loss. An earlier acknowledgement does
// not cover transactions that were found after it.
func (r Recovery) WithLoss(parts []LostPart, isCompared bool) Recovery {
	before := r.KnownLoss()
	r.Lost, r.IsCompared = parts, isCompared
	r.HasNewLoss = r.HasNewLoss || (r.Acknowledged != nil && r.KnownLoss() > before)
	return r
}
