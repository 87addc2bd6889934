package model

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Taint records that a server may lack rows of a primary, which its GTIDs do not show. For example,
// the history of the primary became shorter, so that replicas skip new transactions with known
// numbers, or the primary stopped logging.
type Taint struct {
	Server topology.Addr `json:"server"`
	// Primary is the server whose rows may be missing. It is empty once that server has been cloned
	// or forgotten.
	Primary topology.Addr `json:"primary,omitempty"`
	// FoundOn is the server that Reason describes, if Server and Primary no longer name it.
	FoundOn topology.Addr `json:"found_on,omitempty"`
	// Since is when Remora recorded this.
	Since time.Time `json:"since"`
	// Reason describes how Remora found it.
	Reason TaintReason `json:"reason"`
	// Lost makes the taint a suspicion: the primary has forgotten these GTIDs without a restart, so it
	// still has their rows. Heartbeats show whether the server skips transactions because of that.
	Lost gtid.Set `json:"lost,omitzero"`
	// IsEnded is true if the data have been replaced, or were found to be complete. The entry stays
	// as long as the cause is visible.
	IsEnded bool `json:"is_ended,omitempty"`
}

// Origin returns the server that the reason describes.
func (x *Taint) Origin() topology.Addr {
	switch x.Reason {
	case OwnTransactionsSkipped, LogWasTruncated, SourceWasFiltered, HeartbeatsMissing, GTIDWasClaimed, RestartedWhileRelaxed:
		return cmp.Or(x.FoundOn, x.Server)
	default:
		return cmp.Or(x.FoundOn, x.Primary)
	}
}

// Affects reports whether a list has an active taint for a server with the same cause as x, so that
// both servers lack the same rows.
func (x *Taint) Affects(list []Taint, a topology.Addr) bool {
	return slices.ContainsFunc(list, func(o Taint) bool {
		hasSameCause := o.Primary == x.Primary && o.Reason == x.Reason && o.Origin() == x.Origin()
		return o.Server == a && !o.IsEnded && hasSameCause
	})
}

// RowsLacking returns the records by which server `a` may lack rows that `b` has.
func RowsLacking(list []Taint, a, b topology.Addr) []Taint {
	return xslices.Filter(list, func(x Taint) bool { return x.Server == a && !x.IsEnded && !x.Affects(list, b) })
}

// AfterCopy returns a new list in which server `a` has exactly the rows of `source`.
func AfterCopy(list []Taint, a, source topology.Addr) []Taint {
	after := slices.Clone(list)
	for n, x := range list {
		after[n].IsEnded = x.IsEnded || (x.Server == a && !x.Affects(list, source))
	}
	for _, x := range RowsLacking(list, source, a) {
		x.Server, x.FoundOn = a, x.Origin()
		after = append(after, x)
	}
	return after
}

// TaintReason describes why a server may lack rows.
type TaintReason string

// The reasons.
const (
	HistoryShortened       TaintReason = "history_shortened"
	OwnTransactionsSkipped TaintReason = "own_transactions_skipped"
	LogWasTruncated        TaintReason = "log_truncated"
	PrimaryLogWasTruncated TaintReason = "primary_log_truncated"
	SourceWasFiltered      TaintReason = "source_filtered"
	LogWasClosed           TaintReason = "log_closed"
	LogWasFiltered         TaintReason = "log_filtered"
	GTIDWasClaimed         TaintReason = "gtid_claimed"
	ErrantWasPromoted      TaintReason = "errant_promoted"
	HeartbeatsMissing      TaintReason = "heartbeats_missing"
	RestartedWhileRelaxed  TaintReason = "restarted_while_relaxed"
)

// String returns the reason as a part of a sentence.
func (r TaintReason) String() string {
	const truncated = "a crash removed transactions from the binary log that the tables may still contain"
	return map[TaintReason]string{
		HistoryShortened: "the GTID history was reset",
		OwnTransactionsSkipped: "locally written transactions were lost, and replication cannot restore them because a " +
			"replica skips events that have its own server_id",
		LogWasTruncated:        truncated,
		PrimaryLogWasTruncated: truncated,
		SourceWasFiltered:      "transactions arrived through an intermediate primary with filters",
		LogWasClosed:           "an error stopped binary logging",
		LogWasFiltered:         "the binary log excluded some databases",
		GTIDWasClaimed:         "an errant transaction has taken a GTID that the primary used later",
		ErrantWasPromoted:      "errant transactions were written before the promotion, and other servers can skip them",
		HeartbeatsMissing:      "transactions were skipped, as missing heartbeats showed",
		RestartedWhileRelaxed:  "a restart happened while Remora had relaxed the syncing of commits",
	}[r]
}

// IsMeasured reports whether Remora repeats a measurement that can end the taint. Other taints end
// with a clone, or when an operator confirms the data.
func (x *Taint) IsMeasured() bool { return x.Reason == HeartbeatsMissing || !x.Lost.Empty() }
